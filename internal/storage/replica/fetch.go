package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
)

const (
	// slice is how long a fetch runs before the next pass, so that a large recording does not delay
	// small ones and deletions. The fetch then resumes where it stopped.
	slice = 20 * time.Second
	// spare is the disk space that must remain free after a fetch.
	spare = 64 << 20
)

// errLater means that a fetch will continue in the next slice.
var errLater = errors.New("replication is incomplete")

// errNoRoom means that there is not enough disk space for a fetch.
var errNoRoom = errors.New("not enough disk space for a recording replica: delete videos or add a node")

// offer lists the runs that another holder has of a recording.
type offer struct {
	node string
	all  []recording.Listing
}

// gather compares the local replica with others, fetches the missing segments and registers the
// replica. It queries the holders in s.from, best first. When settling, it also queries all other
// reachable media nodes, which may have unregistered replicas. It returns errLater if its slice
// ends first.
func (c *Manager) gather(ctx context.Context, v *view, s *step) error {
	if err := c.mend(v.session); err != nil {
		return err
	}
	ours, err := c.listings(v.session)
	if err != nil {
		return fmt.Errorf("read recording %s: %w", v.session, err)
	}
	from := slices.Clone(s.from)
	for i := range v.nodes {
		if n := &v.nodes[i]; s.act == settle && n.alive && n.Media && n.ID != c.self && !slices.Contains(from, n.ID) {
			from = append(from, n.ID)
		}
	}
	must := len(s.from)
	if must > 1 && s.from[must-1] == Archive && slices.ContainsFunc(v.copies, func(o Copy) bool { return o.Whole && o.Node == s.from[0] }) {
		must-- // the bucket need not respond if a node has a complete replica
	}
	offers, failed := c.offers(ctx, v.session, ours, from, must)
	if c.needless(v, ours, offers) {
		c.log.Info("removing surplus recording replica", "session", v.session)
		c.metrics.removed.Inc()
		return c.store.Remove(v.session)
	}
	until := c.now().Add(slice)
	draining := v.node(c.self).Draining
	changed := false
	for i := range offers {
		m := recording.Missing(ours, offers[i].all)
		if m.Empty() || draining {
			continue
		}
		err := c.fetch(ctx, v.session, &offers[i], &m, until)
		if errors.Is(err, errLater) || ctx.Err() != nil {
			return err
		}
		failed = errors.Join(failed, err)
		changed = changed || err == nil
		if ours, err = c.listings(v.session); err != nil {
			return fmt.Errorf("read recording %s: %w", v.session, err)
		}
	}
	if len(ours) == 0 && failed != nil {
		return failed
	}
	if len(ours) == 0 {
		return fmt.Errorf("no reachable node has recording %s", v.session)
	}
	if changed && failed == nil {
		c.accompany(ctx, v.session)
	}
	return c.note(ctx, v, ours, offers, changed, failed)
}

// mend repairs a recording that a previous process may have left half written. It does so once per
// recording.
func (c *Manager) mend(session string) error {
	if c.mended[session] || c.store.Growing(session) {
		return nil
	}
	dir, err := c.store.Recording(session)
	if err != nil {
		return err
	}
	report, err := recording.Repair(dir)
	if err != nil {
		return err
	}
	if !report.Clean() {
		c.log.Warn("recording repaired", "session", session, "segments", report.Segments, "bytes_cut", report.Cut, "damaged", report.Damaged)
	}
	c.mended[session] = true
	return nil
}

// offers queries the holders for their runs, and skips those that have none or are still recording,
// since these register their replicas later. Only failures of the first must holders, which have
// registered replicas, count as errors.
func (c *Manager) offers(ctx context.Context, session string, ours []recording.Listing, nodes []string, must int) (all []offer, failed error) {
	for i, node := range nodes {
		there, err := c.offered(ctx, session, ours, node)
		switch {
		case err == nil:
			all = append(all, offer{node, there})
		case i < must && !errors.Is(err, errNotHere) && !errors.Is(err, errGrows):
			failed = errors.Join(failed, err)
		}
	}
	return all, failed
}

func (c *Manager) offered(ctx context.Context, session string, ours []recording.Listing, node string) ([]recording.Listing, error) {
	p, err := c.source(ctx, node)
	if err != nil {
		return nil, err
	}
	defer p.close()
	return p.listings(session, ours)
}

// needless reports whether the local replica is unregistered and enough other replicas contain all
// of it.
func (c *Manager) needless(v *view, ours []recording.Listing, offers []offer) bool {
	if len(ours) == 0 || v.of(c.self) != nil {
		return false
	}
	enough := 0
	for i := range offers {
		n, o := v.node(offers[i].node), v.of(offers[i].node)
		if n == nil || !n.alive || !n.counts() || o == nil || !o.Whole {
			continue
		}
		if m := recording.Missing(offers[i].all, ours); m.Empty() {
			enough++
		}
	}
	return enough >= v.want
}

