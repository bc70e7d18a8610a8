package rest

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/testkit/assert"
)

// fakeBoard has a clock that the API's sessions follow.
type fakeBoard struct {
	BoardControl
	status  shape.Board
	reboots int
	err     error
}

func (b *fakeBoard) Status(context.Context) shape.Board { return b.status }
func (b *fakeBoard) Reboot(context.Context) error       { b.reboots++; return b.err }

func (b *fakeBoard) SetClock(_ context.Context, t time.Time) error {
	b.status.Time = t
	return b.err
}

func TestBoard(t *testing.T) {
	t.Parallel()
	b := &fakeBoard{status: shape.Board{Time: time.Now(), Disks: []shape.BoardDisk{}, Streams: 1}}
	s := newFixture(t, func(o *Options) { o.Board, o.BoardControl = b, b })
	s.authClock = func() time.Time { return b.status.Time }
	force := map[string]any{"force": true}

	s.do("root", "GET", BoardPath, nil).want(200).wantFields("appliance", true, "version", "1.2.3")
	s.do("root", "POST", BoardPath+"/reboot", map[string]any{}).wantProblem(409, "board_streaming")
	s.do("root", "POST", BoardPath+"/reboot?node=another", force).wantProblem(404, "")
	s.do("root", "POST", BoardPath+"/reboot?node="+s.api.Node.Status().Node, force).want(204)
	if b.reboots != 1 {
		t.Errorf("rebooted %d times, want once", b.reboots)
	}

	for as, want := range map[string]bool{"root": true, "mod": false} {
		if _, got := s.do(as, "GET", "/api/v1/shoal/session", nil).want(200).object()["unsynchronizedTime"]; got != want {
			t.Errorf("%s sees the unsynchronized time: %v, want %v", as, got, want)
		}
	}

	// A jump renews a browser's session only if it would have ended it.
	cookies := s.do("", "POST", "/api/v1/shoal/session", map[string]any{"username": "root", "password": password}).want(200).Result().Cookies()
	browser := func(r *http.Request) {
		r.Header.Set("Sec-Fetch-Site", "same-origin")
		for _, c := range cookies {
			r.AddCookie(c)
		}
	}
	jump := func(d time.Duration) response {
		return s.do("", "PUT", BoardPath+"/clock", map[string]any{"unixMilli": b.status.Time.Add(d).UnixMilli()}, browser)
	}
	if got := jump(time.Hour).want(204).Result().Cookies(); len(got) > 0 {
		t.Errorf("a short jump set %d cookies", len(got))
	}
	renewed := jump(90 * 24 * time.Hour).want(204).Result().Cookies()
	s.do("", "GET", BoardPath, nil, browser).want(401)
	cookies = renewed
	s.do("", "GET", BoardPath, nil, browser).want(200)

	b.err = ErrClockSynchronized
	jump(0).wantProblem(409, "clock_synchronized")
	b.err = errors.New("date: exit status 1")
	jump(0).wantProblem(503, "board_failed")

	o := s.api.Options
	o.BoardControl = nil
	var err error
	s.api, err = New(o)
	assert.NoError(t, err)
	s.do("", "GET", BoardPath, nil, browser).want(200).wantFields("appliance", false)
	jump(0).wantProblem(409, "board_unsupported")
}
