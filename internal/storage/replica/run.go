package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/internal/catalog"
)

const (
	// every is the polling interval. A poll is cheap if nothing has changed.
	every = 10 * time.Second
	// anyway is the interval between full passes when nothing has changed.
	anyway = time.Minute
	// grace is how long a node may be offline before its replicas are replaced. A restart takes
	// less.
	grace = time.Minute
	// patience is how long a recording may have too few replicas before one is created. Other nodes
	// that recorded it may be about to register theirs.
	patience = 10 * time.Second
	// batch is the number of recordings read from the catalog at once.
	batch = 500
	// asked limits the recordings per pass for which this node checks whether higher-ranked nodes
	// can take them.
	asked = 16
)

// Bounds of the exponential backoff after a failure.
const (
	firstPause = 10 * time.Second
	lastPause  = 10 * time.Minute
)

// trouble is the backoff state of a recording.
type trouble struct {
	pause time.Duration
	until time.Time
}

// glance holds the inputs of a pass, so that the next one can be skipped if they are unchanged.
type glance struct {
	index uint64
	nodes string
	here  string
	at    time.Time
	idle  bool // the pass found nothing to do, now or soon
}

// Run reconciles this node's replicas until ctx ends.
func (c *Manager) Run(ctx context.Context) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		more, err := c.pass(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && !c.failing {
			c.log.Warn("failed to reconcile recording replicas; retrying", "error", err)
		}
		c.failing = err != nil
		if more && err == nil {
			continue
		}
		select {
		case <-ctx.Done():
			return nil
		case <-c.wake:
		case <-tick.C:
		}
	}
}

// pass checks all recordings and takes the necessary steps, but stops when a fetch uses up its
// slice. more reports whether another pass should follow at once.
func (c *Manager) pass(ctx context.Context) (more bool, err error) {
	index := c.facts.Index()
	members, err := c.members(ctx)
	if err != nil {
		return false, err
	}
	nodes, text := c.standings(members)
	if len(nodes) < 2 && c.archive == nil {
		return false, nil
	}
	here, err := c.store.Sessions()
	if err != nil {
		return false, err
	}
	now := c.now()
	g := glance{index: index, nodes: text, here: strings.Join(here, " "), at: now}
	if l := c.last; l.idle && l.index == g.index && l.nodes == g.nodes && l.here == g.here && now.Sub(l.at) < anyway {
		return false, nil
	}
	c.last = glance{}
	if err := c.deletions(ctx); err != nil {
		return false, err
	}
	steps, idle, err := c.look(ctx, nodes, here)
	if err != nil {
		return false, err
	}
	more, err = c.work(ctx, steps)
	if len(steps) > 0 {
		c.archive.stir()
	}
	if err == nil && len(steps) == 0 {
		g.idle = idle
		c.last = g
	}
	return more, err
}

// standings adds liveness to the members. It also returns the result as text, for detecting
// changes.
func (c *Manager) standings(members []Node) ([]standing, string) {
	now := c.now()
	nodes := make([]standing, len(members))
	var text strings.Builder
	for i, n := range members {
		alive := n.ID == c.self || c.network.Alive(n.ID)
		if _, ok := c.seen[n.ID]; alive || !ok {
			c.seen[n.ID] = now
		}
		nodes[i] = standing{n, alive, alive || now.Sub(c.seen[n.ID]) < grace}
		fmt.Fprintf(&text, "%+v ", nodes[i])
	}
	for id := range c.seen {
		if !slices.ContainsFunc(members, func(n Node) bool { return n.ID == id }) {
			delete(c.seen, id)
		}
	}
	return nodes, text.String()
}

// deletions removes the local files of recordings and videos that were deleted since the last call.
func (c *Manager) deletions(ctx context.Context) error {
	all, last, err := c.goneSince(ctx, c.told)
	if err != nil {
		return err
	}
	for _, uuid := range all {
		if _, err := c.catalog.Recording(ctx, uuid); errors.Is(err, catalog.ErrNotFound) && !c.store.Growing(uuid) {
			if err := c.store.Remove(uuid); err != nil {
				return err
			}
		}
		if _, err := c.catalog.Video(ctx, uuid); errors.Is(err, catalog.ErrNotFound) {
			if err := c.store.RemovePosters(uuid); err != nil {
				return err
			}
		}
	}
	c.told = last
	return nil
}

