package station

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/ingest"
	"shoal/ingest/fallback"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/tracks"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/register"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

// simulation runs the real Service, player, play log, broadcasts and database in virtual time. It
// leaves out the media: a frame lasts minutes and holds its video's ID, and nothing is recorded.
type simulation struct {
	*testing.T
	db      *fsmtest.State
	catalog *catalog.Catalog
	stream  catalog.Video
	length  func(video int64) time.Duration

	// These belong to the running process.
	*Service
	rollovers *register.Rollovers
	job       *jobs.Job
	powerOff  func()

	mu           sync.Mutex
	session      string // that is being recorded
	sessionStart time.Time
	hasMusic     bool // that recording
	aired        []aired
}

// aired is a track or a presenter, as the broadcast received it.
type aired struct {
	video     int64
	presenter string
	at        time.Time
	length    time.Duration
	cut       bool // by a power cut
}

func (m *simulation) must(_ any, err error) {
	m.Helper()
	assert.NoError(m, err)
}

// disk refuses writes once the power is off.
type disk struct {
	*fsmtest.State
	power context.Context
}

func (d disk) Propose(_ context.Context, c state.Command) (any, error) {
	return d.State.Propose(d.power, c)
}

// noMedia stands in for the segmenter, its sequence numbers and its files.
type noMedia struct{ epoch uint64 }

func (*noMedia) Begin(media.Begin) error              { return nil }
func (*noMedia) Unit(media.Unit) error                { return nil }
func (*noMedia) Close() error                         { return nil }
func (*noMedia) Wake()                                {}
func (*noMedia) Reached(media.LiveID, media.Position) {}

func (n *noMedia) Claim(context.Context, media.LiveID) (media.Epoch, media.Position, error) {
	n.epoch++
	return media.Epoch{N: n.epoch}, media.Position{}, nil
}

type localBroadcasts struct{ lives *broadcast.Lives }

func (b localBroadcasts) Expel(id media.LiveID) { _ = b.lives.Expel(context.Background(), id) }

func (b localBroadcasts) Inspect(_ context.Context, id media.LiveID) (broadcast.Status, bool) {
	return b.lives.Get(id)
}

// unchangedLibrary reads each video and playlist once, to save time. Nobody edits them.
type unchangedLibrary struct {
	*playlists.Playlists
	catalog *catalog.Catalog
	known   sync.Map
}

func readOnce[T any](ctx context.Context, known *sync.Map, ref string, read func(context.Context, string) (T, error)) (T, error) {
	if v, ok := known.Load(ref); ok {
		return v.(T), nil
	}
	v, err := read(ctx, ref)
	known.Store(ref, v)
	return v, err
}

func (l *unchangedLibrary) Get(ctx context.Context, ref string) (playlists.Playlist, error) {
	return readOnce(ctx, &l.known, ref, l.Playlists.Get)
}

func (l *unchangedLibrary) Video(ctx context.Context, ref string) (catalog.Video, error) {
	return readOnce(ctx, &l.known, ref, l.catalog.Video)
}

// boot starts a process, which knows only what the database holds.
func (m *simulation) boot() {
	ctx, cancel := context.WithCancel(context.Background())
	store, log, none := stations.New(disk{m.db, ctx}, m.db), slog.New(slog.DiscardHandler), new(noMedia)
	var lives *broadcast.Lives
	shows := Shows{Store: store, Catalog: m.catalog, Now: time.Now, Status: func(id media.LiveID) (broadcast.Status, bool) {
		s, ok := lives.Get(id)
		m.mu.Lock()
		defer m.mu.Unlock()
		s.Session, s.Recording.Duration, s.Recording.Fallback = m.session, time.Since(m.sessionStart), m.hasMusic
		return s, ok
	}}
	reg := register.New(m.catalog, none, register.Options{Presenter: store.Login, Shows: shows})
	lives = broadcast.New(broadcast.Options{
		Config: broadcast.DefaultConfig(), Hub: live.NewHub(live.DefaultConfig()), Register: reg, Claims: none, HasFallback: HasFallback(store),
		NewCutter: func(media.LiveID, media.Epoch, media.Position, broadcast.Output) broadcast.Cutter { return none },
		Log:       log, Metrics: prometheus.NewRegistry(),
	})
	playLog := NewPlayLog(store, m.catalog, lives.Get, time.Now, log)
	lives.OnAir = func(s broadcast.Status) { playLog.Connected(s.ID) }
	m.rollovers = &register.Rollovers{
		Register: reg, Catalog: m.catalog, OnReplay: func(string) {},
		Length: func(context.Context, media.LiveID) (time.Duration, error) { return 0, nil },
	}
	library := &unchangedLibrary{Playlists: playlists.New(m.db, m.db), catalog: m.catalog}
	m.Service = New(Options{
		Store: store, Catalog: m.catalog, Lives: lives, Broadcasts: localBroadcasts{lives}, PlayLog: playLog, Now: time.Now,
		Fallback: fallback.Options{
			Player: fallback.Player{
				Library: fallback.Library{Catalog: library, Playlists: library, Tracks: tracks.New(m.db, m.db)}, Publish: m.publish, Fragments: m.fragments,
			},
			Needed: lives.NeedsFallback, SetTitle: playLog.TitleSet, Init: func(media.LiveID) []byte { return nil },
		},
	})
	m.must(nil, lives.Recover(ctx))
	m.job = &jobs.Job{Stream: m.stream.LiveID(), Key: m.stream.Live.Key}
	var running sync.WaitGroup
	running.Go(func() { _ = playLog.Run(ctx, func(string) int { return 0 }) })
	running.Go(func() { m.Service.Run(ctx) })
	running.Go(func() {
		time.Sleep(time.Second) // the first schedule is saved meanwhile
		if err := m.opts.Fallback.Play(ctx, m.job, m.lineup(m.job.Stream, new(grants.Review).Waiting)); ctx.Err() == nil {
			m.Errorf("%v: the player stopped: %v", time.Now(), err)
		}
	})
	m.powerOff = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		lives.Close(ctx)
		if n := len(m.aired); n > 0 {
			m.aired[n-1].cut = true
		}
	})
	m.Cleanup(m.powerOff)
}

