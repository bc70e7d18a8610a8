package viewer

import (
	"context"
	"crypto/tls"
	"strings"
	"sync"

	"shoal/internal/bench/wire"
)

// RunHTTPS watches over one HTTP/2 connection until ctx ends, as hls.js does: it follows the first
// variant and, if the audio has its own playlist, that one too. It returns an error if it cannot
// start. Later failures are counted.
func RunHTTPS(ctx context.Context, opt Options, cfg *tls.Config, c *Counters) error {
	conn, err := wire.DialHTTP2(ctx, opt.Addr, cfg)
	if err != nil {
		return err
	}
	defer conn.Close()
	video := &Viewer{opt: opt, counts: c, client: conn, media: opt.Playlist}
	text, err := video.text(opt.Playlist)
	if err != nil {
		return err
	}
	var wg sync.WaitGroup
	if uri := audioRendition(text); uri != "" {
		audio := &Viewer{opt: Options{Hint: opt.Hint}, counts: c, client: conn, media: resolve(opt.Playlist, uri)}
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
