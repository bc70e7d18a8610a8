package uploads

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
)

// This file probes an uploaded file, and converts it to a recording with ffmpeg. A lane is a queue for
// files that need a similar amount of work.

// open opens an uploaded file and detects its format.
func (f *file) open() (file *os.File, format string, err error) {
	if file, err = os.Open(f.path + fileExt); err != nil {
		return nil, "", fmt.Errorf("open upload: %w", err)
	}
	err = file.Chmod(0o644) // so that the sandboxed ffmpeg can read it; the directory is private
	if err == nil {
		format, err = detectFileFormat(file)
	}
	if err != nil {
		return nil, "", errors.Join(fmt.Errorf("open upload: %w", err), file.Close())
	}
	return file, format, nil
}

// assignLane probes a file and assigns it to a lane.
func (u *Uploads) assignLane(ctx context.Context, f *file) error {
	file, format, err := f.open()
	if err != nil {
		return err
	}
	defer file.Close()
	if err := checkSize(file, format); err != nil {
		return err
	}
	probed, err := u.probe(ctx, format, file)
	if err == nil {
		_, _, err = probed.ffmpegArgs(format) // reject an unsupported file before it is queued
	}
	if err != nil {
		return err
	}
	u.mu.Lock()
	f.probed, f.length, f.lane = probed, probed.duration(), probed.lane()
	u.mu.Unlock()
	return nil
}

// DiscontinuityError is returned by Options.Record if the media's timestamps jump or a frame lasts
// too long. Players would stall on such media.
type DiscontinuityError struct {
	End time.Duration // where the media ends
}

func (*DiscontinuityError) Error() string { return "irregular timestamps" }

var (
	// errRequeued means that a file must be converted differently, and has been moved to the
	// matching lane.
	errRequeued = errors.New("transcoding required")
	errUneven   = badFileError("The file has invalid timestamps. Convert it to a constant frame rate and upload it again.")
)

// convert converts a file to a recording, and then saves its cover art and track details. It copies
// streams where possible. If that fails, or the timestamps are irregular, it requeues the file for
// full transcoding and returns errRequeued.
func (u *Uploads) convert(ctx context.Context, f *file, meta *Metadata) (summary recording.Summary, err error) {
	file, format, err := f.open()
	if err != nil {
		return summary, err
	}
	defer file.Close()
	f.probed.asMP3 = meta.Video.AsMP3
	args, copiesAnyStream, err := f.probed.ffmpegArgs(format)
	if err != nil {
		return summary, err
	}
	u.mu.Lock()
	f.startedAt = u.Now()
	u.mu.Unlock()
	// An MP4 or MOV file can hide packets with an edit list, and a copied stream would play them.
	// Count them before the first attempt that copies a stream.
	if copiesAnyStream && format == "mov" && f.probed.hidden == nil {
		if f.probed.hidden, err = u.countHidden(ctx, file, meta.Size); err != nil {
			return summary, err
		}
		// If the hidden packets rule out copying a stream, the file may belong in another lane.
		// ffmpegArgs takes their count into account, so it then returns other arguments.
		if newArgs, _, _ := f.probed.ffmpegArgs(format); !slices.Equal(newArgs, args) {
			return summary, u.requeue(f)
		}
	}
	if summary, err = u.record(ctx, f, file, args, meta); err == nil {
		err = f.probed.checkDuration(format, summary.Duration)
	}
	if err != nil {
		return summary, u.transcodeOrGiveUp(ctx, f, err, copiesAnyStream)
	}
	u.saveCover(ctx, file, format, f.probed, meta.Video.UUID)
	u.describeTrack(ctx, file, format, f.probed, &meta.Video)
	return summary, nil
}

