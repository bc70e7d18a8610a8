package broadcast

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

const (
	// looking bounds a look at the state for the sake of a status.
	looking = 2 * time.Second
	// still is how old the last chunk of a live of another node may be while its encoder is taken to be there.
	still = 5 * time.Second
)

// Get says how a live stands, here or at another node; false for one that has not been on the air since the start, or not for
// a while.
func (l *Lives) Get(id media.LiveID) (Status, bool) {
	a := l.find(id)
	if a == nil || !a.going() {
		for _, s := range l.others() {
			if s.ID == id {
				return s, true
			}
		}
	}
	if a == nil {
		// Until the end is committed, the register still has the stream on the air.
		if p, ok := l.pendingEnd(id); ok && p.Live.Permanent {
			return Status{Live: p.Live, State: Ended, Since: p.Outcome.At, Session: p.Session, Started: p.Start, Info: live.Info{Live: id}}, true
		}
		return Status{}, false
	}
	return l.placed(a.status()), true
}

// Running lists the lives that an encoder feeds or may come back to, on any node, the oldest broadcast first.
func (l *Lives) Running() []Status {
	all := l.here()
	for i := range all {
		all[i] = l.placed(all[i])
	}
	known := map[media.LiveID]bool{}
	for i := range all {
		known[all[i].ID] = true
	}
	for _, s := range l.others() {
		if !known[s.ID] {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b Status) int { return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.ID, b.ID)) })
	return all
}

// here lists those of this node.
func (l *Lives) here() []Status {
	var all []Status
	for _, a := range l.going() {
		if s := a.status(); s.State == Running || s.State == Interrupted {
			all = append(all, s)
		}
	}
	return all
}

// placed says which nodes have a live.
func (l *Lives) placed(s Status) Status {
	c := l.cluster()
	if c == nil {
		return s
	}
	ctx, cancel := context.WithTimeout(l.working, looking)
	defer cancel()
	s.Node = c.Self()
	if o, err := c.Owner(ctx, s.ID); err == nil {
		s.Shadow = o.Shadow
		if a := l.find(s.ID); a != nil && a.guards() {
			s.Node = o.Node
		}
	}
	return s
}

// others lists the lives that run at other nodes, as the register and the claims have them: what only those nodes know, such
// as what an encoder calls itself, is left out.
func (l *Lives) others() []Status {
	c := l.cluster()
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(l.working, looking)
	defer cancel()
	left, err := l.left(ctx, c)
	if err != nil {
		return nil // those that run here are known all the same
	}
	var all []Status
	for i := range left {
		o, err := c.Owner(ctx, left[i].Live.ID)
		if err != nil || o.Node == c.Self() || l.journal.ended(left[i].Session) && !c.Alive(o.Node) {
			continue
		}
		all = append(all, l.remote(c, &left[i], o))
	}
	return all
}

// open is what was open when the state had an index.
type open struct {
	mu    sync.Mutex
	known bool
	index uint64
	left  []Open
}

// left lists the broadcasts that are open, from memory for as long as the state stays the same: it is asked for whoever looks
// at a page.
func (l *Lives) left(ctx context.Context, c Cluster) ([]Open, error) {
	l.open.mu.Lock()
	defer l.open.mu.Unlock()
	index := c.Index()
	if l.open.known && l.open.index == index {
		return l.open.left, nil
	}
	left, err := l.Register.Left(ctx)
	if err != nil {
		return nil, err
	}
	l.open.known, l.open.index, l.open.left = true, index, left
	return left, nil
}

// remote is how a live of another node stands, as far as it can be told here.
func (l *Lives) remote(c Cluster, o *Open, owner Owner) Status {
	s := Status{
		Live: o.Live, State: Running, Since: o.Start, Session: o.Session, Started: o.Start,
		Node: owner.Node, Shadow: owner.Shadow, Info: live.Info{Live: o.Live.ID},
	}
	if stream, ok := l.Hub.Stream(o.Live.ID); ok {
		s.Info = stream.Info()
		if u := s.Info.Updated; !u.IsZero() && time.Since(u) > still {
			s.State, s.Since = Interrupted, u
		}
	}
	if owner.Node == "" || !c.Alive(owner.Node) {
		s.State = Interrupted
	}
	return s
}

// elsewhere names the node that is to be asked about a live's broadcast; "" if there is none, or it is this one.
func (l *Lives) elsewhere(ctx context.Context, id media.LiveID) string {
	c := l.cluster()
	if c == nil {
		return ""
	}
	left, err := l.left(ctx, c)
	if err != nil {
		return ""
	}
	for i := range left {
		if left[i].Live.ID != id {
			continue
		}
		o, err := c.Owner(ctx, id)
		if node := guardian(c, o); err == nil && node != c.Self() {
			return node
		}
	}
	return ""
}

// Seen is the epoch that a live's stream was in last and where its numbers go on; false if there is no stream here.
func (l *Lives) Seen(id media.LiveID) (media.Epoch, media.Position, bool) {
	s, ok := l.Hub.Stream(id)
	if !ok {
		return media.Epoch{}, media.Position{}, false
	}
	var e media.Epoch
	if i := s.Info().Init; i != nil {
		e = i.Epoch
	}
	return e, s.Position(), true
}

// Feeding says for how long the encoder that feeds a live here has been silent; false if there is none.
func (l *Lives) Feeding(id media.LiveID) (silent time.Duration, ok bool) {
	a := l.find(id)
	if a == nil {
		return 0, false
	}
	a.mu.Lock()
	s := a.session
	if a.gone || a.stopped {
		s = nil
	}
	a.mu.Unlock()
	if s == nil {
		return 0, false
	}
	if s.request.Fallback {
		return fallbackSilence, true
	}
	return s.silent(), true
}