// fetch copies the missing pieces from one holder.
func (c *Manager) fetch(ctx context.Context, session string, from *offer, m *recording.Merge, until time.Time) error {
	if free, ok := c.store.Free(); !ok || free < m.Bytes()+spare {
		return errNoRoom
	}
	dir, err := c.store.Recording(session)
	if err != nil {
		return err
	}
	beside, err := c.store.Beside(session)
	if err != nil {
		return err
	}
	p, err := c.source(ctx, from.node)
	if err != nil {
		return err
	}
	defer p.close()
	for i := range m.Pieces {
		if err := c.piece(ctx, p, session, dir, beside, &m.Pieces[i], until); err != nil {
			return err
		}
	}
	if err := m.Apply(dir); err != nil {
		return err
	}
	c.metrics.merged.Inc()
	return errors.Join(c.store.Settle(session), c.store.Clear(session))
}

// piece fetches one piece, resuming an earlier transfer if there is one.
func (c *Manager) piece(ctx context.Context, p source, session, dir, beside string, piece *recording.Piece, until time.Time) error {
	g, err := recording.OpenGraft(beside, piece)
	if err != nil {
		return err
	}
	for g.At() < piece.Bytes() && err == nil {
		if c.now().After(until) {
			err = errLater
			break
		}
		offset, n := piece.Source(g.At())
		// Request about a second's worth at a time, so that the slice ends on time at any rate.
		n = min(n, maxRead, max(maxBlock, c.cfg.Rate))
		err = p.media(session, piece.From, offset, n, func(b []byte) error {
			c.metrics.received.Add(float64(len(b)))
			if _, err := g.Write(b); err != nil {
				return err
			}
			return c.pace.wait(ctx, len(b))
		})
	}
	if err != nil {
		return errors.Join(err, g.Close())
	}
	if _, ok := c.store.Free(); !ok {
		return errors.Join(errNoRoom, g.Close())
	}
	return g.Finish(dir)
}

// note registers the local replica if it is new or has changed, and corrects the catalog if the
// recording is longer than recorded there. It returns failed, if that is not nil.
func (c *Manager) note(ctx context.Context, v *view, ours []recording.Listing, offers []offer, changed bool, failed error) error {
	own := v.of(c.self)
	// a failed query does not make a complete replica incomplete
	whole := failed == nil || own != nil && own.Whole
	for i := range offers {
		if m := recording.Missing(ours, offers[i].all); !m.Empty() {
			whole = false
		}
	}
	sum := recording.SummaryOf(ours)
	if own == nil || changed || own.Whole != whole {
		if _, err := c.propose.Propose(ctx, putCopy{v.session, c.self, sum.Bytes, whole}); err != nil {
			if errors.Is(err, ErrGone) {
				c.metrics.removed.Inc()
				return c.store.Remove(v.session)
			}
			return fmt.Errorf("register replica of recording %s: %w", v.session, err)
		}
	}
	if failed == nil && !whole && !v.node(c.self).Draining {
		failed = fmt.Errorf("recording %s is still incomplete", v.session)
	}
	if failed != nil {
		return failed
	}
	for i := range v.copies {
		if o := &v.copies[i]; o.Node != c.self {
			if n := v.node(o.Node); n != nil && n.alive {
				c.looked[pair{v.session, o.Node}] = o.At
			}
		}
	}
	known, err := c.catalog.Recording(ctx, v.session)
	if err != nil || known.Duration >= sum.Duration {
		return err
	}
	changed, err = c.catalog.CorrectRecording(ctx, catalog.Recording{
		Session: v.session, Duration: sum.Duration, Bytes: sum.Bytes, Width: sum.Width, Height: sum.Height, Rate: sum.Rate,
		HasVideo: sum.HasVideo, HasAudio: sum.HasAudio,
	})
	if err != nil {
		return fmt.Errorf("update duration of recording %s: %w", v.session, err)
	}
	if changed {
		c.metrics.corrected.Inc()
		c.log.Info("recording extended with segments from other nodes", "session", v.session,
			"before_s", int(known.Duration.Seconds()), "now_s", int(sum.Duration.Seconds()))
	}
	return nil
}

// giveUp removes the local replica, after checking that each holder in s.keep has all of its
// segments.
func (c *Manager) giveUp(ctx context.Context, v *view, s *step) error {
	ours, err := c.listings(v.session)
	if err != nil {
		return fmt.Errorf("read recording %s: %w", v.session, err)
	}
	for _, node := range s.keep {
		there, err := c.offered(ctx, v.session, ours, node)
		if err != nil {
			return err
		}
		if m := recording.Missing(there, ours); !m.Empty() {
			// Register the replica again, so that the others compare it with theirs.
			_, err := c.propose.Propose(ctx, putCopy{v.session, c.self, recording.SummaryOf(ours).Bytes, true})
			return errors.Join(fmt.Errorf("node %s has an incomplete replica of recording %s", node, v.session), err)
		}
	}
	if _, err := c.propose.Propose(ctx, dropCopy{v.session, c.self, s.keep}); err != nil {
		return fmt.Errorf("unregister replica of recording %s: %w", v.session, err)
	}
	c.log.Info("removing surplus recording replica", "session", v.session)
	c.metrics.removed.Inc()
	return c.store.Remove(v.session)
}

// able reports whether this node could store a recording of the given size now.
func (c *Manager) able(session string, size int64) bool {
	c.mu.Lock()
	failing := c.now().Before(c.trouble[session].until)
	c.mu.Unlock()
	free, ok := c.store.Free()
	return ok && free >= size+spare && !failing
}
