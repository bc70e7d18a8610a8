package uploads

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/retry"
)

const (
	// every is the interval at which failed uploads, replicas and the uploads of lost nodes are
	// checked.
	every = time.Minute
	// waited is how long a file's node may be unreachable before its upload is taken over or marked
	// as failed.
	waited = 10 * time.Minute
	// again is the delay before a failed write is retried, and the interval at which a video in
	// progress is checked for deletion.
	again = 5 * time.Second

	// The output may be at most swells times the size of the file, plus swellsFrom bytes. Speech
	// grows tenfold from Opus to AAC, but a file of a few kilobytes can also repeat one frame a
	// million times.
	swells, swellsFrom = 30, 256 << 20
	// Processing may take slownessFrom plus slowness times the file's duration, but at most
	// slownessMost.
	slowness, slownessFrom, slownessMost = 4, time.Hour, 30 * time.Hour
)

// Run processes uploaded files until ctx ends. Each lane works on one file, and the lanes take
// turns. Work that is interrupted restarts from the beginning at the next start.
func (u *Uploads) Run(ctx context.Context) error {
	tick, look := time.NewTicker(shift), time.NewTicker(every)
	defer tick.Stop()
	defer look.Stop()
	var films sync.WaitGroup
	var lending atomic.Bool
	defer films.Wait()
	mourn := true
	for {
		for f, l := u.next(); f != nil && ctx.Err() == nil; f, l = u.next() {
			films.Go(func() {
				defer u.free(f, l)
				if err := u.work(ctx, f, l); err != nil && ctx.Err() == nil {
					u.Log.Error("failed to save upload status; retrying", "error", err)
					_ = retry.Sleep(ctx, again)
				}
			})
		}
		if mourn {
			if err := errors.Join(u.inherit(ctx), u.mourn(ctx)); err != nil && ctx.Err() == nil {
				u.Log.Warn("failed to check for lost uploads; retrying in one minute", "error", err)
			}
			mourn = false
			if !lending.Swap(true) {
				films.Go(func() {
					defer lending.Store(false)
					u.lend(ctx)
				})
			}
		}
		select {
		case <-u.wake:
		case <-tick.C:
			u.shifts.turn(u.Now(), u.Busy())
		case <-look.C:
			mourn = true
			u.measureAges(false)
		case <-ctx.Done():
			u.measureAges(true)
			return nil
		}
	}
}

// memory is what ffmpeg needs to transcode 1080p, with some headroom.
const memory = 512 << 20

// next returns a file that can start now and reserves its lane, or returns nil.
func (u *Uploads) next() (*file, lane) {
	whole, free := u.waiting(), u.Memory()
	u.mu.Lock()
	defer u.mu.Unlock()
	heavy := u.taken[quick] || u.taken[medium] || u.taken[long]
	for _, f := range whole {
		l := f.lane
		if l >= quick && heavy && free > 0 && free < memory {
			continue // paused jobs still hold their memory
		}
		if !f.busy && !u.taken[l] {
			u.turn++
			f.busy, u.taken[l], u.served[f.User] = true, true, u.turn
			return f, l
		}
	}
	return nil, unseen
}

// free releases a file's lane.
func (u *Uploads) free(f *file, l lane) {
	u.mu.Lock()
	f.busy, f.began, u.taken[l] = false, time.Time{}, false
	u.mu.Unlock()
	u.stir()
}

// stir wakes Run without blocking.
func (u *Uploads) stir() {
	select {
	case u.wake <- struct{}{}:
	default:
	}
}

