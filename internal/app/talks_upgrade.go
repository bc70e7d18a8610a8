package app

import (
	"context"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/live/broadcast"
	"shoal/internal/sys/retry"
)

// unwrittenCommandSet is the command set from which no node writes an unrecorded talk.
const unwrittenCommandSet = state.CommandSet050

// recordTalksDuringUpgrade keeps the talks that follow an unrecorded one while the cluster has a
// 0.4.0 node and no quorum. Their session cannot roll over, and the marks hide the rest of it. A second
// recording, which the catalog does not know, is recovered as a private video instead.
//
// It returns once the upgrade is complete and those recordings have ended, or when ctx ends.
func (n *streams) recordTalksDuringUpgrade(ctx context.Context) {
	extra := map[string]broadcast.Recording{} // by the session that is hidden
	finish := func(session string) {
		_, _ = extra[session].Finish(context.WithoutCancel(ctx)) // the recorder logs its faults
		delete(extra, session)
	}
	for range retry.Every(ctx, time.Second) {
		if n.cluster.Versions().Commands >= unwrittenCommandSet && len(extra) == 0 {
			return
		}
		open := map[string]bool{}
		for _, s := range n.lives.Running() {
			open[s.Session] = true
			if extra[s.Session] != nil {
				continue
			}
			r, err := n.recordHiddenTalks(ctx, &s)
			if err != nil {
				n.log.Warn("failed to record the talks after an unrecorded one; retrying", "live", s.Name, "error", err)
			} else if r != nil {
				extra[s.Session] = r
			}
		}
		for session := range extra {
			if !open[session] {
				finish(session)
			}
		}
	}
	for session := range extra {
		finish(session)
	}
}

// recordHiddenTalks starts a second recording of a broadcast, or returns nil if it needs none.
func (n *streams) recordHiddenTalks(ctx context.Context, s *broadcast.Status) (broadcast.Recording, error) {
	isCutOff := !n.cluster.Quorum() || n.queue.ChangesVideos()
	stream, hasMedia := n.hub.Stream(s.ID)
	recordsWhole := s.Record && s.Keep <= 0
	if !isCutOff || !hasMedia || !n.lives.IsLocal(s.ID) || !recordsWhole {
		return nil, nil
	}
	hidden, err := n.register.Talks.HiddenFrom(ctx, s.Session)
	if err != nil || hidden == nil {
		return nil, err
	}
	talk, err := n.register.Talks.Session(ctx, s.Session)
	if err != nil || talk == nil {
		return nil, err
	}
	mark, err := n.register.Talks.CurrentMark(ctx, talk.Stream)
	if err != nil || mark.Unrecorded {
		return nil, err
	}
	return n.recorder.Record(ctx, stream, &s.Live, uuid.NewString(), mark.Segment)
}
