package peer

import (
	"bufio"
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/assert"
)

func TestOldNodeIsRefusedNewCodecs(t *testing.T) {
	w := newTestCluster(t)
	defer w.close()
	source := w.node("source", "")
	w.own("source")
	var log bytes.Buffer
	source.Log = slog.New(slog.NewTextHandler(&log, nil))
	source.WireVersion = func(node string) (int, bool) { return map[string]int{"old": 1, "new": 2}[node], true }
	answer := func(node string) byte {
		c, err := from{w, node}.Open(t.Context(), "source", Service)
		assert.NoError(t, err)
		defer c.Close()
		out := newWriter(c)
		_ = out.frame(liveFrame, (&streamRequest{live: id, path: []string{node}}).append, nil)
		_ = out.Flush()
		kind, _, err := readFrame(bufio.NewReader(c))
		assert.NoError(t, err)
		return kind
	}
	f := source.begin(t, media.Epoch{N: 1})
	if got := answer("old"); got != routeFrame {
		t.Errorf("H.264 and AAC: the old node got frame %q", got)
	}

	next := *f.init
	next.Index, next.Tracks = 1, tracks(t)
	next.Tracks[1].Codec, _ = codec.NewOpus(2)
	assert.NoError(t, f.s.Begin(&next))
	if old, current := answer("old"), answer("new"); old != notFoundFrame || current != routeFrame {
		t.Errorf("Opus: the old node got frame %q and the new one %q", old, current)
	}
	if !strings.Contains(log.String(), "node=old codec=Opus") {
		t.Errorf("log: %s", &log)
	}
}
