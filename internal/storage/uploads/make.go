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
)

const (
	// every is how often it is looked for what was given up, and for uploads of nodes that are gone.
	every = time.Minute
	// waited is how long the node that has a file may be out of reach before the file's owner is told.
	waited = 10 * time.Minute
	// again is how long after a write that failed it is tried again, and how often it is looked whether a video is still wanted.
	again = 5 * time.Second

	// What a film may become at the most, as a multiple of its file and beyond that: speech in Opus takes as AAC ten times what it had.
	// A file of some kilobytes can name the same picture a million times.
	swells, swellsFrom = 30, 256 << 20
	// slowness is how much longer than it lasts a film may take, slownessFrom what it may take in any case, and slownessMost the end.
	slowness, slownessFrom, slownessMost = 4, time.Hour, 30 * time.Hour
)

// Run makes videos of the files that come until ctx ends: one of each lane is in the making, and they take turns. What it is at when it
// ends begins anew at the next start.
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
					pause(ctx, again)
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

// memory is how much a program takes that transcodes a film of 1080 lines, and something to spare.
const memory = 512 << 20

// next gives a file that can begin now, and takes its lane; nil if there is none.
func (u *Uploads) next() (*file, lane) {
	whole, free := u.waiting(), u.Memory()
	u.mu.Lock()
	defer u.mu.Unlock()
	heavy := u.taken[quick] || u.taken[medium] || u.taken[long]
	for _, f := range whole {
		l := f.lane
		if l >= quick && heavy && free > 0 && free < memory {
			continue // one that stands still keeps what it has
		}
		if !f.busy && !u.taken[l] {
			u.turn++
			f.busy, u.taken[l], u.served[f.User] = true, true, u.turn
			return f, l
		}
	}
	return nil, unseen
}

// free gives a lane to the next file.
func (u *Uploads) free(f *file, l lane) {
	u.mu.Lock()
	f.busy, f.began, u.taken[l] = false, time.Time{}, false
	u.mu.Unlock()
	u.stir()
}

// stir has Run look for work.
func (u *Uploads) stir() {
	select {
	case u.wake <- struct{}{}:
	default:
	}
}

func pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// mourn says of uploads that their file is lost: this node has it no more, or the node that had it is gone.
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

// unwanted removes files that were kept for another try, and whose video was deleted.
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

// lost says whether a node has been out of reach for so long that its uploads are not waited for.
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

// work looks into a file, and makes a video of it when its turn comes again. An error says that the file must wait.
func (u *Uploads) work(ctx context.Context, f *file, l lane) error {
	u.mu.Lock()
	note, came := f.Note, f.last
	u.mu.Unlock()
	video := note.Video.UUID
	v, err := u.Catalog.Video(ctx, video)
	if err == nil {
		var of catalog.Upload
		if of, err = u.Catalog.Upload(ctx, video); err == nil && of.Session != note.Video.Session {
			err = catalog.ErrNotFound // another node has gone on with it
		}
	}
	switch {
	case errors.Is(err, catalog.ErrNotFound): // it was deleted meanwhile, maybe while this node was away in the middle of it
		u.forget(f)
		return u.Store.Remove(note.Video.Session)
	case err != nil:
		return err
	case v.State == catalog.Published: // the answer that said so was lost, or the node was restarted
		u.forget(f)
		u.Made(video)
		return nil
	case v.State == catalog.Unmade: // others gave it up while this node was away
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

// make looks into a file, or makes the recording and notes it. Without either, the file is dealt with.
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

// wanted gives a context that ends when a video is deleted: others wait for their turn. done ends it, and what looks.
func (u *Uploads) wanted(ctx context.Context, video string) (wanted context.Context, done func()) {
	wanted, cancel := context.WithCancel(ctx)
	over := make(chan struct{})
	go func() {
		defer close(over)
		for wanted.Err() == nil {
			pause(wanted, again)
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

// fail tells the owner why nothing comes of a file. It is kept for another try, if it is not the file's own fault.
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

// open opens a file that has come, and says what it is.
func (f *file) open() (file *os.File, kind string, err error) {
	if file, err = os.Open(f.path + fileExt); err != nil {
		return nil, "", fmt.Errorf("open upload: %w", err)
	}
	err = file.Chmod(0o644) // see sandbox.Path; the folder is the node's alone
	if err == nil {
		kind, err = kindOfFile(file)
	}
	if err != nil {
		return nil, "", errors.Join(fmt.Errorf("open upload: %w", err), file.Close())
	}
	return file, kind, nil
}

// see finds out what is in a file, and so with which others it waits.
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
		_, _, err = s.recipe(kind) // what cannot be made needs not wait
	}
	if err != nil {
		return err
	}
	u.mu.Lock()
	f.source, f.length, f.lane = s, s.length(), s.lane()
	u.mu.Unlock()
	return nil
}

// Uneven is the error of Options.Film for a film in which players would stop: its times jump, or a picture stays for long.
type Uneven struct {
	End time.Duration // of the film
}

func (*Uneven) Error() string { return "irregular timestamps" }

var (
	// errAnew says that a film must be made in another way, for which it waits with others of that kind.
	errAnew   = errors.New("transcoding required")
	errUneven = errSource("The file has invalid timestamps. Convert it to a constant frame rate and upload it again.")
)

// film makes the recording: without transcoding what need not be, and all anew if that does not go well.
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

// record makes the recording in one way.
func (u *Uploads) record(ctx context.Context, f *file, file *os.File, args []string, n *Note) (sum recording.Summary, err error) {
	session := n.Video.Session
	if err := u.Store.Remove(session); err != nil { // of an attempt before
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

// errGone says that the video was deleted while it was made.
var errGone = errors.New("video was deleted")

// growing is a film that is being made: it ends where its owner has no more room, or where it is out of all proportion to its file.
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
		// As much as the file has counts already.
		if err := g.u.Catalog.RoomFor(g.ctx, g.of.User, max(g.has-g.of.Size, 0), g.u.Now()); err != nil {
			return 0, err
		}
		g.next = g.has + glance
	}
	n, err := g.Reader.Read(p)
	g.has += int64(n)
	return n, err
}
