package whep

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/relay"
)

const (
	// The feed keeps the latest group of pictures (GOP) for new viewers. If the GOP exceeds these
	// limits, it is discarded and new viewers wait for the next keyframe.
	maxGOPDuration = 10 * time.Second
	maxGOPPackets  = 8 << 20 / maxPayload // 8 MiB of full packets
	// restartGap separates the timestamps before and after a discontinuity.
	restartGap = 40 * time.Millisecond
)

// frame is a video frame or an Opus packet, split into RTP payloads. It is immutable and shared by
// all sessions.
type frame struct {
	kind     media.Kind
	pts      time.Duration // presentation time on the feed's timeline
	keyframe bool
	// epoch and segment locate a video frame in the stream, for the access check of buffered video.
	epoch    media.Epoch
	segment  uint64
	payloads [][]byte
}

// feed converts one stream to frames. Its timeline continues across encoder reconnects.
type feed struct {
	server *Server
	stream *live.Stream
	ctx    context.Context // parent of the sessions' contexts
	cancel context.CancelFunc
	refs   int // number of sessions, connected or not; guarded by server.mu

	listenerFrames chan listenerFrame // audio for the listeners, which are the sessions without video

	// Owned by run.
	init        *media.Init
	offset      time.Duration // offset from the stream's clock to the feed's
	end         time.Duration // end time of the newest chunk
	lastChunkAt time.Time     // when the newest chunk arrived
	transcoder  *transcoder

	mu         sync.Mutex
	sessions   []*session // connected sessions; replaced, never modified
	gop        []*frame   // video since the latest keyframe (the group of pictures)
	gopPackets int
}

func newFeed(s *Server, stream *live.Stream) *feed {
	f := &feed{server: s, stream: stream, listenerFrames: make(chan listenerFrame, listenerQueueFrames)}
	f.ctx, f.cancel = context.WithCancel(s.ctx)
	return f
}

// feedGate is the access check for a feed's own subscription, and always admits it. Each session
// checks its own viewer's access per frame.
type feedGate struct{ source *relay.Source }

var _ relay.FullGate = feedGate{}

func (feedGate) Admit(media.LiveID, string) relay.Verdict { return relay.Open }

func (g feedGate) AdmitEpoch(id media.LiveID, epoch media.Epoch, ended bool) bool {
	return g.source.Gate.AdmitEpoch(id, epoch, ended)
}

func (g feedGate) FirstSegment(id media.LiveID) (buffered, recorded uint64) {
	return relay.FirstSegment(g.source.Gate, id)
}

// FirstKept implements relay.RewindGate. A feed never rewinds.
func (feedGate) FirstKept(media.LiveID) uint64 { return math.MaxUint64 }

func (f *feed) run() {
	var listeners sync.WaitGroup
	defer listeners.Wait()
	listeners.Go(func() { serveListeners(f.ctx, f.listenerFrames, sendToListeners) })
	err := f.runInner()
	f.cancel()
	f.stopAudio()
	f.server.opts.Log.Debug("WHEP feed ended", "live", f.stream.ID(), "reason", err)
}

func (f *feed) runInner() error {
	source := relay.Source{Lives: f.server.opts.Source.Lives, Gate: feedGate{source: f.server.opts.Source}}
	sub, err := source.Subscribe(f.ctx, relay.Request{Stream: f.stream.ID()}, live.ViewerOptions{MaxBytes: maxGOPPackets * maxPayload})
	if err != nil {
		return err
	}
	defer sub.Close()
	for {
		item, err := sub.Next(f.ctx)
		if err == nil && item.Init != f.init {
			err = f.restart(item)
		}
		if err != nil {
			return err
		}
		c := item.Chunk
		f.end = max(f.end, f.offset+c.Start()+c.Length())
		f.lastChunkAt = time.Now()
		if t := f.init.Track(media.Video); t != nil && t.ID == c.Track {
			f.writeVideo(t, c)
		} else if t := f.init.Track(media.Audio); t != nil && t.ID == c.Track {
			f.writeAudio(t, c)
		}
	}
}

// restart maps the clock of a new Init onto the feed's timeline.
func (f *feed) restart(item live.Item) error {
	start := time.Duration(0)
	if f.init != nil {
		if kindsOf(item.Init) != kindsOf(f.init) {
			return errors.New("a track was added or removed") // WHEP cannot renegotiate
		}
		start = f.end + max(restartGap, time.Since(f.lastChunkAt))
	}
	f.init, f.offset = item.Init, start-item.Chunk.Start()
	return nil
}

