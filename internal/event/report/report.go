// Package report lists the talks that an event has broadcast, with their live audience and their
// replays. It has totals only, and nothing about individual viewers.
package report

import (
	"context"
	"time"

	"shoal/internal/catalog/attendance"
	"shoal/internal/event/talks"
)

// maxSessions limits the talks and pauses in one report.
const maxSessions = 2000

type eventReport struct {
	Talks     []reportedTalk `json:"talks" doc:"Oldest first."`
	Truncated bool           `json:"truncated" doc:"Older talks were left out. Choose a room or a shorter period."`

	WithoutReplay []missingTalk `json:"withoutReplay" doc:"The talks of the programs that are over and have no replay; see getTimeline."`
}

type reportedTalk struct {
	Room        string           `json:"room" doc:"The stream's UUID."`
	RoomName    string           `json:"roomName"`
	Talk        string           `json:"talk" doc:"Its ID in the program. Empty for a replay of the time between talks."`
	Title       string           `json:"title"`
	Speakers    string           `json:"speakers"`
	DoNotRecord bool             `json:"doNotRecord"`
	Break       bool             `json:"break,omitempty" doc:"It is a break that the timeline has given a replay. It has doNotRecord too."`
	Running     bool             `json:"running"`
	Start       time.Time        `json:"start"`
	Duration    float64          `json:"duration" doc:"Seconds on the air."`
	Peak        int              `json:"peak" doc:"The highest number of simultaneous live viewers."`
	Watched     *float64         `json:"watched" doc:"Seconds watched live by all viewers together. Null if an earlier version did the counting."`
	Replays     []reportedReplay `json:"replays" doc:"A talk that was interrupted has several."`
}

type reportedReplay struct {
	ID       int64   `json:"id"`
	UUID     string  `json:"uuid"`
	Name     string  `json:"name"`
	Privacy  int     `json:"privacy" enum:"1,2,3,4,5"`
	Duration float64 `json:"duration" doc:"In seconds."`
	HasCut   bool    `json:"hasCut" doc:"It directly follows another replay; see moveCut."`

	UndatedName string `json:"undatedName,omitempty" doc:"The name without its date, if Shoal has generated it."`

	MayContainRefusedTalk bool `json:"mayContainRefusedTalk,omitempty" doc:"As for a video."`
}

// build returns the report, with one entry for each talk. A talk that was interrupted has several
// sessions, which are added up. The time between talks, and breaks in the program, are listed only if
// they have a replay.
func (r Routes) build(ctx context.Context, filter talks.HistoryFilter, now time.Time) (eventReport, error) {
	filter.Limit = maxSessions + 1 // one more shows whether the report is truncated
	sessions, err := r.Talks.History(ctx, filter)
	if err != nil {
		return eventReport{}, err
	}
	report := eventReport{Talks: []reportedTalk{}, Truncated: len(sessions) > maxSessions}
	type key struct{ room, talk string }
	positions := map[key]int{}
	audiences, err := r.audiences(ctx, sessions, now)
	if err != nil {
		return eventReport{}, err
	}
	for n, s := range sessions {
		if (s.Talk == "" || isBreak(&s)) && s.ReplayID == 0 {
			continue
		}
		// The sessions of one talk share an entry, but each pause between talks gets its own.
		i, seen := positions[key{s.Room, s.Talk}]
		if !seen || s.Talk == "" {
			i = len(report.Talks)
			positions[key{s.Room, s.Talk}] = i
			report.Talks = append(report.Talks, newTalk(&s))
		}
		report.Talks[i].addSession(&s, now)
		report.Talks[i].addAudience(audiences[n])
	}
	return report, nil
}

func isBreak(s *talks.Aired) bool {
	return talks.Talk{Title: s.Title, Speakers: s.Speakers, DoNotRecord: s.Unrecorded, MarkedBreak: s.IsMarkedBreak}.IsBreak()
}

func newTalk(s *talks.Aired) reportedTalk {
	t := reportedTalk{
		Room:        s.Room,
		RoomName:    s.RoomName,
		Talk:        s.Talk,
		Title:       s.Title,
		Speakers:    s.Speakers,
		DoNotRecord: s.Unrecorded,
		Break:       isBreak(s),
		Start:       s.Start,
		Watched:     new(0.0),
		Replays:     []reportedReplay{},
	}
	if s.ReplayID != 0 && !s.Unrecorded {
		t.Title = s.Replay.Name // the owner may have corrected it
	}
	return t
}

func (t *reportedTalk) addSession(s *talks.Aired, now time.Time) {
	end := s.End
	t.Running = end.IsZero()
	if t.Running {
		end = now
	}
	t.Duration += max(end.Sub(s.Start), 0).Seconds()
	if s.ReplayID == 0 {
		return
	}
	t.Replays = append(t.Replays, reportedReplay{
		ID:       s.ReplayID,
		UUID:     s.Replay.UUID,
		Name:     s.Replay.Name,
		Privacy:  int(s.Replay.Privacy),
		Duration: s.Replay.Duration.Seconds(),
		HasCut:   s.Replay.HasCut,

		MayContainRefusedTalk: s.Replay.MayContainRefusedTalk,
	})
}

func (t *reportedTalk) addAudience(a attendance.Total) {
	t.Peak = max(t.Peak, a.Peak)
	// An earlier release of Shoal counted viewers, but not the time they watched. A session with
	// viewers and no time comes from such a release, so the talk's total is unknown.
	if a.Peak > 0 && a.Watched == 0 {
		t.Watched = nil
	}
	if t.Watched != nil {
		*t.Watched += a.Watched.Seconds()
	}
}
