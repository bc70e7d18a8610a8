package uploads

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/sandbox"
)

const (
	// MaxSize is the maximum size of a file in bytes.
	MaxSize = 64 << 30
	// mostOfUser limits a user's incomplete uploads, waitOfUser all of a user's files on this node,
	// and most those of all users. Each costs only disk space.
	mostOfUser = 10
	waitOfUser = 40
	most       = 200
	// piece is the buffer size for receiving a file.
	piece = 128 << 10
	// glance is the number of bytes between checks of the quota and the disk space.
	glance = 32 << 20
	// abandoned is how long an incomplete upload is kept without new data.
	abandoned = 24 * time.Hour
	// idle is how long disk space stays reserved for an incomplete upload without new data.
	idle = 10 * time.Minute
)

// Catalog is the part of catalog.Catalog that this package uses.
type Catalog interface {
	RoomFor(ctx context.Context, user, bytes int64, now time.Time) error
	CreateUpload(ctx context.Context, n catalog.NewUpload) (catalog.Video, error)
	FinishUpload(ctx context.Context, uuid string, r catalog.Recording) (catalog.Video, error)
	FailUpload(ctx context.Context, uuid, session, reason string) error
	TakeUpload(ctx context.Context, uuid, from, by string) (catalog.Upload, error)
	RetryUpload(ctx context.Context, uuid string) error
	Upload(ctx context.Context, uuid string) (catalog.Upload, error)
	Unmade(ctx context.Context) ([]catalog.Upload, error)
	Video(ctx context.Context, ref string) (catalog.Video, error)
}

// Store holds recordings; blob.Store implements it.
type Store interface {
	Begin(session string) (dir string, err error)
	Settle(session string) error
	Remove(session string) error
	Free() (bytes int64, ok bool)
}

// Options configures Uploads. All fields are required.
type Options struct {
	Folder  string // created if necessary
	Self    string // this node's ID
	Catalog Catalog
	Store   Store
	Sandbox *sandbox.Sandbox // for ffmpeg
	// Film records FLV with H.264 and AAC into dir, as if it came from an encoder, and calls at
	// with its progress. It returns *Uneven if the media is not one continuous run.
	Film func(ctx context.Context, flv io.Reader, dir string, at func(time.Duration)) (recording.Summary, error)
	// Alive reports whether another node is reachable. NameOf returns a node's display name.
	Alive  func(node string) bool
	NameOf func(node string) string
	// Busy reports whether live streams need the CPU. Memory returns the free memory in bytes, or 0
	// if that is unknown.
	Busy   func() bool
	Memory func() int64
	// Others returns the nodes that can store a replica of a file, best first. Open opens a stream
	// to such a node's Handle.
	Others func() []string
	Open   func(ctx context.Context, node string) (net.Conn, error)
	// Cover receives the cover art of a file, before its video is published.
	Cover func(ctx context.Context, video string, image io.Reader) error
	// Made is called when a video is ready to watch.
	Made func(video string)
	Now  func() time.Time
	Log  *slog.Logger
}

// Uploads receives files and converts them to videos. It is safe for concurrent use.
type Uploads struct {
	Options
	wake   chan struct{}
	silent map[string]time.Time // since when each node has been unreachable; owned by Run
	shifts shifts
	ages   *clock.Ages // of Run's goroutine

	mu      sync.Mutex
	files   map[string]*file // by the video's UUID
	doubles map[string]*file // replicas of other nodes' files, by the video's UUID
	taken   [lanes]bool
	turn    int64           // number of files started so far
	served  map[int64]int64 // by user: the turn of the last file started
}

// file is an incomplete or complete upload.
type file struct {
	Note
	path string // without its extension

	// guarded by Uploads.mu
	have    int64
	turn    int // identifies the newest writer, which supersedes the others
	checked int64
	last    time.Time
	busy    bool // being probed or converted
	lane    lane
	length  time.Duration // as declared by the file
	began   time.Time     // when the conversion started; zero if none is running

	lent string    // the node with the replica; owned by lend
	sure time.Time // when lend last checked the replica; owned by lend

	source *source      // set before lane; read by the goroutine that works on the file
	at     atomic.Int64 // conversion progress, in nanoseconds of media
}

