package broadcast

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

const (
	// statusTimeout is the timeout for reading the state to build a Status.
	statusTimeout = 2 * time.Second
	// staleAfter is how old the last chunk of another node's stream may be before the stream counts
	// as interrupted.
	staleAfter = 5 * time.Second
)

// Get returns the status of a stream on any node. It returns false if the stream has not been live
// recently.
func (l *Lives) Get(id media.LiveID) (Status, bool) {
	a := l.findActor(id)
	// Unless the broadcast is open on this node, another node's open broadcast takes precedence.
	if a == nil || !a.isOpen() || a.ownerIsBack() {
		for _, s := range l.remoteStatuses() {
			if s.ID == id {
				return s, true
			}
		}
	}
	if a == nil {
		return l.journaledStatus(id)
	}
	return l.withNodes(a.status()), true
}

// journaledStatus returns the status of a permanent stream whose end is still in the journal, this
// node's file of uncommitted changes. The register lists the stream as live until the end is committed.
func (l *Lives) journaledStatus(id media.LiveID) (Status, bool) {
	entry, ok := l.pendingEnd(id)
	if !ok || !entry.Live.Permanent {
		return Status{}, false
	}
	return Status{
		Live:    entry.Live,
		State:   Ended,
		Since:   entry.Outcome.At,
		Session: entry.Session,
		Started: entry.Start,
		Info:    live.Info{Live: id},
	}, true
}

// ownerIsBack reports whether the actor holds the broadcast open for a node that is reachable
// again. Get then returns that node's status at once, so that waiting viewers need not wait until
// the watcher releases the actor.
func (a *actor) ownerIsBack() bool {
	a.mu.Lock()
	owner := a.owner
	a.mu.Unlock()
	return owner != "" && a.isStandingIn() && a.lives.Cluster.Alive(owner)
}

// Running lists the open broadcasts on all nodes, including interrupted ones, oldest first. It
// omits languages.
func (l *Lives) Running() []Status { return withoutLanguages(l.RunningWithLanguages()) }

func withoutLanguages(all []Status) []Status {
	return slices.DeleteFunc(all, func(s Status) bool { return s.LanguageOf != "" })
}

// RunningWithLanguages is like Running, but includes languages.
func (l *Lives) RunningWithLanguages() []Status {
	all := l.localWithNodes()
	known := map[media.LiveID]bool{}
	for i := range all {
		known[all[i].ID] = true
	}
	for _, s := range l.remoteStatuses() {
		if !known[s.ID] {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b Status) int { return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.ID, b.ID)) })
	return all
}

// Local lists the broadcasts and rehearsals that are open on this node.
func (l *Lives) Local() []Status { return withoutLanguages(l.localWithNodes()) }

func (l *Lives) localWithNodes() []Status {
	all := l.localStatuses()
	for i := range all {
		all[i] = l.withNodes(all[i])
	}
	return all
}

// Observe adds the state of delivery to the health of a broadcast that is open on this node.
func (l *Lives) Observe(id media.LiveID, d vitals.Delivery) {
	if a := l.findActor(id); a != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.state.IsOpen() {
			a.vitals.Observe(d, time.Now())
		}
	}
}

// ReportChecks adds the outcome of the checks to the health of a broadcast that is open on this node.
func (l *Lives) ReportChecks(id media.LiveID, c vitals.Checked) {
	if a := l.findActor(id); a != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.state.IsOpen() {
			a.vitals.ReportChecks(c, time.Now())
		}
	}
}

// localStatuses lists the open broadcasts on this node.
func (l *Lives) localStatuses() []Status {
	var all []Status
	for _, a := range l.openActors() {
		if s := a.status(); s.State == Running || s.State == Interrupted {
			all = append(all, s)
		}
	}
	return all
}

// withNodes fills in s.Node and s.Shadow.
func (l *Lives) withNodes(s Status) Status {
	c := l.cluster()
	if c == nil {
		return s
	}
	ctx, cancel := context.WithTimeout(l.workCtx, statusTimeout)
	defer cancel()
	s.Node = c.Self()
	if owner, err := c.Owner(ctx, s.ID); err == nil {
		s.Shadow = owner.Shadow
		if a := l.findActor(s.ID); a != nil && a.isStandingIn() {
			s.Node = owner.Node
		}
	}
	return s
}

