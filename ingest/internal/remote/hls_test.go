package remote

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

func TestHLSFaults(t *testing.T) {
	type fault func(o *liveOrigin, path string) (status int)
	failing := func(from, to int) fault {
		return func(o *liveOrigin, _ string) int {
			if o.newest >= from && o.newest < to {
				return http.StatusBadGateway
			}
			return 0
		}
	}
	for name, tc := range map[string]struct {
		fault         fault // from segment 20 on
		skips, stalls int
	}{
		"outage within the buffer":   {fault: failing(20, 21)},
		"outage within the playlist": {fault: failing(20, 29), stalls: 1},
		"long outage":                {fault: failing(20, 45), skips: 1, stalls: 1},
		"restarted encoder":          {fault: func(o *liveOrigin, _ string) int { o.started = 20; return 0 }},
		"new segment URLs":           {fault: func(o *liveOrigin, _ string) int { o.prefix = "session2/"; return 0 }},
		"slow server":                {fault: func(*liveOrigin, string) int { time.Sleep(900 * time.Millisecond); return 0 }},
		"outdated cache": {fault: func(o *liveOrigin, _ string) int {
			if o.newest%5 == 0 {
				o.newest -= 3
			}
			return 0
		}},
		"missing segment": {skips: 1, stalls: 1, fault: func(_ *liveOrigin, path string) int {
			return map[string]int{"/25.aac": http.StatusNotFound}[path]
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				r := record(t, newSource(t, "/live", func(w http.ResponseWriter, r *http.Request) {
					o := liveOrigin{newest: newestSegment(start)}
					if o.newest >= 20 {
						if status := tc.fault(&o, r.URL.Path); status != 0 {
							w.WriteHeader(status)
							return
						}
					}
					o.ServeHTTP(w, r)
				}), 100*time.Second)
				r.check(t, tc.skips, tc.stalls)
				if !slices.Equal(slices.Compact(r.titles), []string{"Été"}) {
					t.Errorf("got the titles %q", r.titles)
				}
			})
		})
	}
}

// TestHLSDrift has an origin whose clock loses more in an hour than the buffer holds.
func TestHLSDrift(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		record(t, newSource(t, "/live", func(w http.ResponseWriter, r *http.Request) {
			liveOrigin{newest: newestSegment(start.Add(time.Since(start) / 600))}.ServeHTTP(w, r)
		}), time.Hour).check(t, 0, 0)
	})
}

