package replica

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/network/forward"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// cluster is a group of in-process nodes that share one state, since Raft is not under test.
type cluster struct {
	t       testing.TB
	state   *fsmtest.State
	catalog *catalog.Catalog
	nodes   map[string]*node
	now     time.Time
	deleted deletedLanguages

	upgrading atomic.Bool // a node may still return to release 0.6.0

	mu       sync.Mutex
	members  []Node
	gone     map[string]bool // nodes that cannot be reached
	cut      int64           // bytes after which a stream breaks; 0 for never
	sessions int
	serving  sync.WaitGroup
}

type node struct {
	*Manager
	id      string
	store   *blob.Store
	full    bool
	openErr error
	web     *forward.Server

	fallbackErr error // returned by MusicRecovered
}

func (n *node) ExcludesMusic(context.Context, string) (bool, error) { return false, nil }

func (n *node) MusicRecovered(context.Context, string) error { return n.fallbackErr }

func register(reg *state.Registry) {
	catalog.Register(reg)
	Register(reg)
	RegisterUnexplained(reg)
}

func newCluster(t testing.TB, ids ...string) *cluster {
	t.Helper()
	if t, ok := t.(*testing.T); ok {
		t.Parallel() // the state takes most of the time
	}
	return newClusterOn(t, fsmtest.New(t, register), ids...)
}

func newClusterOn(t testing.TB, db *fsmtest.State, ids ...string) *cluster {
	t.Helper()
	c := &cluster{t: t, state: db, nodes: map[string]*node{}, now: time.Now(), gone: map[string]bool{}, deleted: deletedLanguages{}}
	c.catalog = catalog.New(c.state, c.state)
	t.Cleanup(c.serving.Wait)
	_, err := c.catalog.CreateUser(t.Context(), catalog.NewUser{Name: "root", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(t, err)
	for _, id := range ids {
		c.members = append(c.members, Node{ID: id, Media: true})
		c.open(id, c.folder())
	}
	return c
}

// folder returns a temporary folder in memory, because the tests sync hundreds of times.
func (c *cluster) folder() string {
	dir, err := os.MkdirTemp("/dev/shm", "shoal-copies-")
	if err != nil {
		return c.t.TempDir()
	}
	c.t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			c.t.Error(err)
		}
	})
	return dir
}

// limited is a store whose disk can be full or unreadable.
type limited struct {
	*blob.Store
	of *node
}

func (l limited) Free() (int64, bool) {
	if l.of.full {
		return 0, false
	}
	return l.Store.Free()
}

func (l limited) Open(session string) (*recording.Recording, error) {
	if l.of.openErr != nil {
		return nil, l.of.openErr
	}
	return l.Store.Open(session)
}

// open starts a node on a folder.
func (c *cluster) open(id, data string) *node {
	c.t.Helper()
	log := slog.New(slog.DiscardHandler)
	n := &node{id: id}
	var err error
	n.store, err = blob.OpenWith(data, blob.Config{}, log, prometheus.NewRegistry(), blob.Options{
		Upgraded:          func() bool { return !c.upgrading.Load() },
		IsLanguageDeleted: c.deleted.IsDeleted,
	})
	assert.NoError(c.t, err)
	net := network{c, id}
	proxy, err := forward.New(net.Open, prometheus.NewRegistry())
	assert.NoError(c.t, err)
	n.Manager, err = New(Options{
		Self: id, Config: Config{Copies: 2, Rate: 1 << 30}, Proposer: c.state, State: c.state, Catalog: c.catalog, Store: limited{n.store, n},
		Nodes: c.Nodes, Network: net, Forwarder: proxy, Log: log, Metrics: prometheus.NewRegistry(),
		Fallbacks: n,
		Languages: c.deleted,
	})
	assert.NoError(c.t, err)
	n.now = func() time.Time { return c.now }
	c.nodes[id] = n
	return n
}

// Nodes returns the members.
func (c *cluster) Nodes(context.Context) ([]Node, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.members), nil
}

func (c *cluster) change(id string, f func(*Node)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.members, func(n Node) bool { return n.ID == id })
	f(&c.members[i])
}