// transcodeOrGiveUp handles a conversion that has failed with err. If another attempt with full
// transcoding may help, it requeues the file and returns errRequeued. Any other result is final.
func (u *Uploads) transcodeOrGiveUp(ctx context.Context, f *file, err error, copiedAnyStream bool) error {
	fileErr, uneven := badFileError(""), (*DiscontinuityError)(nil)
	switch {
	case ctx.Err() != nil:
		return err
	case errors.Is(err, errRemoved) || errors.Is(err, ErrNoSpace) || errors.Is(err, catalog.ErrQuota) || errors.As(err, &fileErr):
		return err
	case errors.As(err, &uneven):
		// Give up if the attempt has already transcoded everything and repeated the last frame.
		if !copiedAnyStream && f.probed.padUntil > 0 {
			return errors.Join(errUneven, err)
		}
		// The next attempt repeats the last frame until the media's end, so that players do not
		// stall.
		f.probed.padUntil = uneven.End
	case !copiedAnyStream:
		return err // everything was already transcoded
	}
	u.Log.Info("upload cannot be remuxed; transcoding", "error", err)
	f.probed.transcodeAll = true
	return u.requeue(f)
}

// requeue moves a file whose conversion has changed to the matching lane, and returns errRequeued.
func (u *Uploads) requeue(f *file) error {
	u.mu.Lock()
	f.lane = f.probed.lane()
	u.mu.Unlock()
	return errRequeued
}

// record runs ffmpeg with args and records its output.
func (u *Uploads) record(
	ctx context.Context,
	f *file,
	file *os.File,
	args []string,
	meta *Metadata,
) (summary recording.Summary, err error) {
	session := meta.Video.Session
	if err := u.Lifecycle.DiscardAttempt(ctx, session); err != nil { // left by an earlier attempt
		return summary, err
	}
	dir, err := u.Store.Begin(session)
	if err != nil {
		return summary, err
	}
	f.progress.Store(0)
	u.mu.Lock()
	f.startedAt = u.Now()
	u.mu.Unlock()
	err = u.runScheduled(ctx, file, "ffmpeg", args, f.probed.timeLimit(), func(ctx context.Context, flv io.Reader) error {
		// The arguments have closeGapsFilter only for transcoded audio without video. The
		// timestamps of such output must be made continuous.
		if slices.Contains(args, closeGapsFilter) {
			flv = retimeAudio(bufio.NewReader(flv))
		}
		setProgress := func(at time.Duration) { f.progress.Store(int64(at)) }
		summary, err = u.Record(ctx, &limitedOutput{Reader: flv, u: u, ctx: ctx, meta: meta}, dir, setProgress)
		return err
	})
	if err != nil {
		return summary, fmt.Errorf("create recording: %w", err)
	}
	return summary, u.Store.MarkFinished(session)
}

// errRemoved means that the video was deleted during processing, or that its file was deleted
// during replication.
var errRemoved = errors.New("video was deleted")

// limitedOutput reads ffmpeg's output. It fails if the video is deleted, the owner's quota is
// exceeded or the output is far larger than the file.
type limitedOutput struct {
	io.Reader
	u               *Uploads
	ctx             context.Context
	meta            *Metadata
	size, nextCheck int64 // bytes read so far, and the size at which the limits are checked again
}

func (o *limitedOutput) Read(p []byte) (int, error) {
	if o.size >= o.nextCheck {
		if o.size > growthAllowance+maxGrowthFactor*o.meta.Size {
			return 0, badFileError("The processed video would be far larger than the uploaded file. " +
				"Convert it to another format and upload it again.")
		}
		if o.u.isDeleted(o.ctx, &o.meta.Video) {
			return 0, errRemoved
		}
		// The file's size already counts toward the quota.
		if err := o.u.Catalog.CheckQuota(o.ctx, o.meta.User, max(o.size-o.meta.Size, 0), o.u.Now()); err != nil {
			return 0, err
		}
		o.nextCheck = o.size + quotaCheckBytes
	}
	n, err := o.Reader.Read(p)
	o.size += int64(n)
	return n, err
}