// TestHLSFormats plays ffmpeg's output twice, with a discontinuity between.
func TestHLSFormats(t *testing.T) {
	const (
		fmp4     = "-hls_segment_type fmp4"
		separate = " -var_stream_map v:0,agroup:a+a:0,agroup:a"
	)
	formats := map[string]string{
		"ts": "", "ts-separate": separate, "ts-ranges": "-hls_flags single_file",
		"mp4": fmp4, "mp4-separate": fmp4 + separate, "mp4-ranges": fmp4 + " -hls_flags single_file",
	}
	// These servers change each segment of the format that their name starts with.
	tag := []byte(id3("TIT2", "\x03Gig"))
	changes := map[string]func([]byte) []byte{
		"ts-tagged":       func(b []byte) []byte { return slices.Concat(tag, tag, b, tag) },
		"mp4-tagged":      func(b []byte) []byte { return slices.Concat(tag, b) },
		"ts-torn":         func(b []byte) []byte { return slices.Concat(b[len(b)-100:], b) },
		"ts-torn-at-sync": func(b []byte) []byte { return slices.Concat(b[:100], b, b[:50]) },
		"ts-padded":       func(b []byte) []byte { return slices.Concat(make([]byte, 100_000), b) },
	}
	for name := range changes {
		format, _, _ := strings.Cut(name, "-")
		formats[name] = formats[format]
	}
	// These servers have a backup. The main server's files with the given prefix fail after 7 s.
	outages := map[string]string{"ts-video-fails": "v0", "ts-audio-fails": "v1", "ts-both-fail": "v"}
	for name := range outages {
		formats[name] = separate
	}
	dir := t.TempDir()
	args := []string{"-v", "error", "-i", clips.File(t, "-f lavfi -i testsrc2=160x90:r=25 -f lavfi -i sine=r=48000 -t 12 "+
		"-c:v libx264 -preset ultrafast -bf 2 -g 50 -c:a aac -aac_coder fast clip.mp4")}
	for name, options := range formats {
		assert.NoError(t, os.Mkdir(filepath.Join(dir, name), 0o700))
		for arg := range strings.FieldsSeq("-c copy -b:v 200k -b:a 64k -hls_time 2 -hls_list_size 0 -master_pl_name master " + options) {
			args = append(args, strings.ReplaceAll(arg, "+", " "))
		}
		args = append(args, filepath.Join(dir, name, "v%v.m3u8"))
	}
	if out, err := testenv.Command(t, "ffmpeg", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for name := range formats {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start, r := time.Now(), new(recorder)
				err := newSource(t, "/"+name+"/master", func(w http.ResponseWriter, r *http.Request) {
					if prefix, ok := outages[name]; ok {
						file := filepath.Base(r.URL.Path)
						isMain := strings.Contains(r.URL.Path, "/main/")
						switch {
						case file == "master":
							for _, server := range []string{"main", "backup"} {
								fmt.Fprint(w, audioEntry(server, server+"/v1.m3u8"), variantEntry(90, server+"/v0.m3u8"))
							}
							return
						case isMain && strings.HasPrefix(file, prefix) && time.Since(start) > 7*time.Second:
							w.WriteHeader(http.StatusServiceUnavailable)
							return
						}
						r.URL.Path = "/" + name + "/" + file
						if r.URL.RawQuery == "again" {
							// After a failover, a segment with the bytes of an earlier one is skipped.
							data, _ := os.ReadFile(dir + r.URL.Path)
							_, _ = w.Write(slices.Concat(tag, data))
							return
						}
					}
					if ext := filepath.Ext(r.URL.Path); changes[name] != nil && (ext == ".ts" || ext == ".m4s") {
						data, _ := os.ReadFile(dir + r.URL.Path)
						_, _ = w.Write(changes[name](data))
						return
					}
					if !strings.HasSuffix(r.URL.Path, ".m3u8") {
						http.ServeFile(w, r, dir+r.URL.Path)
						return
					}
					text, _ := os.ReadFile(dir + r.URL.Path)
					all := strings.Split(strings.Replace(string(text), "ENDLIST", "DISCONTINUITY", 1), "#EXTINF")
					again := string(text)
					if outages[name] != "" {
						again = strings.ReplaceAll(again, ".ts\n", ".ts?again\n")
					}
					all = append(all, strings.Split(again, "#EXTINF")[1:]...)
					fmt.Fprint(w, strings.Join(all[:min(len(all), 2+int(time.Since(start)/(2*time.Second)))], "#EXTINF"))
				}).Run(t.Context(), r)
				if err != ErrEnded {
					t.Errorf("got %v, want ErrEnded", err)
				}
				tracks, skewed := map[media.Kind][]ingest.Packet{}, 0
				for i, p := range r.frames {
					tracks[p.Kind] = append(tracks[p.Kind], p)
					if step := packetEvent(p).millis - packetEvent(r.frames[max(0, i-1)]).millis; step < -150 || step > 150 {
						skewed++
					}
				}
				video, audio := tracks[media.Video], tracks[media.Audio]
				if len(video) != 600 || len(audio) != 1128 || skewed != 1 || stalls(video)+stalls(audio) > 0 {
					t.Errorf("got %d video and %d audio frames, %d jumps, and %d and %d stalls; want 600, 1128, 1 and none",
						len(video), len(audio), skewed, stalls(video), stalls(audio))
				}
			})
		})
	}
}

func TestChooseVariant(t *testing.T) {
	const text = `#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="de",URI="de"
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="en, main",DEFAULT=YES,URI="en"
#EXT-X-STREAM-INF:BANDWIDTH=64000,CODECS="mp4a.40.2",AUDIO="a"
en
#EXT-X-STREAM-INF:BANDWIDTH=800000, RESOLUTION=640x360, CODECS="avc1.42,mp4a.40.2"
360
#EXT-X-STREAM-INF:BANDWIDTH=6000000,RESOLUTION=1920x1080,CODECS="avc1.64,mp4a.40.2",AUDIO="a"
1080
#EXT-X-STREAM-INF:BANDWIDTH=9000000,RESOLUTION=3840x2160,CODECS="hvc1.1,mp4a.40.2"
hevc`
	for limits, want := range map[[2]int]string{{}: "1080en 360 hevc", {720, 0}: "360", {0, 5e6}: "360", {144, 0}: "360 1080en hevc"} {
		variants, err := parseVariants(text, limits[0], limits[1])
		var got []string
		for _, v := range variants {
			got = append(got, v.uri+v.audioURI)
		}
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("limits %v: got %q, %v; want %q", limits, got, err, want)
		}
	}
}

func TestSegmentTitles(t *testing.T) {
	tags := id3("TPE1", "\x01\xff\xfeA\x00") + id3("TIT2", "\x00B\xe9\x00")
	for _, got := range []string{
		parseID3(findID3(downloadOf([]byte("G\x41\x02\x10\x00\x00\x01\xbd\x00\x00\x80\x00\x00" + tags + strings.Repeat("\xff", 188))))).title,
		parseID3(findID3(downloadOf(fmt.Appendf(nil, "\x00\x00\x00%cemsg/ID3\x00%s", 13+len(tags), tags)))).title,
		playlistTitle(`title="Bé",artist="A",url="x"`),
		playlistTitle("A - Bé"),
	} {
		if got != "A - Bé" {
			t.Errorf("got %q", got)
		}
	}
}