// setUnreachable makes a node unreachable, or brings it back.
func (c *cluster) setUnreachable(id string, gone bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gone[id] = gone
}

// breakAfter makes media transfers fail after n bytes.
func (c *cluster) breakAfter(n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut = n
}

// network is the network as a node sees it.
type network struct {
	c    *cluster
	self string
}

func (n network) Alive(id string) bool {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	return id != ArchiveNodeID && !n.c.gone[id] && !n.c.gone[n.self]
}

var errUnreachable = errors.New("the node cannot be reached")

// Open opens a stream to a node.
func (n network) Open(_ context.Context, id, service string) (net.Conn, error) {
	if !n.Alive(id) {
		return nil, errUnreachable
	}
	n.c.mu.Lock()
	to, cut := n.c.nodes[id], n.c.cut
	n.c.mu.Unlock()
	local, remote := net.Pipe()
	if service == forward.Service {
		to.web.Handle(n.self, remote)
		return local, nil
	}
	n.c.serving.Go(func() { to.Handle(n.self, remote) })
	if cut > 0 {
		return &breakingConn{local, cut}, nil
	}
	return local, nil
}

// breakingConn fails after a number of bytes.
type breakingConn struct {
	net.Conn
	left int64
}

func (f *breakingConn) Read(p []byte) (int, error) {
	if f.left <= 0 {
		return 0, net.ErrClosed
	}
	n, err := f.Conn.Read(p[:min(int64(len(p)), f.left)])
	f.left -= int64(n)
	return n, err
}

