package hallcheck

import (
	"context"
	"errors"
	"math"
	"time"

	"shoal/internal/sys/retry"
)

// A measurement sends meaningless data (filler) to volunteers' phones, first to each phone alone
// and then to all together. The code here only raises each phone's allowed byte count and wakes its
// writer goroutine, which sends the data. The phone reports back how much it has received. A phone
// that stalls or disconnects is "lost", and is excluded from the result.

const (
	// maxPhoneRate bounds a check's traffic, in bit/s for each phone.
	maxPhoneRate = 300e6
	// A phone may be ahead of the slowest one by minLeadBytes, plus what that one receives in leadTime.
	minLeadBytes = 64 << 10
	leadTime     = 400 * time.Millisecond
	// A phone counts as busy (too slow itself) if its browser is unresponsive for more than
	// busyShare of a download.
	busyShare = 0.5
	// stallTimeout ends a download in which one phone holds up the others, as when its screen locks.
	stallTimeout = 3 * time.Second
	// drainTimeout bounds the wait for a phone to receive the end of its download.
	drainTimeout = 10 * time.Second
	// serverTime is about how long Options.MeasureCPU takes.
	serverTime = 40 * time.Second
)

// timing holds the lengths of the downloads. Each starts with a warm-up that is not measured.
type timing struct{ warmUp, alone, together time.Duration }

var defaultTiming = timing{warmUp: 1500 * time.Millisecond, alone: 3 * time.Second, together: 8 * time.Second}

func (t timing) total(phones int) time.Duration {
	return time.Duration(phones)*(t.warmUp+t.alone) + t.warmUp + t.together + serverTime
}

// Result is what a check has measured.
type Result struct {
	Spots []Spot
	CPU   Capacity
}

// Failure says why a measurement has stopped.
type Failure struct {
	Reason string `json:"reason" enum:"on_air,phone_lost,server"`
	Spot   string `json:"spot" doc:"The name of the phone that was lost."`
}

// Error returns the reason.
func (f *Failure) Error() string { return f.Reason }

// lostError is the end of a download by a phone that has stalled or left.
type lostError struct{ phone *phone }

func (*lostError) Error() string { return "phone lost" }

// measure lets each phone download alone, then all but the slow ones together, and then measures
// the CPU.
func (s *Service) measure(ctx context.Context, c *check) (*Result, error) {
	s.mu.Lock()
	phones, qualities := c.measured, c.qualities
	s.mu.Unlock()
	for _, p := range phones {
		if err := s.measureAlone(ctx, p); err != nil {
			return nil, err
		}
	}

	s.mu.Lock()
	c.setPhase(Together)
	s.mu.Unlock()
	if err := s.measureTogether(ctx, phones); err != nil {
		return nil, err
	}

	result := new(Result)
	s.mu.Lock()
	for _, p := range phones {
		result.Spots = append(result.Spots, p.spot)
	}
	c.setPhase(Server)
	s.mu.Unlock()
	cpu, err := s.o.MeasureCPU(ctx, qualities)
	if err != nil {
		return nil, err
	}
	result.CPU = cpu
	return result, nil
}

