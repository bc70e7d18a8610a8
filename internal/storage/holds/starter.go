// Package holds starts talks on the ingest node. If that cannot be committed, it keeps an unrecorded
// talk from being published and the talks after it from being deleted. See
// docs/design/recordings.md#talks.
package holds

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/api"
	"shoal/internal/event/talks"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/sys/damage"
	"shoal/internal/sys/retry"
)

const startTimeout = 5 * time.Second

// Starter starts talks on the ingest node, and keeps its unfinished work in a file. All exported
// fields are required, and Load must be called first. It is safe for concurrent use.
type Starter struct {
	Store     *talks.Store
	Lives     *broadcast.Lives
	Hub       *live.Hub
	Files     *blob.Store
	Lifecycle *lifecycle.Manager
	Node      string // this node's ID
	Path      string
	Log       *slog.Logger
	// IsPristine is catalog.Catalog.IsPristine.
	IsPristine func(context.Context) (bool, error)
	// CopyCaptions gives a new recording the sources' live captions for the segments in [from, to).
	CopyCaptions func(ctx context.Context, sources []string, target string, from, to uint64) error

	busy    chan struct{} // held while a talk is started or the backlog is saved
	backlog atomic.Pointer[backlog]
	saved   *backlog    // as of the last attempt to save; guarded by busy
	lost    atomic.Bool // the file was damaged, so any local recording may have had a hold or a rescue
}

// backlog is the content of the file. It is immutable once it is stored.
type backlog struct {
	Holds   map[media.LiveID]hold `json:"holds"`
	Rescues []rescue              `json:"rescues"`
}

// Load reads the backlog of an earlier process. After an error the node must not start, because it
// could publish an unrecorded talk.
func (s *Starter) Load() error {
	var b backlog
	s.busy = make(chan struct{}, 1)
	s.backlog.Store(&b)
	s.lost.Store(len(s.lostFiles()) > 0)
	text, err := os.ReadFile(s.Path)
	if err == nil {
		err = json.Unmarshal(text, &b)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return &damage.Error{Part: damage.Settings, File: s.Path, Err: fmt.Errorf("read postponed talks: %w", err)}
	}
	return nil
}

// update changes the backlog. The change takes effect even if it cannot be saved. The caller must
// hold the lock.
func (s *Starter) update(change func(*backlog)) error {
	s.modify(change)
	s.saved = nil // an earlier attempt may have failed
	return s.save()
}

// modify changes the backlog in memory. It needs no lock, and may call change more than once.
func (s *Starter) modify(change func(*backlog)) {
	for {
		old := s.backlog.Load()
		b := &backlog{Holds: map[media.LiveID]hold{}, Rescues: slices.Clone(old.Rescues)}
		maps.Copy(b.Holds, old.Holds)
		if change(b); s.backlog.CompareAndSwap(old, b) {
			return
		}
	}
}

// save writes the backlog if it has changed. The caller must hold the lock.
func (s *Starter) save() error {
	b := s.backlog.Load()
	if reflect.DeepEqual(b, s.saved) {
		return nil
	}
	s.saved = b
	if len(b.Holds) > 0 || len(b.Rescues) > 0 {
		text, _ := json.Marshal(b) // strings and integers cannot fail
		return damage.WriteFile(s.Path, text)
	}
	// Damage to the file stops the node, so it exists only while it is needed.
	if err := damage.RemoveFile(s.Path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// lock waits for its turn, and returns a context that limits the turn.
func (s *Starter) lock(ctx context.Context) (_ context.Context, unlock func()) {
	s.busy <- struct{}{}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	return ctx, func() { cancel(); <-s.busy }
}

// Run releases holds and completes rescues as soon as possible, until ctx ends.
func (s *Starter) Run(ctx context.Context) {
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { s.replaceLostHolds(ctx) })
	background.Go(func() { s.runRescues(ctx) })
	for retry.Sleep(ctx, time.Second) == nil {
		for id := range s.backlog.Load().Holds {
			turn, unlock := s.lock(ctx)
			if err := s.release(turn, id); err != nil {
				s.Log.Debug("talk is still postponed", "live", id, "reason", err)
			}
			unlock()
		}
		if len(s.backlog.Load().Rescues) > 0 {
			turn, unlock := s.lock(ctx)
			s.trackRescues(turn)
			unlock()
		}
	}
}

// position reports how far a local broadcast has come. Its Session is set even with an error.
func (s *Starter) position(id media.LiveID) (talks.Position, error) {
	status, ok := s.Lives.Get(id)
	if !ok || !status.State.IsOpen() {
		return talks.Position{}, nil
	}
	if stream, ok := s.Hub.Stream(id); ok {
		if w := stream.Window(media.Main); w != nil {
			at := talks.Position{Session: status.Session, Current: w.Last().Number, Next: w.Last().Number + 1}
			if w.Last().Complete && (status.State != broadcast.Running || s.Lives.IsPaused(id)) {
				at.Current = at.Next
			}
			return at, nil
		}
	}
	// After a restart, an unfinished rollover or another node may have more than the local recording.
	return talks.Position{Session: status.Session}, api.CodeErrorf(http.StatusConflict, "talk_no_source", "The stream is waiting for its encoder. Try again when it is back, or end the stream first.")
}

// logUnsaved logs an error from update.
func (s *Starter) logUnsaved(err error) {
	if err != nil {
		s.Log.Warn("failed to save postponed talks", "error", err)
	}
}
