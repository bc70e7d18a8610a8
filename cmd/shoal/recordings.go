package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/catalog"
	"shoal/internal/config"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/copies"
	"shoal/internal/storage/gallery"
	"shoal/internal/storage/objects"
	"shoal/internal/storage/recording"
	"shoal/segmenter/recorder"
)

// recordings joins broadcast, segmenter/recorder and the store.
type recordings struct {
	store   *blob.Store
	copies  *copies.Copies
	fleet   *fleet // nil for a node that is set up to be alone
	metrics *recorder.Metrics
	log     *slog.Logger
}

var _ broadcast.Joiner = recordings{}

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
			r.log.Error("the live goes on, but is not recorded now", "live", live, "error", err)
			return
		}
		r.log.Info("the live is recorded again", "live", live)
	}
}

// repair mends what a process before this one has left.
func (r recordings) repair(session string) (report recording.Report, err error) {
	dir, err := r.store.Recording(session)
	if err != nil {
		return report, err
	}
	report, err = recording.Repair(dir)
	if err == nil && !report.Clean() {
		r.log.Warn("a recording was mended", "session", session, "segments", report.Segments, "bytes_cut", report.Cut, "damaged", report.Damaged)
	}
	return report, err
}

// Recover implements broadcast.Recorder: what the node that has the most of it has, which may be another one.
func (r recordings) Recover(ctx context.Context, session string) (*broadcast.Recorded, error) {
	here, err := r.here(session)
	if _, best, ok := r.copies.Best(ctx, session); ok && (here == nil || best.Duration > here.Duration) {
		return recorded(best), nil
	}
	if here == nil && err == nil && r.fleet != nil && r.fleet.lacks() {
		// A broadcast that ends without a recording has none for good.
		return nil, errors.New("no node that is in reach has the recording, and one that may have it is away")
	}
	return here, err
}

// here gives what this node has.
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
		return nil, nil // the process died before the first picture
	}
	if err != nil {
		return nil, err
	}
	s := recorded(rec.Summary())
	if s == nil && (len(report.Damaged) > 0 || len(rec.Runs(media.Main)) > 0) {
		return nil, fmt.Errorf("nothing can be read of the recording in %s; it is kept there", dir)
	}
	return s, nil
}

// recorded is nil for an empty recording.
func recorded(s recording.Summary) *broadcast.Recorded {
	if s.Duration == 0 {
		return nil
	}
	return &broadcast.Recorded{
		Duration: s.Duration, Bytes: s.Bytes, Width: s.Width, Height: s.Height, FrameRate: s.Rate, Video: s.HasVideo, Audio: s.HasAudio,
	}
}

// archived adds the bucket that has a copy of every recording, if one is configured.
func archived(o *copies.Options, cfg *config.Config, reg prometheus.Registerer) error {
	if cfg.S3.Endpoint == "" {
		return nil
	}
	b, err := objects.Open(cfg.S3.Objects(), reg)
	if err != nil {
		return err
	}
	o.Bucket, o.Indexes = b, filepath.Join(cfg.Data, "cache", "s3")
	return nil
}

// taping is a recording that runs.
type taping struct {
	*recorder.Recorder
	of      recordings
	session string
}

// Finish implements broadcast.Recording.
func (t taping) Finish(ctx context.Context) (*broadcast.Recorded, error) {
	s, err := t.Recorder.Finish(ctx)
	if err := t.of.store.Settle(t.session); err != nil {
		t.of.log.Error("a recording's size could not be measured", "session", t.session, "error", err)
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

// downloads tells the interface how large the files of replays are: a look at their indexes, here or on the node that would
// send them.
type downloads struct{ movies *copies.Movies }

// Size implements rest.Downloads.
func (d downloads) Size(v *catalog.Video) int64 {
	if len(v.Recordings) != 1 {
		return 0
	}
	return d.movies.Size(v.Recordings[0].Session)
}

// clips takes pictures of replays for the gallery.
type clips struct{ movies *copies.Movies }

// Clip implements gallery.Clips: a segment of the first recording that shows something.
func (c clips) Clip(ctx context.Context, v *catalog.Video) (gallery.Clip, error) {
	for _, of := range v.Recordings {
		init, segment, err := c.movies.Clip(ctx, of.Session)
		if err != nil || segment != nil {
			return gallery.Clip{Init: init, Segment: segment}, err
		}
	}
	return gallery.Clip{}, nil
}
