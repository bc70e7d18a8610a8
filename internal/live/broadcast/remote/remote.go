// Package remote lets any node of a cluster end a broadcast, disconnect its encoder or read its
// health, by forwarding the request to the node that receives the stream.
//
// A request is one line:
//
//   - "end UUID" ends a stream's broadcast.
//   - "end-interrupted UUID" ends it unless its encoder is connected.
//   - "expel UUID" disconnects the stream's encoder.
//   - "health UUID" returns the stream's health as JSON.
//   - "position UUID" returns the stream's broadcast.Position as JSON.
//   - "empty" waits until the node has no broadcasts and no unreplicated recordings.
//
// Except for health and position, the reply is "done", "none" if the stream was not live, or an error message.
package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/retry"
)

// Service is the name of the node-to-node service.
const Service = "desk"

// requestTimeout bounds an end or expel request. Ending a broadcast includes saving its replay.
const requestTimeout = 20 * time.Second

const (
	// confirmTimeout is how long EndInterrupted waits for an end to reach this node's replicated state.
	confirmTimeout  = 3 * time.Second
	confirmInterval = 100 * time.Millisecond
)

const maxLineSize = 1 << 10

// A request can take hours, so only the requester's context limits its total duration. The serving
// node applies a timeout only to its own reads and writes.
var (
	clientService = rpc.Service{Name: Service, MaxSize: maxLineSize}
	serverService = rpc.Service{Timeout: requestTimeout, Streaming: true, MaxSize: maxLineSize}
)

// Lives is the part of *broadcast.Lives that a Controller extends to the whole cluster.
type Lives interface {
	End(context.Context, media.LiveID) error
	EndAutomatically(context.Context, media.LiveID) error
	Position(context.Context, media.LiveID) (broadcast.Position, error)
	Expel(context.Context, media.LiveID) error // disconnects the stream's encoder
	Get(media.LiveID) (broadcast.Status, bool)
	Running() []broadcast.Status
	Pending() int
}

// delayedEnder is a Lives whose ends may wait for a safety delay.
type delayedEnder interface {
	CommitDelayedEnd(context.Context, media.LiveID) error
}

var _ delayedEnder = (*broadcast.Lives)(nil)

// Options configures a Controller.
type Options struct {
	// Disk returns how many more bytes this node can record. May be nil.
	Disk func() (free int64, known bool)
	Self string // this node's ID
	// Open opens a stream to a service of another node.
	Open func(ctx context.Context, node, service string) (net.Conn, error)
	// Peers lists the other nodes that are online and accept encoders. It may be nil.
	Peers func() []string
	// Draining reports whether this node has stopped accepting encoders.
	Draining func() bool
	// DrainRecordings waits until other nodes hold all of this node's recordings.
	DrainRecordings func(context.Context) error
}

// Controller ends broadcasts and disconnects encoders, forwarding the request when another node
// owns the stream.
type Controller struct {
	Lives
	o      Options
	breaks breakCache
}

// New returns a Controller for a node's broadcasts.
func New(lives Lives, o Options) *Controller { return &Controller{Lives: lives, o: o} }

// End ends a stream's broadcast. It returns broadcast.ErrNotRunning if there is none.
func (ctl *Controller) End(ctx context.Context, id media.LiveID) error {
	return ctl.forwardIfRemote(ctx, "end", id, ctl.Lives.End(ctx, id))
}

// EndInterrupted ends a stream's broadcast unless its encoder is connected. A fallback does not count
// as an encoder. It returns nil only if the stream then has no broadcast, or one with an encoder, and
// broadcast.ErrUnconfirmed if it cannot establish either.
func (ctl *Controller) EndInterrupted(ctx context.Context, id media.LiveID) error {
	if err := ctl.requestEndInterrupted(ctx, id); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	for range retry.Poll(ctx, confirmInterval) {
		if ctl.isOverOrHasEncoder(ctx, id) {
			return nil
		}
	}
	return broadcast.ErrUnconfirmed
}

// isOverOrHasEncoder reports whether a stream has no broadcast, or one with a connected encoder. It
// asks the ingest node, because this node sees another node's encoder as connected for several
// seconds after it has left.
func (ctl *Controller) isOverOrHasEncoder(ctx context.Context, id media.LiveID) bool {
	s, ok := ctl.Get(id)
	if !ok || !s.State.IsOpen() {
		return true
	}
	if s.Node == "" || s.Node == ctl.o.Self {
		return s.State == broadcast.Running && !s.Fallback
	}
	h, err := ctl.fetchHealth(ctx, s.Node, id)
	return err == nil && h.Session == s.Session && h.State == broadcast.Running && !h.Fallback
}

// requestEndInterrupted asks the ingest node first, because only that node knows whether the encoder
// is connected.
func (ctl *Controller) requestEndInterrupted(ctx context.Context, id media.LiveID) error {
	if s, _ := ctl.Get(id); s.Node != "" && s.Node != ctl.o.Self {
		// Passing a RemoteNodeError makes forwardIfRemote send the request to that node.
		if ctl.forwardIfRemote(ctx, "end-interrupted", id, broadcast.RemoteNodeError{Node: s.Node}) == nil {
			return nil
		}
		// The ingest node is unreachable or runs an older release. Use this node's view.
	}
	return ctl.endUnlessRunning(ctx, id, func(ctx context.Context, id media.LiveID) error {
		return ctl.forwardIfRemote(ctx, "end", id, ctl.Lives.EndAutomatically(ctx, id))
	})
}

