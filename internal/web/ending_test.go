package web_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/testkit/browser"
)

// Recordings of the first release have a hole where the encoder reconnected.
func TestReplayWithHoleEnds(t *testing.T) {
	t.Parallel()
	s, r := newStand(t, some()), newReel(t)
	late, err := os.ReadFile(filepath.Join(r.dir, "2.m4s"))
	if err != nil {
		t.Fatal(err)
	}
	for _, box := range bytes.Split(late, []byte("tfdt\x01\x00\x00\x00"))[1:] {
		binary.BigEndian.PutUint64(box, binary.BigEndian.Uint64(box)*11/10) // from 2 s to 2.2 s
	}
	s.media.use(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch filepath.Base(req.URL.Path) {
		case "vod.m3u8":
			_, _ = io.WriteString(w, "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:1\n#EXT-X-MAP:URI=\"init.mp4\"\n"+
				"#EXTINF:1,\n0.m4s\n#EXTINF:1,\n1.m4s\n#EXTINF:1,\n2.m4s\n#EXT-X-ENDLIST\n")
		case "2.m4s":
			_, _ = w.Write(late)
		default:
			r.ServeHTTP(w, req)
		}
	}))
	r.becomesReplay(s, liveUUID)
	p := browser.Shared(t).Open(t, browser.Look{})
	p.Goto(s.URL + "/w/" + liveUUID)
	p.Wait(soon, video+`?.buffered.length === 2`)
	// Too little is left to resume without an end of stream. Playback may have ended by now.
	p.Do(video + `.currentTime = 3.1, void ` + video + `.play()`)
	p.Wait(soon, video+`.ended && document.querySelector('.player[data-phase=playing]')`)
	if n := r.requests("0.m4s"); n != 1 {
		t.Errorf("the player started %d times", n)
	}
}
