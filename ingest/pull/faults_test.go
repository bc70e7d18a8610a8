package pull

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/conn"

	"shoal/internal/live/jobs"
	"shoal/internal/testkit/assert"
)

// pipeDialer connects to a camera in memory, so that tests can use synctest's clock.
type pipeDialer func(camera net.Conn)

func (serve pipeDialer) DialContext(context.Context, string, string) (net.Conn, error) {
	client, camera := net.Pipe()
	go serve(camera)
	return client, nil
}

// stalledConn is a connection to a camera that reads and never answers. Its read deadline never
// passes or, with expire, passes at once. synctest cannot be used, because TLS blocks on a mutex.
type stalledConn struct {
	net.Conn
	expire bool
	wrote  func()
}

func (c stalledConn) DialContext(context.Context, string, string) (net.Conn, error) { return c, nil }

func (c stalledConn) Write(p []byte) (int, error) { c.wrote(); return len(p), nil }

func (c stalledConn) SetReadDeadline(deadline time.Time) error {
	if c.expire && !deadline.IsZero() {
		return c.Conn.SetReadDeadline(time.Now())
	}
	return nil
}

func TestStalledTLSHandshake(t *testing.T) {
	setting := Setting{URL: "rtsps://camera.test/a"}
	pipe, _ := net.Pipe()
	if _, err := connect(t.Context(), stalledConn{pipe, true, func() {}}, setting); jobs.Reason(userError(err)) != "unreachable" {
		t.Errorf("got %v, want a timeout", userError(err))
	}
	pipe, _ = net.Pipe()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if _, err := connect(ctx, stalledConn{pipe, false, cancel}, setting); err == nil {
		t.Error("a canceled attempt succeeded")
	}
}

// playFrom starts to play from a camera whose responses pass through edit.
func playFrom(t *testing.T, edit func(*base.Request, *base.Response)) *camera {
	t.Helper()
	c, err := connect(t.Context(), pipeDialer(func(c net.Conn) {
		for rtsp := conn.NewConn(c); ; {
			request, err := rtsp.ReadRequest()
			if err != nil {
				return
			}
			response := &base.Response{StatusCode: base.StatusOK, Header: base.Header{
				"CSeq": request.Header["CSeq"], "Transport": {"RTP/AVP/TCP;unicast;interleaved=0-1"},
			}}
			if request.Method == base.Describe {
				response.Header["Content-Type"], response.Body = base.HeaderValue{"application/sdp"}, []byte(testSDP)
			}
			edit(request, response)
			_ = rtsp.WriteResponse(response)
		}
	}), Setting{URL: "rtsp://camera.test/a"})
	assert.NoError(t, err)
	t.Cleanup(c.close)
	if _, err = c.Setup(c.description.BaseURL, c.description.Medias[0], 0, 0); err == nil {
		_, err = c.Play(nil)
	}
	assert.NoError(t, err)
	return c
}

func TestCameraWithoutOptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var options atomic.Int32
		playFrom(t, func(request *base.Request, response *base.Response) {
			if request.Method == base.Options {
				options.Add(1)
				response.StatusCode = base.StatusNotFound
			}
		})
		if n := options.Load(); n != 1 {
			t.Errorf("got %d OPTIONS requests, want 1", n)
		}
	})
}

func TestHugeSessionTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		playFrom(t, func(request *base.Request, response *base.Response) {
			response.Header["Session"] = base.HeaderValue{"abc;timeout=2147483647"}
			if requests.Add(1) > 10 {
				time.Sleep(time.Millisecond) // lets the clock advance during a flood
			}
		})
		before := requests.Load()
		time.Sleep(time.Second)
		if n := requests.Load() - before; n > 0 {
			t.Errorf("got %d keep-alives in the first second", n)
		}
	})
}