var initSegment = sync.OnceValue(func() []byte {
	aac, _ := codec.ParseAAC([]byte{0x11, 0x90})
	var b seekablebuffer.Buffer
	_ = (&fmp4.Init{Tracks: []*fmp4.InitTrack{{ID: 1, TimeScale: 1000, Codec: aac.SampleEntry()}}}).Marshal(&b)
	return b.Bytes()
})

// fragments yields a video in few frames. The player can stop only between two, so one starts at
// each slot's start, and a short one ends the video. An episode has one every 10 s.
func (m *simulation) fragments(_ context.Context, session string, _ media.RenditionID) iter.Seq2[recording.Fragment, error] {
	video, _ := strconv.ParseInt(session, 10, 64)
	return func(yield func(recording.Fragment, error) bool) {
		start, total := time.Now(), m.length(video)
		for at := time.Duration(0); at < total; {
			now, grid := start.Add(at), 6*time.Hour
			if now.UTC().Hour() == 18 {
				grid = 10 * time.Minute
			}
			step := now.Truncate(grid).Add(grid + time.Second).Sub(now).Truncate(time.Second)
			if video == episode {
				step = 10 * time.Second
			}
			step = max(min(step, total-at-time.Second), time.Second)
			samples := []*fmp4.Sample{{Duration: uint32(step.Milliseconds()), Payload: fmt.Appendf(nil, "%d %d", video, step)}}
			if at+step == total {
				samples = append(samples, &fmp4.Sample{Duration: 21, Payload: []byte("padding")})
			}
			var b seekablebuffer.Buffer
			err := (&fmp4.Part{Tracks: []*fmp4.PartTrack{{ID: 1, BaseTime: uint64(at.Milliseconds()), Samples: samples}}}).Marshal(&b)
			f := recording.Fragment{Init: initSegment(), Data: b.Bytes(), StartsRun: at == 0}
			if f.Duration, f.Independent, at = step, true, at+step; !yield(f, err) {
				return
			}
		}
	}
}

// airSession notes what a source sends.
type airSession struct {
	*broadcast.Session
	*simulation
}

func (m *simulation) publish(ctx context.Context, r broadcast.Request) (ingest.Session, error) {
	s, err := m.opts.Lives.Publish(ctx, r)
	if err != nil {
		return nil, err
	}
	isMusic := r.Fallback && !r.Show
	if session, recorded := m.recorded(); session != "" && (isMusic != recorded.Fallback || !isMusic && m.rollovers.ShowEnded(ctx, m.stream.LiveID(), session)) {
		m.rollOver()
	}
	return airSession{s, m}, nil
}

func (airSession) Announce(ingest.Announcement) {}

func (s airSession) Packet(p ingest.Packet) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.Codec != nil {
		s.aired = append(s.aired, aired{at: time.Now()})
		return nil
	}
	var length time.Duration
	last := &s.aired[len(s.aired)-1]
	_, err := fmt.Sscan(string(p.Data), &last.video, &length)
	last.length += length
	return err
}

// present runs a presenter's software, which reconnects, for the given time.
func (m *simulation) present(p stations.Presenter, length time.Duration) {
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(20 * time.Second) {
		session, err := m.Admit(m.Context(), broadcast.Request{Key: p.Password}, m.publish)
		if err != nil {
			continue
		}
		if s, onAir := session.(airSession); onAir {
			m.mu.Lock()
			i := len(m.aired)
			m.aired = append(m.aired, aired{presenter: p.Name, at: time.Now()})
			m.mu.Unlock()
			for time.Now().Before(end) && s.Unit(media.Unit{}) == nil {
				select {
				case <-s.Done():
				case <-time.After(2 * time.Second):
				}
			}
			m.mu.Lock()
			m.aired[i].length = time.Since(m.aired[i].at)
			m.mu.Unlock()
		}
		session.Close(broadcast.Lost)
	}
}

// record does the recorder's part until the given time: it rolls over when the policy says so.
func (m *simulation) record(until time.Time, interval time.Duration) {
	for time.Now().Before(until) {
		time.Sleep(min(interval, time.Until(until)))
		_, recorded := m.recorded()
		if recorded.Duration < 30*time.Second {
			continue
		}
		policy, err := m.rollovers.Policy(m.Context(), m.stream.LiveID())
		if m.must(nil, err); recorded.Duration >= policy.Length {
			m.rollOver()
		}
	}
}

func (m *simulation) recorded() (session string, _ broadcast.Recorded) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.session, broadcast.Recorded{Duration: time.Since(m.sessionStart), Bytes: 1, Audio: true, Fallback: m.hasMusic}
}

func (m *simulation) rollOver() {
	session, recorded := m.recorded()
	next, err := m.rollovers.RollOver(m.Context(), &broadcast.Live{ID: m.stream.LiveID()}, &broadcast.Split{Session: session, At: time.Now(), Recorded: recorded})
	m.must(nil, err)
	status, _ := m.opts.Lives.Get(m.stream.LiveID())
	m.mu.Lock()
	defer m.mu.Unlock()
	m.session, m.sessionStart, m.hasMusic = next.Session, time.Now(), status.Filler
}
