package capacity

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// A player's buffer grows to cover maxProtectedDelay. At skipDelay, it would lose media.
	maxProtectedDelay = 1500 * time.Millisecond
	protectionTime    = 10 * time.Second
	maxRecoveryTime   = 45 * time.Second
	// settlingTime is how long viewers watch before they count as having played well.
	settlingTime = 8 * time.Second
)

// lineCase is a situation that runs both in the model and with real sockets.
type lineCase struct {
	name    string
	speed   float64 // of the line, in Mbit/s
	isRadio bool    // it uses radioStream instead of plainStream
	isQuick bool    // CI also runs it with real sockets
	// needsSockets is set if single packets matter, which the model does not have.
	needsSockets bool
	run          func(*lineSite)
}

func (c lineCase) stream() testStream {
	if c.isRadio {
		return radioStream
	}
	return plainStream
}

var lineCases = []lineCase{
	{name: "links that just suffice", speed: 1000, isQuick: true, run: func(s *lineSite) {
		s.joinAll(3, 3, 3)
		s.wantRoom()
	}},
	{name: "slow links", speed: 1000, isQuick: true, run: func(s *lineSite) {
		s.joinAll(0.6, 0.6, 0.6)
		s.wantRoom()
	}},
	{name: "many slow links", speed: 1000, run: func(s *lineSite) {
		s.joinAll(0.6, 0.6, 1, 1, 1.5, 1.9, 2, 2.1, 2.5, 3)
		s.wantRoom()
	}},
	{name: "lossy links", speed: 1000, run: func(s *lineSite) {
		for range 4 {
			s.join(ownLink{rate: 4 * mbit, roundTrip: 80 * time.Millisecond, loss: 0.02}, pushPlayer)
		}
		s.run(time.Minute)
		s.wantRoom()
	}},
	{name: "slow downloads", speed: 1000, run: func(s *lineSite) {
		for _, mbits := range []float64{2, 3, 4} {
			s.download(linkOf(mbits))
		}
		s.wantRoom()
	}},
	{name: "an empty line", speed: 40, run: func(s *lineSite) {
		for _, v := range s.slowDown(2) {
			v.leave()
		}
		s.run(6 * time.Second)
		if !s.knock() {
			s.t.Errorf("an idle line refuses a viewer: %+v", s.Status().Line)
		}
	}},
	{name: "recovery with one viewer", speed: 40, run: func(s *lineSite) {
		viewers := s.slowDown(4)
		for _, v := range viewers[1:] {
			v.leave()
		}
		s.wantRecovery()
	}},
	{name: "newcomers", speed: 9.5, isQuick: true, run: func(s *lineSite) {
		earlier := s.joinAll(100, 100, 100)
		s.run(settlingTime)
		s.joinAll(100, 100, 100)
		s.wantProtection(5*time.Second, earlier...)
		s.wantSpeed(9.5)
		s.wantRefusal()
	}},
	{name: "a hiccup while newcomers are slowed", speed: 9.5, run: func(s *lineSite) {
		earlier := s.joinAll(100, 100, 100)
		s.run(settlingTime)
		s.joinAll(100, 100, 100)
		s.wantProtection(2*time.Second, earlier...)
		s.setSpeed(0.5 * mbit)
		s.run(1800 * time.Millisecond)
		s.setSpeed(9.5 * mbit)
		s.wantProtection(5*time.Second, earlier...)
		s.wantRefusal()
	}},
	{name: "newcomers who get less", speed: 9.5, run: func(s *lineSite) {
		earlier := s.joinAll(100, 100, 100)
		s.run(settlingTime)
		// The earlier viewers get most of the full line, so that only the newcomers fall behind.
		weakLink := linkOf(100)
		weakLink.weakness = 1
		for range 3 {
			s.join(weakLink, pushPlayer)
		}
		s.wantProtection(5*time.Second, earlier...)
		s.wantSpeed(9.5)
		s.wantRefusal()
	}},
	{name: "the owner comes last", speed: 9.5, run: func(s *lineSite) {
		earlier := s.joinAll(100, 100, 100)
		s.run(settlingTime)
		s.joinAll(100, 100)
		owner := s.watch(linkOf(100), pushPlayer)
		s.meter.Favor(owner.address())
		s.wantProtection(5*time.Second, append(earlier, owner)...)
	}},
	{name: "segment players", speed: 9.5, run: func(s *lineSite) {
		earlier := s.joinAll(100, 100, 100)
		s.run(settlingTime)
		// The line may look calm with two of them, but not with three.
		for range 3 {
			s.join(linkOf(100), segmentPlayer)
			s.wantProtection(5*time.Second, earlier...)
		}
		s.wantRefusal()
		s.wantProtection(time.Minute, earlier...)
		s.wantRecovery()
	}},
	{name: "fast downloads", speed: 11, run: func(s *lineSite) {
		earlier := s.joinAll(100, 100, 100)
		s.run(settlingTime)
		for range 5 {
			s.download(linkOf(100))
		}
		s.wantProtection(time.Minute, earlier...)
		if line := s.Status().Line; line.Filling || !s.knock() {
			s.t.Errorf("downloads keep a fourth viewer out: %+v", line)
		}
	}},
	{name: "a crowd at the start", speed: 9.5, run: func(s *lineSite) {
		var crowd []client
		for range 10 {
			crowd = append(crowd, s.join(linkOf(100), pushPlayer))
		}
		s.run(25 * time.Second)
		s.wantSpeed(9.5)
		playing := slices.DeleteFunc(crowd, func(v client) bool { return s.run(gopDuration, v) > maxProtectedDelay })
		if line := s.Status().Line; len(playing) < 3 || !line.Filling {
			s.t.Errorf("%d viewers play, want at least 3 and a filling line: %+v", len(playing), line)
		}
	}},
	{name: "a crowd of listeners", speed: 0.64, isRadio: true, isQuick: true, needsSockets: true, run: func(s *lineSite) {
		for range 10 {
			s.join(linkOf(100), pushPlayer)
		}
		began := time.Now()
		for s.Status().Line.Speed == 0 && time.Since(began) < time.Minute {
			s.run(250 * time.Millisecond)
		}
		s.t.Logf("the line is measured after %v", time.Since(began).Round(time.Second))
		s.wantSpeed(0.64)
	}},
	{name: "listeners on slow links", speed: 1000, isRadio: true, run: func(s *lineSite) {
		s.joinAll(0.04, 0.06, 0.06, 0.08, 0.1, 0.1)
		for range 4 {
			s.join(ownLink{rate: 0.1 * mbit, roundTrip: 200 * time.Millisecond, loss: 0.05}, pushPlayer)
		}
		s.run(time.Minute)
		s.wantRoom()
	}},
}