// Note is an upload's metadata, which is stored next to its file.
type Note struct {
	User  int64
	Size  int64
	Video catalog.NewUpload
	// Whole is set once the file is complete and its video is in the catalog.
	Whole bool
	// Film is the finished recording, until it has definitely been committed to the catalog. That
	// can take minutes, but converting the file again could take hours.
	Film *catalog.Recording `json:",omitempty"`
	// Failed is when processing failed, for a file that is kept for a retry.
	Failed time.Time `json:",omitzero"`
	// Of is the node that owns the file if this is a replica, and otherwise empty.
	Of string `json:",omitempty"`
}

// New returns an Uploads and loads the files that were received before a restart.
func New(o Options) (*Uploads, error) {
	u := &Uploads{Options: o, wake: make(chan struct{}, 1), silent: map[string]time.Time{}, served: map[int64]int64{}, files: map[string]*file{}, doubles: map[string]*file{}}
	if err := os.MkdirAll(o.Folder, 0o700); err != nil {
		return nil, fmt.Errorf("create uploads directory: %w", err)
	}
	u.ages = clock.OpenAges(filepath.Join(o.Folder, agesFile), new(clock.Clock), time.Time{})
	all, err := os.ReadDir(o.Folder)
	if err != nil {
		return nil, fmt.Errorf("list uploads: %w", err)
	}
	for _, e := range all {
		if id, ok := strings.CutSuffix(e.Name(), fileExt); ok {
			if _, err := os.Stat(filepath.Join(o.Folder, id+noteExt)); errors.Is(err, fs.ErrNotExist) {
				// a replica that was arriving when the node stopped
				_ = os.Remove(filepath.Join(o.Folder, e.Name()))
			}
			continue
		}
		id, ok := strings.CutSuffix(e.Name(), noteExt)
		if !ok || strings.HasPrefix(id, ".") {
			continue
		}
		f := &file{path: filepath.Join(o.Folder, id)}
		text, err := os.ReadFile(f.path + noteExt)
		if err == nil {
			err = json.Unmarshal(text, &f.Note)
		}
		info, statErr := os.Stat(f.path + fileExt)
		if err = errors.Join(err, statErr); err != nil || f.Video.UUID != id {
			o.Log.Warn("removing upload that cannot be resumed after restart", "error", err)
			f.remove()
			continue
		}
		f.have, f.last = info.Size(), info.ModTime()
		if f.Of != "" {
			u.doubles[id] = f
			continue
		}
		u.restoreAge(f)
		u.files[id] = f
	}
	return u, nil
}

const (
	noteExt = ".json"
	fileExt = ".file"
)

