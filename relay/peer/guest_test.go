package peer

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/relay"
)

type guestGate struct {
	private, withheld atomic.Bool
	first             atomic.Uint64
}

func (g *guestGate) Admit(media.LiveID, string) relay.Verdict {
	if g.private.Load() {
		return relay.Forbidden
	}
	return relay.Open
}

func (g *guestGate) AdmitEpoch(_ media.LiveID, e media.Epoch, _ bool) bool {
	return e != one || !g.withheld.Load()
}

func (g *guestGate) FirstSegment(media.LiveID) (uint64, uint64) { return g.first.Load(), 0 }

func encodeFrame(kind byte, add func([]byte) []byte) []byte {
	var b bytes.Buffer
	w := newWriter(&b)
	_ = w.frame(kind, add, nil)
	_ = w.Flush()
	return b.Bytes()
}

var (
	followFrame = encodeFrame(liveFrame, (&streamRequest{live: id, path: []string{"guest"}}).append)
	resumeFrame = encodeFrame(liveFrame, (&streamRequest{live: id, path: []string{"guest"}, from: &cursor{Epoch: one}}).append)
	fetchFrame  = encodeFrame(partsFrame, (&partsRequest{live: id, rendition: media.Main, epoch: one, segment: 1, parts: []uint32{0}}).append)
)

// visit sends a guest's bytes, and returns the kinds of the node's frames and why it rejected the
// guest. It must run in a bubble. meanwhile is called once the node has answered.
func visit(n *node, gate relay.Gate, sent []byte, meanwhile func()) (kinds, rejection string) {
	client, server := net.Pipe()
	var rejected atomic.Value
	go n.ServeGuest("guest", server, gate, func(err error) { rejected.Store(err.Error()) })
	go func() { _, _ = client.Write(sent) }()
	go func() { time.Sleep(10 * time.Millisecond); meanwhile() }()
	_ = client.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	answer, _ := io.ReadAll(client)
	_ = client.Close()
	time.Sleep(time.Second)
	for r := bufio.NewReader(bytes.NewReader(answer)); ; {
		kind, _, err := readFrame(r)
		if err != nil {
			rejection, _ = rejected.Load().(string)
			return kinds, rejection
		}
		if kind != heartbeatFrame {
			kinds += string(kind)
		}
	}
}

func TestGuestGetsOnlyPublicMedia(t *testing.T) {
	private := func(g *guestGate) { g.private.Store(true) }
	withheld := func(g *guestGate) { g.withheld.Store(true) }
	rolledOver := func(g *guestGate) { g.first.Store(2) }
	for name, tc := range map[string]struct {
		request        []byte
		before, during func(*guestGate)
		want           string // a prefix if it ends with a chunk
	}{
		"public":                {followFrame, nil, nil, "RSC"},
		"private":               {followFrame, private, nil, "N"},
		"withheld":              {followFrame, withheld, nil, "N"},
		"made private":          {followFrame, nil, private, "RS"},
		"withheld later":        {followFrame, nil, withheld, "RS"},
		"resume":                {resumeFrame, nil, nil, "RC"},
		"resume in a replay":    {resumeFrame, rolledOver, nil, "RSC"},
		"public part":           {fetchFrame, nil, nil, "PC"},
		"private part":          {fetchFrame, private, nil, "N"},
		"withheld part":         {fetchFrame, withheld, nil, "N"},
		"part of a past replay": {fetchFrame, rolledOver, nil, "N"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, gate := newTestCluster(t), &guestGate{}
			defer w.close()
			a := w.node("a", "")
			w.own("a")
			f := a.begin(t, one)
			f.frames(60)
			if tc.before != nil {
				tc.before(gate)
			}
			got, rejection := visit(a, gate, tc.request, func() {
				if tc.during != nil {
					tc.during(gate)
				}
				f.frames(5)
			})
			if got != tc.want && !(strings.HasSuffix(tc.want, "C") && strings.HasPrefix(got, tc.want)) || rejection != "" {
				t.Errorf("%s: got frames %q and rejection %q, want %q", name, got, rejection, tc.want)
			}
		})
	}
}

// A window can span two epochs, of which only the first is withheld.
func TestGuestCannotFetchAnEarlierBroadcast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, gate := newTestCluster(t), &guestGate{}
		defer w.close()
		a := w.node("a", "")
		w.own("a")
		a.begin(t, one).frames(60)
		a.begin(t, two).frames(60)
		for _, want := range []string{"P", "N"} {
			if got, _ := visit(a, gate, fetchFrame, func() {}); !strings.HasPrefix(got, want) {
				t.Errorf("withheld = %t: got frames %q, want %q", gate.withheld.Load(), got, want)
			}
			gate.withheld.Store(true)
		}
	})
}

func TestGuestIsRejectedWithAReason(t *testing.T) {
	for sent, want := range map[string]string{
		"\x00\x70\x00\x00C":                           "invalid size",
		"\x00\x00\x00\x01Z":                           "unexpected frame",
		"\x00\x00\x00\x02Q\x01":                       "malformed request",
		"\x00\x00\x00\x02F\x01":                       "malformed parts request",
		"\x00\x00\x00\x01V":                           "malformed rendition request",
		string(followFrame) + "\x00\x00\x00\x01A":     "malformed count",
		string(followFrame) + "\x00\x70\x00\x00S":     "invalid size",
		string(followFrame) + "\x00\x00\x00\x02C\x00": "unexpected frame",
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestCluster(t)
			defer w.close()
			a := w.node("a", "")
			w.own("a")
			a.begin(t, one).frames(10)
			if _, got := visit(a, &guestGate{}, []byte(sent), func() {}); !strings.Contains(got, want) {
				t.Errorf("%q: got %q, want %q", sent, got, want)
			}
		})
	}
}

func FuzzServeGuest(f *testing.F) {
	f.Add(followFrame)
	f.Add(resumeFrame)
	f.Add(fetchFrame)
	f.Fuzz(func(t *testing.T, sent []byte) {
		synctest.Test(t, func(t *testing.T) {
			w, gate := newTestCluster(t), &guestGate{}
			defer w.close()
			a := w.node("a", "")
			w.own("a")
			a.begin(t, one).frames(10)
			visit(a, gate, sent, func() {})
			gate.private.Store(true)
			if got, _ := visit(a, gate, sent, func() {}); got != "" && got != "N" {
				t.Errorf("a private stream's guest got frames %q", got)
			}
		})
	})
}