// todo is a step and the view from which it was planned.
type todo struct {
	view
	step
}

// look plans the steps for all recordings. idle reports that no further step will become due with
// time alone.
func (c *Manager) look(ctx context.Context, nodes []standing, here []string) (steps []todo, idle bool, err error) {
	local := map[string]bool{}
	for _, session := range here {
		local[session] = true
	}
	idle = !slices.ContainsFunc(nodes, func(n standing) bool { return n.lately && !n.alive })
	lacking, looked := map[string]time.Time{}, map[pair]time.Time{}
	short := 0
	for after := ""; ; {
		some, err := c.catalog.Recordings(ctx, after, batch)
		if err != nil {
			return nil, false, fmt.Errorf("list recordings: %w", err)
		}
		if len(some) == 0 {
			break
		}
		first := some[0].Session
		after = some[len(some)-1].Session
		facts, err := c.between(ctx, first, after)
		if err != nil {
			return nil, false, err
		}
		for i := range some {
			session := some[i].Session
			v := view{self: c.self, want: c.cfg.Copies, nodes: nodes, session: session, here: local[session]}
			v.copies, v.bucket = c.split(facts[session])
			delete(local, session)
			v.looked = c.lookedAt(v.copies)
			for node, at := range v.looked {
				looked[pair{session, node}] = at
			}
			s := v.plan()
			if s.lacking > 0 {
				short++
			}
			switch {
			case s.act == nothing:
				continue
			case c.growing(session):
				idle = false
				continue
			case s.act == fetch:
				since, ok := c.lacking[session]
				if !ok {
					since = c.now()
				}
				lacking[session] = since
				if len(nodes) > 1 && c.now().Sub(since) < patience {
					idle = false
					continue
				}
			}
			if c.paused(session) {
				idle = false
				continue
			}
			steps = append(steps, todo{v, s})
		}
	}
	c.lacking, c.looked = lacking, looked
	c.mu.Lock()
	maps.DeleteFunc(c.trouble, func(_ string, t trouble) bool { return c.now().Sub(t.until) > lastPause })
	c.mu.Unlock()
	c.metrics.lacking.Set(float64(short))
	if err := c.rest(ctx, local); err != nil {
		return nil, false, err
	}
	return steps, idle, nil
}

// split separates the nodes' replicas from the bucket's.
func (c *Manager) split(all []Copy) (nodes []Copy, bucket *Copy) {
	for i := range all {
		switch {
		case all[i].Node != Archive:
			nodes = append(nodes, all[i])
		case c.archive != nil:
			bucket = &all[i]
		}
	}
	return nodes, bucket
}

func (c *Manager) lookedAt(copies []Copy) map[string]time.Time {
	var at map[string]time.Time
	for i := range copies {
		if t, ok := c.looked[pair{copies[i].Session, copies[i].Node}]; ok {
			if at == nil {
				at = map[string]time.Time{}
			}
			at[copies[i].Node] = t
		}
	}
	return at
}

// rest handles local recordings that belong to no video. It removes those that were deleted or
// produced no replay. It keeps those that the state does not mention, and those whose broadcast
// ended with an error.
func (c *Manager) rest(ctx context.Context, local map[string]bool) error {
	noted, err := c.mine(ctx)
	if err != nil {
		return err
	}
	own := map[string]bool{}
	for _, session := range noted {
		own[session] = true
	}
	for session := range local {
		s, err := c.catalog.Session(ctx, session)
		unknown := errors.Is(err, catalog.ErrNotFound)
		if err != nil && !unknown {
			return err
		}
		if !unknown && s.End.IsZero() {
			continue
		}
		// A video may have gained the recording since the list was read.
		if _, err := c.catalog.Recording(ctx, session); !errors.Is(err, catalog.ErrNotFound) {
			continue
		}
		unwanted := own[session] || !unknown && s.Replay == "" && s.Error == ""
		if !unwanted {
			if unwanted, err = c.gone(ctx, session); err != nil {
				return err
			}
		}
		if !unwanted || c.store.Growing(session) {
			continue
		}
		if err := c.store.Remove(session); err != nil {
			return err
		}
		c.metrics.removed.Inc()
	}
	return c.tidy(ctx, noted)
}

