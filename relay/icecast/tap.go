package icecast

import (
	"context"

	"shoal/internal/media"
	"shoal/relay"
)

// Tap reads a stream's audio as a listener would receive it: in one format, and with silence while
// there is no source. It ignores the stream's privacy, and does not count as a listener.
type Tap struct {
	Station     Station
	ContentType string
	BitRate     int // in kbit/s; 0 if unknown

	feed     *feed
	position uint64
}

// Tap starts reading a stream whose audio currently has the given codec. MP3 is passed through, and
// so is AAC unless mp3Only is set. Other audio is converted to MP3. The caller must close the Tap.
func (s *Server) Tap(id media.LiveID, source media.Codec, mp3Only bool) (*Tap, error) {
	f, err := s.join(id, listenerCodec(source, mp3Only))
	if err != nil {
		return nil, err
	}
	<-f.ready
	t := &Tap{Station: s.opts.Describe(id), ContentType: contentType(f.format), feed: f}
	if t.position, t.BitRate, err = f.ring.burstStart(); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// Next waits for more audio. It returns relay.ErrNotLive some time after the broadcast has ended.
func (t *Tap) Next(ctx context.Context) (audio []byte, _ error) {
	for {
		blocks, changed, err := t.feed.ring.read(t.position)
		t.position += uint64(len(blocks))
		// appendBlocks leaves out audio from an earlier broadcast or a withdrawn replay. It is a
		// method of listener, so use a temporary one.
		l := listener{server: t.feed.server, request: relay.Request{Stream: t.feed.stream}}
		for _, data := range l.appendBlocks(nil, blocks) {
			audio = append(audio, data...)
		}
		if len(audio) > 0 {
			return audio, nil
		} else if err != nil {
			return nil, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Title returns the current track title. It may be called from any goroutine.
func (t *Tap) Title() string {
	title, _ := t.feed.server.opts.Titles.Get(t.feed.stream)
	return title
}

// Close releases the Tap. It must be called once.
func (t *Tap) Close() { t.feed.server.release(t.feed) }
