package remote

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live/jobs"
)

func variantEntry(height int, uri string) string {
	return fmt.Sprintf("#EXT-X-STREAM-INF:BANDWIDTH=%d000,RESOLUTION=1920x%[1]d,AUDIO=\"%s\"\n%s\n", height, path.Dir(uri), uri)
}

func audioEntry(group, uri string) string {
	return fmt.Sprintf("#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=%q,URI=%q\n", group, uri)
}

// originFault answers a request in place of a working origin.
type originFault func(o liveOrigin, w http.ResponseWriter, r *http.Request)

func answer(status int, body string) originFault {
	return func(_ liveOrigin, w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

func hang(_ liveOrigin, _ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func freeze(suffix string) originFault {
	return func(_ liveOrigin, w http.ResponseWriter, r *http.Request) {
		liveOrigin{newest: 19}.ServeHTTP(w, r)
		if path.Ext(r.URL.Path) == "" {
			fmt.Fprint(w, suffix)
		}
	}
}

func onSegments(fault originFault) originFault {
	return func(o liveOrigin, w http.ResponseWriter, r *http.Request) {
		if path.Ext(r.URL.Path) == "" {
			o.ServeHTTP(w, r)
		} else {
			fault(o, w, r)
		}
	}
}

// faultySource reads a multivariant playlist. The files in /bad have a fault from one segment until
// another, and those in /renumbered come from an encoder that was started earlier.
func faultySource(t *testing.T, master string, fault originFault, from, until int) *Source {
	start := time.Now()
	return newSource(t, "/master", func(w http.ResponseWriter, r *http.Request) {
		o := liveOrigin{newest: newestSegment(start)}
		switch dir := path.Dir(r.URL.Path); {
		case dir == "/":
			fmt.Fprint(w, master)
			return
		case dir == "/bad" && o.newest >= from && o.newest < until:
			fault(o, w, r)
			return
		case dir == "/slow":
			time.Sleep(3 * time.Second)
		case dir == "/renumbered":
			o.started = -500
		}
		o.ServeHTTP(w, r)
	})
}

func TestFailover(t *testing.T) {
	faults := map[string]struct {
		fault    originFault
		mayStall bool
	}{
		"missing":          {fault: answer(404, "")},
		"unavailable":      {fault: answer(503, "")},
		"forbidden":        {fault: answer(403, "")},
		"web page":         {fault: answer(200, "<html>")},
		"missing segments": {fault: onSegments(answer(404, ""))},
		"empty segments":   {fault: onSegments(answer(200, ""))},
		"frozen":           {fault: freeze("")},
		"hanging":          {fault: hang},
		"hanging segments": {fault: onSegments(hang)},
		"error pages":      {fault: onSegments(answer(200, "<html>"))},
		"invalid segments": {fault: onSegments(answer(200, "\x00\x01")), mayStall: true},
		"ended":            {fault: freeze("#EXT-X-ENDLIST"), mayStall: true},
	}
	others := map[string]string{
		"backup":     variantEntry(360, "low/list") + variantEntry(720, "good/list"),
		"renumbered": variantEntry(720, "renumbered/list"),
		"lower":      variantEntry(480, "bad/list2") + variantEntry(360, "low/list"),
	}
	for name, tc := range faults {
		for other, entries := range others {
			for _, from := range []int{0, 20} {
				t.Run(fmt.Sprint(name, "/", other, "/", from), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						s := faultySource(t, variantEntry(720, "bad/list")+entries, tc.fault, from, 1000)
						r := runFor(t, s, 50*time.Second)
						skips, pauses := r.skips(t), stalls(r.frames)
						isSeamless := from == 0 || other == "backup"
						if pauses > 1 || !tc.mayStall && (skips > 0 || isSeamless && pauses > 0) {
							t.Errorf("got %d skips and %d stalls", skips, pauses)
						}
					})
				})
			}
		}
	}
}

// runFor requires a single Run to last for the given time.
func runFor(t *testing.T, s *Source, d time.Duration) *recorder {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	r := new(recorder)
	if err := s.Run(ctx, r); ctx.Err() == nil {
		t.Fatalf("stopped after %d frames: %v", len(r.frames), err)
	}
	return r
}

func TestReturnsToBestQuality(t *testing.T) {
	for until, want := range map[int]error{21: nil, 30: errLowerQuality} {
		synctest.Test(t, func(t *testing.T) {
			s := faultySource(t, variantEntry(360, "low/list")+variantEntry(720, "bad/list"), answer(503, ""), 20, until)
			for after, want := range map[time.Duration]error{35 * time.Second: want, 70 * time.Second: nil} {
				time.AfterFunc(after, func() {
					if got := s.Warning(); got != want {
						t.Errorf("outage until segment %d: after %v, the warning is %v, want %v", until, after, got, want)
					}
				})
			}
			runFor(t, s, 80*time.Second).check(t, 0, 0)
		})
	}
}

func TestIndirectVariants(t *testing.T) {
	for name, tc := range map[string]struct {
		master string
		fault  originFault
	}{
		"nested": {variantEntry(720, "bad/list"), answer(200, variantEntry(720, "/good/list"))},
		"backup with the audio inside": {
			audioEntry("a", "bad/list") + variantEntry(720, "a/list") + variantEntry(720, "b/list"), answer(404, ""),
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				runFor(t, faultySource(t, tc.master, tc.fault, 0, 1000), 30*time.Second).check(t, 0, 0)
			})
		})
	}
}

