package trim

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/retry"
)

const (
	maxWaitingRecuts, maxFailedRecuts = 8, 256
	// maxAttempts keeps an edit that crashes the node from doing so forever.
	maxAttempts = 10
)

var (
	// ErrBusy means that other edits must finish first.
	ErrBusy = errors.New("other replays are being edited")
	// ErrNoSpace means that an edit's copies do not fit on the disk.
	ErrNoSpace = errNoSpace

	errInterrupted = errors.New("the server was restarted too often during the edit")
)

// Progress describes the running edits of a stream, or else its last one if that has failed.
type Progress struct {
	Running     bool
	Done, Total int64 // bytes
	Err         error
}

// Recuts passes edits from the API to the Splitter, which runs one at a time. It keeps them in a file
// until they are done, so that they start again after a power cut. It is safe for concurrent use.
type Recuts struct {
	path   string
	wake   chan struct{}
	saveMu sync.Mutex // held while the file is written

	mu           sync.Mutex
	waiting      []order   // the first one runs
	worked       int64     // bytes that the first has written and verified
	progressedAt time.Time // when the queue last made progress
	failed       []failedRecut
}

type failedRecut struct {
	stream, key string // key is the later replay's UUID for a moved cut, and otherwise the stream's
	err         error
	at          time.Time
}

// OpenRecuts loads the edits that are waiting in the file at path.
func OpenRecuts(path string, log *slog.Logger) *Recuts {
	q := &Recuts{path: path, wake: make(chan struct{}, 1), progressedAt: time.Now()}
	if err := q.load(); err != nil {
		log.Warn("failed to resume edits of replays", "error", err)
	}
	retry.Wake(q.wake)
	return q
}

func (q *Recuts) load() error {
	text, err := os.ReadFile(q.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var stored []order
	if err := json.Unmarshal(text, &stored); err != nil {
		return err
	}
	for _, o := range stored {
		o.Attempts++ // the previous process ended before the order was done
		if o.Attempts < maxAttempts {
			q.waiting = append(q.waiting, o)
		} else {
			q.failed = append(q.failed, failedRecut{stream: o.Stream, key: o.key(), err: errInterrupted, at: time.Now()})
		}
	}
	return q.save()
}

func (q *Recuts) save() error {
	q.saveMu.Lock()
	defer q.saveMu.Unlock()
	q.mu.Lock()
	waiting := slices.Clone(q.waiting)
	q.mu.Unlock()
	if len(waiting) == 0 {
		if err := os.Remove(q.path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	text, err := json.Marshal(waiting)
	if err != nil {
		return err
	}
	return atomicfile.Write(q.path, text, 0o600)
}

// add queues an order, or returns ErrBusy. A stream has one order at a time, except that moves of
// different cuts can wait together.
func (q *Recuts) add(o order) error {
	isInTheWay := func(other order) bool {
		bothMoveCuts := o.Move != nil && other.Move != nil
		return other.key() == o.key() || other.Stream == o.Stream && !bothMoveCuts
	}
	q.mu.Lock()
	if len(q.waiting) >= maxWaitingRecuts || slices.ContainsFunc(q.waiting, isInTheWay) {
		q.mu.Unlock()
		return ErrBusy
	}
	if len(q.waiting) == 0 {
		q.progressedAt = time.Now()
	}
	q.waiting = append(q.waiting, o)
	q.failed = slices.DeleteFunc(q.failed, func(f failedRecut) bool { return f.stream == o.Stream })
	q.mu.Unlock()
	// Run the edit even if it cannot be saved, because it may be what makes a part private. The only
	// risk is that it is forgotten after a power cut, which leaves the replays as they were.
	_ = q.save()
	retry.Wake(q.wake)
	return nil
}

// next returns the order that is to run, until finish is called for it.
func (q *Recuts) next() (order, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return order{}, false
	}
	return q.waiting[0], true
}

func (q *Recuts) advance(bytes int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.worked, q.progressedAt = q.worked+bytes, time.Now()
}

func (q *Recuts) finish(o order, failure error) error {
	q.mu.Lock()
	q.waiting, q.worked, q.progressedAt = q.waiting[1:], 0, time.Now()
	if failure != nil {
		q.failed = append(q.failed, failedRecut{stream: o.Stream, key: o.key(), err: failure, at: time.Now()})
		q.failed = q.failed[max(len(q.failed)-maxFailedRecuts, 0):]
	}
	q.mu.Unlock()
	retry.Wake(q.wake)
	return q.save()
}

// Progress describes the edits of the stream with the given UUID on this node.
func (q *Recuts) Progress(stream string) Progress {
	return q.progress(func(s, _ string) bool { return s == stream })
}

func (q *Recuts) progress(selects func(stream, key string) bool) (p Progress) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, o := range q.waiting {
		if !selects(o.Stream, o.key()) {
			continue
		}
		p.Running, p.Total = true, p.Total+o.Bytes
		if i == 0 {
			p.Done = min(q.worked/2, o.Bytes) // each byte is written and then verified
		}
	}
	for _, f := range q.failed {
		if !p.Running && selects(f.stream, f.key) {
			p.Err = f.err
		}
	}
	return p
}
