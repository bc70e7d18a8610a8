package m3u8

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "rewrite the golden files")

const (
	partTarget      = 210 * time.Millisecond
	audioPartTarget = 1050 * time.Millisecond
	ms              = time.Millisecond
)

func golden(t *testing.T, name string, got []byte) {
	t.Helper()
	file := filepath.Join("testdata", name+".m3u8")
	if *update {
		assert.NoError(t, os.WriteFile(file, got, 0o644))
	}
	want, err := os.ReadFile(file)
	assert.NoError(t, err)
	if !bytes.Equal(got, want) {
		t.Errorf("%s differs:\n%s\nwant:\n%s", file, got, want)
	}
}

// windows holds the inputs of the golden files.
var windows = map[string]func() *live.Window{
	"first-part": func() *live.Window { return &build(media.Main, 0, partTarget).open(200 * ms).w },
	"steady": func() *live.Window {
		return &build(media.Main, 40, partTarget).steady(15).open(200*ms, 200*ms).w
	},
	"between-segments": func() *live.Window { return &build(media.Main, 5, partTarget).steady(4).w },
	"new-epoch": func() *live.Window {
		b := build(media.Main, 100, partTarget).steady(1).discontinuity(media.Epoch{N: 7, P: 2, Node: "pi-4.local"}, 0)
		return &b.steady(1).open(200 * ms).w
	},
	"discontinuity-is-first": func() *live.Window {
		b := build(media.Main, 100, partTarget)
		b.disc = 3
		return &b.discontinuity(media.Epoch{N: 7}, 4).steady(1).w
	},
	"discontinuity-is-gone": func() *live.Window {
		b := build(media.Main, 100, partTarget)
		b.disc = 3
		return &b.steady(1).w
	},
	"discontinuity-is-skipped": func() *live.Window {
		b := build(media.Main, 100, partTarget).steady(2).discontinuity(media.Epoch{N: 7}, 1).steady(9)
		return &b.open(200 * ms).w
	},
	"gap": func() *live.Window {
		return &build(media.AudioOnly, 9, audioPartTarget).gap(2 * time.Second).open(audioPartTarget).w
	},
	"ended": func() *live.Window { return build(media.Main, 0, partTarget).steady(9).segment(200*ms, 80*ms).ended() },
	"audio": func() *live.Window {
		return &build(media.AudioOnly, 9, audioPartTarget).segment(audioPartTarget, 950*ms).open(audioPartTarget).w
	},
	"film": func() *live.Window { // 23.976 frames per second: 5 frames
		return &build(media.Main, 0, partTarget).segment(repeat(9, 208541666)...).open(208541666).w
	},
}

func TestMedia(t *testing.T) {
	for name, window := range windows {
		t.Run(name, func(t *testing.T) {
			w := window()
			m := &MediaPlaylist{Window: w}
			switch {
			case w.Rendition == media.AudioOnly:
				m.Reports = []RenditionReport{{"main.m3u8", w.Last().Number, 7}}
			case name == "gap":
				m.Reports = []RenditionReport{{"audio.m3u8", w.Last().Number, -1}}
			default:
				m.Reports = []RenditionReport{{"audio.m3u8", w.Last().Number, 1}}
			}
			golden(t, name, AppendMedia(nil, m))
			if delta, ok := AppendDelta(nil, m); ok {
				golden(t, name+"-delta", delta)
			} else if len(delta) > 0 || goldenExists(name+"-delta") {
				t.Errorf("no delta update, but %q", delta)
			}
			if classic, ok := AppendClassic(nil, w); ok {
				golden(t, name+"-classic", classic)
			} else if len(classic) > 0 || goldenExists(name+"-classic") {
				t.Errorf("no classic playlist, but %q", classic)
			}
		})
	}
}

func goldenExists(name string) bool {
	_, err := os.Stat(filepath.Join("testdata", name+".m3u8"))
	return err == nil
}

func TestSkippable(t *testing.T) {
	tests := map[string]struct {
		w    *live.Window
		want int
	}{
		"no complete segment":             {&build(media.Main, 0, partTarget).open(200 * ms).w, 0},
		"as long as the skip boundary":    {&build(media.Main, 0, partTarget).steady(6).w, 0},
		"one segment longer":              {&build(media.Main, 0, partTarget).steady(7).w, 0},
		"two segments longer":             {&build(media.Main, 0, partTarget).steady(8).w, 1},
		"the open segment does not count": {&build(media.Main, 0, partTarget).steady(7).open(repeat(9, 200*ms)...).w, 0},
		"thirty seconds":                  {&build(media.Main, 0, partTarget).steady(15).open(200 * ms).w, 8},
		"ended":                           {build(media.Main, 0, partTarget).steady(15).ended(), 0},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			if got := skippable(tt.w); got != tt.want {
				t.Errorf("got %d, want %d", got, tt.want)
			}
		})
	}
}

