// Package appliance declares the API routes that manage a board, which is the single-board computer
// of a Shoal appliance. The routes cover its first password, sensors, power, clock, network,
// capture devices and updates. Packages in firmware and ingest/capture do the work.
//
// The routes cannot be declared in those packages. Package federation/rest must keep serving them
// for compatibility, and it may not import those packages.
package appliance

import (
	"context"
	"errors"
	"net/http"
	"time"

	"shoal/internal/api"
	"shoal/internal/api/schema"
	"shoal/internal/catalog/auth"
)

// BoardPath is the root of the board endpoints. Their query parameter "node" selects a cluster
// member. The API answers only for its own node, so the server must forward requests that select a
// different node.
const BoardPath = "/api/v1/shoal/appliance/board"

// BoardReporter reports on the node's machine.
type BoardReporter interface {
	// Status fills in every field except Node, Appliance and Version.
	Status(context.Context) Board
}

// BoardControl performs the operations that need root privileges on an appliance. Its methods
// return schema.FieldErrors for invalid values. SetClock may also return ErrClockSynchronized. The
// text of any other error is shown to the administrator.
type BoardControl interface {
	Reboot(context.Context) error
	Shutdown(context.Context) error
	Logs(context.Context) ([]byte, error)
	SetClock(context.Context, time.Time) error
	Network(context.Context) (Network, error)
	SetNetwork(context.Context, NetworkChange) (Network, error)
}

// ErrClockSynchronized reports that the clock cannot be set because a time server controls it.
var ErrClockSynchronized = errors.New("clock is synchronized")

const (
	codeBoardFailed       = "board_failed"
	codeBoardStreaming    = "board_streaming"
	codeBoardUploading    = "board_uploading"
	codeBoardUnsupported  = "board_unsupported"
	codeClockSynchronized = "clock_synchronized"
)

type boardQuery struct {
	Node string `json:"node" doc:"Node ID. Defaults to the node that receives the request."`
}

// BoardRoutes describes the routes under BoardPath.
type BoardRoutes struct {
	Node         func() string // returns this node's ID
	Board        BoardReporter // may be nil
	BoardControl BoardControl  // nil unless the node is an appliance
}

// Operations implements api.Routes.
func (r BoardRoutes) Operations() []api.Operation {
	op := func(id, method, path, summary string) api.Operation {
		return api.Operation{ID: id, Method: method, Path: "/appliance/board" + path, Access: api.Admin, Summary: summary}
	}
	const comesBack, staysOff = false, true // the last argument of power
	logs := op("getBoardLogs", "GET", "/logs", "Download the newest lines of the appliance's system log, at most 4 MiB.")
	logs.ReplyType = api.TypeText
	return []api.Operation{
		api.Handle(op("getBoard", "GET", "", "Get the machine's sensors, clock and versions."), r.getBoard),
		api.Handle(
			op("rebootBoard", "POST", "/reboot", "Reboot the appliance."),
			applianceOnly(r, r.power(BoardControl.Reboot, comesBack)),
		),
		api.Handle(
			op("shutDownBoard", "POST", "/shutdown", "Shut the appliance down."),
			applianceOnly(r, r.power(BoardControl.Shutdown, staysOff)),
		),
		api.Handle(logs, applianceOnly(r, r.getBoardLogs)),
		api.Handle(
			op("setBoardClock", "PUT", "/clock", "Set the appliance's clock while it is not synchronized."),
			applianceOnly(r, r.putBoardClock),
		),
		api.Handle(
			op("getBoardNetwork", "GET", "/network", "Get the appliance's network settings and state."),
			applianceOnly(r, r.getBoardNetwork),
		),
		api.Handle(
			op("setBoardNetwork", "PUT", "/network", "Replace the appliance's network settings."),
			applianceOnly(r, r.putBoardNetwork),
		),
	}
}

// checkBoardNode returns a 404 error if the request selects another node, or if this node has no
// BoardReporter.
func (r BoardRoutes) checkBoardNode(q *boardQuery) error {
	if r.Board == nil || q.Node != "" && q.Node != r.Node() {
		return api.Errorf(http.StatusNotFound, "Node not found")
	}
	return nil
}

// applianceOnly wraps a handler so that it runs only if the request is for this node and this node
// is an appliance.
func applianceOnly[B, R any](r BoardRoutes, handler func(*api.Call, *B) (R, error)) func(*api.Call, *boardQuery, *B) (R, error) {
	return func(c *api.Call, q *boardQuery, b *B) (reply R, err error) {
		if err := r.checkBoardNode(q); err != nil {
			return reply, err
		}
		if r.BoardControl == nil {
			return reply, api.CodeErrorf(http.StatusConflict, codeBoardUnsupported, "This action requires the Shoal appliance image.")
		}
		return handler(c, b)
	}
}