// measureAlone stores the rate at which one phone downloads, and whether it was busy. The loss of
// the phone is no error, because the check continues with the others.
func (s *Service) measureAlone(ctx context.Context, p *phone) error {
	defer retry.Wake(p.wake) // so that the phone is sent its result
	busyBefore := p.busyMilliseconds.Load()
	rate, err := s.download(ctx, s.timing.alone, p)
	if s.excludeLost(err) {
		return nil
	}
	if err != nil {
		return err
	}
	busy := time.Duration(p.busyMilliseconds.Load()-busyBefore) * time.Millisecond
	p.drain(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	p.spot.Alone = rate
	p.spot.Busy = busy.Seconds() > busyShare*(s.timing.warmUp+s.timing.alone).Seconds()
	return nil
}

// drain waits for the filler that is still on its way. A very slow phone would otherwise take airtime
// from the next download.
func (p *phone) drain(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	for range retry.Every(ctx, 10*time.Millisecond) {
		if p.gone.Load() || p.received.Load() >= p.allowed.Load() {
			return
		}
	}
}

// measureTogether stores the rate at which the phones download at the same time, without those that
// are excluded or slow. If a phone is lost, it starts again without that phone. If no phone is
// left, it fails only if one was lost.
func (s *Service) measureTogether(ctx context.Context, phones []*phone) error {
	for {
		s.mu.Lock()
		selected := selectPhones(phones)
		s.mu.Unlock()
		if len(selected) == 0 {
			return s.firstLost(phones)
		}
		rate, err := s.download(ctx, s.timing.together, selected...)
		if s.excludeLost(err) {
			continue
		}
		if err != nil {
			return err
		}
		s.mu.Lock()
		for _, p := range selected {
			p.spot.Together = rate
		}
		s.mu.Unlock()
		return nil
	}
}

// excludeLost reports whether err is the loss of a phone, and excludes that phone.
func (s *Service) excludeLost(err error) bool {
	lost, ok := errors.AsType[*lostError](err)
	if !ok {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// A browser on the node's own computer is already excluded, and keeps that reason.
	if lost.phone.spot.Excluded != OnServer {
		lost.phone.spot.Excluded = Lost
	}
	return true
}

// firstLost returns a Failure that names a lost phone, or nil if none was lost.
func (s *Service) firstLost(phones []*phone) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range phones {
		if p.spot.Excluded == Lost {
			return &Failure{Reason: "phone_lost", Spot: p.spot.Name}
		}
	}
	return nil
}

// download returns the highest rate per phone, in bit/s, at which all the phones can receive at once.
// No phone gets far ahead of the others, because every guest needs the same rate.
func (s *Service) download(ctx context.Context, length time.Duration, phones ...*phone) (int64, error) {
	d := download{phones: phones, startedAt: time.Now(), advancedAt: time.Now()}
	for _, p := range phones {
		d.offsets = append(d.offsets, p.received.Load())
	}
	if _, err := d.sendFor(ctx, s.timing.warmUp); err != nil {
		return 0, err
	}
	rate, err := d.sendFor(ctx, length)
	// Nothing arrived during the measured time, so treat the slowest phone as lost.
	if err == nil && rate == 0 {
		slowest, _, _ := d.progress()
		return 0, slowest.lost()
	}
	return rate, err
}

// download is the state of one download by one or more phones. Its byte counts start at its beginning.
type download struct {
	phones    []*phone
	offsets   []int64 // what each phone had received before
	startedAt time.Time

	least      int64     // bytes that the slowest phone has received
	advancedAt time.Time // when least last grew
}

// progress returns the slowest phone, the bytes that it has received, and the mean of all phones.
func (d *download) progress() (slowest *phone, least, mean int64) {
	least = math.MaxInt64
	for i, p := range d.phones {
		received := p.received.Load() - d.offsets[i]
		mean += received / int64(len(d.phones))
		if received < least {
			slowest, least = p, received
		}
	}
	return slowest, least, mean
}

// sendFor keeps the phones supplied for a time, and returns their mean rate in bit/s.
func (d *download) sendFor(ctx context.Context, length time.Duration) (int64, error) {
	began := time.Now()
	_, _, before := d.progress()
	for range retry.Every(ctx, 10*time.Millisecond) {
		slowest, least, mean := d.progress()
		if least > d.least {
			d.least, d.advancedAt = least, time.Now()
		} else if time.Since(d.advancedAt) > stallTimeout {
			return 0, slowest.lost()
		}
		if elapsed := time.Since(began); elapsed >= length {
			return int64(float64(mean-before) * 8 / elapsed.Seconds()), nil
		}
		if err := d.supplyPhones(least); err != nil {
			return 0, err
		}
	}
	return 0, ctx.Err()
}

// supplyPhones allows every phone the same number of bytes: a little more than the slowest one has
// received (least), but no more than maxPhoneRate permits. It fails if a phone has left.
func (d *download) supplyPhones(least int64) error {
	age := time.Since(d.startedAt).Seconds()
	slowestBytesPerSecond := float64(least) / age
	lead := minLeadBytes + int64(slowestBytesPerSecond*leadTime.Seconds())
	allowed := min(least+lead, int64(age*maxPhoneRate/8))
	for i, p := range d.phones {
		if p.gone.Load() {
			return p.lost()
		}
		p.allowed.Store(d.offsets[i] + allowed)
		retry.Wake(p.wake)
	}
	return nil
}
