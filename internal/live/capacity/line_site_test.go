package capacity

import (
	"context"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/netip"
	"sync"
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/internal/network/linemeter"
)

// lineNetwork is a node's line with the clients behind it: either a model, or real sockets.
type lineNetwork interface {
	// watch adds a viewer, and download a download. Both are behind a link of their own.
	watch(ownLink, player) client
	download(ownLink) client
	// setSpeed sets what the line carries, in bit/s of payload.
	setSpeed(bitRate float64)
	// wait lets time pass.
	wait(time.Duration)
}

// ownLink is a client's connection to the Internet.
type ownLink struct {
	rate      float64 // in bit/s of payload
	roundTrip time.Duration
	loss      float64
	isRough   bool    // its rate wanders, and it pauses; only in the model
	weakness  float64 // lowers its share of a full line, as a logarithm; only in the model
}

func linkOf(mbits float64) ownLink {
	return ownLink{rate: mbits * mbit, roundTrip: 30 * time.Millisecond}
}

// player is the way in which a viewer receives the stream.
type player int

const (
	pushPlayer    player = iota
	segmentPlayer        // loads each segment when it is complete; a real one uses a new connection
)

type client interface {
	// delay returns how long the oldest media that has not arrived has been available.
	delay() time.Duration
	address() netip.Addr
	leave()
}

const (
	gopDuration = 2 * time.Second
	// skipDelay is the delay at which a node skips a push viewer to the next keyframe.
	skipDelay = 2 * time.Second
)

// testStream describes the media. It is a pure function of time, so that all viewers get a keyframe at once.
type testStream struct {
	bitRate       float64
	keyframeShare float64   // of the bytes
	levels        []float64 // the bit rate of each GOP, as a factor; repeated
}

// plainStream has 2 Mbit/s, with a keyframe of 90 kB.
var plainStream = testStream{bitRate: 2 * mbit, keyframeShare: 0.18, levels: []float64{1}}

// radioStream has 128 kbit/s of audio.
var radioStream = testStream{bitRate: 128_000, levels: []float64{1}}

// randomStream has a bit rate that varies by up to the given fraction.
func randomStream(random *rand.Rand, variation float64) testStream {
	s := testStream{bitRate: logUniform(random, 0.5, 6) * mbit, keyframeShare: uniform(random, 0.1, 0.4)}
	if random.IntN(8) == 0 {
		s = testStream{bitRate: 128_000}
		variation = 0
	}
	for len(s.levels) < 60 {
		level := 1 + uniform(random, -variation, variation)
		for range 1 + random.IntN(4) {
			s.levels = append(s.levels, level)
		}
	}
	return s
}

// bytesIn returns the size of the media from a position, for a duration that divides gopDuration.
func (s testStream) bytesIn(position, d time.Duration) float64 {
	gop := s.levels[int(position/gopDuration)%len(s.levels)] * s.bitRate / 8 * gopDuration.Seconds()
	bytes := gop * (1 - s.keyframeShare) * d.Seconds() / gopDuration.Seconds()
	if position%gopDuration < d {
		bytes += gop * s.keyframeShare
	}
	return bytes
}

func uniform(random *rand.Rand, low, high float64) float64 { return low + random.Float64()*(high-low) }

func logUniform(random *rand.Rand, low, high float64) float64 {
	return math.Exp(uniform(random, math.Log(low), math.Log(high)))
}

// lineSite is a node with default settings: a Limiter and its Meter.
type lineSite struct {
	*Limiter
	lineNetwork
	t      testing.TB
	meter  *linemeter.Meter
	stream testStream
	// limited describes the first time that anyone was refused, slowed or asked to share.
	limited string
}

// newLineSite returns a site without a network. It runs until stop is called.
func newLineSite(t testing.TB, stream testStream) (s *lineSite, stop func()) {
	s = &lineSite{t: t, stream: stream, meter: linemeter.New(func(netip.Addr) bool { return true })}
	s.Limiter = New(Options{
		Memory: 1000 * mb,
		Uplink: func(context.Context) int64 { return 0 },
		InUse:  func() int64 { return 0 },
		Line: func(_ context.Context, p linemeter.Policy) LineSample {
			s.meter.SetPolicy(p)
			return LineSample{Reading: s.meter.Reading(), Automatic: true}
		},
		Hub:    live.NewHub(live.DefaultConfig()),
		Window: live.DefaultConfig(),
		Log:    slog.New(slog.DiscardHandler),
	})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.meter.Run(ctx) })
	running.Go(func() { _ = s.Run(ctx) })
	return s, func() {
		cancel()
		running.Wait()
	}
}

// knock asks for a place, without using it.
func (s *lineSite) knock() bool {
	admitted := s.AdmitViewer(Viewer{BitRate: int64(s.stream.bitRate), Outside: true, Sharing: MayShare})
	if !admitted {
		s.noteLimit("refused")
	}
	return admitted
}

// join returns nil if the viewer is refused.
func (s *lineSite) join(link ownLink, p player) client {
	if !s.knock() {
		return nil
	}
	return s.watch(link, p)
}

// joinAll adds push viewers with the given links, in Mbit/s, who must be admitted.
func (s *lineSite) joinAll(links ...float64) (viewers []client) {
	s.t.Helper()
	for _, mbits := range links {
		c := s.join(linkOf(mbits), pushPlayer)
		if c == nil {
			s.t.Fatalf("viewer %d was refused: %+v", len(viewers)+1, s.Status().Line)
		}
		viewers = append(viewers, c)
		s.run(500 * time.Millisecond)
	}
	return viewers
}

func (s *lineSite) noteLimit(what string) {
	if s.limited == "" {
		s.limited = what
	}
}

// run lets time pass, and returns the greatest delay of the given viewers meanwhile.
func (s *lineSite) run(d time.Duration, viewers ...client) (worst time.Duration) {
	const interval = 250 * time.Millisecond
	for range d / interval {
		s.wait(interval)
		for _, v := range viewers {
			worst = max(worst, v.delay())
		}
		// Without a speed, the Limiter neither slows nor asks anyone.
		if r := s.meter.Reading(); r.Speed > 0 || r.Throttled > 0 || r.Congested {
			s.noteLimit("taken for full")
		}
	}
	return worst
}

// awaitAdmission returns how long it takes until the line limits nobody, up to a minute.
func (s *lineSite) awaitAdmission() time.Duration {
	began := time.Now()
	for time.Since(began) < time.Minute {
		if line := s.Status().Line; line.Speed == 0 && line.Slowed == 0 && !line.Filling && s.knock() {
			break
		}
		s.run(time.Second)
	}
	return time.Since(began)
}
