package station

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"shoal/ingest/internal/rotation"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/rpc"
)

// ControlService is the node-to-node service with which any node controls a station.
const ControlService = "station"

const (
	// peerTimeout is short, because a presenter or the studio waits for the slowest node.
	peerTimeout = 500 * time.Millisecond
	maxQueued   = 50
)

var controlService = rpc.Service{Name: ControlService, Timeout: 5 * time.Second, MaxSize: 1 << 20}

// The values of request.Op. The first three go to all nodes, and the others to the ingest node.
const (
	opRefusals   = "refusals"
	opBlock      = "block"
	opClear      = "clear"
	opSilent     = "silent"
	opDisconnect = "disconnect"
	opTracks     = "tracks"
	opSkip       = "skip"
	opEnqueue    = "enqueue"
	opDequeue    = "dequeue"
)

type request struct {
	Op      string           `json:"op"`
	Stream  media.LiveID     `json:"stream"`
	Refusal refusal          `json:"refusal,omitzero"`
	Video   string           `json:"video,omitempty"` // the UUID to skip
	Track   rotation.Request `json:"track,omitzero"`
}

type response struct {
	Done     bool          `json:"done,omitempty"` // the request took effect; for opSilent, the source is silent
	Refusals []refusal     `json:"refusals,omitempty"`
	Relay    bool          `json:"relay,omitempty"`
	Track    *currentTrack `json:"track,omitempty"`
	UpNext   []comingTrack `json:"upNext,omitempty"`
}

// Serve answers another node's request to ControlService.
func (s *Service) Serve(_ string, conn net.Conn) {
	rpc.Serve(controlService, conn, func(r request) any {
		ctx, cancel := context.WithTimeout(context.Background(), controlService.Timeout)
		defer cancel()
		if reply, err := s.handle(ctx, r); err == nil {
			return reply
		}
		return nil // the request has failed
	})
}

// call sends a request to a node, where "" means this one.
func (s *Service) call(ctx context.Context, node string, r request) (reply response, err error) {
	if node == "" || node == s.opts.Self || s.opts.Open == nil {
		return s.handle(ctx, r)
	}
	err = controlService.Call(ctx, s.opts.Open, node, r, &reply)
	return reply, err
}

// callAll sends a request to every node. The response of a node that fails is zero.
func (s *Service) callAll(ctx context.Context, r request) []response {
	nodes := []string{""}
	if s.opts.Peers != nil {
		nodes = append(nodes, s.opts.Peers()...)
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	replies := make([]response, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() { replies[i], _ = s.call(ctx, node, r) })
	}
	calls.Wait()
	return replies
}

// handle carries out a request on this node.
func (s *Service) handle(ctx context.Context, r request) (reply response, err error) {
	id, st := r.Stream, s.state(r.Stream)
	switch r.Op {
	case opRefusals:
		reply.Refusals = st.refusals.list()
	case opBlock:
		stream, _ := s.opts.Store.Get(context.WithoutCancel(ctx), id)
		st.refusals.add(r.Refusal, stream.Schedule.At(r.Refusal.At).EpisodeName())
	case opClear:
		st.refusals.clear()
	case opSilent:
		status, _ := s.opts.Lives.Get(id)
		reply.Done = s.opts.Silent != nil && time.Since(status.Since) >= yieldSilence && s.opts.Silent(ctx, id, yieldSilence)
	case opDisconnect:
		reply.Done = s.takeOffAir(ctx, id, reasonDisconnected, func(*streamState, *broadcast.Status) bool { return true })
	case opTracks:
		return s.listTracks(ctx, id, st.deck)
	case opSkip:
		reply.Done = skipPlaying(st, r.Video)
	case opEnqueue, opDequeue:
		reply.Done, err = s.editQueue(ctx, st, r)
	}
	return reply, err
}

// skipPlaying skips the track on the air, if video is its UUID or "". It returns false if no stored
// track is playing.
func skipPlaying(st *streamState, video string) bool {
	_, playing := st.deck.State()
	if playing == nil || playing.Relay {
		return false
	}
	// If the named track has ended by now, the request succeeds without skipping its successor.
	if video == "" || video == playing.Track.UUID {
		st.deck.Skip(playing)
	}
	return true
}

// editQueue carries out opEnqueue or opDequeue. It returns false if the queue of requested tracks is
// full even without the request's video.
func (s *Service) editQueue(ctx context.Context, st *streamState, r request) (hasRoom bool, err error) {
	if err := st.deck.Refresh(ctx); err != nil {
		return false, err
	}
	st.deck.Update(func(h *rotation.History) {
		// Both operations remove the video first, so that queueing it again moves it to the end.
		h.Dequeue(r.Track.Video)
		hasRoom = len(h.Queue) < maxQueued
		if hasRoom && r.Op == opEnqueue {
			h.Queue = slices.Concat(h.Queue, []rotation.Request{r.Track})
		}
	})
	s.opts.PlayLog.positionChanged(r.Stream, st.deck)
	return hasRoom, nil
}
