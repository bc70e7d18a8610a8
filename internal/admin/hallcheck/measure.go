package hallcheck

import (
	"context"
	"math"
	"time"

	"shoal/internal/sys/retry"
)

const (
	// maxPhoneRate bounds a check's traffic, in bit/s for each phone.
	maxPhoneRate = 300e6
	// A phone may be ahead of the slowest one by minLeadBytes, plus what that one receives in leadTime.
	minLeadBytes = 64 << 10
	leadTime     = 400 * time.Millisecond
	// busyShare is the share of a download for which a slow phone's browser does not respond.
	busyShare = 0.5
	// stallTimeout ends a download in which one phone holds up the others, as when its screen locks.
	stallTimeout = 3 * time.Second
	// serverTime is about how long Options.MeasureCPU takes.
	serverTime = 40 * time.Second
)

// timing holds the lengths of the downloads. Each starts with a warm-up that is not measured.
type timing struct{ warmUp, alone, together time.Duration }

var defaultTiming = timing{warmUp: 1500 * time.Millisecond, alone: 3 * time.Second, together: 8 * time.Second}

func (t timing) total(phones int) time.Duration {
	return time.Duration(phones)*(t.warmUp+t.alone) + t.warmUp + t.together + serverTime
}

// Spot is a volunteer's phone and its result.
type Spot struct {
	Name     string `json:"name" doc:"Entered by the volunteer."`
	Browser  string `json:"browser" doc:"The User-Agent header."`
	Alone    int64  `json:"alone" doc:"The download rate in bit/s; 0 until it is measured."`
	Together int64  `json:"together" doc:"The rate that all phones reached at the same time."`
	Busy     bool   `json:"busy" doc:"The phone could not keep up with its download."`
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

// measure lets each phone download alone, then all together, and then measures the CPU.
func (s *Service) measure(ctx context.Context, c *check) (*Result, error) {
	s.mu.Lock()
	phones, qualities := c.measured, c.qualities
	s.mu.Unlock()
	for _, p := range phones {
		busyBefore := p.busyMilliseconds.Load()
		rate, err := s.download(ctx, s.timing.alone, p)
		if err != nil {
			return nil, err
		}
		busy := time.Duration(p.busyMilliseconds.Load()-busyBefore) * time.Millisecond
		s.mu.Lock()
		p.spot.Alone = rate
		p.spot.Busy = busy.Seconds() > busyShare*(s.timing.warmUp+s.timing.alone).Seconds()
		s.mu.Unlock()
		retry.Wake(p.wake)
	}

	s.mu.Lock()
	c.setPhase(Together)
	s.mu.Unlock()
	rate, err := s.download(ctx, s.timing.together, phones...)
	if err != nil {
		return nil, err
	}

	result := new(Result)
	s.mu.Lock()
	for _, p := range phones {
		p.spot.Together = rate
		result.Spots = append(result.Spots, p.spot)
	}
	c.setPhase(Server)
	s.mu.Unlock()
	result.CPU, err = s.o.MeasureCPU(ctx, qualities)
	if err != nil {
		return nil, err
	}
	return result, nil
}

// download returns the highest rate, in bit/s, at which all the phones can receive at once. No phone
// gets far ahead of the others, because every guest needs the same rate.
func (s *Service) download(ctx context.Context, length time.Duration, phones ...*phone) (int64, error) {
	d := download{phones: phones, startedAt: time.Now(), advancedAt: time.Now()}
	for _, p := range phones {
		d.offsets = append(d.offsets, p.received.Load())
	}
	if _, err := d.sendFor(ctx, s.timing.warmUp); err != nil {
		return 0, err
	}
	rate, err := d.sendFor(ctx, length)
	if err == nil && rate == 0 {
		slowest, _, _ := d.progress()
		return 0, slowest.lost()
	}
	return rate, err
}

type download struct {
	phones    []*phone
	offsets   []int64 // what each phone had received before
	startedAt time.Time

	least      int64 // see progress
	advancedAt time.Time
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
		age := time.Since(d.startedAt).Seconds()
		lead := minLeadBytes + int64(float64(least)/age*leadTime.Seconds())
		allowed := min(least+lead, int64(age*maxPhoneRate/8))
		for i, p := range d.phones {
			if p.gone.Load() {
				return 0, p.lost()
			}
			p.allowed.Store(d.offsets[i] + allowed)
			retry.Wake(p.wake)
		}
	}
	return 0, ctx.Err()
}
