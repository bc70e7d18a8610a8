package volunteer

import (
	"context"
	"errors"
	"net"

	"shoal/internal/media"
	"shoal/relay/volunteer/link"
)

// captionSource returns the node that supplies a stream's captions, or nil. It is the preferred source
// of the media, so both have the same safety delay. A node that lists no captions for the stream is
// skipped. That includes older nodes, which would reject the request.
func (r *Relay) captionSource(id media.LiveID) *node {
	for _, source := range r.sources(id) {
		if n := r.node(source); n != nil {
			r.mu.Lock()
			s, _ := n.stream(id)
			r.mu.Unlock()
			if len(s.Captions) > 0 {
				return n
			}
		}
	}
	return nil
}

func (r *Relay) hasCaptions(id media.LiveID) bool {
	s, _ := r.stream(id)
	return len(s.Captions) > 0
}

// declareCaptions updates the language that the streams' playlists give for CEA-608 captions. It
// uses only the IDs in streams, and takes each language from the primary node's current list. A
// stream that is no longer in that list gets no language.
func (r *Relay) declareCaptions(streams []link.Stream) {
	for _, s := range streams {
		current, _ := r.stream(s.ID)
		r.Streams.Hub.ExpectClosedCaptions(s.ID, current.EmbeddedLanguage)
		if inMemory, ok := r.Streams.Hub.Stream(s.ID); ok {
			inMemory.SetCaptionLanguage(current.EmbeddedLanguage)
		}
	}
}

func (r *Relay) openCaptions(ctx context.Context, id media.LiveID) (net.Conn, error) {
	n := r.captionSource(id)
	if n == nil {
		return nil, errors.New("no node offers the captions")
	}
	return n.conn.Open(ctx)
}

// CloseCaptions disconnects the readers of captions, so that the HTTP server can shut down.
func (r *Relay) CloseCaptions() { r.captions.Close() }
