package talks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/media"
	"shoal/internal/sys/atomicfile"
)

// holdFilePrefix, followed by a stream's ID, names the file of a hold.
const holdFilePrefix = "unrecorded-talk."

// A hold suspends the recording of a stream on this node, because the crew has started a talk that
// must not be recorded. It is needed until the talk's Mark, which records the segment at which the
// talk starts, is stored in the cluster. A hold is immutable.
type hold struct {
	// Talk is nil if another node started the talk, or if the disk had no room for the details.
	Talk *Talk `json:"talk"`
	// A stored mark ends the hold only if its segment is greater than After.
	After uint64 `json:"after"`

	resume   func() // ends this hold's suspension of the recording
	isLoaded bool   // it comes from a file
}

// isFounded reports whether the hold can be for a refused talk of the program. Up to 0.7.0, a break
// caused a hold too, and so did a failed lookup on the previous ingest node.
func (h *hold) isFounded(p *Program) bool {
	switch {
	case h.Talk != nil:
		return h.Talk.IsRefused()
	case h.isLoaded:
		return slices.ContainsFunc(p.Talks, Talk.IsRefused)
	}
	// The previous ingest node may know of a refusal that it could not commit.
	return slices.ContainsFunc(p.Talks, func(t Talk) bool { return !t.IsBreak() })
}

// Holds keeps this node from recording the unrecorded talks that have no mark, until the crew moves on.
//
// Each hold is a file, so that it outlasts a restart. The file's name alone is enough, because an
// empty file can be created even on a full disk. Holds is safe for concurrent use.
type Holds struct {
	dir     string
	store   *Store
	library *library.Library
	log     *slog.Logger
	added   chan struct{}

	fileMu sync.Mutex // held while a file is changed
	mu     sync.Mutex
	all    map[media.LiveID]*hold
}

// OpenHolds loads the holds in the directory dir. It must be called before any broadcast resumes.
func OpenHolds(dir string, store *Store, lib *library.Library, log *slog.Logger) (*Holds, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("look for unrecorded talks: %w", err)
	}
	h := &Holds{dir: dir, store: store, library: lib, log: log, added: make(chan struct{}, 1), all: map[media.LiveID]*hold{}}
	for _, file := range files {
		if id, ok := strings.CutPrefix(file.Name(), holdFilePrefix); ok {
			h.load(media.LiveID(id))
		}
	}
	return h, nil
}

func (h *Holds) path(id media.LiveID) string { return filepath.Join(h.dir, holdFilePrefix+string(id)) }

func (h *Holds) load(id media.LiveID) {
	var saved hold
	text, err := os.ReadFile(h.path(id))
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	if err != nil {
		// An empty or damaged file still suspends recording, until a mark after the current one.
		saved = hold{After: h.library.TalkStart(id)}
	}
	saved.resume, saved.isLoaded = h.library.SuspendRecording(id), true
	h.all[id] = &saved
}

// Refresh implements broadcast.TalkHolds. It also ends a hold that cannot be for a refused talk.
func (h *Holds) Refresh(ctx context.Context, id media.LiveID) error {
	if held := h.get(id); held != nil {
		isFounded, err := h.isFounded(ctx, id, held)
		if err != nil {
			return err
		}
		if !isFounded {
			h.release(id, held)
		}
	}
	_, err := h.library.Cutoff(id)
	return catalog.IgnoreNotFound(err)
}

func (h *Holds) isFounded(ctx context.Context, id media.LiveID, held *hold) (bool, error) {
	stream, _, err := h.library.Stream(id)
	if err != nil {
		return false, catalog.IgnoreNotFound(err)
	}
	p, err := h.store.Get(ctx, stream.ID)
	return held.isFounded(&p), err
}

// Inherit implements broadcast.TalkHolds. It is called when this node takes over a stream whose media
// must not be recorded, starting at the segment numbered first. It adds a hold, unless the stored
// marks (which h.library reads) already show that unrecorded talk or a later talk, or the program
// cannot have one.
func (h *Holds) Inherit(ctx context.Context, id media.LiveID, first uint64) {
	if h.library.InUnrecordedTalk(id) || h.library.TalkStart(id) >= first {
		return
	}
	isFounded, err := h.isFounded(ctx, id, &hold{})
	if err != nil {
		isFounded = true // the flags count until Starter.Run has read the program
	}
	if isFounded {
		h.add(id, nil, first-1) // the talk is unknown, and any mark from first on ends the hold
	}
}

// InUnknownTalk implements broadcast.TalkHolds.
func (h *Holds) InUnknownTalk(id media.LiveID) bool {
	held := h.get(id)
	return held != nil && held.Talk == nil
}

// Talk returns the talk for which the stream with the given video ID is held, or nil.
func (h *Holds) Talk(stream int64) *Talk {
	for id, held := range h.list() {
		if v, ok := h.library.Video(string(id)); ok && v.ID == stream {
			return held.Talk
		}
	}
	return nil
}

func (h *Holds) get(id media.LiveID) *hold {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.all[id]
}

func (h *Holds) list() map[media.LiveID]*hold {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.all)
}

// add suspends a stream's recording with a new hold, which replaces any earlier one, and saves it to
// disk. Only a mark that is later than both the given segment and the current talk's start can end
// it.
func (h *Holds) add(id media.LiveID, talk *Talk, segment uint64) *hold {
	resume := h.library.SuspendRecording(id)
	held := &hold{Talk: talk, After: max(segment, h.library.TalkStart(id)), resume: resume}
	h.mu.Lock()
	replaced := h.all[id]
	h.all[id] = held
	h.mu.Unlock()
	if replaced != nil {
		replaced.resume()
	}
	h.save(id)
	// Wake Starter.Run, which stores the marks of held talks.
	select {
	case h.added <- struct{}{}:
	default:
	}
	return held
}

// release ends a hold, unless it is nil or has been replaced.
func (h *Holds) release(id media.LiveID, held *hold) {
	h.mu.Lock()
	isCurrent := held != nil && h.all[id] == held
	if isCurrent {
		delete(h.all, id)
	}
	h.mu.Unlock()
	if isCurrent {
		held.resume()
		h.save(id)
	}
}

// save brings a stream's file up to date.
func (h *Holds) save(id media.LiveID) {
	h.fileMu.Lock()
	defer h.fileMu.Unlock()
	err := writeHold(h.path(id), h.get(id))
	err = errors.Join(err, atomicfile.Sync(h.dir))
	if err != nil {
		h.log.Warn("failed to save the state of an unrecorded talk", "live", id, "error", err)
	}
}

// writeHold writes a hold's file, or removes it if held is nil. It does not use a temporary file, so
// that a failed write still leaves a file with the right name, which is enough to suspend recording.
func writeHold(path string, held *hold) error {
	if held == nil {
		err := os.Remove(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	text, err := json.Marshal(held)
	if err != nil {
		return err
	}
	err = os.WriteFile(path, text, 0o600)
	return errors.Join(err, atomicfile.Sync(path))
}
