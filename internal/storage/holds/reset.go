package holds

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/uuid"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/damage"
	"shoal/internal/sys/retry"
)

const (
	lostHoldsTimeout    = time.Minute
	lostHoldsRetryDelay = 3 * time.Second
)

var errNoCatalog = errors.New("waiting for the catalog")

// hasCatalog reports whether the catalog is up to date and owns the local recordings. A node with a
// pristine catalog takes its recordings along when it joins a cluster, even after its own setup.
func (s *Starter) hasCatalog(ctx context.Context) bool {
	if !s.Lifecycle.CanRecover(ctx) {
		return false
	}
	pristine, err := s.IsPristine(ctx)
	return err == nil && !pristine
}

// program returns a stream's program. A node that was reset has none until it joins its cluster again,
// and must keep its backlog until then.
func (s *Starter) program(ctx context.Context, stream int64) (talks.Program, error) {
	if p, err := s.Store.Get(ctx, stream); err != nil || len(p.Talks) > 0 {
		return p, err
	}
	if !s.hasCatalog(ctx) {
		return talks.Program{}, errNoCatalog
	}
	return s.Store.Get(ctx, stream) // the catalog may have just caught up
}

// releasedFile, in the directory of the replicated state, means that holds were released to that state.
const releasedFile = "cluster/released-holds"

// markReleased lets lostFiles notice if a join replaces the catalog that has taken over a hold.
func (s *Starter) markReleased() {
	s.logUnsaved(atomicfile.Write(filepath.Join(filepath.Dir(s.Path), releasedFile), nil, 0o600))
}

// lostFiles lists the traces of lost holds: damaged copies of the file that the recovery page has set
// aside, and the releasedFile of a state that a join has set aside.
func (s *Starter) lostFiles() []string {
	dir := filepath.Dir(s.Path)
	found, _ := fs.Glob(os.DirFS(dir), damage.DamagedDirPrefix+"*/"+filepath.Base(s.Path)+"*") // the patterns are valid
	released, _ := fs.Glob(os.DirFS(dir), damage.DiscardedDirPrefix+"*/"+releasedFile)
	found = append(found, released...)
	for i, name := range found {
		found[i] = filepath.Join(dir, name)
	}
	return found
}

// replaceLostHolds calls rebuildBacklog until it succeeds, if the file was lost.
func (s *Starter) replaceLostHolds(ctx context.Context) {
	if s.lost.Load() {
		s.Log.Warn("postponed talks were lost; withholding local recordings until the replays of rooms with an unrecorded talk are private")
	}
	for s.lost.Load() && retry.Sleep(ctx, lostHoldsRetryDelay) == nil {
		if err := s.rebuildBacklog(ctx); err != nil {
			s.Log.Debug("local recordings are still withheld", "reason", err)
		} else {
			s.lost.Store(false)
		}
	}
}

// rebuildBacklog replaces every hold and rescue that the local recordings may have had.
func (s *Starter) rebuildBacklog(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lostHoldsTimeout)
	defer cancel()
	if !s.hasCatalog(ctx) {
		return errNoCatalog
	}
	growing, err1 := s.Files.InProgress()
	finished, err2 := s.Files.Sessions()
	if err := cmp.Or(err1, err2, s.Files.Err()); err != nil {
		return err
	}
	for _, session := range append(growing, finished...) {
		talk, err := s.Store.Session(ctx, session)
		if err == nil && talk != nil {
			err = cmp.Or(s.holdIfAtRisk(ctx, talk.Stream, session), s.rescueHidden(ctx, talk, session))
		}
		if err != nil {
			return err
		}
	}
	_, unlock := s.lock(ctx)
	defer unlock()
	if err := s.update(func(*backlog) {}); err != nil {
		s.logUnsaved(err)
		return nil // lostFiles remain, so the next start does this again
	}
	s.markReleased()
	for _, path := range s.lostFiles() {
		s.logUnsaved(os.Rename(path, filepath.Join(filepath.Dir(path), "replaced-"+filepath.Base(path))))
	}
	return nil
}

// holdIfAtRisk flags a session if its stream's program has an unrecorded talk.
func (s *Starter) holdIfAtRisk(ctx context.Context, stream int64, session string) error {
	p, err := s.Store.Get(ctx, stream)
	if err != nil || !slices.ContainsFunc(p.Talks, func(t talks.Talk) bool { return t.DoNotRecord }) {
		return err
	}
	return s.Store.Hold(ctx, session)
}

// rescueHidden adds a rescue for a session's hidden media, up to the start of any other rescue. The end
// of the unrecorded talk was stored only in the lost file, so the private copy includes that talk.
func (s *Starter) rescueHidden(ctx context.Context, talk *talks.Session, session string) error {
	hidden, err1 := s.Store.HiddenFrom(ctx, session)
	status, err2 := s.Lifecycle.Status(ctx, session)
	if err := cmp.Or(err1, err2); err != nil || hidden == nil {
		return err
	}
	if talk.SavesReplay && status.State == catalog.RecordingDiscarded {
		return nil // its replay was deleted
	}
	// With a derived UUID, a second attempt makes no second copy. Each node makes its own,
	// because their replicas may differ in length.
	target := uuid.NewHash(sha256.New(), uuid.Nil, []byte(s.Node+"/"+session), 4).String()
	s.modify(func(b *backlog) {
		r := rescue{Stream: talk.Stream, Sessions: []string{session}, To: status.EndSegment, Closed: true, Copy: target}
		for _, other := range b.Rescues {
			if slices.Contains(other.Sessions, session) {
				r.To = min(r.To, max(other.From, other.FirstRun))
			}
		}
		if r.To > *hidden {
			b.Rescues = append(b.Rescues, r)
		}
	})
	return nil
}