// boardError converts an error from BoardControl to an API error. It returns nil if err is nil.
func boardError(err error) error {
	fields, isInvalid := errors.AsType[schema.FieldErrors](err)
	switch {
	case err == nil, errors.Is(err, context.Canceled):
		return err
	case isInvalid:
		return api.InvalidFields(fields, "body")
	case errors.Is(err, ErrClockSynchronized):
		return api.CodeErrorf(http.StatusConflict, codeClockSynchronized,
			"The clock is synchronized with a time server and cannot be set manually.")
	}
	return api.CodeErrorf(http.StatusServiceUnavailable, codeBoardFailed, "The board could not complete the request: %v", err)
}

func (r BoardRoutes) getBoard(c *api.Call, q *boardQuery, _ *api.None) (Board, error) {
	if err := r.checkBoardNode(q); err != nil {
		return Board{}, err
	}
	b := r.Board.Status(c.Context())
	b.Node, b.Appliance, b.Version = r.Node(), r.BoardControl != nil, c.Server.Version
	return b, nil
}

// power returns the handler for a reboot or shutdown. Unless the request sets force, it refuses
// while a stream is running on the node. staysOff is true for a shutdown, which is also refused
// until the board has sent all its broadcasts to its public server.
func (r BoardRoutes) power(action func(BoardControl, context.Context) error, staysOff bool) func(*api.Call, *BoardPower) (api.None, error) {
	return func(c *api.Call, b *BoardPower) (api.None, error) {
		// With force, the status stays zero, so both checks below pass.
		var board Board
		if !b.Force {
			board = r.Board.Status(c.Context())
		}
		if board.Streams > 0 {
			return api.None{}, api.CodeErrorf(http.StatusConflict, codeBoardStreaming,
				"A live stream is running on this node. End it first, or set force.")
		}
		if staysOff && board.Uploads > 0 {
			return api.None{}, api.CodeErrorf(http.StatusConflict, codeBoardUploading,
				"A broadcast has not fully reached the public server. Wait for the upload, or set force.")
		}
		return api.None{}, boardError(action(r.BoardControl, c.Context()))
	}
}

func (r BoardRoutes) getBoardLogs(c *api.Call, _ *api.None) (api.Raw, error) {
	text, err := r.BoardControl.Logs(c.Context())
	if err != nil {
		return api.Raw{}, boardError(err)
	}
	c.Writer.Header().Set("Content-Disposition", `attachment; filename="shoal-`+c.Now.UTC().Format("20060102-150405")+`.log"`)
	c.Writer.Header().Set("X-Content-Type-Options", "nosniff")
	return api.Raw{Data: text, Cache: "private, no-store"}, nil
}

func (r BoardRoutes) putBoardClock(c *api.Call, b *BoardClock) (api.None, error) {
	if err := r.BoardControl.SetClock(c.Context(), time.UnixMilli(b.UnixMilli)); err != nil {
		return api.None{}, boardError(err)
	}
	renewExpiredSession(c)
	return api.None{}, nil
}

// renewExpiredSession issues a new browser session if setting the clock forward has made the
// caller's session expire.
func renewExpiredSession(c *api.Call) {
	token := auth.AccessTokenFromRequest(c.Request)
	if _, isBearer := auth.BearerToken(c.Request); isBearer || auth.IsAPIToken(token) {
		return
	}
	_, checkErr := c.Server.Auth.Check(c.Context(), token)
	hasExpired := errors.Is(checkErr, auth.ErrInvalidToken)
	if !hasExpired {
		return
	}
	tokens, err := c.Server.Auth.Reissue(c.Context(), *c.User)
	if err != nil { // only log it: the clock is set, and the admin can log in again
		c.Server.Log.WarnContext(c.Context(), "failed to renew the session after setting the clock", "error", err)
		return
	}
	auth.SetCookies(c.Writer, c.Request, tokens)
}

func (r BoardRoutes) getBoardNetwork(c *api.Call, _ *api.None) (Network, error) {
	network, err := r.BoardControl.Network(c.Context())
	return network, boardError(err)
}

func (r BoardRoutes) putBoardNetwork(c *api.Call, b *NetworkChange) (Network, error) {
	network, err := r.BoardControl.SetNetwork(c.Context(), *b)
	return network, boardError(err)
}
