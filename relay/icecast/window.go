package icecast

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/media/audiopipe"
	"shoal/relay"
)

// fetchTimeout bounds the wait for another node to supply the burst: the recent audio that a new
// listener receives at once.
const fetchTimeout = time.Second

// audioChunk is a chunk with its codec.
type audioChunk struct {
	*media.Chunk
	codec media.Codec
}

// windowReader reads a stream's audio from its window, the recent segments in memory. Unlike a
// subscription, it can start in the past, is not woken for every chunk, and continues into the
// stream's next broadcast.
type windowReader struct {
	source *relay.Source
	id     media.LiveID
	last   *media.Chunk // the newest chunk returned so far; nil at first
}

// next returns the audio that has arrived since the previous call. The first call returns the most
// recent burstDuration of audio. The boolean result is false if the broadcast has ended.
func (r *windowReader) next(ctx context.Context) (chunks []audioChunk, isLive bool) {
	w := r.window(ctx)
	if w == nil {
		return nil, false
	}
	// On the first call, fetch the recent audio from other nodes, and then reload the window to see it.
	if f, ok := r.source.Lives.(relay.Fetcher); ok && r.last == nil {
		r.fetchBurst(ctx, f, w)
		w = cmp.Or(r.window(ctx), w)
	}
	chunks = r.unreadChunks(w)
	if len(chunks) > 0 {
		r.last = chunks[0].Chunk // unreadChunks returns the newest first
	}
	slices.Reverse(chunks)
	return chunks, !w.Ended
}

// window returns the window of the audio-only rendition, or of the main rendition if there is no
// audio-only one. It starts to relay the stream if that is on another node, and returns nil if the
// stream is not found.
func (r *windowReader) window(ctx context.Context) *live.Window {
	if f, ok := r.source.Lives.(relay.Follower); ok {
		_, _ = f.Follow(ctx, r.id) // after a failure, the lookup below finds no stream
	}
	stream, ok := r.source.Lives.Stream(r.id)
	if !ok {
		return nil
	}
	if init := stream.Info().Init; init != nil && init.Data[media.AudioOnly] != nil {
		return stream.RequestWindow(media.AudioOnly)
	}
	return stream.RequestWindow(media.Main)
}

// fetchBurst loads the last burstDuration of segments whose bytes are on another node.
func (r *windowReader) fetchBurst(ctx context.Context, f relay.Fetcher, w *live.Window) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	var duration time.Duration
	for _, s := range slices.Backward(w.Retained()) {
		if s.Absent() { // a failure only shortens the burst
			_, _ = f.Fetch(ctx, r.id, m3u8.SegmentName(w.Rendition, s.Init.Epoch, s.Number, 1))
		}
		duration += s.Duration
		if duration >= burstDuration {
			return
		}
	}
}

// unreadChunks returns the chunks that next has not returned yet, newest first.
func (r *windowReader) unreadChunks(w *live.Window) (chunks []audioChunk) {
	isBurst := r.last == nil // this is the first call, which returns recent audio
	var duration time.Duration
	firstAllowed, _ := relay.FirstSegment(r.source.Gate, r.id)
	for _, s := range slices.Backward(w.Retained()) {
		if len(s.Parts) == 0 {
			continue // a gap
		}
		// Stop at the first segment that the access rules hide from listeners.
		if s.Number < firstAllowed || !r.source.Gate.AdmitEpoch(r.id, s.Init.Epoch, w.Ended) {
			return chunks
		}
		track := s.Init.Track(media.Audio)
		if track == nil {
			continue
		}
		if isBurst && len(chunks) > 0 && !audiopipe.SameParameters(track.Codec, chunks[0].codec) {
			return chunks // shorten the initial burst instead of converting older audio
		}
		for _, part := range slices.Backward(s.Parts) {
			for _, c := range slices.Backward(part.Chunks) {
				if c.Track != track.ID {
					continue
				}
				burstIsFull := isBurst && duration >= burstDuration
				alreadyReturned := !isBurst && !isAfter(c, r.last)
				if burstIsFull || alreadyReturned {
					return chunks
				}
				chunks = append(chunks, audioChunk{c, track.Codec})
				duration += c.Length()
			}
		}
	}
	return chunks
}

func isAfter(c, prev *media.Chunk) bool {
	return cmp.Or(c.Epoch.Compare(prev.Epoch), cmp.Compare(c.Seq, prev.Seq)) > 0
}
