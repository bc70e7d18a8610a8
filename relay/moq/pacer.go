package moq

import (
	"slices"
	"sync"
	"time"
)

const (
	// smallAudience is the largest number of sessions for which a node sends each frame
	// immediately. With more sessions, the node is "crowded" and sends frames in batches.
	smallAudience = 10
	// shortInterval is the default interval between batches. It equals the duration of the longest
	// audio chunk. Every player already waits that long for audio, so a session can start batching
	// at this interval at any time.
	shortInterval = 100 * time.Millisecond
	// longInterval is a longer interval between batches, equal to the duration of an LL-HLS part.
	// It needs a larger buffer in the player, and switching to it would stall playback, so only
	// sessions that start on a crowded node use it.
	longInterval = 200 * time.Millisecond
	// intervalSlack lets a whole number of audio chunks slightly exceed longInterval, as parts do.
	intervalSlack = 15 * time.Millisecond
)

// The cohorts of a pacer: groups of sessions that are woken together. Sessions with longInterval
// are split into two cohorts. The two cohorts send on consecutive ticks, which halves the bursts on
// the CPU and the uplink.
const (
	everyTick = iota
	firstHalf
	secondHalf
	cohorts
)

// pacer decides when a broadcast's sessions send. A write costs far more than the bytes of one
// frame, so on a crowded node the sessions send only on ticks.
//
// A tick follows each audio chunk, because a player cannot use video that is ahead of its audio. A
// timer supplies the ticks while there is no audio.
type pacer struct {
	timer *time.Timer // the broadcast calls tickOnTimer when it fires

	mu             sync.Mutex
	cohorts        [cohorts][]*session
	pending        [cohorts]bool // there are frames that the cohort has not sent
	audioEnd       time.Duration // end time of the audio chunk that caused the latest tick
	lastStep       time.Duration // time between the latest two ticks
	sinceFirstHalf time.Duration // time since firstHalf was last woken
}

// add puts a session with shortInterval into everyTick, and any other into the smaller half.
func (p *pacer) add(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := secondHalf
	if s.interval == shortInterval {
		i = everyTick
	} else if len(p.cohorts[firstHalf]) <= len(p.cohorts[secondHalf]) {
		i = firstHalf
	}
	p.cohorts[i] = append(p.cohorts[i], s)
}

func (p *pacer) remove(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, cohort := range p.cohorts {
		if at := slices.Index(cohort, s); at >= 0 {
			p.cohorts[i] = slices.Delete(cohort, at, at+1)
		}
	}
}

func (p *pacer) sessions() []*session {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Concat(p.cohorts[:]...)
}

// notifyAll makes every session send now.
func (p *pacer) notifyAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range cohorts {
		p.pending[i] = true
		p.notify(i)
	}
}

// deferFrame records that a new frame is waiting to be sent on a coming tick. audioEnd is where the
// frame ends on the broadcast's timeline, or 0 if it is not audio.
func (p *pacer) deferFrame(audioEnd time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending = [cohorts]bool{true, true, true}
	// Tick only if the audio has advanced by half of shortInterval. Otherwise a second audio track,
	// or very short chunks, would cause extra ticks.
	if step := audioEnd - p.audioEnd; step >= shortInterval/2 {
		p.audioEnd = audioEnd
		p.timer.Reset(shortInterval * 3 / 2) // the next chunk may be late
		p.tick(min(step, shortInterval))
	}
}

// tickOnTimer supplies a tick when no audio chunk has caused one in time.
func (p *pacer) tickOnTimer() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer.Reset(shortInterval)
	p.tick(shortInterval)
}

// tick wakes the cohorts that are due. everyTick is always due. firstHalf is due if waiting for
// another tick would exceed longInterval, and secondHalf is due one tick later. The argument is the
// time since the previous tick. The caller holds p.mu.
func (p *pacer) tick(step time.Duration) {
	p.notify(everyTick)
	if p.sinceFirstHalf == 0 { // the previous tick woke firstHalf
		p.notify(secondHalf)
	}
	p.sinceFirstHalf += step
	expectedNextStep := max(step, p.lastStep)
	if p.sinceFirstHalf+expectedNextStep > longInterval+intervalSlack {
		p.sinceFirstHalf = 0
		p.notify(firstHalf)
	}
	p.lastStep = step
}

// notify wakes a cohort's sessions if they have unsent frames. The caller holds p.mu.
func (p *pacer) notify(cohort int) {
	if p.pending[cohort] {
		p.pending[cohort] = false
		for _, s := range p.cohorts[cohort] {
			s.notify()
		}
	}
}
