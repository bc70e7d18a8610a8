package rest

import (
	"context"
	"net/http"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
)

// SharedStatus returns the part of a local stream's playback details that is the same for all
// guests (viewers who are not logged in). Its URLs carry no token, and it omits everything that
// depends on a viewer's address. It does not check access, so the result must be sent only to
// clients that may watch the stream.
func (a *API) SharedStatus(ctx context.Context, v *catalog.Video) (shape.Live, error) {
	anonymous := &api.Call{
		Server:  a.server,
		Request: new(http.Request).WithContext(ctx),
		Now:     a.server.Now(),
		Video:   *v,
	}
	c := &call{Call: anonymous, api: a, shared: true}
	const previewRehearsal = false
	return c.renderPlayback(previewRehearsal)
}

// pushOffer returns the moq-lite (Media over QUIC) endpoint over which the client can receive
// changes to c.Video's playback details. It returns nil if the client must poll for them.
func (c *call) pushOffer() (*shape.Push, error) {
	if c.api.MoQ == nil || !c.Video.IsLive || c.Video.Remote != nil {
		return nil, nil
	}
	query, err := c.tokenQuery(&c.Video)
	if err != nil {
		return nil, err
	}
	endpoint := c.moqEndpoint(c.Video.LiveID(), query)
	if endpoint == nil {
		return nil, nil
	}
	// The pushed details are those for guests. Partial tells a logged-in user that they may see more.
	return &shape.Push{MoQ: *endpoint, Partial: c.User != nil}, nil
}
