package rest

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/api"
	"shoal/internal/testkit/assert"
)

// testForms checks the limits on multipart bodies.
func testForms(t *testing.T, s *fixture) {
	v := s.createStream("alice")
	send := func(body *bytes.Buffer, kind option) response {
		return s.do("alice", "PUT", "/api/v1/videos/"+v.UUID, body, kind)
	}
	many := make([][2]string, api.MaxParts+1)
	for i := range many {
		many[i] = [2]string{"more", "x"}
	}
	body, kind := form(t, many, nil)
	send(body, kind).wantProblem(http.StatusBadRequest, "")
	body, kind = form(t, [][2]string{{"a", strings.Repeat("x", api.MaxTextBytes/2)}, {"b", strings.Repeat("x", api.MaxTextBytes/2+1)}}, nil)
	send(body, kind).wantProblem(http.StatusRequestEntityTooLarge, "")
	body, kind = form(t, [][2]string{{"name", "Another"}}, map[string][]byte{"unknownfile": make([]byte, 1<<20)})
	send(body, kind).want(204)
	body, kind = form(t, [][2]string{{"name", "Another"}}, nil)
	body.Truncate(body.Len() - 10)
	send(body, kind).wantProblem(http.StatusBadRequest, "")
}

// TestImageSlots checks that an upload waits when the image slots are full, and is then asked to
// retry.
func TestImageSlots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(fsmtest.Epoch)) // where the state's clock begins
		s := newFixture(t)
		v := s.createStream("alice")
		put := func() response {
			return s.do("alice", "PUT", "/api/v1/shoal/videos/"+v.UUID+"/poster", bytes.NewReader(smallJPEG(t)), header("Content-Type", api.TypeJPEG))
		}
		for what, users := range map[string][]int64{
			"all slots":       {1001, 1002},
			"the user's slot": {s.users["alice"].ID},
		} {
			var done []func()
			for _, user := range users {
				d, err := s.api.server.Images.Acquire(t.Context(), user)
				assert.NoError(t, err)
				done = append(done, d)
			}
			if a := put(); a.wantProblem(http.StatusServiceUnavailable, "server_busy") == nil || a.Header().Get("Retry-After") == "" {
				t.Errorf("%s: headers %v", what, a.Header())
			}
			go func() {
				time.Sleep(time.Second)
				for _, d := range done {
					d()
				}
			}()
			put().want(200)
		}
		put().want(200) // the slots were released
	})
}

// deadlineRecorder is a ResponseWriter that records read deadlines.
type deadlineRecorder struct {
	*httptest.ResponseRecorder
	set []time.Duration // relative to when each was set
}

func (d *deadlineRecorder) SetReadDeadline(at time.Time) error {
	if at.IsZero() {
		d.set = append(d.set, 0)
	} else {
		d.set = append(d.set, time.Until(at))
	}
	return nil
}

// stalledBody blocks until the connection's read deadline.
type stalledBody struct{ d *deadlineRecorder }

func (s stalledBody) Read([]byte) (int, error) {
	if len(s.d.set) != 1 {
		return 0, io.ErrNoProgress
	}
	time.Sleep(s.d.set[0])
	return 0, os.ErrDeadlineExceeded
}

// TestSlowImageUpload checks that a slow body cannot keep its slot.
func TestSlowImageUpload(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(fsmtest.Epoch))
		s := newFixture(t)
		v := s.createStream("alice")
		put := func(w http.ResponseWriter, body io.Reader, kind string) {
			r := httptest.NewRequestWithContext(t.Context(), "PUT", "/api/v1/videos/"+v.UUID, body)
			r.Host, r.RemoteAddr = s.host, s.from
			r.Header.Set("Authorization", "Bearer "+s.token("alice"))
			r.Header.Set("Content-Type", kind)
			s.api.ServeHTTP(w, r)
		}
		slow := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
		put(slow, stalledBody{slow}, api.TypeMultipart+"; boundary=b")
		if slow.Code != http.StatusRequestTimeout || !slices.Equal(slow.set, []time.Duration{api.ImageTimeout}) {
			t.Errorf("status %d, read deadlines %v", slow.Code, slow.set)
		}
		// A user holds at most one slot, so this succeeds only if the slow body released its own.
		good := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
		body, kind := form(t, nil, map[string][]byte{"previewfile": smallJPEG(t)})
		r := http.Request{Header: http.Header{}}
		kind(&r)
		put(good, body, r.Header.Get("Content-Type"))
		if good.Code != http.StatusNoContent || !slices.Equal(good.set, []time.Duration{api.ImageTimeout, 0}) {
			t.Errorf("status %d, read deadlines %v", good.Code, good.set)
		}
		text := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
		put(text, strings.NewReader(`{"name":"Another"}`), api.TypeJSON)
		if text.Code != http.StatusNoContent || len(text.set) != 0 {
			t.Errorf("without images: status %d, read deadlines %v", text.Code, text.set)
		}
	})
}

// testAnonymousBodies checks the size limit for unauthenticated requests.
func testAnonymousBodies(t *testing.T, s *fixture) {
	v := s.createStream("alice")
	path := "/api/v1/videos/" + v.UUID
	filler := strings.Repeat("x", api.MaxAnonymousTextBytes)
	multi, kind := form(t, [][2]string{{"currentTime", "1"}, {"viewEvent", filler}}, nil)
	for _, tc := range []struct {
		body string
		kind option
	}{
		{`{"currentTime":1,"other":"` + filler + `"}`, header("Content-Type", api.TypeJSON)},
		{"currentTime=1&other=" + filler, header("Content-Type", api.TypeForm)},
		{multi.String(), kind},
	} {
		s.do("", "POST", path+"/views", strings.NewReader(tc.body), tc.kind).wantProblem(http.StatusRequestEntityTooLarge, "")
		// Authenticated users may send more when editing their own content.
		s.do("alice", "PUT", path, strings.NewReader(tc.body), tc.kind).want(204)
	}
	few := `{"currentTime":1,"other":[` + strings.Repeat(`{"a":0},`, 6000) + `0]}`
	s.do("", "POST", path+"/views", strings.NewReader(few), header("Content-Type", api.TypeJSON)).wantProblem(http.StatusBadRequest, "")
}
