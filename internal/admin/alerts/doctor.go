package alerts

import (
	"context"
	"sync"
	"time"
)

// findingsLifetime is how long the doctor's findings are reused. The doctor runs only while an
// administrator is looking, because it starts ffmpeg.
const findingsLifetime = 10 * time.Minute

// doctorState holds the findings of the doctor's last run.
type doctorState struct {
	requests chan bool // requests a run, thorough or not

	mu          sync.Mutex
	findings    []Problem
	diagnosedAt time.Time
	isRunning   bool
}

// runDoctor runs the doctor's checks on request and stores their findings, until ctx ends.
func (m *Monitor) runDoctor(ctx context.Context) {
	d := &m.doctor
	for {
		select {
		case <-ctx.Done():
			return
		case thorough := <-d.requests:
			findings := m.opts.Doctor(ctx, thorough)
			for i := range findings {
				findings[i].Subject, findings[i].Name = m.opts.Self, m.opts.NodeName()
			}
			d.mu.Lock()
			d.findings, d.diagnosedAt, d.isRunning = findings, time.Now(), false
			d.mu.Unlock()
		}
	}
}

// doctorFindings returns the doctor's last findings. It starts another run if they are old, and a
// thorough one if recheck is true.
func (m *Monitor) doctorFindings(recheck bool) (findings []Problem, isRunning bool) {
	d := &m.doctor
	d.mu.Lock()
	isDue := recheck || time.Since(d.diagnosedAt) > findingsLifetime
	starts := isDue && m.opts.Doctor != nil && !d.isRunning
	d.isRunning = d.isRunning || starts
	findings, isRunning = d.findings, d.isRunning
	d.mu.Unlock()
	if starts {
		d.requests <- recheck // never blocks, because the doctor was not running
	}
	return m.withoutClockFinding(findings), isRunning
}
