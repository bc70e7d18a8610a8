package hallcheck

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

const author = 1

var discard = slog.New(slog.DiscardHandler)

// hall is a Service with an open check.
type hall struct {
	*Service
	t              *testing.T
	url            string
	onAir, outside atomic.Bool
}

// newHall returns a hall whose measurements last until something stops them.
func newHall(t *testing.T) *hall {
	h := &hall{t: t}
	h.Service = New(Options{
		Broadcasts: h.broadcasts, IsOutside: func(netip.Addr) bool { return h.outside.Load() }, Budget: newBoard(t).boot(), Log: discard,
	})
	h.timing.alone = time.Hour
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	var running sync.WaitGroup
	running.Go(func() { _ = h.Run(t.Context()) })
	t.Cleanup(running.Wait)
	h.open(author)
	h.url = "ws" + strings.TrimPrefix(server.URL, "http") + "?spot=Back&key=" + h.status(author, 1e6).Key
	return h
}

func (h *hall) broadcasts() []string {
	if h.onAir.Load() {
		return []string{"Concert"}
	}
	return nil
}

// dial connects a phone, and returns the error with which its first message fails.
func (h *hall) dial(url string) (*websocket.Conn, error) {
	conn, _, err := websocket.DefaultDialer.Dial(url, nil)
	assert.NoError(h.t, err)
	h.t.Cleanup(func() { _ = conn.Close() })
	_, _, err = conn.ReadMessage()
	return conn, err
}

func (h *hall) expectRefusal(url string, code int) {
	h.t.Helper()
	if _, err := h.dial(url); !websocket.IsCloseError(err, code) {
		h.t.Errorf("got %v, want the close code %d", err, code)
	}
}

func (h *hall) startWithPhone() *websocket.Conn {
	conn, err := h.dial(h.url)
	assert.NoError(h.t, errors.Join(err, h.start(nil)))
	return conn
}

func (h *hall) awaitFailure(want Failure) {
	h.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for h.status(author, 1e6).Phase != Waiting && time.Now().Before(deadline) {
		time.Sleep(10 * time.Millisecond)
	}
	if got := h.status(author, 1e6).Failure; got == nil || *got != want {
		h.t.Errorf("got the failure %#v, want %#v", got, want)
	}
}

func TestRefusals(t *testing.T) {
	h := newHall(t)
	if err := h.start(nil); err != errNotReady {
		t.Errorf("start without phones: %v", err)
	}
	h.expectRefusal(h.url+"x", closeEnded)
	for range maxPhones {
		_, err := h.dial(h.url)
		assert.NoError(t, err)
	}
	h.expectRefusal(h.url, closeFull)
	h.open(author)
	h.expectRefusal(h.url, closeEnded)
	h.outside.Store(true)
	h.expectRefusal(h.url, closeOutside)
}

func TestUnnamedPhonesGetNumbers(t *testing.T) {
	h := newHall(t)
	for _, name := range []string{"", "%20"} {
		_, err := h.dial(strings.Replace(h.url, "Back", name, 1))
		assert.NoError(t, err)
	}
	if spots := h.status(author, 1e6).Spots; spots[0].Name != "#1" || spots[1].Name != "#2" {
		t.Errorf("got %+v", spots)
	}
}