// endUnlessRunning calls end, unless this node does not know the stream or sees its encoder as
// connected. A fallback does not count as an encoder.
func (ctl *Controller) endUnlessRunning(ctx context.Context, id media.LiveID, end func(context.Context, media.LiveID) error) error {
	if s, ok := ctl.Get(id); !ok || s.State == broadcast.Running && !s.Fallback {
		return nil
	}
	if err := end(ctx, id); err != nil && !errors.Is(err, broadcast.ErrNotRunning) {
		return err
	}
	// The caller is about to change who may watch. That change must not apply to the ended
	// broadcast, so commit its end now instead of after the safety delay.
	if l, ok := ctl.Lives.(delayedEnder); ok {
		return l.CommitDelayedEnd(ctx, id)
	}
	return nil
}

// Expel disconnects a stream's encoder after its key was revoked.
func (ctl *Controller) Expel(id media.LiveID) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	// An unreachable node notices the revoked key in the replicated state.
	_ = ctl.forwardIfRemote(ctx, "expel", id, ctl.Lives.Expel(ctx, id))
}

// forwardIfRemote takes the result of trying op on this node. If that is a RemoteNodeError, it
// forwards op to the node that the error names. Otherwise it returns localErr.
func (ctl *Controller) forwardIfRemote(ctx context.Context, op string, id media.LiveID, localErr error) error {
	var remoteErr broadcast.RemoteNodeError
	if !errors.As(localErr, &remoteErr) {
		return localErr
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return ctl.request(ctx, remoteErr.Node, op+" "+string(id))
}

// request sends a request to another node and waits for the result.
func (ctl *Controller) request(ctx context.Context, node, op string) error {
	var reply rpc.Line
	switch err := clientService.Call(ctx, ctl.o.Open, node, rpc.Line(op), &reply); {
	case err != nil:
		return fmt.Errorf("request to node %.8s: %w", node, err)
	case reply == "done":
		return nil
	case reply == "none":
		return broadcast.ErrNotRunning
	}
	return errors.New(string(reply))
}

// Drain waits until a draining node has no broadcasts and no unreplicated recordings.
func (ctl *Controller) Drain(ctx context.Context, node string) error {
	if node != ctl.o.Self {
		return ctl.request(ctx, node, "empty")
	}
	if err := ctl.awaitDraining(ctx); err != nil {
		return err
	}
	// remaining counts the uncommitted broadcasts (Pending) and those that run on this node. It
	// starts at 1 only to enter the loop.
	for remaining := 1; remaining > 0; {
		remaining = ctl.Pending()
		for _, s := range ctl.Running() {
			if s.Node == node {
				remaining++
			}
		}
		if err := retry.Sleep(ctx, 200*time.Millisecond); err != nil {
			return fmt.Errorf("wait for the node's streams to end: %w", err)
		}
	}
	return ctl.o.DrainRecordings(ctx)
}

// awaitDraining waits until this node knows that it is draining. The requester may have seen that
// change first.
func (ctl *Controller) awaitDraining(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for !ctl.o.Draining() {
		if err := retry.Sleep(ctx, 20*time.Millisecond); err != nil {
			return fmt.Errorf("wait for the node to start draining: %w", err)
		}
	}
	return nil
}

// Serve handles one request from another node. It does not forward the request again.
func (ctl *Controller) Serve(_ string, stream net.Conn) {
	c := serverService.Attach(context.Background(), stream)
	defer c.Close()
	var request rpc.Line
	err := c.Receive(&request)
	if err != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	op, target, _ := strings.Cut(string(request), " ")
	if op == healthRequest {
		_ = c.Send(ctl.localHealth(media.LiveID(target))) // the other node reports a missing reply
		return
	}
	if op == positionRequest {
		if at, err := ctl.Lives.Position(ctx, media.LiveID(target)); err == nil {
			_ = c.Send(at)
		}
		return
	}
	if op == "empty" { // draining can take hours, so it runs until the requester disconnects
		_ = stream.SetReadDeadline(time.Time{})
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			_, _ = stream.Read(make([]byte, 1)) // returns when the stream closes
			cancel()
		}()
		defer func() { c.Close(); <-closed }()
		err = ctl.Drain(ctx, ctl.o.Self)
	} else {
		time.AfterFunc(requestTimeout, cancel)
		err = ctl.execute(ctx, op, target)
	}
	_ = c.Send(rpc.Line(replyFor(err)))
}

// replyFor returns the line that reports a request's result.
func replyFor(err error) string {
	switch {
	case errors.Is(err, broadcast.ErrNotRunning):
		return "none"
	case err != nil:
		return strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	return "done"
}

// execute carries out a request on this node.
func (ctl *Controller) execute(ctx context.Context, op, target string) error {
	id, err := media.ParseLiveID(target)
	switch {
	case err != nil:
		return err
	case op == "end":
		return ctl.Lives.End(ctx, id)
	case op == "end-interrupted":
		return ctl.endUnlessRunning(ctx, id, ctl.Lives.EndAutomatically)
	case op == "expel":
		return ctl.Lives.Expel(ctx, id)
	}
	return errors.New("request not supported by this version of Shoal")
}
