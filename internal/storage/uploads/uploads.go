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
	// MaxSize is how large a file may be, in bytes.
	MaxSize = 64 << 30
	// mostOfUser and most bound the files that come at once, and waitOfUser those of a user that are here at all. Each is a file on the
	// disk, no more.
	mostOfUser = 10
	waitOfUser = 40
	most       = 200
	// piece is how much is in memory of a file that comes.
	piece = 128 << 10
	// glance is after how many bytes it is looked again whether there is room.
	glance = 32 << 20
	// abandoned is after how long a file of which nothing more comes is removed.
	abandoned = 24 * time.Hour
	// idle is after how long no room is kept for the rest of a file that does not come.
	idle = 10 * time.Minute
)

// Catalog is what is written down of uploads. catalog.Catalog is one.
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

// Store is where recordings are. blob.Store is one.
type Store interface {
	Begin(session string) (dir string, err error)
	Settle(session string) error
	Remove(session string) error
	Free() (bytes int64, ok bool)
}

// Options are what Uploads is made of. All must be given.
type Options struct {
	Folder  string // is made if it is not there
	Self    string // this node's ID
	Catalog Catalog
	Store   Store
	Sandbox *sandbox.Sandbox // for ffmpeg
	// Film records what an encoder would send, as FLV with H.264 and AAC, into a folder, and tells how far it is. What is not
	// one run of pictures and sound is Uneven.
	Film func(ctx context.Context, flv io.Reader, dir string, at func(time.Duration)) (recording.Summary, error)
	// Alive says whether another node is in reach, and NameOf what people call a node.
	Alive  func(node string) bool
	NameOf func(node string) string
	// Busy says whether lives need the processor, and Memory how much memory is free, in bytes; 0 if that is not known.
	Busy   func() bool
	Memory func() int64
	// Others are the nodes that can have a double of a file, the best first, and Open opens a stream to Handle of one.
	Others func() []string
	Open   func(ctx context.Context, node string) (net.Conn, error)
	// Cover receives the cover art of a file, before its video is published.
	Cover func(ctx context.Context, video string, image io.Reader) error
	// Made is told of a video that can be watched now.
	Made func(video string)
	Now  func() time.Time
	Log  *slog.Logger
}

// Uploads takes files and makes videos of them. Safe for concurrent use.
type Uploads struct {
	Options
	wake   chan struct{}
	silent map[string]time.Time // of Run's goroutine: since when nodes are out of reach
	shifts shifts
	ages   *clock.Ages // of Run's goroutine

	mu      sync.Mutex
	files   map[string]*file // by the video's UUID
	doubles map[string]*file // likewise, of files that other nodes have
	taken   [lanes]bool
	turn    int64           // how many files were begun with
	served  map[int64]int64 // by user: the turn of the last one
}

// file is one that comes, or has come.
type file struct {
	Note
	path string // without its extension

	// guarded by Uploads.mu
	have    int64
	turn    int // of whoever writes: the newest connection
	checked int64
	last    time.Time
	busy    bool // somebody works on it
	lane    lane
	length  time.Duration // as the file says
	began   time.Time     // when the film began to be made; zero if it is not

	lent string    // the node that has a double; like sure, lend's alone
	sure time.Time // when it said so

	source *source      // written before lane is, and read by whoever works on it
	at     atomic.Int64 // how far the film is, in nanoseconds
}

// Note is what is written down of a file beside it.
type Note struct {
	User  int64
	Size  int64
	Video catalog.NewUpload
	// Whole says that all of it is here and that its video is in the catalog.
	Whole bool
	// Film is the recording that was made of it, until the catalog surely has it: it may take minutes to say so, and hours to make another.
	Film *catalog.Recording `json:",omitempty"`
	// Failed is when nothing came of it, if it is kept for another try.
	Failed time.Time `json:",omitzero"`
	// Of is the node of whose file this is a double; "" for one of our own.
	Of string `json:",omitempty"`
}

