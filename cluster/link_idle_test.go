package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"shoal/internal/testkit/assert"
)

type countingPipeline struct {
	raft.AppendPipeline
	sent int
}

func (c *countingPipeline) AppendEntries(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	c.sent++
	return closedPipelineFuture{}, nil
}

func TestPipelineDropsIdleRepetitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := &countingPipeline{}
		p := &pipeline{AppendPipeline: inner, pacer: newPacer()}
		for _, step := range []struct {
			name            string
			after           time.Duration
			commit, entries int
			sent            bool
		}{
			{"first request", 0, 1, 0, true},
			{"repetition", maxCommitDelay, 1, 0, false},
			{"entry", 0, 1, 1, true},
			{"new commit index", 0, 2, 0, true},
			{"repetition", maxCommitDelay, 2, 0, false},
			{"late repetition", idleRepeatInterval, 2, 0, true},
		} {
			time.Sleep(step.after)
			inner.sent = 0
			q := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 3, LeaderCommitIndex: uint64(step.commit), Entries: make([]*raft.Log, step.entries)}
			if _, err := p.AppendEntries(q, nil); err != nil || (inner.sent == 1) != step.sent {
				t.Errorf("%s: sent %d times, error %v", step.name, inner.sent, err)
			}
		}
	})
}

// An idle pipeline blocks until the repetition is due, but never while there is work.
func TestIdlePipelineWaits(t *testing.T) {
	const event = 100 * time.Millisecond
	for name, tt := range map[string]struct {
		event func(*pacer)
		want  time.Duration
		sent  int
	}{
		"nothing happens": {func(*pacer) {}, idleRepeatInterval, 2},
		"new entry":       {func(p *pacer) { p.stored(4) }, event, 1},
		"hurried":         {func(p *pacer) { p.hurry() }, event, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			inner := &countingPipeline{}
			p := &pipeline{AppendPipeline: inner, pacer: newPacer()}
			p.pacer.stored(3)
			start := time.Now()
			time.AfterFunc(event, func() { tt.event(p.pacer) })
			for range 2 {
				_, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 3, LeaderCommitIndex: 3}, nil)
				assert.NoError(t, err)
			}
			if took := time.Since(start); took != tt.want || inner.sent != tt.sent {
				t.Errorf("%s: sent %d requests in %v, want %d in %v", name, inner.sent, took, tt.sent, tt.want)
			}
		})
	}
}

func TestHeartbeatsFallOnBeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, start := newPacer(), time.Now()
		for _, step := range []struct{ previous, asked, want time.Duration }{
			{30, 100, 250},  // joins the beat
			{250, 340, 500}, // stays on it
			{500, 800, 800}, // a slow response must not cost a further beat
		} {
			time.Sleep(step.asked*time.Millisecond - time.Since(start))
			p.wait(start.Add(step.previous*time.Millisecond), beatInterval, 0)
			if got := time.Since(start); got != step.want*time.Millisecond {
				t.Errorf("%d ms: sent at %v, want %d ms", step.asked, got, step.want)
			}
		}
	})
}
