package program

import (
	"context"
	"slices"

	lru "github.com/hashicorp/golang-lru/v2"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
)

// Until Go live, the crew's presses are practice. They stay in the memory of the node that receives
// them, so guests never see them, and the broadcast begins between talks, which is recorded privately.

// practice is how far the crew has pressed through a program in one rehearsal.
type practice struct {
	after      string // the broadcast that precedes the rehearsal
	talk       string // the ID of the last talk that was started, or ""
	isFinished bool
}

func newPractices() *lru.Cache[int64, practice] {
	cache, _ := lru.New[int64, practice](4 * maxCachedStreams) // fails only for a size below 1
	return cache
}

type viewQuery struct {
	Preview bool `json:"preview" doc:"Include the presses of a rehearsal, if the user runs the stream."`
}

// wantsPractice reports whether the caller has asked for the crew's view, and may have it.
func (q *viewQuery) wantsPractice(c *api.Call) bool { return q.Preview && c.CanHoldKey(&c.Video) }

// currentPractice returns nil unless the stream waits for Go live.
func (r *Routes) currentPractice(ctx context.Context, stream *catalog.Video) (*practice, error) {
	// A press on the air must not depend on the catalog.
	if status, _ := r.o.Lives.Get(stream.LiveID()); status.State.IsOpen() {
		r.practices.Remove(stream.ID)
		return nil, nil
	}
	event, err := r.o.Event(ctx, stream.UUID)
	if err != nil {
		return nil, err
	}
	if !event.Rehearsing() {
		return nil, nil
	}
	if p, ok := r.practices.Get(stream.ID); ok && p.after == event.LastBroadcast {
		return &p, nil
	}
	return &practice{after: event.LastBroadcast}, nil
}

// loadView is like load, but returns the crew's view if withPractice is set.
func (r *Routes) loadView(ctx context.Context, stream *catalog.Video, withPractice bool) (*snapshot, error) {
	p, err := r.load(ctx, stream.ID)
	if err != nil {
		return nil, err
	}
	if !withPractice || p.Revision == 0 {
		return p, nil
	}
	pressed, err := r.currentPractice(ctx, stream)
	if err != nil {
		return nil, err
	}
	if pressed == nil {
		return p, nil
	}
	p = new(*p) // a copy, because the cached snapshot is shared
	p.isPractice = true
	if i := slices.IndexFunc(p.Talks, func(t talks.Talk) bool { return t.ID == pressed.talk }); i >= 0 {
		p.SetCurrent(&p.Talks[i])
	}
	if pressed.isFinished {
		p.Now = nil
	}
	p.skipBreaks()
	return p, nil
}

// CrewCurrent is like Current, but includes the presses of a rehearsal.
func (r *Routes) CrewCurrent(ctx context.Context, stream *catalog.Video) (Current, error) {
	const withPractice = true
	p, err := r.loadView(ctx, stream, withPractice)
	if err != nil {
		return Current{}, err
	}
	return p.current(), nil
}

// press starts a talk, or finishes the current one if talk is zero. stored is the result of load.
func (r *Routes) press(c *api.Call, stored *snapshot, talk talks.Talk) error {
	pressed, err := r.currentPractice(c.Context(), &c.Video)
	if err != nil {
		return err
	}
	if pressed == nil {
		return r.startTalk(c, talk)
	}
	// A talk that the last broadcast left running would continue after Go live. The crew has moved on,
	// so the next speaker would get its title, or go unrecorded.
	if stored.Now != nil && stored.Now.ID != talk.ID {
		if err := r.startTalk(c, talks.Talk{}); err != nil {
			return err
		}
	}
	pressed.isFinished = talk.ID == ""
	if !pressed.isFinished {
		pressed.talk = talk.ID
	}
	r.practices.Add(c.Video.ID, *pressed)
	return nil
}