// tidy removes the staging directories and this node's replica records of recordings that belong to
// no video.
func (c *Manager) tidy(ctx context.Context, noted []string) error {
	pending, err := c.store.Pending()
	if err != nil {
		return err
	}
	for _, session := range pending {
		if _, err := c.catalog.Recording(ctx, session); errors.Is(err, catalog.ErrNotFound) {
			if err := c.store.Clear(session); err != nil {
				return err
			}
		}
	}
	for _, session := range noted {
		if _, err := c.catalog.Recording(ctx, session); errors.Is(err, catalog.ErrNotFound) {
			if _, err := c.propose.Propose(ctx, dropCopy{Session: session, Node: c.self}); err != nil {
				return fmt.Errorf("unregister replica: %w", err)
			}
		}
	}
	return nil
}

// work takes the steps, ordered by action, urgency and size. It returns early when a fetch uses up
// its slice.
func (c *Manager) work(ctx context.Context, steps []todo) (more bool, err error) {
	slices.SortStableFunc(steps, func(a, b todo) int {
		return cmp.Or(cmp.Compare(a.act, b.act), cmp.Compare(b.lacking, a.lacking), cmp.Compare(a.bytes, b.bytes))
	})
	turns := asked
	for i := range steps {
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		t := &steps[i]
		if t.act == fetch && len(t.before) >= t.lacking {
			if turns--; turns < 0 {
				continue
			}
			if !c.ours(ctx, t) {
				continue
			}
		}
		err := c.do(ctx, t)
		if errors.Is(err, errLater) {
			return true, nil
		}
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		c.result(t.view.session, err)
		more = more || err == nil
	}
	return more, nil
}

func (c *Manager) do(ctx context.Context, t *todo) error {
	switch t.act {
	case lost:
		c.log.Warn("recording replica lost: files are missing", "session", t.view.session)
		if _, err := c.propose.Propose(ctx, dropCopy{Session: t.view.session, Node: c.self}); err != nil {
			return fmt.Errorf("unregister replica: %w", err)
		}
		return nil
	case surplus:
		return c.giveUp(ctx, &t.view, &t.step)
	}
	return c.gather(ctx, &t.view, &t.step)
}

// ours reports whether this node must fetch a recording because too few higher-ranked nodes can.
func (c *Manager) ours(ctx context.Context, t *todo) bool {
	able := 0
	for _, node := range t.before {
		if c.ableThere(ctx, node, t.view.session, t.bytes) {
			able++
		}
	}
	return able < t.lacking
}

func (c *Manager) ableThere(ctx context.Context, node, session string, size int64) bool {
	p, err := c.dial(ctx, node)
	if err != nil {
		return false
	}
	defer p.close()
	able, err := value[bool](p, request{Ask: askAble, Session: session, Size: size}, maxAnswer)
	return err == nil && able
}

// result updates a recording's backoff after an attempt.
func (c *Manager) result(session string, err error) {
	c.mu.Lock()
	t := c.trouble[session]
	if err == nil {
		delete(c.trouble, session)
	} else {
		t.pause = min(max(2*t.pause, firstPause), lastPause)
		t.until = c.now().Add(t.pause)
		c.trouble[session] = t
	}
	c.mu.Unlock()
	if err == nil {
		return
	}
	c.metrics.failed.Inc()
	if t.pause == firstPause {
		c.log.Warn("failed to replicate recording; retrying", "session", session, "error", err)
	}
}

func (c *Manager) paused(session string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now().Before(c.trouble[session].until)
}
