package rest

import (
	"context"
	"errors"
	"net/http"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/api/schema"
	"shoal/internal/catalog/auth"
)

// BoardPath is the root of the board endpoints. Their query parameter "node" selects a cluster
// member. The API answers only for its own node, so the server must forward the other requests.
const BoardPath = "/api/v1/shoal/appliance/board"

// Board reports on the node's machine.
type Board interface {
	// Status fills in every field except Node, Appliance and Version.
	Status(context.Context) shape.Board
}

// BoardControl performs an appliance's root operations. Its methods return schema.FieldErrors for
// invalid values, and ErrClockSynchronized where that applies. Admins see the text of other errors.
type BoardControl interface {
	Reboot(context.Context) error
	Shutdown(context.Context) error
	Logs(context.Context) ([]byte, error)
	SetClock(context.Context, time.Time) error
	Network(context.Context) (shape.Network, error)
	SetNetwork(context.Context, shape.NetworkChange) (shape.Network, error)
}

// ErrClockSynchronized reports that the clock cannot be set because a time server controls it.
var ErrClockSynchronized = errors.New("clock is synchronized")

const (
	codeBoardFailed       = "board_failed"
	codeBoardStreaming    = "board_streaming"
	codeBoardUnsupported  = "board_unsupported"
	codeClockSynchronized = "clock_synchronized"
)

type boardQuery struct {
	Node string `json:"node" doc:"Node ID. Defaults to the node that receives the request."`
}

func (a *API) boardCalls() []api.Operation {
	op := func(id, method, path, summary string) api.Operation {
		return api.Operation{ID: id, Method: method, Path: "/appliance/board" + path, Access: api.Admin, Summary: summary}
	}
	logs := op("getBoardLogs", "GET", "/logs", "Download the newest lines of the appliance's system log, at most 4 MiB.")
	logs.ReplyType = api.TypeText
	return []api.Operation{
		handle(op("getBoard", "GET", "", "Get the machine's sensors, clock and versions."), a.getBoard),
		handle(op("rebootBoard", "POST", "/reboot", "Reboot the appliance."), a.power(BoardControl.Reboot)),
		handle(op("shutDownBoard", "POST", "/shutdown", "Shut the appliance down."), a.power(BoardControl.Shutdown)),
		handle(logs, a.getBoardLogs),
		handle(op("setBoardClock", "PUT", "/clock", "Set the appliance's clock while it is not synchronized."), a.putBoardClock),
		handle(op("getBoardNetwork", "GET", "/network", "Get the appliance's network settings and state."), a.getBoardNetwork),
		handle(op("setBoardNetwork", "PUT", "/network", "Replace the appliance's network settings."), a.putBoardNetwork),
	}
}

// checkBoardNode keeps a request for another node from acting on this one.
func (a *API) checkBoardNode(q *boardQuery) error {
	if a.Board == nil || q.Node != "" && q.Node != a.Node.Status().Node {
		return api.Errorf(http.StatusNotFound, "Node not found")
	}
	return nil
}

// checkAppliance returns nil if the request may use a.BoardControl.
func (a *API) checkAppliance(q *boardQuery) error {
	err := a.checkBoardNode(q)
	if err == nil && a.BoardControl == nil {
		return api.CodeErrorf(http.StatusConflict, codeBoardUnsupported, "This action requires the Shoal appliance image.")
	}
	return err
}

// boardFault converts an error of BoardControl, which may be nil.
func boardFault(err error) error {
	wrong, invalid := errors.AsType[schema.FieldErrors](err)
	switch {
	case err == nil, errors.Is(err, context.Canceled):
		return err
	case invalid:
		return api.InvalidFields(wrong, "body")
	case errors.Is(err, ErrClockSynchronized):
		return api.CodeErrorf(http.StatusConflict, codeClockSynchronized, "The clock is synchronized with a time server and cannot be set manually.")
	}
	return api.CodeErrorf(http.StatusServiceUnavailable, codeBoardFailed, "The board could not complete the request: %v", err)
}

