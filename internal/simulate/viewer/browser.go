package viewer

import (
	"context"
	"crypto/tls"
	"strings"
	"sync"

	"shoal/internal/simulate/viewer/wire"
)

// RunHTTPS watches over one HTTP/2 connection until ctx ends, as hls.js does. It follows the first
// variant, and also the audio playlist if audio has its own playlist. It returns an error if it
// cannot start. Later failures are counted. If cfg is nil, it uses a plain HTTP connection per
// playlist.
func RunHTTPS(ctx context.Context, opt Options, cfg *tls.Config, c *Counters) error {
	open := func(o Options) (*Viewer, error) { return New(ctx, o, c) }
	if cfg != nil {
		conn, err := wire.DialHTTP2(ctx, opt.Addr, cfg)
		if err != nil {
			return err
		}
		open = func(o Options) (*Viewer, error) {
			return &Viewer{opt: o, counts: c, client: conn, mediaPlaylist: o.Playlist}, nil
		}
	}
	video, err := open(opt)
	if err != nil {
		return err
	}
	defer video.client.Close()
	text, err := video.fetchPlaylist(opt.Playlist)
	if err != nil {
		return err
	}
	var wg sync.WaitGroup
	if uri := audioRendition(text); uri != "" {
		audio, err := open(Options{Addr: opt.Addr, Playlist: resolve(opt.Playlist, uri), UsePreloadHint: opt.UsePreloadHint})
		if err != nil {
			return err
		}
		wg.Go(func() { audio.Run(ctx) })
	}
	video.Run(ctx)
	wg.Wait()
	return nil
}

// audioRendition returns the URI of a multivariant playlist's first audio rendition, if any.
func audioRendition(text string) string {
	for line := range strings.Lines(text) {
		if list, ok := strings.CutPrefix(strings.TrimSpace(line), "#EXT-X-MEDIA:"); ok && attribute(list, "TYPE") == "AUDIO" {
			return attribute(list, "URI")
		}
	}
	return ""
}