// New makes Uploads, and finds the files that came before the node was restarted.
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
				_ = os.Remove(filepath.Join(o.Folder, e.Name())) // it was coming when the node stopped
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

// write notes what is known of a file beside it.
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

// Begin makes room for a file of a size in bytes that a user will send, and gives the name of the upload. What is known of the
// video is checked now; without a channel, Complete says all of it.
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

// coming is how large the files of a user are that are not here yet: they will take that much of the quota.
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

// admit counts a file among the others, if there is room for it. What is kept in case it is needed goes for it.
func (u *Uploads) admit(f *file) error {
	free, ok := u.Store.Free()
	spared, err := u.enter(f, free, ok)
	for _, s := range spared {
		s.remove()
	}
	return err
}

// enter is admit, but for the files that are to be removed.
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
	if free -= 2 * f.Size; free < 0 { // the file, and the recording that is made of it
		if spared = u.spare(-free); spared == nil {
			return nil, ErrRoom
		}
	}
	u.files[f.Video.UUID] = f
	return spared, nil
}

// spare gives up so many bytes of what is kept in case it is needed, the oldest first: files for another try, and doubles. Without enough of
// them, all stay. It is called with mu held.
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

// failed lists what is kept for another try. It is called with mu held.
func (u *Uploads) failed() (all []*file) {
	for _, f := range u.files {
		if !f.Failed.IsZero() {
			all = append(all, f)
		}
	}
	return all
}

// of finds a user's upload, and what is known of it now.
func (u *Uploads) of(user int64, id string) (*file, Note, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	f := u.files[id]
	if f == nil || f.User != user {
		return nil, Note{}, ErrNone
	}
	return f, f.Note, nil
}

// Have says how much has come of an upload, and how much there is to be.
func (u *Uploads) Have(user int64, id string) (have, size int64, err error) {
	f, note, err := u.of(user, id)
	if err != nil {
		return 0, 0, err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return f.have, note.Size, nil
}

// Write takes the bytes of a file from a place on, which is where those that came end, and says how much there is now. What has come
// before an error stays. A later Write ends an earlier one: its connection is dead, or will be.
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
			// Whoever has lost the turn may write, too: the same bytes at the same place, which count once.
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

// fill reads until b is full, and gives the reader's own error: half a body is no end.
func fill(r io.Reader, b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var m int
		m, err = r.Read(b[n:])
		n += m
	}
	return n, err
}

// count notes how much there is, if it is still the turn of who says so.
func (u *Uploads) count(f *file, turn int, have int64) (int64, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if f.turn != turn {
		return f.have, ErrTaken
	}
	f.have, f.last = have, u.Now()
	return have, nil
}

// look refuses a file that is no video as soon as that is known, and looks now and then whether there is room for the rest.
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

// Complete says that all of a file has come, and gives the video that is being made of it. It may be called again. With a
// description, that of Begin does not count, and the file is as long as what came.
func (u *Uploads) Complete(ctx context.Context, user int64, id string, v *catalog.NewUpload) (catalog.Video, error) {
	f, note, err := u.of(user, id)
	if err != nil {
		return u.known(ctx, user, id, err)
	}
	u.mu.Lock()
	f.turn++ // nothing is added from now on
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

// known finds the video of an upload that is made already: the answer that said so was lost.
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

// Cancel removes an upload of which no video was made yet.
func (u *Uploads) Cancel(user int64, id string) error {
	f, note, err := u.of(user, id)
	if err != nil {
		return err
	}
	if note.Whole {
		return ErrNone // its video is there: that can be deleted
	}
	u.forget(f)
	return nil
}

// forget removes a file.
func (u *Uploads) forget(f *file) {
	u.mu.Lock()
	f.turn++
	delete(u.files, filepath.Base(f.path))
	u.mu.Unlock()
	f.remove()
}

// waiting lists the files that have come whole and are to become videos: whoever was served longest ago comes first, and of each user the
// oldest file. It removes those that nobody goes on with.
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
	// What is kept for another try has no more room than is left.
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