// TestDurations checks the printed values: parts sum to EXTINF within a millisecond, none exceeds
// PART-TARGET, and PART-HOLD-BACK is at least three times PART-TARGET even in floating point.
func TestDurations(t *testing.T) {
	findNumbers := func(text []byte, pattern string) (all []float64) {
		for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
			f, err := strconv.ParseFloat(string(m[1]), 64)
			assert.NoError(t, err)
			all = append(all, f)
		}
		return all
	}
	targets := []time.Duration{partTarget, audioPartTarget, time.Second / 3, time.Second / 7, 1001 * time.Second / 15000}
	for target := 50 * ms; target < 2*time.Second; target += 10 * ms {
		targets = append(targets, target)
	}
	for _, target := range targets {
		for _, d := range []time.Duration{target, target - 1, target * 97 / 100, target * 85 / 100} {
			n := max(1, int(2*time.Second/d))
			b := build(media.Main, 0, target).segment(repeat(n, d)...)
			text := AppendMedia(nil, &MediaPlaylist{Window: &b.w})
			limit := findNumbers(text, `PART-TARGET=([0-9.]+)`)[0]
			sum := 0.0
			for _, p := range findNumbers(text, `EXT-X-PART:DURATION=([0-9.]+)`) {
				sum += p
				if p > limit {
					t.Errorf("target %v: printed part duration %v exceeds PART-TARGET %v", target, p, limit)
				}
			}
			if total := findNumbers(text, `EXTINF:([0-9.]+)`)[0]; sum-total > 0.001 || total-sum > 0.001 {
				t.Errorf("target %v: parts of %v sum to %v, EXTINF is %v", target, d, sum, total)
			}
			if holdBack := findNumbers(text, `PART-HOLD-BACK=([0-9.]+)`)[0]; holdBack < 3*limit || holdBack > 3*limit+0.003 {
				t.Errorf("target %v: PART-HOLD-BACK is %v for %v", target, holdBack, limit)
			}
		}
	}
	text := AppendMedia(nil, &MediaPlaylist{Window: &build(media.Main, 0, partTarget).steady(1).w, PartHoldBack: 1050 * ms})
	if got := findNumbers(text, `PART-HOLD-BACK=([0-9.]+)`)[0]; got != 1.05 {
		t.Errorf("PART-HOLD-BACK is %v, want 1.05", got)
	}
}

func TestMultivariant(t *testing.T) {
	golden(t, "multivariant", AppendMultivariant(nil,
		Variant{
			URI: "main.m3u8", Bandwidth: 2_812_345, Average: 2_612_345, Codecs: "avc1.64001f,mp4a.40.2",
			Width: 1280, Height: 720, FrameRate: 30000.0 / 1001,
		},
		Variant{URI: "audio.m3u8", Bandwidth: 0, Codecs: "mp4a.40.2"},
	))
}

func TestNoAllocation(t *testing.T) {
	w := windows["steady"]()
	m := &MediaPlaylist{Window: w, Reports: []RenditionReport{{"audio.m3u8", 55, 1}}}
	v := []Variant{{URI: "main.m3u8", Bandwidth: 1, Codecs: "avc1.64001f", Width: 16, Height: 9, FrameRate: 25}}
	classic := &PartlessPlaylist{Rendition: w.Rendition, Segments: w.Classic()}
	pathways, ids := []Pathway{{"a", ""}, {"b", "https://b.example/"}}, []string{"a", "b"}
	dst := make([]byte, 0, 64<<10)
	for name, f := range map[string]func(){
		"media":        func() { AppendMedia(dst, m) },
		"delta":        func() { AppendDelta(dst, m) },
		"classic":      func() { AppendPartless(dst, classic) },
		"multivariant": func() { AppendMultivariant(dst, v...) },
		"steered":      func() { AppendSteered(dst, "steering.json", pathways, v...) },
		"manifest": func() {
			AppendSteeringManifest(dst, &SteeringManifest{TTL: 10, Reload: "steering.json", Priority: ids})
		},
		"name": func() { ParseName("main-7.2.node-123.4.mp4") },
	} {
		if n := testing.AllocsPerRun(100, f); n > 0 {
			t.Errorf("%s allocates %v times", name, n)
		}
	}
}

func BenchmarkMedia(b *testing.B) {
	m := &MediaPlaylist{Window: windows["steady"](), Reports: []RenditionReport{{"audio.m3u8", 55, 1}}}
	dst := make([]byte, 0, 64<<10)
	run := func(name string, f func() []byte) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				b.SetBytes(int64(len(f())))
			}
		})
	}
	run("whole", func() []byte { return AppendMedia(dst, m) })
	run("delta", func() []byte { d, _ := AppendDelta(dst, m); return d })
	run("classic", func() []byte { d, _ := AppendClassic(dst, m.Window); return d })
}