// wantRoom checks that nobody is limited, before and after good links join.
func (s *lineSite) wantRoom() {
	s.t.Helper()
	s.run(12 * time.Second)
	newcomers := s.joinAll(100, 100)
	s.run(2*time.Second, newcomers...)
	if s.limited != "" {
		s.t.Errorf("%s: %+v", s.limited, s.meter.Reading())
	}
}

// slowDown lets four viewers play, and then slows the line for 20 s.
func (s *lineSite) slowDown(mbits float64) []client {
	s.t.Helper()
	viewers := s.joinAll(100, 100, 100, 100)
	s.run(settlingTime)
	s.setSpeed(mbits * mbit)
	s.run(20 * time.Second)
	if s.limited == "" {
		s.t.Error("the slow line was not noticed")
	}
	return viewers
}

// wantProtection checks that viewers play for a time, from protectionTime on.
func (s *lineSite) wantProtection(length time.Duration, viewers ...client) {
	s.t.Helper()
	s.run(protectionTime)
	worst := s.run(length, viewers...)
	s.t.Logf("the earlier viewers are at most %v behind", worst.Round(10*time.Millisecond))
	if worst > maxProtectedDelay {
		s.t.Errorf("the earlier viewers are not protected: %+v", s.meter.Reading())
	}
}

func (s *lineSite) wantSpeed(mbits float64) {
	s.t.Helper()
	got := float64(s.Status().Line.Speed) / mbit
	s.t.Logf("the line measures %.2f Mbit/s", got)
	if got < 0.85*mbits || got > 1.15*mbits {
		s.t.Errorf("want %.2f Mbit/s: %+v", mbits, s.meter.Reading())
	}
}

func (s *lineSite) wantRefusal() {
	s.t.Helper()
	if s.knock() {
		s.t.Errorf("one more viewer was admitted: %+v", s.meter.Reading())
	}
}

func (s *lineSite) wantRecovery() {
	s.t.Helper()
	s.setSpeed(40 * mbit)
	took := s.awaitAdmission()
	s.t.Logf("the line limits nobody after %v", took.Round(time.Second))
	if took > maxRecoveryTime {
		s.t.Errorf("the line stays limited: %+v", s.meter.Reading())
	}
}

func TestLineCasesInModel(t *testing.T) {
	for _, c := range lineCases {
		if c.needsSockets {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, stop := newLineSite(t, c.stream())
				defer stop()
				s.lineNetwork = newModelNetwork(s, rand.New(rand.NewPCG(1, 0)))
				s.setSpeed(c.speed * mbit)
				c.run(s)
			})
		})
	}
}
