package report

import (
	"context"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
)

type missingTalk struct {
	Room     string    `json:"room" doc:"The stream's UUID."`
	RoomName string    `json:"roomName"`
	Talk     string    `json:"talk" doc:"Its ID in the program."`
	Title    string    `json:"title"`
	Start    time.Time `json:"start" doc:"As planned."`
	WasAired bool      `json:"wasAired" doc:"It had its own session, so its replay was deleted, joined to another or not saved."`
}

// listMissing returns the talks that should have a replay by now and have none. It skips the rooms
// that have recorded nothing, because there a missing talk cannot be cut out of another replay.
func (r Routes) listMissing(
	ctx context.Context, videos *catalog.Catalog, aired []reportedTalk, filter talks.HistoryFilter, now time.Time,
) ([]missingTalk, error) {
	missing := []missingTalk{}
	for _, uuid := range roomsWithReplays(aired) {
		room, err := videos.Video(ctx, uuid)
		if err != nil {
			return nil, err
		}
		program, err := r.Talks.Get(ctx, room.ID)
		if err != nil {
			return nil, err
		}
		replays, err := r.Talks.Replays(ctx, room.ID)
		if err != nil {
			return nil, err
		}
		for _, talk := range withoutReplay(&program, replays, now) {
			isAfterFilter := !filter.Until.IsZero() && !talk.Start.Before(filter.Until)
			if talk.Start.Before(filter.From) || isAfterFilter {
				continue
			}
			aired, err := r.Talks.FirstAired(ctx, room.ID, talk.ID)
			if err != nil {
				return nil, err
			}
			missing = append(missing, missingTalk{
				Room:     uuid,
				RoomName: room.Name,
				Talk:     talk.ID,
				Title:    talk.Title,
				Start:    talk.Start,
				WasAired: !aired.IsZero(),
			})
		}
	}
	return missing, nil
}

func roomsWithReplays(aired []reportedTalk) []string {
	var rooms []string
	for _, talk := range aired {
		if len(talk.Replays) > 0 && !slices.Contains(rooms, talk.Room) {
			rooms = append(rooms, talk.Room)
		}
	}
	return rooms
}

// withoutReplay returns the talks that may be recorded, are over, and have no replay. A talk is over
// after its planned end, or once a later one has a replay, which does not depend on the node's clock.
func withoutReplay(program *talks.Program, replays []talks.Replay, now time.Time) []talks.Talk {
	hasReplay := map[string]bool{}
	for _, replay := range replays {
		hasReplay[replay.Talk] = true
	}
	var missing []talks.Talk
	laterHasReplay := false
	for _, talk := range slices.Backward(program.Talks) {
		isRunning := program.Now != nil && program.Now.ID == talk.ID
		isOver := laterHasReplay || talk.End.Before(now)
		if isOver && !isRunning && !talk.DoNotRecord && !hasReplay[talk.ID] {
			missing = append(missing, talk)
		}
		laterHasReplay = laterHasReplay || hasReplay[talk.ID]
	}
	slices.Reverse(missing)
	return missing
}
