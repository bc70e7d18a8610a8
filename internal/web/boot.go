package web

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
)

// bootTag starts ui/boot.ts, which is every page's only inline script.
const bootTag = `<script id="boot"`

// mayPreload reports whether a page may request media before its scripts have loaded. The status
// argument is the stream's playback details (shape.Live). The early request uses up a place for a
// viewer on this node. It is therefore allowed only if the player is sure to choose the same way to
// play: this node's WebSocket, the main quality and the usual buffer. ui/boot.ts checks the
// conditions that depend on the browser.
func mayPreload(status json.RawMessage) bool {
	const automaticLatency = 1
	var live struct {
		State       string
		VideoCodec  string
		LatencyMode int
		FromVenue   bool
		Full        bool
		Line        string // set while the node's uplink is so busy that it wants viewers to use P2P
		Node        string // in a cluster, the player may be sent to another node
		CDN         string
		Mesh        *struct{}
	}
	if err := json.Unmarshal(status, &live); err != nil {
		return false // the page has no status
	}
	hasOtherSource := live.Node != "" || live.CDN != "" || live.Mesh != nil
	hasUsualBuffer := live.LatencyMode <= automaticLatency && !live.FromVenue
	hasRoom := !live.Full && live.Line == ""
	return live.State == "live" && live.VideoCodec != "" && hasRoom && !hasOtherSource && hasUsualBuffer
}

// bootSource returns the Content-Security-Policy source that allows a page's boot script.
func bootSource(page []byte) string {
	_, script, _ := bytes.Cut(page, []byte(bootTag+">"))
	script, _, _ = bytes.Cut(script, []byte("</script>"))
	sum := sha256.Sum256(script)
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}
