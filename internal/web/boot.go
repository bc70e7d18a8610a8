package web

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
)

// bootTag starts ui/boot.ts, which is every page's only inline script.
const bootTag = `<script id="boot"`

// UsePush lets a player's page open its media connection while its scripts load. The function
// returns the path of a video's moq-lite endpoint, or "" unless anyone who knows ref may watch it
// now. Call UsePush before the first request.
func (h *Handler) UsePush(path func(ctx context.Context, ref string) string) { h.pushPath = path }

// bootSource returns the Content-Security-Policy source that allows a page's boot script.
func bootSource(page []byte) string {
	_, script, _ := bytes.Cut(page, []byte(bootTag+">"))
	script, _, _ = bytes.Cut(script, []byte("</script>"))
	sum := sha256.Sum256(script)
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}
