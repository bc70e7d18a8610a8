package copies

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
	// slice is how long a fetch goes on before everything is looked at anew: a large recording must not hold up small ones
	// and deletions. It is resumed where it stopped.
	slice = 20 * time.Second
	// spare is how much room there must be beyond what is fetched.
	spare = 64 << 20
)

// errLater says that a fetch goes on in the next slice.
var errLater = errors.New("replication is incomplete")

// errNoRoom says that the disk has no room for what is to be fetched.
var errNoRoom = errors.New("not enough disk space for a recording replica: delete videos or add a node")

// offer is what another node has of a recording.
type offer struct {
	node string
	all  []recording.Listing
}

// gather compares what is here of a recording with what other nodes have, fetches what is lacking, and notes the copy.
// Nodes in from are asked, the best first, and so is, for what nobody has noted yet, everybody who is alive. errLater if it
// is not done by the end of its slice.
func (c *Copies) gather(ctx context.Context, v *view, s *step) error {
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
		must-- // it has what a whole copy had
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

// mend repairs what a process before this one may have left half written: once.
func (c *Copies) mend(session string) error {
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

// offers asks nodes what they have. Whoever has nothing, or still writes, offers nothing: it will note what it has. Only the
// first ones, which have noted something, must answer.
func (c *Copies) offers(ctx context.Context, session string, ours []recording.Listing, nodes []string, must int) (all []offer, failed error) {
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

func (c *Copies) offered(ctx context.Context, session string, ours []recording.Listing, node string) ([]recording.Listing, error) {
	p, err := c.source(ctx, node)
	if err != nil {
		return nil, err
	}
	defer p.close()
	return p.listings(session, ours)
}

// needless says whether what is here was never noted, and enough others have all of it.
func (c *Copies) needless(v *view, ours []recording.Listing, offers []offer) bool {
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

// fetch adds what is lacking, from one node.
func (c *Copies) fetch(ctx context.Context, session string, from *offer, m *recording.Merge, until time.Time) error {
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

// piece fetches one piece, or goes on with it.
func (c *Copies) piece(ctx context.Context, p source, session, dir, beside string, piece *recording.Piece, until time.Time) error {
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
		// As much as goes in a second or two: a slice ends on time, whatever the rate.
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

// note makes a fact of what is here, if it is not one already, and tells the catalog if the recording is longer than it
// knows. It gives back what has failed.
func (c *Copies) note(ctx context.Context, v *view, ours []recording.Listing, offers []offer, changed bool, failed error) error {
	own := v.of(c.self)
	whole := failed == nil || own != nil && own.Whole // what was whole is so still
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

// giveUp removes the copy here, if those that are kept have all that it has.
func (c *Copies) giveUp(ctx context.Context, v *view, s *step) error {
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
			// They look at whatever was noted after they looked.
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

// able says whether a recording of a size could be taken here.
func (c *Copies) able(session string, size int64) bool {
	c.mu.Lock()
	failing := c.now().Before(c.trouble[session].until)
	c.mu.Unlock()
	free, ok := c.store.Free()
	return ok && free >= size+spare && !failing
}
