package soundout

import (
	"context"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/audiopipe"
	"shoal/internal/sys/retry"
)

const (
	// lookupInterval is how often the stream is looked up. That finds its next broadcast, and keeps
	// it relayed from another node.
	lookupInterval = 500 * time.Millisecond
	maxLag         = 10 * time.Second // how far decoding may fall behind the live stream
)

// feed decodes a stream's broadcasts into a buffer.
type feed struct {
	*Service
	id      media.LiveID
	buffer  *buffer
	decoder *decoder // nil until a broadcast has audio
}

// run continues until ctx ends or decoding fails.
func (f *feed) run(ctx context.Context) error {
	wasOffAir := false
	for range retry.Poll(ctx, lookupInterval) {
		stream, ok := f.Find(ctx, f.id)
		if !ok || stream.Info().Ended {
			wasOffAir = true
			continue
		}
		if err := f.follow(ctx, stream, wasOffAir); err != nil {
			return err
		}
		wasOffAir = false
	}
	return ctx.Err()
}

// follow decodes a stream until it ends or the node replaces it.
func (f *feed) follow(ctx context.Context, stream *live.Stream, justStarted bool) error {
	defer f.closeDecoder()
	viewer := stream.Watch(live.ViewerOptions{MaxLag: maxLag})
	defer viewer.Close()
	// A viewer starts at the latest keyframe, which in a running broadcast may precede a long break.
	// Discard all items that are already waiting, unless the broadcast has just started.
	for hasOld := !justStarted; hasOld; {
		_, hasOld, _ = viewer.Next()
	}
	lookup := time.NewTicker(lookupInterval)
	defer lookup.Stop()
	for {
		item, ok, endErr := viewer.Next()
		if endErr != nil { // io.EOF, after the broadcast's last item
			return nil
		}
		if ok {
			if err := f.decode(ctx, item); err != nil {
				return err
			}
			continue
		}
		select {
		case <-viewer.Ready():
		case <-lookup.C:
			current, _ := f.Find(ctx, f.id)
			if current != stream {
				return nil
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// decode passes on an audio chunk. A new source keeps the decoder unless its codec differs.
func (f *feed) decode(ctx context.Context, item live.Item) (err error) {
	track := item.Init.Track(media.Audio)
	if track == nil || track.ID != item.Chunk.Track {
		return nil
	}
	if f.decoder == nil || !audiopipe.SameParameters(f.decoder.codec, track.Codec) {
		f.closeDecoder()
		f.decoder, err = startDecoder(ctx, f.Sandbox, track.Codec, f.buffer)
		if err != nil {
			return err
		}
	}
	return f.decoder.write(item.Chunk)
}

func (f *feed) closeDecoder() {
	if f.decoder != nil {
		f.decoder.close()
		f.decoder = nil
	}
}
