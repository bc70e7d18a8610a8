//go:build linux

package acceptance

import (
	"net/http"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestGoLiveFormats cuts into running streams of several structures, with Go live and with a break.
// The replay must decode throughout, and the cuts must not show up as faults of the encoder.
func TestGoLiveFormats(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 20*time.Second)
	for _, tc := range []struct {
		name, clip string
		options    []string
		transcode  bool
	}{
		{name: "B-frames", clip: "25 closed B"},
		{name: "intra refresh", clip: "30 intra refresh"},
		{name: "audio only", clip: "25", options: []string{"-vn"}},
		{name: "transcoded", clip: "25", transcode: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			h := newSite(t, node.Options{})
			v, in := h.createLive("Concert", map[string]any{"rehearsal": true})
			studio := "/api/v1/shoal/studio/" + v.UUID
			if tc.transcode {
				h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/ladder", map[string]any{"sizes": []int{144}}, nil)
			}
			encoder, err := startFFmpeg(t, tc.clip, in.address(), tc.options...)
			assert.NoError(t, err)
			var s struct {
				Samples  []any
				Findings []struct{ Code, Severity string }
				Live     struct{ Heights []int }
			}
			h.waitFor("five seconds of rehearsal", func() bool { h.mustCall(http.MethodGet, studio, nil, &s); return len(s.Samples) >= 5 })
			h.mustCall(http.MethodPost, studio+"/release", nil, nil)
			h.awaitEvent(v.UUID, "two recorded seconds", func(s eventState) bool { return s.Recording.Seconds >= 2 })
			h.pause(v.UUID)
			h.resume(v.UUID)
			h.awaitEvent(v.UUID, "twelve recorded seconds", func(s eventState) bool { return s.Recording.Seconds >= 12 })
			h.mustCall(http.MethodGet, studio, nil, &s)
			t.Logf("findings: %v", s.Findings)
			for _, f := range s.Findings {
				if f.Severity == "error" {
					t.Errorf("finding after Go live: %s", f.Code)
				}
			}
			if tc.transcode && len(s.Live.Heights) == 0 {
				t.Error("no transcoded rendition")
			}
			h.stopEncoder(encoder)
			replay, _ := h.awaitVideo(v.UUID, "a replay", isReplay)
			if _, warnings, err := mediacheck.Decode(waitContext(t), replay.StreamingPlaylists[0].Files[0].Download, 12); err != nil || warnings != "" {
				t.Errorf("decode the replay: %v %s", err, warnings)
			}
		})
	}
}