// round runs one pass on every reachable node and advances the clock.
func (c *cluster) round() {
	c.t.Helper()
	ids := make([]string, 0, len(c.nodes))
	for id := range c.nodes {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	for _, id := range ids {
		c.mu.Lock()
		gone := c.gone[id]
		c.mu.Unlock()
		if gone {
			continue
		}
		for range 100 {
			more, err := c.nodes[id].reconcile(c.t.Context())
			if err != nil {
				c.t.Fatalf("node %s: %v", id, err)
			}
			if !more {
				break
			}
		}
	}
	c.now = c.now.Add(pollInterval)
}

func (c *cluster) rounds(n int) {
	c.t.Helper()
	for range n {
		c.round()
	}
}

// broadcast identifies a test broadcast and its video.
type broadcast struct{ session, video string }

// begin starts a broadcast.
func (c *cluster) begin() broadcast {
	c.t.Helper()
	c.sessions++
	ctx := c.t.Context()
	channel, err := c.catalog.Channel(ctx, "root_channel")
	assert.NoError(c.t, err)
	v, err := c.catalog.CreateLive(ctx, catalog.NewLive{ChannelID: channel.ID, Name: "Live", Key: fmt.Sprintf("key-%d", c.sessions), SaveReplay: true})
	assert.NoError(c.t, err)
	s, err := c.catalog.BeginSession(ctx, catalog.NewSession{
		UUID: fmt.Sprintf("7b1f3a52-9c1d-4e0a-8f5e-%012d", c.sessions), Video: v.UUID, At: c.state.Now(), MaxLives: 99, MaxUser: 99,
	})
	assert.NoError(c.t, err)
	return broadcast{s.UUID, v.UUID}
}

// end ends a broadcast. A length of zero leaves no replay.
func (c *cluster) end(b broadcast, length time.Duration) {
	c.t.Helper()
	e := catalog.EndSession{UUID: b.session, At: c.state.Now()}
	if length > 0 {
		e.Recording = &catalog.Recording{Duration: length, Bytes: 1000, HasVideo: true}
	}
	_, err := c.catalog.EndSession(c.t.Context(), e)
	assert.NoError(c.t, err)
}

// delete deletes a video through a node.
func (c *cluster) delete(at *node, b broadcast) {
	c.t.Helper()
	sessions, err := c.catalog.DeleteVideo(c.t.Context(), b.video)
	if err != nil || !slices.Equal(sessions, []string{b.session}) {
		c.t.Fatal(sessions, err)
	}
	assert.NoError(c.t, errors.Join(at.Remove(b.session), at.RemovePosters(b.video)))
}

// record puts some segments of the clip of an epoch into a node's store.
func (c *cluster) record(n *node, session string, epoch uint64, from, to int) {
	c.t.Helper()
	dir, err := n.store.Begin(session)
	assert.NoError(c.t, err)
	all := clip(c.t, epoch)[from:to]
	w, err := recording.Create(dir, recording.RunOf(media.Main, all[0]), all[0].Init.Data[media.Main])
	assert.NoError(c.t, err)
	for _, s := range all {
		for _, p := range s.Parts {
			w.AddPart(p)
		}
		assert.NoError(c.t, w.EndSegment(s))
	}
	assert.NoError(c.t, errors.Join(w.Close(), n.store.MarkFinished(session)))
}

// segmentsOn returns the numbers of a node's segments, and checks their contents.
func (c *cluster) segmentsOn(n *node, session string) (numbers []uint64) {
	c.t.Helper()
	dir, err := n.store.Recording(session)
	assert.NoError(c.t, err)
	r, err := recording.Open(dir)
	if err != nil {
		return nil
	}
	for _, run := range r.Runs(media.Main) {
		segments, err := r.Segments(run, 0, r.Len(run))
		assert.NoError(c.t, err)
		file, err := os.ReadFile(filepath.Join(dir, run.Name+".mp4"))
		assert.NoError(c.t, err)
		for _, s := range segments {
			want := served(clip(c.t, run.Epoch.N)[s.Number-run.Epoch.N*100])
			if !bytes.Equal(file[s.Offset:s.Offset+s.Size], want) {
				c.t.Errorf("node %s: segment %d is not what was sent", n.id, s.Number)
			}
			numbers = append(numbers, s.Number)
		}
	}
	return numbers
}

// holders returns the nodes that have exactly the given ranges of segments.
func (c *cluster) holders(session string, ranges ...[2]uint64) string {
	c.t.Helper()
	var want []uint64
	for _, r := range ranges {
		for n := r[0]; n < r[1]; n++ {
			want = append(want, n)
		}
	}
	ids := ""
	for _, m := range c.members {
		if slices.Equal(c.segmentsOn(c.nodes[m.ID], session), want) {
			ids += m.ID
		}
	}
	return ids
}

// registeredCopies formats the replicas in the replicated state; "a+" is a complete one.
func (c *cluster) registeredCopies(session string) (text string) {
	c.t.Helper()
	all, err := c.nodes[c.members[0].ID].replicasOf(c.t.Context(), session)
	assert.NoError(c.t, err)
	for _, o := range all {
		text += o.Node
		if o.Complete {
			text += "+"
		}
	}
	return text
}

// length is the number of 2 s segments in a clip. A clip's first number is 100 times its epoch.
const length = 8

// The clip of fallbackEpoch comes from a stream's fallback.
const fallbackEpoch = 23

// In the clip of overlappingEpoch, each segment's last frame reaches into the next segment, as audio does.
const (
	overlappingEpoch = 24
	segmentOverlap   = 400 * time.Millisecond
)

const avcC180 = "0164000dffe1001a6764000dacd941419f9f0110000003001000000303c0f142996001000468efbcb0fdf8f800"

// clips caches the clips by epoch.
var clips sync.Map

// clip returns an epoch's segments, which are the same on every node.
func clip(t testing.TB, epoch uint64) []*media.Segment {
	t.Helper()
	if cached, ok := clips.Load(epoch); ok {
		return cached.([]*media.Segment)
	}
	cached := makeClip(t, epoch)
	clips.Store(epoch, cached)
	return cached
}

func makeClip(t testing.TB, epoch uint64) []*media.Segment {
	t.Helper()
	raw, err := hex.DecodeString(avcC180)
	assert.NoError(t, err)
	h264, err := codec.ParseH264(raw)
	assert.NoError(t, err)
	first := epoch * 100
	init := &media.Init{
		Epoch: media.Epoch{N: epoch}, Segment: first, Discontinuity: true, Date: time.Unix(int64(epoch)*1000, 0).UTC(), Data: map[media.RenditionID][]byte{},
		Tracks: []media.Track{{ID: 1, Codec: h264, Timescale: 90000, Width: h264.Width(), Height: h264.Height(), FrameRate: 25}},
	}
	if epoch == fallbackEpoch {
		init.Reason = media.ReasonFallback
	}
	var buf seekablebuffer.Buffer
	box := fmp4.Init{Tracks: []*fmp4.InitTrack{{ID: 1, TimeScale: 90000, Codec: h264.SampleEntry()}}}
	assert.NoError(t, box.Marshal(&buf))
	init.Data[media.Main] = bytes.Clone(buf.Bytes())
	var all []*media.Segment
	for n := range length {
		key := epoch != longGOPEpoch || n%2 == 0
		s := &media.Segment{
			Number: first + uint64(n), Init: init, Start: time.Duration(n) * 2 * time.Second, Duration: 2 * time.Second,
			Date: init.Date.Add(time.Duration(n) * 2 * time.Second), Discontinuity: n == 0, Independent: key, Complete: true,
		}
		p := &media.Part{Segment: s.Number, Duration: s.Duration, Independent: true}
		for f := range 50 {
			dts := int64(n*50+f) * 3600
			c := &media.Chunk{Track: 1, DTS: dts, Duration: 3600, Timescale: 90000, Independent: key && f == 0, Data: chunk(dts, key && f == 0, byte(epoch))}
			if epoch == overlappingEpoch && f == 49 {
				const defaultDurationOffset = 48 // in the tfhd box
				c.Duration += 90 * segmentOverlap.Milliseconds()
				binary.BigEndian.PutUint32(c.Data[defaultDurationOffset:], uint32(c.Duration))
			}
			p.Chunks = append(p.Chunks, c)
			p.Size += len(c.Data)
		}
		s.Parts, s.Size = []*media.Part{p}, p.Size
		all = append(all, s)
	}
	return all
}

// chunk builds the moof and mdat of a 1 KB frame, as segmenter/cmaf does.
func chunk(dts int64, key bool, fill byte) []byte {
	be := binary.BigEndian
	flags := uint32(0x01010000)
	if key {
		flags = 0x02000000
	}
	put := func(b []byte, v ...uint32) []byte {
		for _, v := range v {
			b = be.AppendUint32(b, v)
		}
		return b
	}
	name := func(b []byte, size uint32, name string) []byte { return append(put(b, size), name...) }
	const frameSize = 1024
	b := name(nil, 104, "moof")
	b = put(name(b, 16, "mfhd"), 0, uint32(dts/3600))
	b = name(b, 80, "traf")
	b = put(name(b, 24, "tfhd"), 0x020000|0x08|0x20, 1, 3600, flags)
	b = be.AppendUint64(put(name(b, 20, "tfdt"), 1<<24), uint64(dts))
	b = put(name(b, 28, "trun"), 1<<24|0x01|0x200|0x800, 1, 112, frameSize, 0)
	b = name(b, 8+frameSize, "mdat")
	return append(b, bytes.Repeat([]byte{fill, byte(dts / 3600)}, frameSize/2)...)
}

func served(s *media.Segment) (b []byte) {
	for _, p := range s.Parts {
		for _, c := range p.Chunks {
			b = append(b, c.Data...)
		}
	}
	return b
}

// addThumbnail gives a broadcast's replay a thumbnail, and returns the replay's UUID.
func (c *cluster) addThumbnail(put interface {
	PutPoster(video string, version int64, size blob.PosterSize, jpeg []byte) error
}, b broadcast,
) (video string, version int64, jpeg []byte) {
	c.t.Helper()
	s, err := c.catalog.Session(c.t.Context(), b.session)
	assert.NoError(c.t, err)
	jpeg, version = append([]byte{0xff, 0xd8, 0xff}, "a picture"...), 3
	for _, size := range thumbnailSizes {
		assert.NoError(c.t, put.PutPoster(s.Replay, version, size, jpeg))
	}
	_, err = c.catalog.UpdateVideo(c.t.Context(), s.Replay, catalog.VideoChange{Poster: &version})
	assert.NoError(c.t, err)
	return s.Replay, version, jpeg
}
