package remote

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/live/jobs"
)

func TestCleanTitle(t *testing.T) {
	for raw, want := range map[string]string{
		`The Lamps - text="Night Bus" song_spot="M" MediaBaseId="1"`:     "The Lamps - Night Bus",
		`title="Bus (12" Mix)",artist="Lamps",url="spot=\"M\" id=\"1\""`: `Lamps - Bus (12" Mix)`,
		`Lamps - Bus length="00:03:10" id="1"`:                           "Lamps - Bus",
		` - text="" song_spot="T"`:                                       "",
		`Lamps - E="mc2"`:                                                `Lamps - E="mc2"`,
		"Salt &amp; Sand - It&apos;s Late":                               "Salt & Sand - It's Late",
		"Zesp\xf3&#322; - It&amp;#x27;s":                                 "Zespół - It's",
		"Rock&reggae - R&B; <b>":                                         "Rock&reggae - R&B; <b>",
		"BjÃ¶rn - CafÃ©":                                                 "Björn - Café",
		"\xc4\xee\xf0\xee\xe3\xe0 \xe4\xee\xec\xee\xe9":                  "Дорога домой",
		"Zesp\xf3\xb3 \xa3\xb9ka":                                        "Zespół Łąka",
		"\xb1\xb1\xbe\xa9\xd6\xae\xd2\xb9":                               "", // GBK
	} {
		if got := cleanTitle(raw); got != want {
			t.Errorf("%q: got %q, want %q", raw, got, want)
		}
	}
}

func TestRadioRefusals(t *testing.T) {
	for reply, want := range map[string]string{
		"ICY 401 Service Unavailable":                     "",
		"ICY 401 Unauthorized\r\nWWW-Authenticate: Basic": reasonDenied,
		"ICY 400 Server Full":                             reasonFull,
		"HTTP/1.0 403 Forbidden\r\nServer: Icecast 2.4.4": reasonFull,
		"HTTP/1.0 403 Forbidden":                          reasonForbidden,
	} {
		synctest.Test(t, func(t *testing.T) {
			err := newSource(t, "/live", func(w http.ResponseWriter, _ *http.Request) {
				c, _, _ := http.NewResponseController(w).Hijack()
				defer c.Close()
				fmt.Fprint(c, reply, "\r\n\r\n")
			}).Run(t.Context(), nil)
			if jobs.Reason(err) != want || want == "" && err != ErrOffline {
				t.Errorf("%q: got %q (%v), want %q", reply, jobs.Reason(err), err, want)
			}
		})
	}
}

func TestFullRadioKeepsBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		runFor(t, newSource(t, "/live", func(w http.ResponseWriter, _ *http.Request) {
			if age := time.Since(start); age > time.Second && age < 12*time.Second {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			shoutcast(w, start)
		}), 30*time.Second).check(t, 0, 0)
	})
}

func TestEndDeliversDownloadedMedia(t *testing.T) {
	for cause, wantsRest := range map[error]bool{broadcast.ErrExpelled: true, context.Canceled: false} {
		synctest.Test(t, func(t *testing.T) {
			const duration = 15 * time.Second
			ctx, stop := context.WithCancelCause(t.Context())
			time.AfterFunc(duration, func() { stop(cause) })
			start, r := time.Now(), new(recorder)
			_ = newSource(t, "/live.m3u8", func(w http.ResponseWriter, request *http.Request) {
				liveOrigin{newest: newestSegment(start)}.ServeHTTP(w, request)
			}).Run(ctx, r)
			if r.skips(t) > 0 || time.Since(start) > duration {
				t.Errorf("%v: frames are missing, or Run took %v", cause, time.Since(start))
			}
			atEnd := 0
			for _, frame := range r.frames {
				if frame.Arrival.Sub(start) == duration {
					atEnd++
				}
			}
			if hasRest := atEnd >= 2*segmentFrames; hasRest != wantsRest {
				t.Errorf("%v: %d frames were delivered at the end", cause, atEnd)
			}
		})
	}
}

func TestNominalLength(t *testing.T) {
	serve := func(pause time.Duration) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "audio/aac")
			w.Header().Set("Content-Length", "1073741824")
			for n := 0; http.NewResponseController(w).Flush() == nil; n += 8 {
				_, _ = w.Write(numberedFrames(n, 8))
				time.Sleep(pause)
			}
		}
	}
	synctest.Test(t, func(t *testing.T) {
		runFor(t, newSource(t, "/live", serve(8*frameDuration)), time.Minute).check(t, 0, 0)
		if err := newSource(t, "/file", serve(0)).Run(t.Context(), nil); err != errRecording {
			t.Errorf("a large file: got %v, want errRecording", err)
		}
	})
}