func (a *API) getBoard(c *call, q *boardQuery, _ *None) (shape.Board, error) {
	if err := a.checkBoardNode(q); err != nil {
		return shape.Board{}, err
	}
	b := a.Board.Status(c.Context())
	b.Node, b.Appliance, b.Version = a.Node.Status().Node, a.BoardControl != nil, a.Version
	return b, nil
}

func (a *API) power(action func(BoardControl, context.Context) error) func(*call, *boardQuery, *shape.BoardPower) (None, error) {
	return func(c *call, q *boardQuery, b *shape.BoardPower) (None, error) {
		if err := a.checkAppliance(q); err != nil {
			return None{}, err
		}
		if !b.Force && a.Board.Status(c.Context()).Streams > 0 {
			return None{}, api.CodeErrorf(http.StatusConflict, codeBoardStreaming, "A live stream is running on this node. End it first, or set force.")
		}
		return None{}, boardFault(action(a.BoardControl, c.Context()))
	}
}

func (a *API) getBoardLogs(c *call, q *boardQuery, _ *None) (api.Raw, error) {
	if err := a.checkAppliance(q); err != nil {
		return api.Raw{}, err
	}
	text, err := a.BoardControl.Logs(c.Context())
	if err != nil {
		return api.Raw{}, boardFault(err)
	}
	c.Writer.Header().Set("Content-Disposition", `attachment; filename="shoal-`+c.Now.UTC().Format("20060102-150405")+`.log"`)
	c.Writer.Header().Set("X-Content-Type-Options", "nosniff")
	return api.Raw{Data: text, Cache: "private, no-store"}, nil
}

func (a *API) putBoardClock(c *call, q *boardQuery, b *shape.BoardClock) (None, error) {
	if err := a.checkAppliance(q); err != nil {
		return None{}, err
	}
	if err := a.BoardControl.SetClock(c.Context(), time.UnixMilli(b.UnixMilli)); err != nil {
		return None{}, boardFault(err)
	}
	c.renewExpiredSession()
	return None{}, nil
}

// renewExpiredSession replaces a browser session that was valid when the request began and has
// expired because the request moved the clock forward.
func (c *call) renewExpiredSession() {
	if c.Request.Header.Get("Authorization") != "" {
		return
	}
	if _, err := c.api.auth.Check(c.Context(), auth.FromRequest(c.Request)); !errors.Is(err, auth.ErrToken) {
		return
	}
	tokens, err := c.api.auth.Reissue(c.Context(), *c.User)
	if err != nil { // the clock is set, and the admin can log in again
		c.api.log.WarnContext(c.Context(), "failed to renew the session after setting the clock", "error", err)
		return
	}
	auth.SetCookies(c.Writer, c.Request, tokens)
}

// unsynchronizedTime returns the clock of an appliance that has no time server if the caller is an
// admin, and nil otherwise.
func (c *call) unsynchronizedTime() *time.Time {
	if c.api.BoardControl == nil || !auth.CanAdminister(c.Caller()) {
		return nil
	}
	// Every admin page waits for this, so a stuck helper must not hold it up.
	ctx, cancel := context.WithTimeout(c.Context(), 3*time.Second)
	defer cancel()
	b := c.api.Board.Status(ctx)
	if b.HelperError != "" || b.Synchronized != nil && *b.Synchronized {
		return nil
	}
	return &b.Time
}

func (a *API) getBoardNetwork(c *call, q *boardQuery, _ *None) (shape.Network, error) {
	if err := a.checkAppliance(q); err != nil {
		return shape.Network{}, err
	}
	network, err := a.BoardControl.Network(c.Context())
	return network, boardFault(err)
}

func (a *API) putBoardNetwork(c *call, q *boardQuery, b *shape.NetworkChange) (shape.Network, error) {
	if err := a.checkAppliance(q); err != nil {
		return shape.Network{}, err
	}
	network, err := a.BoardControl.SetNetwork(c.Context(), *b)
	return network, boardFault(err)
}
