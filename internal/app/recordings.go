package app

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"

	"shoal/cluster/agent"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
	"shoal/segmenter/recorder"
)

// recordings implements broadcast.Recorder with segmenter/recorder and the blob store.
type recordings struct {
	store   *blob.Store
	copies  *replica.Manager
	agent   *agent.Agent
	metrics *recorder.Metrics
	log     *slog.Logger
}

var (
	_ broadcast.Joiner  = recordings{}
	_ broadcast.Catcher = recordings{}
)

// Catch implements broadcast.Catcher.
func (r recordings) Catch(ctx context.Context, session, node string, before uint64) error {
	return r.copies.Catch(ctx, session, node, before)
}

// Join implements broadcast.Joiner.
func (r recordings) Join(ctx context.Context, from, into string) error {
	return r.copies.Join(ctx, from, into)
}

// Record implements broadcast.Recorder.
func (r recordings) Record(_ context.Context, stream *live.Stream, l *broadcast.Live, session string, from uint64) (broadcast.Recording, error) {
	if _, err := r.repair(session); err != nil {
		return nil, err
	}
	dir, err := r.store.Begin(session)
	if err != nil {
		return nil, err
	}
	cfg := recorder.Config{
		From: from, Keep: l.Keep, Metrics: r.metrics,
		Room: func() bool { _, ok := r.store.Free(); return ok },
	}
	rec, err := recorder.Record(stream, dir, cfg, r.faults(l.Name))
	if err != nil {
		return nil, err
	}
	return taping{rec, r, session}, nil
}

func (r recordings) faults(live string) func(error) {
	return func(err error) {
		if err != nil {
			r.log.Error("recording interrupted; the stream continues", "live", live, "error", err)
			return
		}
		r.log.Info("recording resumed", "live", live)
	}
}

// repair fixes a recording that an earlier process left damaged.
func (r recordings) repair(session string) (report recording.Report, err error) {
	dir, err := r.store.Recording(session)
	if err != nil {
		return report, err
	}
	report, err = recording.Repair(dir)
	if err == nil && !report.Clean() {
		r.log.Warn("recording repaired", "session", session, "segments", report.Segments, "bytes_cut", report.Cut, "damaged", report.Damaged)
	}
	return report, err
}

// Recover implements broadcast.Recorder. It describes the longest replica, which may be on another
// node.
func (r recordings) Recover(ctx context.Context, session string) (*broadcast.Recorded, error) {
	here, err := r.here(session)
	if _, best, ok := r.copies.Best(ctx, session); ok && (here == nil || best.Duration > here.Duration) {
		return recorded(best), nil
	}
	if _, offline := r.agent.MediaNodes(); here == nil && err == nil && len(offline) > 0 {
		// Fail, because ending the broadcast without a recording would be permanent.
		return nil, errors.New("no reachable node has the recording, but an offline node may")
	}
	return here, err
}

// here describes this node's replica, or returns nil if there is none.
func (r recordings) here(session string) (*broadcast.Recorded, error) {
	report, err := r.repair(session)
	if err != nil {
		return nil, err
	}
	dir, err := r.store.Recording(session)
	if err != nil {
		return nil, err
	}
	rec, err := recording.Open(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // the process died before the first frame
	}
	if err != nil {
		return nil, err
	}
	s := recorded(rec.Summary())
	if s == nil && (len(report.Damaged) > 0 || len(rec.Runs(media.Main)) > 0) {
		return nil, fmt.Errorf("recording in %s is unreadable; its files were kept", dir)
	}
	return s, nil
}

// recorded converts a summary. It returns nil for an empty recording.
func recorded(s recording.Summary) *broadcast.Recorded {
	if s.Duration == 0 {
		return nil
	}
	return &broadcast.Recorded{
		Duration: s.Duration, Bytes: s.Bytes, Width: s.Width, Height: s.Height, FrameRate: s.Rate, Video: s.HasVideo, Audio: s.HasAudio,
	}
}

// taping is a recording in progress.
type taping struct {
	*recorder.Recorder
	of      recordings
	session string
}

// Finish implements broadcast.Recording.
func (t taping) Finish(ctx context.Context) (*broadcast.Recorded, error) {
	s, err := t.Recorder.Finish(ctx)
	if err := t.of.store.Settle(t.session); err != nil {
		t.of.log.Error("failed to measure recording size", "session", t.session, "error", err)
	}
	t.of.copies.Wake()
	r := recorded(s.Summary)
	if r != nil {
		r.Lost = s.Lost
	}
	return r, err
}

// Progress implements broadcast.Recording.
func (t taping) Progress() broadcast.Progress {
	p := t.Recorder.Progress()
	return broadcast.Progress{Bytes: p.Bytes, Duration: p.Duration, Err: p.Err}
}