func (f *feed) writeVideo(t *media.Track, c *media.Chunk) {
	params, ok := t.Codec.(*codec.H264)
	if !ok || f.stream.HasBFrames() {
		f.disconnect(media.Video) // this package can send only H.264 without B-frames
		return
	}
	for s := range c.Samples() {
		f.publish(&frame{
			kind:     media.Video,
			pts:      f.offset + media.TicksToDuration(s.PTS, c.Timescale),
			keyframe: c.Independent,
			epoch:    c.Epoch,
			segment:  c.Segment,
			payloads: packetize(params, s.Payload, c.Independent),
		})
	}
}

// writeAudio passes Opus through. It converts AAC to Opus with ffmpeg, which runs only for as long
// as a connected session receives audio, and is restarted if the AAC configuration changes.
func (f *feed) writeAudio(t *media.Track, c *media.Chunk) {
	if isOpus(t) {
		f.stopAudio()
		for s := range c.Samples() {
			pts := f.offset + media.TicksToDuration(s.PTS, c.Timescale)
			f.publish(&frame{kind: media.Audio, pts: pts, keyframe: true, payloads: [][]byte{s.Payload}})
		}
		return
	}
	receivesAudio := func(sess *session) bool { return sess.kinds.audio && sess.ctx.Err() == nil }
	if !slices.ContainsFunc(f.connected(), receivesAudio) {
		f.stopAudio()
		return
	}
	if f.transcoder == nil || !bytes.Equal(f.transcoder.codec.Config(), t.Codec.Config()) {
		f.stopAudio()
		f.transcoder = startTranscoder(f.ctx, f.server, t.Codec, f.publish)
	}
	if err := f.transcoder.write(c, f.offset); err != nil {
		// If ffmpeg had been working for a while, it is restarted with the next chunk. Otherwise
		// the audio cannot be converted, so its sessions are disconnected.
		if !f.transcoder.wasStable() && f.ctx.Err() == nil {
			f.server.audioFailed(f.stream.ID(), err)
			f.disconnect(media.Audio)
		}
		f.stopAudio()
	}
}

func isOpus(t *media.Track) bool {
	_, ok := t.Codec.(*codec.Opus)
	return ok
}

func (f *feed) stopAudio() {
	if f.transcoder != nil {
		f.transcoder.stop()
		f.transcoder = nil
	}
}

// publish queues a frame for each session with video, and disconnects a session whose queue is full.
// The sessions without video (listeners) share one queue, which gets each audio frame once.
func (f *feed) publish(fr *frame) {
	f.mu.Lock()
	if fr.kind == media.Video {
		f.addToGOP(fr)
	}
	sessions := f.sessions
	f.mu.Unlock()
	for _, sess := range sessions {
		if !sess.kinds.video || sess.track(fr.kind) == nil {
			continue
		}
		select {
		case sess.frames <- fr:
		default:
			sess.cancel()
		}
	}
	if fr.kind == media.Audio {
		f.queueForListeners(sessions, fr)
	}
}

func (f *feed) queueForListeners(sessions []*session, fr *frame) {
	listeners := countListeners(sessions)
	if listeners == 0 {
		return
	}
	select {
	case f.listenerFrames <- listenerFrame{frame: fr, sessions: sessions, isCrowd: listeners >= minCrowd}:
	case <-f.ctx.Done():
	}
}

// addToGOP keeps a video frame for new viewers. A keyframe starts a new group of pictures. A group
// that exceeds the limits is discarded, and nothing is kept until the next keyframe. The caller
// holds f.mu.
func (f *feed) addToGOP(fr *frame) {
	f.gopPackets += len(fr.payloads)
	switch {
	case fr.keyframe:
		f.gop, f.gopPackets = []*frame{fr}, len(fr.payloads)
	case f.gop == nil, f.gopPackets > maxGOPPackets, fr.pts-f.gop[0].pts > maxGOPDuration:
		f.gop = nil
	default:
		f.gop = append(f.gop, fr)
	}
}

// join subscribes a session and returns the video that it needs to decode the next frame.
func (f *feed) join(sess *session) []*frame {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sessions = append(slices.Clip(f.sessions), sess)
	if !sess.kinds.video {
		return nil
	}
	return f.gop
}

func (f *feed) removeSession(sess *session) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sessions = slices.DeleteFunc(slices.Clone(f.sessions), func(other *session) bool { return other == sess })
}

func (f *feed) connected() []*session {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.sessions
}

// disconnect ends the sessions that receive a kind of track.
func (f *feed) disconnect(kind media.Kind) {
	for _, sess := range f.connected() {
		if sess.track(kind) != nil {
			sess.cancel()
		}
	}
}
