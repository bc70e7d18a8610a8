package playback

import (
	"context"
	"encoding/json"
	"errors"

	"shoal/federation/rest"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/event/program"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/relay"
	"shoal/relay/moq"
)

// pushedDetails is the JSON of moq.State.Details.
type pushedDetails struct {
	Status shape.Live      `json:"status"`
	Talks  program.Current `json:"talks"`
}

// pushedFigures is the JSON of moq.State.Figures: the fields of the status that vary with the load.
type pushedFigures struct {
	Viewers int    `json:"viewers"`
	Views   int64  `json:"views"`
	Bitrate int    `json:"bitrate"`
	Full    bool   `json:"full,omitempty"`
	WHEPURL string `json:"whepUrl,omitempty"`
}

// States reads the state of streams for moq.Server. All fields are required.
type States struct {
	Catalog  *catalog.Catalog
	API      *rest.API
	Programs *program.Routes
}

// Read returns a stream's status and talks.
func (s States) Read(ctx context.Context, id media.LiveID) (moq.State, error) {
	v, err := s.Catalog.Video(ctx, string(id))
	if err != nil {
		return moq.State{}, err
	}
	// Only this instance's own streams have a state, and id must be the stream's exact ID.
	if !v.IsLive || v.Remote != nil || v.LiveID() != id {
		return moq.State{}, relay.ErrNotLive
	}
	status, err := s.API.SharedStatus(ctx, &v)
	if err != nil {
		return moq.State{}, err
	}
	talks, err := s.Programs.Current(ctx, v.ID)
	if err != nil {
		return moq.State{}, err
	}
	figures, figuresErr := json.Marshal(takeFigures(&status))
	details, detailsErr := json.Marshal(pushedDetails{Status: status, Talks: talks})
	state := moq.State{Details: details, Figures: figures, Live: status.State == broadcast.Running.String()}
	return state, errors.Join(figuresErr, detailsErr)
}

// takeFigures returns the fields of a status that vary with the load, and zeroes them in the
// status.
func takeFigures(status *shape.Live) (f pushedFigures) {
	f.Viewers, status.Viewers = status.Viewers, 0
	f.Views, status.Views = status.Views, 0
	f.Bitrate, status.Bitrate = status.Bitrate, 0
	f.Full, status.Full = status.Full, false
	f.WHEPURL, status.WHEPURL = status.WHEPURL, ""
	return f
}