func TestErrorsNameThePart(t *testing.T) {
	single, separate := variantEntry(720, "bad/list"), audioEntry("good", "bad/list")+variantEntry(720, "good/list")
	for _, tc := range []struct {
		master       string
		fault        originFault
		reason, text string
	}{
		{single, answer(404, ""), "", "not live"},
		{single, freeze(""), "", "not live"},
		{single, answer(403, ""), reasonPlaylist, "media playlist: the server refused"},
		{single, answer(200, "<html>"), reasonPlaylist, "other than a playlist"},
		{single, answer(200, variantEntry(720, "list")), reasonPlaylist, "further playlists"},
		{single, onSegments(answer(404, "")), reasonSegments, "segments: not found"},
		{single, onSegments(answer(401, "")), reasonSegments, "status 401"},
		{single, onSegments(answer(200, "")), reasonSegments, "empty"},
		{single, onSegments(hang), reasonSegments, "in time"},
		{single, onSegments(answer(200, string(numberedFrames(0, 9))+strings.Repeat("video", 99))), reasonFormat, "a segment"},
		{separate, answer(404, ""), reasonAudio, "audio playlist: not found"},
		{strings.ReplaceAll(separate, "good", "slow"), answer(404, ""), reasonAudio, "audio playlist: not found"},
		{separate, freeze(""), reasonAudio, "no new segments"},
		{separate, onSegments(answer(503, "")), reasonAudio, "audio segments"},
		{audioEntry("bad", "good/list") + single, answer(404, ""), reasonPlaylist, "video playlist"},
		{variantEntry(720, "good/list?t={$token}"), nil, reasonVariables, `"token"`},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := faultySource(t, tc.master, tc.fault, 0, 1000)
			for range 3 {
				r := new(recorder)
				err := s.Run(t.Context(), r)
				if jobs.Reason(err) != tc.reason || !strings.Contains(err.Error(), tc.text) || r.frames != nil {
					t.Errorf("got %q (%v) after %d frames, want %q (%s)", jobs.Reason(err), err, len(r.frames), tc.reason, tc.text)
				}
			}
		})
	}
}

func TestExpiredEntryToken(t *testing.T) {
	for _, status := range []int{401, 403, 410} {
		for outageEnd, wantGaps := range map[int]int{21: 0, 45: 1} {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				record(t, newSource(t, "/master", func(w http.ResponseWriter, r *http.Request) {
					switch n := newestSegment(start); {
					case r.URL.Path == "/master" && n > 15:
						w.WriteHeader(status)
					case r.URL.Path == "/master":
						fmt.Fprint(w, variantEntry(720, "session/list"))
					case n >= 20 && n < outageEnd:
						w.WriteHeader(http.StatusServiceUnavailable)
					default:
						liveOrigin{newest: n}.ServeHTTP(w, r)
					}
				}), 100*time.Second).check(t, wantGaps, wantGaps)
			})
		}
	}
}

// The session changes every ten segments, until access is withdrawn altogether.
func TestExpiredSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, r := time.Now(), new(recorder)
		err := newSource(t, "/master", func(w http.ResponseWriter, r *http.Request) {
			n := newestSegment(start)
			switch session := fmt.Sprint("/session", n/10); {
			case n < 45 && r.URL.Path == "/master":
				fmt.Fprint(w, variantEntry(720, session+"/list"))
			case n < 45 && path.Dir(r.URL.Path) == session:
				liveOrigin{newest: n}.ServeHTTP(w, r)
			default:
				w.WriteHeader(http.StatusForbidden)
			}
		}).Run(t.Context(), r)
		r.check(t, 0, 0)
		if n := newestSegment(start); err != errForbidden || n != 45 {
			t.Errorf("got %v at segment %d, want errForbidden at 45", err, n)
		}
	})
}

func TestLoadBalancer(t *testing.T) {
	for _, turns := range []string{"ab", "ba", "aabb", "abbb", "aaabbabbbab"} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			var requests atomic.Int32
			runFor(t, newSource(t, "/list", func(w http.ResponseWriter, r *http.Request) {
				server := r.URL.Path[1]
				if r.URL.Path == "/list" {
					server = turns[int(requests.Add(1))%len(turns)]
				}
				liveOrigin{newest: newestSegment(start), started: -1000 * int(server-'a'), prefix: string(server) + "/"}.ServeHTTP(w, r)
			}), time.Minute).check(t, 0, 0)
		})
	}
}

func TestVariables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		runFor(t, newSource(t, "/master", func(w http.ResponseWriter, r *http.Request) {
			o := liveOrigin{newest: newestSegment(start), prefix: "{$token}/{$key}/"}
			switch {
			case r.URL.Path == "/master":
				fmt.Fprint(w, "#EXT-X-DEFINE:QUERYPARAM=\"token\"\n#EXT-X-DEFINE:NAME=\"dir\",VALUE=\"hd\"\n", variantEntry(720, "{$dir}/list?key=a+%62"))
			case r.URL.Path == "/hd/list":
				list := httptest.NewRecorder()
				o.ServeHTTP(list, r)
				fmt.Fprint(w, strings.Replace(list.Body.String(), "\n", "\n#EXT-X-DEFINE:IMPORT=\"token\"\n#EXT-X-DEFINE:QUERYPARAM=\"key\"\n", 1))
			case path.Dir(r.URL.Path) == "/hd/secret/a+b":
				o.ServeHTTP(w, r)
			default:
				t.Errorf("got a request for %s", r.URL)
			}
		}), 20*time.Second).check(t, 0, 0)
	})
}
