package remote

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

func TestInspect(t *testing.T) {
	running := broadcast.Status{State: broadcast.Running, Session: "s", Node: "b"}
	nextTalk := broadcast.Status{State: broadcast.Running, Session: broadcast.NextSession("s"), Node: "b"}
	withFinding := func(s broadcast.Status, code string, at int64) broadcast.Status {
		s.Vitals.Findings = []vitals.Finding{{Code: code, Since: time.Unix(at, 0)}}
		return s
	}
	serving := func(s broadcast.Status) func(net.Conn) {
		return func(c net.Conn) { New(&scriptedLives{status: s}, Options{Self: "b"}).Serve("a", c) }
	}
	for name, tt := range map[string]struct {
		local broadcast.Status
		peer  func(net.Conn) // nil if it is unreachable
		want  string
	}{
		"healthy":     {running, serving(running), ""},
		"broken":      {running, serving(withFinding(running, vitals.NoAudio, 1)), vitals.NoAudio},
		"next talk":   {running, serving(nextTalk), ""},
		"unreachable": {running, nil, vitals.HealthUnknown},
		"silent":      {running, func(c net.Conn) { _, _ = io.Copy(io.Discard, c) }, vitals.HealthUnknown},
		"older release": {running, func(c net.Conn) {
			_, _ = bufio.NewReader(c).ReadString('\n')
			_, _ = fmt.Fprintln(c, "request not supported by this version of Shoal")
		}, vitals.HealthUnknown},
		"rejected elsewhere": {broadcast.Status{}, serving(withFinding(broadcast.Status{}, vitals.RejectedVideoCodec, 1)), vitals.RejectedVideoCodec},
		"accepted after the rejection": {
			broadcast.Status{State: broadcast.Ended, Session: "s", Since: time.Unix(2, 0)},
			serving(withFinding(broadcast.Status{}, vitals.RejectedVideoCodec, 1)), "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctl := New(&scriptedLives{status: tt.local}, Options{
					Self: "a", Peers: func() []string { return []string{"b"} },
					Open: func(context.Context, string, string) (net.Conn, error) {
						if tt.peer == nil {
							return nil, errors.New("no route")
						}
						near, far := net.Pipe()
						go tt.peer(far)
						return near, nil
					},
				})
				s, _ := ctl.Inspect(t.Context(), stream)
				got := ""
				for _, f := range s.Vitals.Findings {
					got += f.Code
				}
				if got != tt.want {
					t.Errorf("findings %q, want %q", got, tt.want)
				}
			})
		})
	}
}

// movingLives is a stream whose encoder returns from a break's rehearsal after some reads.
type movingLives struct {
	scriptedLives
	readsLeft int
}

func (l *movingLives) Get(id media.LiveID) (broadcast.Status, bool) {
	l.readsLeft--
	isRehearsing := l.readsLeft >= 0
	if isRehearsal := id != stream; isRehearsal == isRehearsing {
		return broadcast.Status{State: broadcast.Running}, true
	}
	return broadcast.Status{State: broadcast.Interrupted}, true
}

func TestEndOfBreakIsNoInterruption(t *testing.T) {
	for reads := range 4 {
		s, _ := New(&movingLives{readsLeft: reads}, Options{Self: "a"}).Inspect(t.Context(), stream)
		if s.State != broadcast.Running && !s.HandsOver {
			t.Errorf("the encoder moved after %d reads, and the stream is interrupted", reads)
		}
	}
	lost := &scriptedLives{status: broadcast.Status{State: broadcast.Interrupted}}
	if s, _ := New(lost, Options{Self: "a"}).Inspect(t.Context(), stream); s.HandsOver {
		t.Error("a stream without an encoder is handing over")
	}
}
