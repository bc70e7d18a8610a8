//shoal:test norace

package scheduler

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/relay/mesh/wire"
)

var kindNames = []string{wire.Data: "data", wire.Ack: "ack", wire.Pull: "pull", wire.Miss: "miss"}

// recorder logs a Scheduler's actions in the notation of scheduler.txt.
type recorder struct {
	t   *testing.T
	log []string
}

func recorded(t *testing.T) (*Scheduler, *recorder) {
	r := &recorder{t: t}
	s := New(r)
	s.AllowUpload(true)
	return s, r
}

func (r *recorder) add(words ...any) {
	r.log = append(r.log, strings.TrimSpace(fmt.Sprintln(words...)))
}

func (r *recorder) take() string {
	defer func() { r.log = nil }()
	return strings.Join(r.log, ", ")
}

func (r *recorder) Connect(id wire.PeerID)    { r.add("connect", id) }
func (r *recorder) Disconnect(id wire.PeerID) { r.add("disconnect", id) }
func (r *recorder) Fetch(p wire.Part)         { r.add("fetch", p.Seq) }

func (r *recorder) Deliver(p wire.Part, data []byte, from wire.PeerID) {
	if wire.Hash(data) != p.Hash {
		r.t.Errorf("part %d was delivered corrupt", p.Seq)
	}
	r.add("deliver", from, p.Seq)
}

func (r *recorder) Send(to wire.PeerID, frame []byte) {
	if f, _ := wire.ParseFrame(frame); f.Index == 0 {
		r.add(kindNames[f.Kind], to, f.Seq)
	}
}

func (r *recorder) Request(q wire.Request) {
	if q.Report != nil {
		r.add("report", q.Report.Slots, q.Report.Received)
	} else {
		r.add("drop", q.Drop.Peer, q.Drop.Reason)
	}
}

func content(seq uint32) []byte {
	data := make([]byte, 20_000)
	for i := range data {
		data[i] = byte((i + int(seq)) % 251)
	}
	return data
}

func apply(t *testing.T, s *Scheduler, input string) {
	words := append(strings.Fields(input), "", "")
	number := func(i int) uint32 {
		n, _ := strconv.Atoi(words[i])
		return uint32(n)
	}
	now, a, b := time.Duration(number(0))*time.Millisecond, number(2), number(3)
	var frames [][]byte
	switch words[1] {
	case "route":
		apply(t, s, fmt.Sprintf("%s routes [%[2]s,%[2]s,%[2]s]", words[0], words[2]))
	case "routes":
		var route wire.Route
		assert.NoError(t, json.Unmarshal([]byte(words[2]), &route))
		s.SetRoute(now, route)
	case "open":
		s.Opened(wire.PeerID(a))
	case "close":
		s.Closed(wire.PeerID(a))
	case "await":
		s.AwaitParents(now)
	case "audio":
		s.ExpectAudio()
	case "metered":
		s.AllowUpload(false)
	case "announce":
		s.Announce(now, wire.Part{Seq: a, Hash: wire.Hash(content(a))})
	case "fetched":
		s.Fetched(now, a, content(a))
	case "misfetched":
		s.Fetched(now, a, content(a+1))
	case "hurry":
		s.Hurry(a)
	case "tick":
		s.Tick(now)
	case "data":
		frames = wire.Split(b, content(b))
	case "corrupt":
		frames = wire.Split(b, content(b+1))
	case "huge":
		frames = wire.Split(b, make([]byte, wire.MaxPartSize))[:1]
	case "ack", "pull", "miss":
		frames = [][]byte{wire.Frame{Kind: wire.Kind(slices.Index(kindNames, words[1])), Seq: b}.Encode()}
	case "flood":
		frames = slices.Repeat([][]byte{wire.Frame{Kind: wire.Pull, Seq: b}.Encode()}, 300)
	case "junk":
		frames = [][]byte{{0}}
	default:
		t.Fatalf("unknown event in %q", input)
	}
	for _, frame := range slices.Backward(frames) {
		s.Receive(now, wire.PeerID(a), frame)
	}
}

func TestVectors(t *testing.T) {
	text, err := os.ReadFile("../testdata/scheduler.txt")
	assert.NoError(t, err)
	for _, scenario := range strings.Split(strings.TrimSpace(string(text)), "\n\n")[1:] {
		lines := strings.Split(scenario, "\n")
		t.Run(lines[0], func(t *testing.T) {
			s, r := recorded(t)
			for _, step := range lines[1:] {
				input, want, _ := strings.Cut(step, " => ")
				apply(t, s, input)
				if got := r.take(); got != want {
					t.Fatalf("%s: got %q, want %q", input, got, want)
				}
			}
		})
	}
}

// TestCorruptedParts flips each of a part's 10,000 bits in turn. Every version comes from a new
// parent, because the first one gets a peer banned, and half arrive before their hash.
//
//shoal:test delivery
func TestCorruptedParts(t *testing.T) {
	s, r := recorded(t)
	good := content(0)[:1250]
	for seq := range uint32(8 * len(good)) {
		liar := wire.PeerID(seq + 2)
		position := wire.Position{Parent: liar, Depth: 1, Children: []wire.PeerID{1}}
		s.SetRoute(0, wire.Route{position, position, position})
		s.Opened(1)
		s.Opened(liar)
		r.take()
		bad := slices.Clone(good)
		bad[seq/8] ^= 1 << (seq % 8)
		steps := [2]func(){
			func() { s.Announce(0, wire.Part{Seq: seq, Hash: wire.Hash(good)}) },
			func() { s.Receive(0, liar, wire.Split(seq, bad)[0]) },
		}
		steps[seq%2]()
		steps[1-seq%2]()
		if got := r.take(); got != fmt.Sprintf("ack %d %d, drop %[1]d corrupt, disconnect %[1]d", liar, seq) {
			t.Fatalf("part %d: %s", seq, got)
		}
	}
	t.Logf("%d corrupted parts offered, none played or forwarded", len(s.banned))
}
