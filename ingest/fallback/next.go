package fallback

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/ingest/internal/playout"
	"shoal/ingest/internal/rotation"
	"shoal/internal/catalog"
	"shoal/internal/catalog/tracks"
	"shoal/internal/storage/origin"
)

// This file chooses what the Player plays next, and decides when to interrupt it.
//
// A program is a video or playlist that may be played now. programs[0] is the scheduled program,
// and the others replace it if it has nothing playable. A plan holds the track list of each
// program, at the same index. A show is a program that plays its tracks once and overrides the
// music. A relay is another server's live stream, which a program plays instead of stored videos.
// The deck holds the playing track and the history. A sourceID names a program's video or playlist,
// and is empty if it has neither.

const (
	// checkInterval is how often the Player checks that the playing video is still scheduled and
	// that its privacy still allows it to be broadcast.
	checkInterval = 250 * time.Millisecond
	// maxOverrun is how long a video may continue after its program has ended.
	maxOverrun = 5 * time.Minute
	// quickAttempts is the number of consecutive unreadable videos after which the Player tries the
	// next program. If all fail, it tries up to maxAttempts of each.
	quickAttempts, maxAttempts = 3, 1000
)

var errMediaMissing = errors.New("its media are missing")

// item is a track that was chosen, with the setting that must allow it.
type item struct {
	playout.Playing
	setting Setting
	video   catalog.Video
	origins []origin.Origin // identify the video's recordings, for isWithdrawn
	pauses  []tracks.Pause
	show    string // the Program.Show that it is a part of, if any
}

// checkPrograms returns an error unless a program has something to play.
func (p *Player) checkPrograms(ctx context.Context) error {
	programs, err := p.programs(ctx)
	if errors.Is(err, errNoPrograms) {
		// The schedule's Player is in charge, so check only this Player's own setting.
		programs = []Program{{Setting: p.Setting}}
	} else if err != nil {
		return err
	} else if programs[0].Relay != nil {
		return nil // a relayed stream needs no stored videos
	}
	found := false
	err = p.Library.Plan(ctx, p.Stream, func(buildPlan func([]Program) rotation.Plan) {
		for i, source := range buildPlan(programs) {
			if source.Jingles == nil && p.hasPlayable(ctx, &programs[i], source) {
				found = true
				return
			}
		}
	})
	if err == nil && !found {
		return ErrNothingToPlay
	}
	return err
}

// hasPlayable reports whether a program's track list has a video that can be played. It samples a
// long playlist evenly, so that at most maxAttempts tracks are looked up.
func (p *Player) hasPlayable(ctx context.Context, program *Program, source rotation.Source) bool {
	for at := 0; at < source.List().Len(); at += 1 + source.List().Len()/maxAttempts {
		it := &item{setting: program.Setting}
		it.Choice.Track = source.List().At(at)
		err := p.lookUp(ctx, it)
		// Report only the first video. After a restore without recordings, every video of the
		// playlist would fail.
		if at == 0 {
			p.reportUnreadable(it, err)
		}
		if err == nil {
			return true
		}
	}
	return false
}

// lookUp completes an item. It returns ErrNotFound if the video is deleted or no longer allowed.
func (p *Player) lookUp(ctx context.Context, it *item) (err error) {
	if it.video, err = p.Library.allowed(ctx, p.Stream, &it.setting, it.Choice.Video); err != nil {
		return err
	}
	if p.MediaMissing != nil && p.MediaMissing(&it.video) {
		return errMediaMissing
	}
	if it.origins, err = p.originsOf(&it.video); err != nil {
		return err
	}
	// Cut the silence off the track. That is already done for a playlist's tracks, but not for a
	// requested track or a single video.
	silence, err := p.Library.Tracks.Silence(ctx, it.video.ID)
	if err != nil {
		return err
	}
	silence = skippable(silence, it.video.Duration, it.show != "")
	it.Choice.Track = withoutSilence(it.Choice.Track, it.video.Duration, silence)
	it.pauses = silence.Pauses
	it.Track, err = p.Library.Tracks.Get(ctx, it.video.ID)
	return err
}

