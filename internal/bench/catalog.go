package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// writerCount is the number of concurrent writers during a snapshot.
	writerCount = 4
	// snapshotTimeout is the timeout for a snapshot. A node checks every one to two minutes whether
	// a snapshot is due.
	snapshotTimeout = 140 * time.Second
	// snapshotLead is how long before its first log line a snapshot may start, because the state is
	// flushed to disk first.
	snapshotLead = time.Second
)

// largeCatalog measures three nodes with many videos.
func (b *bench) largeCatalog(ctx context.Context) error {
	s := clusterSpec{
		args:    []string{"--log.level", "debug"}, // Raft logs snapshots at this level
		prepare: func(data string) error { return b.installCatalog(ctx, data) }, roles: []string{"media", "media"},
	}
	return b.withCluster(ctx, s, func(c *testCluster) error {
		return errors.Join(c.measureRejoin(ctx), c.measureSnapshot(ctx))
	})
}

// measureRejoin wipes a node and measures how long it takes to join again and catch up.
func (c *testCluster) measureRejoin(ctx context.Context) error {
	if err := c.awaitSameState(ctx); err != nil {
		return err
	}
	leaderIndex, err := c.leader(ctx)
	if err != nil {
		return err
	}
	// Wipe neither the leader nor the first node, which issues the join tokens.
	wipeIndex := len(c.nodes) - 1
	if wipeIndex == leaderIndex {
		wipeIndex--
	}
	if err := c.wipe(ctx, wipeIndex); err != nil {
		return err
	}
	start, stopOtherCPU := time.Now(), c.b.measureOtherCPU()
	if err := c.add(ctx, nodeSpec{args: []string{"--log.level", "debug"}}, "media"); err != nil {
		return err
	}
	joined := time.Since(start)
	if err := c.awaitSameState(ctx); err != nil {
		return err
	}
	elapsed, otherCPU := time.Since(start), stopOtherCPU()
	// Make the new node a voter, so that the cluster has three voters again for measureSnapshot.
	if err := c.promoteAll(ctx); err != nil {
		return err
	}
	// A figure's fields are its section, name, value, unit, upper limit (0 for none) and note.
	// "shelf" is this benchmark's section name in the -sections flag.
	return c.b.report.add(
		figure{
			"shelf", "recovery time of a wiped node", joined.Seconds(), "s", 10,
			fmt.Sprintf("%d videos; from exec until the node has replicated the state and is listening; other programs %.0f %%",
				c.b.opt.videos, 100*otherCPU),
		},
		figure{"shelf", "time until all state checksums match", elapsed.Seconds(), "s", 0, "from exec"})
}

// measureSnapshot writes through the leader until it has taken a snapshot, and measures the pauses.
func (c *testCluster) measureSnapshot(ctx context.Context) error {
	i, err := c.leader(ctx)
	if err != nil {
		return err
	}
	n := c.nodes[i]
	admin := n.client()
	if err := admin.logIn(ctx); err != nil {
		return err
	}
	var list videoPage
	if err := admin.call(ctx, http.MethodGet, "/api/v1/videos?count=20", nil, &list); err != nil {
		return err
	}
	if len(list.Data) < writerCount {
		return fmt.Errorf("the node lists %d videos", len(list.Data))
	}
	stopOtherCPU, start := c.b.measureOtherCPU(), time.Now()
	writeCtx, stopWriters := context.WithTimeout(ctx, snapshotTimeout)
	defer stopWriters()
	var (
		wg         sync.WaitGroup
		writeSpans [writerCount][]timeSpan
		errs       [writerCount]error
	)
	for w := range writerCount {
		wg.Go(func() {
			for k := 0; writeCtx.Err() == nil && errs[w] == nil; k++ {
				at := time.Now()
				body := map[string]any{"name": fmt.Sprint("Evening of many ", k)}
				errs[w] = admin.call(ctx, http.MethodPut, "/api/v1/videos/"+list.Data[w].UUID, body, nil)
				writeSpans[w] = append(writeSpans[w], timeSpan{at, time.Now()})
			}
		})
	}
	// While the writers run, poll the leader's log until it shows a completed snapshot.
	var snapshots []timeSpan
	for writeCtx.Err() == nil && len(snapshots) == 0 {
		_ = sleep(writeCtx, time.Second)
		if snapshots, err = readSnapshotSpans(n.log, start); err != nil {
			break
		}
	}
	if len(snapshots) > 0 {
		_ = sleep(writeCtx, time.Second) // also measure writes after the snapshot
	}
	stopWriters()
	wg.Wait()
	otherCPU := stopOtherCPU()
	if err := errors.Join(append(errs[:], err)...); err != nil {
		return err
	}
	if len(snapshots) == 0 {
		return fmt.Errorf("the node took no snapshot within %v", snapshotTimeout)
	}
	changes := slices.Concat(writeSpans[:]...)
	during, outside := longestPauses(changes, snapshots[0])
	return c.b.report.add(
		figure{
			"shelf", "write pause during a snapshot, max", during.Seconds() * 1000, "ms", 100,
			fmt.Sprintf("%d videos, %d writers at the leader made %d changes over HTTP; other programs %.0f %%",
				c.b.opt.videos, writerCount, len(changes), 100*otherCPU),
		},
		figure{
			"shelf", "write pause outside snapshots, max", outside.Seconds() * 1000, "ms", 0,
			fmt.Sprintf("in %v", time.Since(start).Round(time.Second)),
		})
}

// timeSpan is the time span of a write or snapshot.
type timeSpan struct{ start, end time.Time }

// longestPauses returns the longest intervals between completed writes, during the snapshot and
// outside it.
func longestPauses(changes []timeSpan, snapshot timeSpan) (during, outside time.Duration) {
	slices.SortFunc(changes, func(a, b timeSpan) int { return a.end.Compare(b.end) })
	for i := 1; i < len(changes); i++ {
		from, to := changes[i-1].end, changes[i].end
		if from.Before(snapshot.end) && to.After(snapshot.start) {
			during = max(during, to.Sub(from))
		} else {
			outside = max(outside, to.Sub(from))
		}
	}
	return during, outside
}

// readSnapshotSpans returns the time spans of the completed snapshots in a node's log. It ignores
// snapshots that started before the given time.
func readSnapshotSpans(path string, since time.Time) (spans []timeSpan, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read the node's log: %w", err)
	}
	defer f.Close() //nolint:errcheck // it was only read
	var start time.Time
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		line := lines.Text()
		isStart := strings.Contains(line, "starting snapshot up to")
		if !isStart && !strings.Contains(line, "snapshot complete up to") {
			continue
		}
		_, rest, _ := strings.Cut(line, "time=")
		text, _, _ := strings.Cut(rest, " ")
		at, err := time.Parse(time.RFC3339Nano, text)
		switch {
		case err != nil:
			return nil, fmt.Errorf("read the node's log: %w", err)
		case isStart:
			start = at.Add(-snapshotLead)
		case start.After(since): // the line reports the end of a snapshot that is recent enough
			// The log truncates times to milliseconds, so the real end may be up to 1 ms later.
			spans = append(spans, timeSpan{start, at.Add(time.Millisecond)})
		}
	}
	return spans, lines.Err()
}
