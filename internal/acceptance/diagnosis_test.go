//go:build linux

package acceptance

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/node"
)

// atRate publishes a clip faster or slower than real time, like an encoder with a bad clock.
func atRate(name, rate string) publishFunc {
	return func(ctx context.Context, t *testing.T, n *node.Node, live string) error {
		path, err := clipFile(t, clip(t, name))
		if err != nil {
			return err
		}
		p, err := startProcess(t, nil, "ffmpeg", "-v", "error", "-nostdin", "-readrate", rate, "-stream_loop", "-1", "-i", path, "-c", "copy", "-f", "flv", n.PublishURL(live))
		if err != nil {
			return err
		}
		return runUntilDone(ctx, p)
	}
}

// audioDropouts removes 0.1 s of audio in each period of the first two minutes.
func audioDropouts(period time.Duration) []encoder.Transform {
	var drops []encoder.Transform
	for from := period; from < 2*time.Minute; from += period {
		drops = append(drops, encoder.Drop(encoder.Audio, encoder.Interval{From: from, To: from + 100*time.Millisecond}))
	}
	return drops
}

// TestDiagnosis publishes one healthy stream and several with one defect each. The studio must
// report that defect and raise no other warning.
func TestDiagnosis(t *testing.T) {
	parallel(t, 40*time.Second)
	cases := []struct {
		name    string
		publish publishFunc
		codes   []string // one of these must be reported
		allowed []string // these may also be reported
	}{
		{"healthy", looped("25"), nil, nil},
		{"keyframes-far-apart", looped("30 10s"), []string{"keyframe_distance"}, []string{"no_keyframe"}},
		{"without-audio", oneTrack("25", encoder.Video), []string{"no_audio"}, nil},
		{"without-video", oneTrack("25", encoder.Audio), []string{"no_video"}, nil},
		{"frames-are-missing", looped("25", encoder.DropRandomFrames(0.5, 1, encoder.Always)), []string{"frames_missing", "frame_rate_variable"}, []string{"frames_missing", "frame_rate_variable"}},
		{"audio-drops-out", looped("25", audioDropouts(2*time.Second)...), []string{"audio_dropouts"}, nil},
		{"clock-slow", atRate("25", "0.9"), []string{"clock_slow"}, nil},
		{"clock-fast", atRate("25", "1.1"), []string{"clock_fast"}, nil},
		{"keeps-reconnecting", reconnecting("25", 6*time.Second, time.Second), []string{"encoder_reconnecting"}, nil},
	}
	var names []string
	for _, p := range cases {
		names = append(names, p.name)
	}
	for _, name := range []string{"25", "30 10s"} { // encode before any timeout starts
		clip(t, name)
	}
	h := newSite(t, node.Options{Lives: names})
	ctx, leave := context.WithCancel(t.Context())
	var publishing sync.WaitGroup
	defer func() {
		leave()
		publishing.Wait()
	}()
	for _, p := range cases {
		publishing.Go(func() {
			if err := p.publish(ctx, t, h.node, p.name); err != nil {
				t.Errorf("%s: %v", p.name, err)
			}
		})
	}
	type finding struct {
		Code     string `json:"code"`
		Severity string `json:"severity"`
		Text     string `json:"text"`
	}
	findings := func(name string) []finding {
		var studio struct {
			Findings []finding `json:"findings"`
		}
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+name, nil, &studio)
		return studio.Findings
	}
	late := time.Now().Add(90 * time.Second)
	for _, p := range cases {
		if p.codes == nil {
			continue
		}
		for reported := false; !reported; {
			var seen []string
			for _, f := range findings(p.name) {
				seen = append(seen, f.Code)
				if slices.Contains(p.codes, f.Code) {
					reported = true
					t.Logf("%s: %s", p.name, f.Text)
				}
			}
			if time.Now().After(late) {
				t.Errorf("%s: findings = %q, want one of %q\n%s", p.name, seen, p.codes, h.node.Log())
				break
			}
			if !reported {
				h.sleep(500 * time.Millisecond)
			}
		}
	}
	for _, p := range cases {
		for _, f := range findings(p.name) {
			if f.Severity != "info" && !slices.Contains(p.codes, f.Code) && !slices.Contains(p.allowed, f.Code) {
				t.Errorf("%s: unexpected finding %s: %s", p.name, f.Code, f.Text)
			}
			if strings.TrimSpace(f.Text) == "" {
				t.Errorf("%s: finding %s has no text", p.name, f.Code)
			}
		}
	}
}