// originsOf returns the origins of the media that can be read from a video from now on.
func (p *Player) originsOf(v *catalog.Video) (all []origin.Origin, err error) {
	if p.Origins == nil {
		return nil, nil
	}
	for _, r := range v.Recordings {
		o, err := p.Origins.OfRecording(v.UUID, r.Session)
		if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, nil
}

// isWithdrawn reports whether an item's video has lost any media since it was looked up. Its reader
// and ffmpeg may hold that media already.
func (p *Player) isWithdrawn(ctx context.Context, it *item) bool {
	return slices.ContainsFunc(it.origins, func(o origin.Origin) bool { return p.Origins.Check(ctx, o) != nil })
}

// playNext plays the scheduled relay for as long as it works, or else one video.
func (p *Player) playNext(ctx context.Context, out *sender) error {
	programs, err := p.programs(ctx)
	if err != nil {
		return err
	}
	p.tune(ctx, &programs[0])
	if p.relay.Ready() {
		return p.playRelay(ctx, &programs[0], out)
	}
	planErr := p.Library.Plan(ctx, p.Stream, func(buildPlan func([]Program) rotation.Plan) {
		err = p.playOne(ctx, out, programs, buildPlan(programs), quickAttempts)
		if errors.Is(err, ErrNothingToPlay) {
			err = p.playOne(ctx, out, programs, buildPlan(programs), maxAttempts)
		}
	})
	// No video can be played, but the scheduled relay may still connect. Open the ingest session
	// and wait a second, after which the caller tries again.
	if errors.Is(err, ErrNothingToPlay) && p.relay != nil {
		err = out.connect(audioAnnouncement)
		if err == nil { // keep the broadcast open for the relay
			err = out.sleep(ctx, time.Second)
		}
	}
	return errors.Join(err, planErr)
}

// playOne plays the next video that works. It gives up on a program after some failed attempts.
func (p *Player) playOne(ctx context.Context, out *sender, programs []Program, plan rotation.Plan, attempts int) error {
	var cause error
	failures := make([]int, len(plan))
	for ctx.Err() == nil {
		hasScheduledFailed := failures[0] > 0
		it := p.choose(programs, plan, hasScheduledFailed)
		if it == nil {
			return errors.Join(ErrNothingToPlay, cause)
		}
		started := false
		before := out.end // the position in the broadcast at which the item starts
		err := p.lookUp(ctx, it)
		if err == nil {
			started, err = p.play(ctx, it, out, p.interrupter(ctx, programs[0], it))
		} else if errors.Is(err, ErrNotFound) {
			p.deck.Lists.Clear() // the cached playlists list a video that is gone or not allowed
		}
		interrupted := ctx.Err() != nil || errors.Is(err, errStopped)
		if out.err != nil {
			interrupted = true
		}
		if started {
			p.deck.End(out.end-before, interrupted)
		}
		// An interruption is not an error, unless the ingest session has ended too.
		if interrupted {
			return out.err
		}
		if cause == nil && p.reportUnreadable(it, err) {
			cause = err
		}
		hasSentMedia := out.end > before
		if hasSentMedia {
			return nil
		}
		p.deck.Update(func(h *rotation.History) { h.Omit(it.Choice) })
		// A requested track belongs to no program, and has the Source -1.
		if i := it.Choice.Source; i >= 0 {
			// Give up on a program by replacing its list with an empty one. That takes up to twice
			// its length in failures, because a shuffle may need the rest of one round and all of
			// the next to try every track.
			failures[i]++
			if failures[i] >= min(attempts, 2*plan[i].List().Len()) {
				plan[i].List = func() *rotation.List { return new(rotation.List) }
			}
		}
	}
	return ctx.Err()
}

// choose returns the next item, or nil if there is none. failed is true if a video of the scheduled
// program has just failed to play. choose also reports a scheduled playlist that is empty, and sets
// p.isSubstitute if other music has to replace the scheduled program.
func (p *Player) choose(programs []Program, plan rotation.Plan, failed bool) *item {
	scheduled, empty := &programs[0], plan[0].List().Len() == 0
	// After a failure the list may be empty only because playOne has given up on it. A program
	// without a name is not a slot of the schedule, and one without a sourceID has no playlist.
	if empty && !failed && scheduled.Name != "" && scheduled.sourceID() != "" {
		p.reportProblem(scheduled.sourceID(), fmt.Errorf("%q: %w", scheduled.Name, ErrEmptyProgram))
	}
	history, _ := p.deck.State()
	c, ok := rotation.Next(plan, history, p.deck.Now())
	if !ok {
		return nil
	}
	hasLostShow := failed && scheduled.Show != "" && c.Kind != rotation.Show
	p.isSubstitute = scheduled.sourceID() != "" && (empty || hasLostShow)
	hasShowFinished := scheduled.Show != "" && c.Kind != rotation.Show && !empty && !failed
	it := &item{Playing: playout.Playing{Choice: c, AfterShow: hasShowFinished}}
	// c.Program is the index of the program on the air, or -1. c.Source is the index of the one
	// that provides the track, which differs for a jingle.
	if c.Program >= 0 {
		it.Program = programs[c.Program].Name
	}
	if c.Kind == rotation.Requested {
		// A request carries the Setting that allows its video. If decoding fails, the setting has
		// no consent, so the video plays only if it is public.
		_ = json.Unmarshal([]byte(history.Queue[0].Permission), &it.setting)
	} else {
		it.setting, it.show = programs[c.Source].Setting, programs[c.Source].Show
	}
	return it
}

// interrupter returns a function that reports whether the playing item must stop. That is the case
// when it is skipped, a relay has audio, its program is no longer listed, a show starts or its own
// show ends, its program has overrun by maxOverrun, or the video is no longer allowed. initial is
// the program that was scheduled when the item started.
func (p *Player) interrupter(ctx context.Context, initial Program, it *item) func() bool {
	checkedAt := time.Now()
	lastScheduledAt := checkedAt // when the initial program, or the item's own, was last the scheduled one
	return func() bool {
		if time.Since(checkedAt) < checkInterval {
			return false
		}
		checkedAt = time.Now()
		programs, err := p.programs(ctx)
		if err != nil {
			return true
		}
		if p.deck.Skipped() {
			return true
		}
		current := &programs[0]
		p.tune(ctx, current)
		if p.relay.Ready() {
			return true
		}
		if current.sourceID() == initial.sourceID() || current.sourceID() == it.setting.sourceID() {
			lastScheduledAt = checkedAt
		}
		// Music continues while a show's relay connects, and if the show has nothing else.
		isConnecting := p.relay != nil && p.relay.Err() == nil
		canShowStart := current.Show != "" && current.sourceID() != "" && !isConnecting
		isPartOfShow := it.Choice.Kind == rotation.Show
		showChanges := current.Show != initial.Show && (canShowStart || isPartOfShow)
		if showChanges || checkedAt.Sub(lastScheduledAt) >= maxOverrun {
			return true
		}
		return !p.isStillAllowed(ctx, programs, it)
	}
}

// isStillAllowed reports whether a program with the item's video or playlist still allows the
// video. A requested track belongs to no program, and is checked against its own setting.
func (p *Player) isStillAllowed(ctx context.Context, programs []Program, it *item) bool {
	if it.Choice.Kind == rotation.Requested {
		programs = []Program{{Setting: it.setting}}
	}
	return slices.ContainsFunc(programs, func(other Program) bool {
		if other.sourceID() != it.setting.sourceID() {
			return false
		}
		_, err := p.Library.allowed(ctx, p.Stream, &other.Setting, it.video.ID)
		return err == nil
	})
}
