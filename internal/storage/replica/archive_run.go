package replica

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/rendezvous"
	"shoal/internal/storage/blob"
)

// auditEvery is the interval at which the bucket is listed and compared with the state. That takes
// one request per thousand objects.
const auditEvery = 24 * time.Hour

// RunArchive maintains the bucket's replicas until ctx ends. It uploads the complete local
// recordings that are assigned to this node. On one node of the cluster it also deletes removed
// recordings. It is separate from Run, so that a slow bucket does not delay replication between
// nodes.
func (c *Manager) RunArchive(ctx context.Context) error {
	a := c.archive
	if a == nil {
		<-ctx.Done()
		return nil
	}
	defer a.end()
	tick := time.NewTicker(every)
	defer tick.Stop()
	failing := false
	for {
		err := c.tend(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && !failing && !a.resting(opRead, opWrite, opDelete) {
			a.log.Warn("failed to reconcile S3 replicas; retrying", "error", err)
		}
		failing = err != nil
		select {
		case <-ctx.Done():
			return nil
		case <-a.wake:
		case <-tick.C:
		}
	}
}

// tend does one pass of RunArchive.
func (c *Manager) tend(ctx context.Context) error {
	a := c.archive
	if a.resting(opRead, opDelete) {
		return nil
	}
	if !a.checked {
		if err := a.do(ctx, opRead, a.bucket.Check); err != nil {
			return err
		}
		a.checked = true
	}
	nodes, err := c.keepers(ctx)
	if err != nil {
		return err
	}
	if len(nodes) == 0 || rendezvous.Rank(Archive, nodes)[0] != c.self {
		a.audited = time.Time{}
	} else if a.audited.IsZero() || c.now().Sub(a.audited) >= auditEvery {
		if err := c.audit(ctx); err != nil {
			return err
		}
	}
	if err := c.sweep(ctx); err != nil {
		return err
	}
	if err := c.hang(ctx); err != nil {
		return err
	}
	if err := c.putAll(ctx, nodes); err != nil {
		return err
	}
	return a.confirmRecovery(ctx)
}

// keepers returns the reachable media nodes that are not draining.
func (c *Manager) keepers(ctx context.Context) (ids []string, err error) {
	members, err := c.members(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range members {
		if n.Media && !n.Draining && (n.ID == c.self || c.network.Alive(n.ID)) {
			ids = append(ids, n.ID)
		}
	}
	return ids, nil
}

// sweep deletes from the bucket whatever was deleted since the last call, if this node maintains
// the bucket.
func (c *Manager) sweep(ctx context.Context) error {
	a := c.archive
	index := c.facts.Index()
	if a.audited.IsZero() || index == a.swept {
		return nil
	}
	all, last, err := c.goneSince(ctx, a.told)
	if err != nil {
		return err
	}
	for _, uuid := range all {
		if a.cleared[uuid] {
			continue
		}
		if err := c.clear(ctx, uuid); err != nil {
			return err
		}
		a.retryUploads() // there may be room now
	}
	if last != a.told {
		a.told, a.cleared = last, map[string]bool{}
	}
	for _, uuid := range all {
		a.cleared[uuid] = true
	}
	a.swept = index
	return nil
}

// clear deletes a UUID's objects, unless the catalog still has such a recording or video.
func (c *Manager) clear(ctx context.Context, uuid string) error {
	if _, err := c.catalog.Recording(ctx, uuid); errors.Is(err, catalog.ErrNotFound) {
		if err := c.archive.remove(ctx, folderOf(uuid)); err != nil {
			return err
		}
	}
	if _, err := c.catalog.Video(ctx, uuid); errors.Is(err, catalog.ErrNotFound) {
		return c.archive.remove(ctx, postersIn+uuid+"/")
	}
	return nil
}

// hang uploads the queued thumbnails.
func (c *Manager) hang(ctx context.Context) error {
	a := c.archive
	for len(a.adds) > 0 {
		a.pictures[<-a.adds] = true
	}
	if a.resting(opWrite) {
		return nil
	}
	for p := range a.pictures {
		err := c.illustrate(ctx, p)
		if err != nil && (a.resting(opRead, opWrite, opDelete) || errors.Is(err, errResting) || ctx.Err() != nil) {
			return err
		}
		if delete(a.pictures, p); err != nil {
			a.log.Warn("failed to upload thumbnail to S3", "video", p.video, "error", err)
		}
	}
	return nil
}

// putAll uploads the recordings that are assigned to this node. An unreadable recording backs off,
// and a bucket failure ends the pass.
func (c *Manager) putAll(ctx context.Context, nodes []string) error {
	a := c.archive
	g := glance{index: c.facts.Index(), nodes: strings.Join(nodes, " "), at: c.now()}
	if l := a.last; l.idle && l.index == g.index && l.nodes == g.nodes && g.at.Sub(l.at) < anyway {
		return nil
	}
	a.last = glance{}
	turns, err := c.turns(ctx, nodes)
	if err != nil {
		return err
	}
	g.idle = len(turns) == 0
	a.metrics.waiting.Set(float64(len(turns)))
	if a.resting(opWrite) {
		return nil
	}
	// A recording that does not fit must not hold up smaller ones.
	slices.SortStableFunc(turns, func(x, y string) int { return a.rejected[x].Compare(a.rejected[y]) })
	for _, session := range turns {
		t := a.trouble[session]
		if c.now().Before(t.until) {
			continue
		}
		err := c.mirror(ctx, session)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			delete(a.trouble, session)
			a.metrics.waiting.Dec()
			c.Wake() // a node's replica may now be surplus
			continue
		}
		if a.resting(opRead, opWrite, opDelete) || errors.Is(err, errResting) {
			a.rejected[session] = c.now()
			return err
		}
		if t.pause = min(max(2*t.pause, firstPause), lastPause); t.pause == firstPause {
			a.log.Warn("failed to upload recording to S3; retrying", "session", session, "error", err)
		}
		t.until = c.now().Add(t.pause)
		a.trouble[session] = t
	}
	if g.idle {
		clear(a.rejected)
		clear(a.uploaded)
		clear(a.trouble)
		a.last = g
	}
	return nil
}

// turns lists the recordings whose replica in the bucket is missing or outdated, and for which this
// node ranks first among those with a complete replica.
func (c *Manager) turns(ctx context.Context, nodes []string) (turns []string, err error) {
	for after := ""; ; {
		some, err := c.catalog.Recordings(ctx, after, batch)
		if err != nil {
			return nil, fmt.Errorf("list recordings: %w", err)
		}
		if len(some) == 0 {
			return turns, nil
		}
		first := some[0].Session
		after = some[len(some)-1].Session
		facts, err := c.between(ctx, first, after)
		if err != nil {
			return nil, err
		}
		for i := range some {
			if session := some[i].Session; c.ourTurn(session, facts[session], nodes) {
				turns = append(turns, session)
			}
		}
	}
}

func (c *Manager) ourTurn(session string, copies []Copy, nodes []string) bool {
	var whole []string
	var newest, there Copy
	alive := map[string]bool{}
	for _, n := range nodes {
		alive[n] = true
	}
	for _, o := range copies {
		switch {
		case o.Node == Archive:
			there = o
		case o.Whole && alive[o.Node]:
			whole = append(whole, o.Node)
			if o.At.After(newest.At) {
				newest = o
			}
		}
	}
	if len(whole) == 0 || rendezvous.Rank(session, whole)[0] != c.self || c.store.Growing(session) {
		return false
	}
	return !there.Whole || newest.At.After(there.At) && newest.Bytes != there.Bytes
}

// audit lists the bucket and compares it with the state. It unregisters missing or incomplete
// replicas so that they are uploaded again, applies deletions that were missed, and queues missing
// thumbnails. It keeps objects that the state does not mention, because a catalog restored from a
// backup may lack recordings that are still wanted.
func (c *Manager) audit(ctx context.Context) error {
	a := c.archive
	_, told, err := c.goneSince(ctx, 0)
	if err != nil {
		return err
	}
	stored := map[string]*holding{}
	err = a.list(ctx, recordingsIn, func(name string, size int64) error {
		session, file, ok := strings.Cut(strings.TrimPrefix(name, recordingsIn), "/")
		if !ok {
			return nil
		}
		h := stored[session]
		if h == nil {
			h = &holding{}
			stored[session] = h
		}
		if file == manifestName {
			h.manifest = true
		} else {
			h.bytes += size
		}
		return nil
	})
	if err != nil {
		return err
	}
	drawn := map[string]int64{}
	err = a.list(ctx, postersIn, func(name string, _ int64) error {
		if p, ok := parsePicture(name); ok {
			drawn[p.video] = max(drawn[p.video], p.version)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := c.compare(ctx, stored); err != nil {
		return err
	}
	for video := range drawn {
		if err := c.unwanted(ctx, video); err != nil {
			return err
		}
	}
	if err := c.undrawn(ctx, drawn); err != nil {
		return err
	}
	a.audited, a.told, a.cleared, a.swept = c.now(), told, map[string]bool{}, 0
	return nil
}

// holding summarizes a recording's objects in the bucket.
type holding struct {
	bytes    int64
	manifest bool
}

// compare reconciles the bucket's registered replicas with its listing.
func (c *Manager) compare(ctx context.Context, stored map[string]*holding) error {
	noted := map[string]int64{}
	err := c.copies(ctx, func(o Copy) { noted[o.Session] = o.Bytes }, `WHERE node = ? ORDER BY session`, Archive)
	if err != nil {
		return err
	}
	for session, bytes := range noted {
		if h := stored[session]; h != nil && h.manifest && h.bytes == bytes {
			continue
		}
		if err := c.distrust(ctx, session); err != nil {
			return err
		}
	}
	for session := range stored {
		if _, ok := noted[session]; ok {
			continue
		}
		if err := c.unwanted(ctx, session); err != nil {
			return err
		}
	}
	return nil
}

// distrust causes a damaged replica in the bucket to be uploaded again. If no node has a complete
// replica, it keeps what is left and logs an error.
func (c *Manager) distrust(ctx context.Context, session string) error {
	all, err := c.of(ctx, session)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all, func(o Copy) bool { return o.Node != Archive && o.Whole }) {
		c.archive.log.Error("S3 replica is missing or corrupt and no node has a complete replica", "session", session)
		return nil
	}
	c.archive.log.Warn("S3 replica is missing or corrupt; uploading it again", "session", session)
	if err := c.archive.remove(ctx, folderOf(session)+manifestName); err != nil {
		return err
	}
	if _, err := c.propose.Propose(ctx, dropCopy{Session: session, Node: Archive}); err != nil {
		return fmt.Errorf("unregister S3 replica: %w", err)
	}
	return nil
}

// unwanted deletes a UUID's objects if it has a tombstone.
func (c *Manager) unwanted(ctx context.Context, uuid string) error {
	gone, err := c.gone(ctx, uuid)
	if err != nil || !gone {
		return err
	}
	return c.clear(ctx, uuid)
}

// undrawn queues the replays' thumbnails that the bucket lacks.
func (c *Manager) undrawn(ctx context.Context, drawn map[string]int64) error {
	for after := ""; ; {
		some, err := c.catalog.Recordings(ctx, after, batch)
		if err != nil {
			return fmt.Errorf("list recordings: %w", err)
		}
		if len(some) == 0 {
			return nil
		}
		after = some[len(some)-1].Session
		for i := range some {
			s, err := c.catalog.Session(ctx, some[i].Session)
			if err != nil || s.Replay == "" {
				continue
			}
			v, err := c.catalog.Video(ctx, s.Replay)
			if err != nil || v.Poster < 1 || drawn[v.UUID] >= v.Poster {
				continue
			}
			for _, size := range sizes {
				// fetches it from another node if necessary
				if _, err := c.Poster(v.UUID, v.Poster, size); err == nil {
					c.archive.pictures[picture{v.UUID, v.Poster, ""}] = true
				}
			}
		}
	}
}

// parsePicture parses a thumbnail's object name.
func parsePicture(name string) (p picture, ok bool) {
	dir, file := path.Split(name)
	video := path.Base(dir)
	number, rest, ok := strings.Cut(file, "-")
	version, err := strconv.ParseInt(number, 10, 64)
	p = picture{video, version, blob.PosterSize(strings.TrimSuffix(rest, ".jpg"))}
	return p, ok && err == nil && version > 0 && p.name() == name
}

func jsonOf(v any) ([]byte, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode manifest: %w", err)
	}
	return b, nil
}
