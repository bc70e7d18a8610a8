package fallback

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/ingest/internal/playout"
	"shoal/ingest/internal/rotation"
)

// problemLifetime is how long a problem is reported, so that the owner still sees a problem that
// occurred overnight.
const problemLifetime = 24 * time.Hour

// Problems that a Player reports without stopping. They are wrapped with the name of the program or
// video.
var (
	ErrEmptyProgram = errors.New("its playlist has nothing that can be played")
	ErrUnreadable   = errors.New("cannot be read and was skipped")
)

// errNoPrograms ends the session of a Player that has no programs. That happens when the stream has
// a schedule, which another Player plays.
var errNoPrograms = errors.New("the stream is played by its schedule")

// Program is a video or playlist to play.
type Program struct {
	Setting
	// Name is the name of the schedule's slot, or "" for a program that only fills gaps.
	Name string
	// Show, if set, identifies one airing of a radio show. Unlike other programs, a show interrupts
	// the playing video when it starts or ends, and plays its videos once.
	Show string
	// Relay, if set on the first program, is played instead of any video for as long as it works.
	Relay *playout.Origin
	// Jingles is set if the videos are played only between those of the other programs.
	Jingles *rotation.Jingles
}

// problem records the latest video or playlist that could not be played.
type problem struct {
	err     error
	subject string // UUID of the video or playlist
	at      time.Time
}

// programs returns the current programs in order of preference, or errNoPrograms if there are none.
func (p *Player) programs(ctx context.Context) ([]Program, error) {
	if p.Programs == nil {
		return []Program{{Setting: p.Setting}}, nil
	}
	all, err := p.Programs(ctx)
	if err == nil && len(all) == 0 {
		err = errNoPrograms
	}
	return all, err
}

// reportUnreadable records that an item's video cannot be read, and returns true. It returns false
// instead if err is nil or ErrNotFound, because a video that was deleted or may no longer be played
// is not a problem to report.
func (p *Player) reportUnreadable(it *item, err error) bool {
	if err == nil || errors.Is(err, ErrNotFound) {
		return false
	}
	p.reportProblem(it.video.UUID, fmt.Errorf("%q %w: %w", it.video.Name, ErrUnreadable, err))
	return true
}

// reportProblem records that the video or playlist with the given UUID cannot be played.
func (p *Player) reportProblem(subject string, err error) {
	if p.problem.subject != subject && p.Log != nil {
		p.Log.Warn("skipping what cannot be played", "live", p.Stream, "error", err)
	}
	p.problem = problem{err, subject, time.Now()}
}

// isOffSchedule reports whether a problem keeps the scheduled playlist or relay off the air now. A
// skipped track does not.
func (p *Player) isOffSchedule() bool {
	hasLostRelay := p.relay != nil && !p.relay.Ready() && p.relay.Err() != nil
	return p.isSubstitute || hasLostRelay
}

// reportStarted announces that a track has started, together with any problem that remains. The
// source argument is the ID of the track's playlist, video or relay.
func (p *Player) reportStarted(playing playout.Playing, source string) {
	// Forget the problem if its video or playlist now plays, or if the problem has expired.
	if s := p.problem.subject; s == playing.Track.UUID || s == source || time.Since(p.problem.at) > problemLifetime {
		p.problem = problem{}
	}
	p.deck.Start(playing)
	p.OnPlay(playing.Track.Name)
	if p.OnProgram != nil {
		p.OnProgram(playing.Program, playing.Track.Name, p.problem.err)
	}
}