// write stores a file's Note atomically.
func write(path string, n *Note) error {
	text, err := json.Marshal(n)
	if err == nil {
		err = atomicfile.Write(path+noteExt, text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("save upload metadata: %w", err)
	}
	return nil
}

func (f *file) remove() { _ = errors.Join(os.Remove(f.path+fileExt), os.Remove(f.path+noteExt)) }

// Begin starts an upload of size bytes for a user and returns its ID. It validates v at once. If v
// has no channel, it is ignored and Complete must supply the video's details.
func (u *Uploads) Begin(ctx context.Context, user, size int64, v catalog.NewUpload) (id string, err error) {
	if !installed() {
		return "", ErrNoFFmpeg
	}
	if size > MaxSize {
		return "", ErrTooLarge
	}
	if v.ChannelID == 0 {
		v = catalog.NewUpload{Name: "Upload"}
	}
	v.Node, v.Bytes = u.Self, size
	if err := v.Check(); err != nil {
		return "", err
	}
	if err := u.Catalog.RoomFor(ctx, user, size+u.coming(user), u.Now()); err != nil {
		return "", err
	}
	f := &file{Note: Note{User: user, Size: size, Video: v}, path: filepath.Join(u.Folder, v.UUID), last: u.Now()}
	err = u.admit(f)
	if err != nil {
		return "", err
	}
	made, err := os.OpenFile(f.path+fileExt, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err == nil {
		err = errors.Join(made.Close(), write(f.path, &f.Note))
	}
	if err != nil {
		u.forget(f)
		return "", fmt.Errorf("start upload: %w", err)
	}
	return v.UUID, nil
}

// coming returns the total size of a user's incomplete uploads, which will count toward the quota.
func (u *Uploads) coming(user int64) (sum int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, f := range u.files {
		if f.User == user && !f.Whole {
			sum += f.Size
		}
	}
	return sum
}

// admit registers a new upload if the limits and the disk space allow it. It deletes failed files
// and replicas if that makes enough room.
func (u *Uploads) admit(f *file) error {
	free, ok := u.Store.Free()
	spared, err := u.enter(f, free, ok)
	for _, s := range spared {
		s.remove()
	}
	return err
}

// enter does the locked part of admit, and returns the files to delete.
func (u *Uploads) enter(f *file, free int64, ok bool) (spared []*file, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	coming, all := 0, 0
	for _, o := range u.files {
		if u.Now().Sub(o.last) < idle {
			free -= o.Size - o.have
		}
		if o.User == f.User {
			if all++; !o.Whole {
				coming++
			}
		}
	}
	switch {
	case coming >= mostOfUser || all >= waitOfUser || len(u.files) >= most:
		return nil, ErrMany
	case !ok:
		return nil, ErrRoom
	}
	if free -= 2 * f.Size; free < 0 { // for the file and its recording
		if spared = u.spare(-free); spared == nil {
			return nil, ErrRoom
		}
	}
	u.files[f.Video.UUID] = f
	return spared, nil
}

// spare unregisters the oldest failed files and replicas that add up to at least bytes, and returns
// them. If there are not enough, it changes nothing and returns nil. The caller must hold u.mu.
func (u *Uploads) spare(bytes int64) (spared []*file) {
	all := slices.AppendSeq(u.failed(), maps.Values(u.doubles))
	slices.SortFunc(all, func(a, b *file) int { return a.last.Compare(b.last) })
	for i, f := range all {
		if bytes -= f.have; bytes <= 0 {
			spared = all[:i+1]
			break
		}
	}
	for _, f := range spared {
		delete(u.files, f.Video.UUID)
		delete(u.doubles, f.Video.UUID)
	}
	return spared
}

// failed lists the files that are kept for a retry. The caller must hold u.mu.
func (u *Uploads) failed() (all []*file) {
	for _, f := range u.files {
		if !f.Failed.IsZero() {
			all = append(all, f)
		}
	}
	return all
}

// of returns a user's upload and a copy of its Note.
func (u *Uploads) of(user int64, id string) (*file, Note, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	f := u.files[id]
	if f == nil || f.User != user {
		return nil, Note{}, ErrNone
	}
	return f, f.Note, nil
}

// Have returns the number of bytes received so far and the upload's total size.
func (u *Uploads) Have(user int64, id string) (have, size int64, err error) {
	f, note, err := u.of(user, id)
	if err != nil {
		return 0, 0, err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return f.have, note.Size, nil
}

// Write appends the data from r to an upload and returns the number of bytes received so far. at
// must equal that number. Data received before an error is kept. A new Write supersedes a running
// one, whose connection is presumed dead.
func (u *Uploads) Write(ctx context.Context, user int64, id string, at int64, r io.Reader) (have int64, err error) {
	f, note, err := u.of(user, id)
	if err != nil {
		return 0, err
	}
	u.mu.Lock()
	f.turn++
	turn := f.turn
	have = f.have
	u.mu.Unlock()
	if at != have || note.Whole {
		return have, ErrPlace
	}
	to, err := os.OpenFile(f.path+fileExt, os.O_RDWR, 0)
	if err != nil {
		return have, fmt.Errorf("receive upload: %w", err)
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	b := make([]byte, piece)
	for {
		n, readErr := fill(r, b)
		if have+int64(n) > note.Size {
			return have, ErrPlace
		}
		if n > 0 {
			// A superseded writer may get here too. That is harmless: it writes the same bytes at
			// the same offset, and count rejects it.
			if _, err := to.WriteAt(b[:n], have); err != nil {
				return have, errors.Join(ErrRoom, err)
			}
			if have, err = u.count(f, turn, have+int64(n)); err != nil {
				return have, err
			}
			if err := u.look(ctx, f, &note, to); err != nil {
				return have, err
			}
		}
		if errors.Is(readErr, io.EOF) {
			return have, nil
		}
		if readErr != nil {
			return have, fmt.Errorf("receive upload: %w", readErr)
		}
	}
}

// fill reads until b is full. Unlike io.ReadFull, it returns the reader's own error, so that a
// truncated body is not mistaken for the end.
func fill(r io.Reader, b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var m int
		m, err = r.Read(b[n:])
		n += m
	}
	return n, err
}

// count records the bytes received, or returns ErrTaken if a newer writer has taken over.
func (u *Uploads) count(f *file, turn int, have int64) (int64, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if f.turn != turn {
		return f.have, ErrTaken
	}
	f.have, f.last = have, u.Now()
	return have, nil
}

// look rejects an unsupported format as soon as enough bytes have arrived, and periodically checks
// the quota and the disk space.
func (u *Uploads) look(ctx context.Context, f *file, note *Note, from *os.File) error {
	u.mu.Lock()
	have, checked := f.have, f.checked
	u.mu.Unlock()
	if have < leastSize || checked > 0 && have-checked < glance {
		return nil
	}
	if checked == 0 {
		if _, err := kindOfFile(from); err != nil {
			if errors.Is(err, ErrKind) {
				u.forget(f)
			}
			return err
		}
	} else if err := u.Catalog.RoomFor(ctx, note.User, note.Size, u.Now()); err != nil {
		return err
	}
	if free, ok := u.Store.Free(); !ok || free < note.Size-have {
		return ErrRoom
	}
	u.mu.Lock()
	f.checked = have
	u.mu.Unlock()
	return nil
}

// Complete finishes an upload, queues it for processing and returns its video. It is idempotent. If
// v is not nil, it replaces the details given to Begin, and the file's size is the number of bytes
// received.
func (u *Uploads) Complete(ctx context.Context, user int64, id string, v *catalog.NewUpload) (catalog.Video, error) {
	f, note, err := u.of(user, id)
	if err != nil {
		return u.known(ctx, user, id, err)
	}
	u.mu.Lock()
	f.turn++ // stop any running Write
	if have := f.have; v != nil && !note.Whole {
		v.UUID, v.Session, v.Node, v.Bytes = note.Video.UUID, note.Video.Session, u.Self, have
		note.Video, note.Size = *v, have
	} else if have < note.Size {
		u.mu.Unlock()
		return catalog.Video{}, ErrPlace
	}
	u.mu.Unlock()
	if note.Size < leastSize {
		u.forget(f)
		return catalog.Video{}, ErrKind
	}
	if err := settle(f.path + fileExt); err != nil {
		return catalog.Video{}, err
	}
	made, err := u.Catalog.CreateUpload(ctx, note.Video)
	if err != nil {
		return catalog.Video{}, err
	}
	note.Whole = true
	u.mu.Lock()
	f.Note = note
	u.mu.Unlock()
	err = write(f.path, &note)
	u.stir()
	return made, err
}

// known returns the video of an upload that has already been processed, for a client that missed
// the response.
func (u *Uploads) known(ctx context.Context, user int64, id string, none error) (catalog.Video, error) {
	if _, err := u.Catalog.Upload(ctx, id); err != nil {
		return catalog.Video{}, none
	}
	v, err := u.Catalog.Video(ctx, id)
	if err != nil || v.Channel.Account.UserID != user {
		return catalog.Video{}, none
	}
	return v, nil
}

func settle(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if err != nil {
		return fmt.Errorf("sync upload: %w", err)
	}
	return nil
}

// Cancel removes an incomplete upload.
func (u *Uploads) Cancel(user int64, id string) error {
	f, note, err := u.of(user, id)
	if err != nil {
		return err
	}
	if note.Whole {
		return ErrNone // its video exists, and can be deleted instead
	}
	u.forget(f)
	return nil
}

// forget unregisters and deletes a file.
func (u *Uploads) forget(f *file) {
	u.mu.Lock()
	f.turn++
	delete(u.files, filepath.Base(f.path))
	u.mu.Unlock()
	f.remove()
}

// waiting returns the complete files that await processing, starting with the user who was served
// longest ago, and with each user's oldest file. It also deletes abandoned uploads and expired
// failed ones.
func (u *Uploads) waiting() []*file {
	free, ok := u.Store.Free()
	u.mu.Lock()
	var whole, old, failed []*file
	for _, f := range u.files {
		switch {
		case !f.Failed.IsZero():
			failed = append(failed, f)
		case f.Whole:
			whole = append(whole, f)
		case u.Now().Sub(f.last) > abandoned:
			old = append(old, f)
		}
	}
	slices.SortFunc(whole, func(a, b *file) int {
		return cmp.Or(cmp.Compare(u.served[a.User], u.served[b.User]), a.last.Compare(b.last), strings.Compare(a.path, b.path))
	})
	// Keep failed files only while they fit in the free space, newest first.
	slices.SortFunc(failed, func(a, b *file) int { return b.Failed.Compare(a.Failed) })
	for _, f := range failed {
		if free -= f.have; !ok || free < 0 || u.Now().Sub(f.Failed) > kept {
			old = append(old, f)
		}
	}
	u.mu.Unlock()
	for _, f := range old {
		u.Log.Info("abandoned upload removed", "bytes", f.have)
		u.forget(f)
	}
	return whole
}
