package app

import (
	"context"
	"encoding/json"
	"errors"

	"shoal/federation/rest/shape"
	"shoal/internal/event/program"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/relay"
	"shoal/relay/moq"
)

// memoryPerWaitingGuest, in bytes, turns the memory budget into a limit on waiting sockets. They
// then use about a quarter of it, which leaves room for the stream that they wait for.
const memoryPerWaitingGuest = 96 << 10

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

// attachPushState sends the status and the talks of streams over their media sockets.
func (n *site) attachPushState() {
	if n.moq == nil {
		return
	}
	// Sockets that wait for a stream may use only half of the HTTP connections. Unlike idle HTTP
	// connections, they are not closed to make room for new ones.
	limit := min(n.cfg.MoQ.MaxConnections, n.http.limit/2)
	n.moq.UseState(n.readPushState, int(min(int64(limit), n.cfg.Limits.MemoryBytes()/memoryPerWaitingGuest)))
}

func (n *site) readPushState(ctx context.Context, id media.LiveID) (moq.State, error) {
	v, err := n.catalog.Video(ctx, string(id))
	if err != nil {
		return moq.State{}, err
	}
	// Only this instance's own streams have a state, and id must be the stream's exact ID.
	if !v.IsLive || v.Remote != nil || v.LiveID() != id {
		return moq.State{}, relay.ErrNotLive
	}
	status, err := n.api.SharedStatus(ctx, &v)
	if err != nil {
		return moq.State{}, err
	}
	talks, err := n.programs.Current(ctx, v.ID)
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