func TestUnconnectedPhones(t *testing.T) {
	h := newHall(t)
	const browser = "Go-http-client/1.1"
	report := func(url string, want int) {
		t.Helper()
		r := httptest.NewRequest(http.MethodPost, url, nil)
		r.Header.Set("User-Agent", browser)
		w := httptest.NewRecorder()
		h.ServeUnconnected(w, r)
		if w.Code != want {
			t.Errorf("got the status %d, want %d", w.Code, want)
		}
	}
	expect := func(want ...UnconnectedPhone) {
		t.Helper()
		if got := h.status(author, 1e6).Unconnected; !slices.Equal(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	report(h.url+"x", http.StatusGone)
	expect()
	report(h.url, http.StatusNoContent)
	report(h.url, http.StatusNoContent)
	expect(UnconnectedPhone{Name: "Back", Browser: browser})
	_, err := h.dial(h.url)
	assert.NoError(t, err)
	expect(UnconnectedPhone{Name: "Back", Browser: browser, Recovered: true})

	for i := range 2 * maxPhones {
		report(strings.Replace(h.url, "Back", fmt.Sprint(i), 1), http.StatusNoContent)
	}
	if got := len(h.status(author, 1e6).Unconnected); got != maxPhones {
		t.Errorf("%d phones are listed, want %d", got, maxPhones)
	}
	h.outside.Store(true)
	report(h.url, http.StatusForbidden)
}

func TestIsOnServer(t *testing.T) {
	for _, tt := range []struct {
		origin, client string
		want           bool
	}{
		{"http://127.0.0.1:8080", "127.0.0.1", true},
		{"http://localhost:8080", "[::1]", true},
		{"http://192.168.0.10", "192.168.0.10", true},
		{"http://192.168.0.10", "192.168.0.23", false},
		{"http://192.168.0.10", "127.0.0.1", false}, // a phone behind a proxy
		{"https://live.example.org", "127.0.0.1", false},
		{"", "127.0.0.1", false},
	} {
		r := &http.Request{Header: http.Header{"Origin": {tt.origin}}, RemoteAddr: tt.client + ":50000"}
		if got := isOnServer(r); got != tt.want {
			t.Errorf("%q from %s: got %t", tt.origin, tt.client, got)
		}
	}
}

func TestSilentPhoneFailsDownload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(phone)
		time.AfterFunc(2*time.Second, func() { p.received.Store(minLeadBytes) })
		if rate, err := New(Options{}).download(t.Context(), defaultTiming.together, p); err == nil {
			t.Errorf("measured %d bit/s", rate)
		}
	})
}

func TestBroadcastStopsMeasurement(t *testing.T) {
	h := newHall(t)
	h.startWithPhone()
	h.expectRefusal(h.url, closeMeasuring)
	h.onAir.Store(true)
	h.awaitFailure(Failure{Reason: "on_air"})
	if err := h.start(nil); err != errOnAir {
		t.Errorf("start during a broadcast: %v", err)
	}
}

func TestPhoneCannotClaimMoreThanItGot(t *testing.T) {
	h := newHall(t)
	assert.NoError(t, h.startWithPhone().WriteJSON(phoneReport{Received: 1 << 30}))
	h.awaitFailure(Failure{Reason: "phone_lost", Spot: "Back"})
}

func TestEndedLinkDisconnects(t *testing.T) {
	h := newHall(t)
	conn := h.startWithPhone()
	h.close()
	var err error
	for err == nil {
		_, _, err = conn.ReadMessage()
	}
	if !websocket.IsCloseError(err, closeEnded) {
		t.Error(err)
	}
}

func TestOnlyAuthorRenewsLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Broadcasts: func() []string { return nil }})
		s.open(author)
		for _, user := range []int64{author, author + 1} {
			time.Sleep(leaseTime - time.Second)
			if s.status(user, 1e6).Key == "" {
				t.Fatal("the link ended early")
			}
		}
		time.Sleep(2 * time.Second)
		if status := s.status(author, 1e6); status.Key != "" || status.Phase != Closed {
			t.Errorf("after the lease: %+v", status)
		}
	})
}

// TestDownloadRate gives phones links of fixed speeds, in bit/s.
func TestDownloadRate(t *testing.T) {
	for want, speeds := range map[int64][]int64{50e6: {50e6}, 8e6: {80e6, 8e6}, maxPhoneRate: {10e9}} {
		synctest.Test(t, func(t *testing.T) {
			var links sync.WaitGroup
			defer links.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var phones []*phone
			for _, speed := range speeds {
				p := new(phone)
				phones = append(phones, p)
				links.Go(func() {
					for ctx.Err() == nil {
						allowed := p.allowed.Load()
						time.Sleep(time.Second / 20)
						p.received.Store(min(allowed, p.received.Load()+speed/8/20))
					}
				})
			}
			got, err := New(Options{}).download(ctx, defaultTiming.alone, phones...)
			if err != nil || got < want*95/100 || got > want*105/100 {
				t.Errorf("%v: got %d, %v; want %d", speeds, got, err, want)
			}
		})
	}
}

func TestTranscodingCounts(t *testing.T) {
	testenv.Program(t, "ffmpeg", "-c:v", "libx264")
	box := sandbox.New(discard)
	usage, err := CPU{Sandbox: box, Encoders: ffmpeg.NewEncoders(box, discard)}.usageWithTranscoding(t.Context(), []int64{361})
	if err != nil || usage.CPU < 50*time.Millisecond {
		t.Errorf("used %v of CPU: %v", usage.CPU, err)
	}
}