// remoteStatuses lists the open broadcasts on other nodes, from the register and the claims.
// Details that only those nodes have, such as the encoder's name, are missing.
func (l *Lives) remoteStatuses() []Status {
	c := l.cluster()
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(l.workCtx, statusTimeout)
	defer cancel()
	open, err := l.cachedOpen(ctx, c)
	if err != nil {
		return nil // the local broadcasts can still be listed
	}
	var all []Status
	for i := range open {
		owner, err := c.Owner(ctx, open[i].Live.ID)
		if err != nil {
			continue
		}
		// Skip this node's own broadcasts, and those that it has ended for an owner that is still
		// unreachable.
		if owner.Node == c.Self() || l.journal.ended(open[i].Session) && !c.Alive(owner.Node) {
			continue
		}
		all = append(all, l.remoteStatus(c, &open[i], owner))
	}
	return all
}

// openCache caches the open broadcasts at one index of the state.
type openCache struct {
	mu         sync.Mutex
	valid      bool
	index      uint64
	broadcasts []OpenBroadcast
}

// cachedOpen returns the open broadcasts. It caches them until the state changes, because every
// page view needs them.
func (l *Lives) cachedOpen(ctx context.Context, c Cluster) ([]OpenBroadcast, error) {
	l.openCache.mu.Lock()
	defer l.openCache.mu.Unlock()
	index := c.Index()
	if l.openCache.valid && l.openCache.index == index {
		return l.openCache.broadcasts, nil
	}
	open, err := l.Register.ListOpen(ctx)
	if err != nil {
		return nil, err
	}
	l.openCache.valid, l.openCache.index, l.openCache.broadcasts = true, index, open
	return open, nil
}

// remoteStatus builds the status of another node's broadcast from local information.
func (l *Lives) remoteStatus(c Cluster, open *OpenBroadcast, owner Owner) Status {
	s := Status{
		Live: open.Live, State: Running, Since: open.Start, Session: open.Session, Started: open.Start,
		Node: owner.Node, Shadow: owner.Shadow, Info: live.Info{Live: open.Live.ID},
	}
	if stream, ok := l.Hub.Stream(open.Live.ID); ok {
		s.Info = stream.Info()
		lastChunkAt := s.Info.Updated
		receivesMedia := !lastChunkAt.IsZero()
		if receivesMedia && time.Since(lastChunkAt) > staleAfter {
			s.State, s.Since = Interrupted, lastChunkAt
		}
	}
	if p, ok := l.Delays.Playout(s.ID); ok {
		s.Playout = &p
	}
	if owner.Node == "" || !c.Alive(owner.Node) {
		s.State = Interrupted
	}
	return s
}

// responsibleNode returns the node that is responsible for a stream's broadcast, or "" if no node
// is responsible or this node is responsible.
func (l *Lives) responsibleNode(ctx context.Context, id media.LiveID) string {
	c := l.cluster()
	if c == nil {
		return ""
	}
	open, err := l.cachedOpen(ctx, c)
	if err != nil {
		return ""
	}
	for i := range open {
		if open[i].Live.ID != id {
			continue
		}
		owner, err := c.Owner(ctx, id)
		if node := responsibleFor(c, owner); err == nil && node != c.Self() {
			return node
		}
	}
	return ""
}

// Seen returns a stream's latest epoch and the position at which it would continue. Other nodes
// need both before they claim the stream. It returns false if the stream is not in the hub.
func (l *Lives) Seen(id media.LiveID) (media.Epoch, media.Position, bool) {
	s, ok := l.Delays.Received(id)
	if !ok {
		s, ok = l.Hub.Stream(id)
	}
	if !ok {
		return media.Epoch{}, media.Position{}, false
	}
	var e media.Epoch
	if i := s.Info().Init; i != nil {
		e = i.Epoch
	}
	return e, s.Position(), true
}

// Feeding returns how long the stream's encoder on this node has been silent. ok is false if the
// stream has no encoder on this node.
func (l *Lives) Feeding(id media.LiveID) (silence time.Duration, ok bool) {
	a := l.findActor(id)
	if a == nil {
		return 0, false
	}
	a.mu.Lock()
	s := a.session
	if a.takenOver || a.stopped {
		s = nil
	}
	a.mu.Unlock()
	if s == nil {
		return 0, false
	}
	if s.request.Fallback {
		// Report a long silence, so that an encoder on another node replaces the fallback at once.
		return fallbackSilence, true
	}
	return s.silence(), true
}