// mourn marks uploads as failed if their file is missing from this node or their node is lost.
func (u *Uploads) mourn(ctx context.Context) error {
	all, err := u.Catalog.Unmade(ctx)
	if err != nil {
		return err
	}
	if err := u.unwanted(ctx); err != nil {
		return err
	}
	for _, one := range all {
		if one.Error != "" {
			continue
		}
		why := ""
		if one.Node == u.Self {
			u.mu.Lock()
			_, here := u.files[one.Video]
			u.mu.Unlock()
			if !here {
				why = "The uploaded file is missing from the server. Upload it again."
			}
		} else if u.lost(one.Node) {
			why = fmt.Sprintf("The server that stores this file (%s) is offline. Processing will resume when it returns, or you can upload the file again.", u.NameOf(one.Node))
		}
		if why == "" {
			continue
		}
		if err := u.Catalog.FailUpload(ctx, one.Video, one.Session, why); err != nil {
			return err
		}
	}
	return nil
}

// unwanted removes the files that were kept for a retry but whose video has been deleted.
func (u *Uploads) unwanted(ctx context.Context) error {
	u.mu.Lock()
	failed := u.failed()
	u.mu.Unlock()
	for _, f := range failed {
		if _, err := u.Catalog.Video(ctx, f.Video.UUID); errors.Is(err, catalog.ErrNotFound) {
			u.forget(f)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// lost reports whether a node has been unreachable for at least waited.
func (u *Uploads) lost(node string) bool {
	if u.Alive(node) {
		delete(u.silent, node)
		return false
	}
	since, ok := u.silent[node]
	if !ok {
		u.silent[node] = u.Now()
	}
	return ok && u.Now().Sub(since) >= waited
}

// work takes the next step for a file: probing it if it is in the unseen lane, and otherwise
// converting and publishing it. After an error, the file stays queued.
func (u *Uploads) work(ctx context.Context, f *file, l lane) error {
	u.mu.Lock()
	note, came := f.Note, f.last
	u.mu.Unlock()
	video := note.Video.UUID
	v, err := u.Catalog.Video(ctx, video)
	if err == nil {
		var of catalog.Upload
		if of, err = u.Catalog.Upload(ctx, video); err == nil && of.Session != note.Video.Session {
			err = catalog.ErrNotFound // another node has taken it over
		}
	}
	switch {
	case errors.Is(err, catalog.ErrNotFound): // deleted, perhaps while this node was offline
		u.forget(f)
		return u.Store.Remove(note.Video.Session)
	case err != nil:
		return err
	case v.State == catalog.Published: // the commit's result was lost, or the node restarted
		u.forget(f)
		u.Made(video)
		return nil
	case v.State == catalog.Unmade: // other nodes marked it as failed while this one was offline
		if err := u.Catalog.RetryUpload(ctx, video); err != nil {
			return err
		}
	}
	if note.Film == nil {
		if err := u.make(ctx, f, l, &note); err != nil || note.Film == nil {
			return err
		}
	}
	_, err = u.Catalog.FinishUpload(ctx, video, *note.Film)
	gone := errors.Is(err, catalog.ErrNotFound) // deleted meanwhile
	if gone {
		err = u.Store.Remove(note.Video.Session)
	}
	if err != nil {
		return err
	}
	u.forget(f)
	if gone {
		return nil
	}
	u.Made(video)
	u.Log.Info("upload processed", "video", video, "length", note.Film.Duration.Round(time.Second), "took", u.Now().Sub(came).Round(time.Second))
	return nil
}

// make probes a file, or converts it and stores the result in note.Film. A file that has failed or
// was deleted is cleaned up, and leaves note.Film nil.
func (u *Uploads) make(ctx context.Context, f *file, l lane, note *Note) (err error) {
	wanted, done := u.wanted(ctx, note.Video.UUID)
	var sum recording.Summary
	if l == unseen {
		err = u.see(wanted, f)
	} else {
		sum, err = u.film(wanted, f, note)
	}
	unwanted := wanted.Err() != nil
	done()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case unwanted || errors.Is(err, errGone):
		u.forget(f)
		return u.Store.Remove(note.Video.Session)
	case err == nil && l == unseen:
		return nil
	case errors.Is(err, errAnew):
		return u.Store.Remove(note.Video.Session)
	case err == nil && sum.Duration == 0:
		err = errSource("The file contains no playable media.")
	}
	if err != nil {
		return u.fail(ctx, f, note, err)
	}
	note.Film = &catalog.Recording{
		Session: note.Video.Session, Duration: sum.Duration, Bytes: sum.Bytes, Width: sum.Width, Height: sum.Height, Rate: sum.Rate, HasVideo: sum.HasVideo, HasAudio: sum.HasAudio,
	}
	u.mu.Lock()
	f.Note = *note
	u.mu.Unlock()
	return write(f.path, note)
}

// wanted returns a context that is canceled when the video is deleted, so that other files need not
// wait for it. The caller must call done.
func (u *Uploads) wanted(ctx context.Context, video string) (wanted context.Context, done func()) {
	wanted, cancel := context.WithCancel(ctx)
	over := make(chan struct{})
	go func() {
		defer close(over)
		for wanted.Err() == nil {
			_ = retry.Sleep(wanted, again)
			if _, err := u.Catalog.Video(wanted, video); errors.Is(err, catalog.ErrNotFound) {
				cancel()
			}
		}
	}()
	return wanted, func() {
		cancel()
		<-over
	}
}

// fail records why a file could not be processed, for its owner. Unless the file itself is at
// fault, it is kept for a retry.
func (u *Uploads) fail(ctx context.Context, f *file, n *Note, why error) error {
	text := "Processing failed because of a server error. Try again. If it still fails, ask an administrator to check the server log."
	known, refusal := errSource(""), (*state.Refusal)(nil)
	final := errors.As(why, &known)
	if final {
		text = string(known)
	} else if errors.As(why, &refusal) {
		text = refusal.Text
		final = errors.Is(why, ErrKind)
	}
	u.Log.Warn("failed to process upload", "video", n.Video.UUID, "error", why)
	if err := u.Store.Remove(n.Video.Session); err != nil {
		return err
	}
	if err := u.Catalog.FailUpload(ctx, n.Video.UUID, n.Video.Session, text); err != nil {
		return err
	}
	if final {
		u.forget(f)
		return nil
	}
	return u.keep(f)
}

// open opens an uploaded file and detects its format.
func (f *file) open() (file *os.File, kind string, err error) {
	if file, err = os.Open(f.path + fileExt); err != nil {
		return nil, "", fmt.Errorf("open upload: %w", err)
	}
	err = file.Chmod(0o644) // see sandbox.Path; the directory is private to the node
	if err == nil {
		kind, err = kindOfFile(file)
	}
	if err != nil {
		return nil, "", errors.Join(fmt.Errorf("open upload: %w", err), file.Close())
	}
	return file, kind, nil
}

// see probes a file and assigns it to a lane.
func (u *Uploads) see(ctx context.Context, f *file) error {
	file, kind, err := f.open()
	if err != nil {
		return err
	}
	defer file.Close()
	if err := checkSize(file, kind); err != nil {
		return err
	}
	s, err := u.inspect(ctx, kind, file)
	if err == nil {
		_, _, err = s.recipe(kind) // reject an unsupported file before it is queued
	}
	if err != nil {
		return err
	}
	u.mu.Lock()
	f.source, f.length, f.lane = s, s.length(), s.lane()
	u.mu.Unlock()
	return nil
}

// Uneven is the error of Options.Film for media on which players would stall, because its
// timestamps jump or a frame lasts too long.
type Uneven struct {
	End time.Duration // where the media ends
}

func (*Uneven) Error() string { return "irregular timestamps" }

var (
	// errAnew means that a file must be converted differently, and has been moved to the matching
	// lane.
	errAnew   = errors.New("transcoding required")
	errUneven = errSource("The file has invalid timestamps. Convert it to a constant frame rate and upload it again.")
)

// film converts a file to a recording. It copies streams where possible. If that fails, it requeues
// the file for full transcoding.
func (u *Uploads) film(ctx context.Context, f *file, n *Note) (sum recording.Summary, err error) {
	file, kind, err := f.open()
	if err != nil {
		return sum, err
	}
	defer file.Close()
	args, copied, err := f.source.recipe(kind)
	if err != nil {
		return sum, err
	}
	u.mu.Lock()
	f.began = u.Now()
	u.mu.Unlock()
	if copied && kind == "mov" && f.source.hidden == nil {
		if f.source.hidden, err = u.countHidden(ctx, file, n.Size); err != nil {
			return sum, err
		}
		if now, _, _ := f.source.recipe(kind); !slices.Equal(now, args) {
			return sum, u.requeue(f)
		}
	}
	if sum, err = u.record(ctx, f, file, args, n); err == nil {
		err = f.source.checkDuration(kind, sum.Duration)
	}
	if err == nil {
		u.saveCover(ctx, file, kind, f.source, n.Video.UUID)
	}
	known, uneven := errSource(""), (*Uneven)(nil)
	switch {
	case err == nil || ctx.Err() != nil || errors.Is(err, errGone) || errors.Is(err, ErrRoom) || errors.Is(err, catalog.ErrQuota) || errors.As(err, &known):
		return sum, err
	case errors.As(err, &uneven):
		if !copied && f.source.end > 0 {
			return sum, errors.Join(errUneven, err)
		}
		f.source.end = uneven.End
	case !copied:
		return sum, err
	}
	u.Log.Info("upload cannot be remuxed; transcoding", "error", err)
	f.source.anew = true
	return sum, u.requeue(f)
}

// requeue moves a file whose recipe has changed to the matching lane, and returns errAnew.
func (u *Uploads) requeue(f *file) error {
	u.mu.Lock()
	f.lane = f.source.lane()
	u.mu.Unlock()
	return errAnew
}

// record runs ffmpeg with args and records its output.
func (u *Uploads) record(ctx context.Context, f *file, file *os.File, args []string, n *Note) (sum recording.Summary, err error) {
	session := n.Video.Session
	if err := u.Store.Remove(session); err != nil { // left by an earlier attempt
		return sum, err
	}
	dir, err := u.Store.Begin(session)
	if err != nil {
		return sum, err
	}
	f.at.Store(0)
	u.mu.Lock()
	f.began = u.Now()
	u.mu.Unlock()
	most := min(slownessFrom+slowness*f.source.length(), slownessMost)
	err = u.run(ctx, file, "ffmpeg", args, most, func(ctx context.Context, flv io.Reader) error {
		sum, err = u.Film(ctx, &growing{Reader: flv, u: u, ctx: ctx, of: n}, dir, func(at time.Duration) { f.at.Store(int64(at)) })
		return err
	})
	if err != nil {
		return sum, fmt.Errorf("create recording: %w", err)
	}
	return sum, u.Store.Settle(session)
}

// errGone means that the video was deleted during processing.
var errGone = errors.New("video was deleted")

// growing reads ffmpeg's output. It fails if the video is deleted, the owner's quota is exceeded or
// the output is far larger than the file.
type growing struct {
	io.Reader
	u         *Uploads
	ctx       context.Context
	of        *Note
	has, next int64
}

func (g *growing) Read(p []byte) (int, error) {
	if g.has >= g.next {
		if g.has > swellsFrom+swells*g.of.Size {
			return 0, errSource("The processed video would be far larger than the uploaded file. Convert it to another format and upload it again.")
		}
		if _, err := g.u.Catalog.Video(g.ctx, g.of.Video.UUID); errors.Is(err, catalog.ErrNotFound) {
			return 0, errGone
		}
		// The file's size already counts toward the quota.
		if err := g.u.Catalog.RoomFor(g.ctx, g.of.User, max(g.has-g.of.Size, 0), g.u.Now()); err != nil {
			return 0, err
		}
		g.next = g.has + glance
	}
	n, err := g.Reader.Read(p)
	g.has += int64(n)
	return n, err
}
