package jobs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/health"
)

// Each kind of job has a health check, which its Promise declares. The check gives each job one
// result: Kept (it works), Broken, Pending (it is still starting), NotDue (it need not work now),
// or Expected (another node must report on it).

const (
	// maxLateness is how far behind its stream a job's delivery may be.
	maxLateness = 5 * time.Second
	// maxStartTime is how long a job may take to start before it counts as broken. It is just below
	// the time after which package health would report the job as unchecked, with less useful
	// advice.
	maxStartTime = 17 * time.Second
	// A "drop" is a failure of a job that was working. A job is unstable if its last two drops were
	// less than dropInterval apart. It counts as working again dropMemory after the last drop.
	dropInterval = time.Minute
	dropMemory   = 20 * time.Second
)

// Promise declares the check of a kind of job; see package health. Several kinds may share one.
type Promise struct {
	// Check is the check's name.
	Check string
	// Failed is the reason that is reported for a job that does not work. Degraded is the reason
	// for a job that works but has a problem. If Degraded is nil, Failed is reported instead, as a
	// warning.
	Failed, Degraded *health.Reason
	// Delivers means that the job passes on the stream's media. It must call Job.Delivered whenever the
	// stream has any.
	Delivers bool
	// Feeds means that the job is a source. The check of what it feeds raises the alarm if it fails,
	// because another source may have taken its place.
	Feeds bool
}

// NewReason returns a reason with the policy that suits most jobs: after a few attempts, it is reported
// in the studio and by email.
func NewReason(code string, isWarning bool) *health.Reason {
	return &health.Reason{
		Code:         code,
		Warning:      isWarning,
		Grace:        6 * time.Second,
		Dismissible:  true,
		Page:         health.StudioPage,
		EmailedSince: health.Release070,
	}
}

// Media says whether streams have media.
type Media interface {
	// HasMedia reports whether this node has just received some of a stream's media.
	HasMedia(media.LiveID) bool
}

// addCheck adds a promise's check, unless another kind of job has done so.
func (s *Supervisor) addCheck(p *Promise) {
	if slices.Contains(s.checks.Names(), p.Check) {
		return
	}
	s.checks.Add(health.Check{
		Name:    p.Check,
		Scope:   health.OfBroadcast,
		Reasons: []*health.Reason{p.Failed, cmp.Or(p.Degraded, p.Failed)},
		Observe: func(ctx context.Context) ([]health.Result, error) { return s.observe(ctx, p), nil },
	})
}

// observe returns the results of a promise's jobs on this node. For a job that another node runs,
// the stream's ingest node returns a placeholder (health.Expected), so that a missing report is
// noticed.
func (s *Supervisor) observe(ctx context.Context, promise *Promise) (results []health.Result) {
	s.mu.Lock()
	plans, jobs := s.plans, maps.Clone(s.jobs)
	s.mu.Unlock()
	for _, p := range plans {
		if p.promise != promise {
			continue
		}
		ingestNode := s.cluster.IngestNode(p.Stream)
		for _, name := range slices.Sorted(maps.Keys(p.parts)) {
			job := jobs[jobID{stream: p.Stream, name: p.Name, part: name}]
			r, ok := s.observePart(ctx, p, name, job, ingestNode)
			if !ok {
				continue
			}
			r.Quiet = r.Quiet || promise.isQuiet(r, ingestNode != "")
			results = append(results, r.For(name, p.parts[name].label))
		}
	}
	return results
}

// observePart returns the result for one of a plan's jobs, or false if this node has nothing to report.
// A plan is a decoded setting, and its parts are its jobs, such as one for each restream destination.
// job is nil unless it exists on this node. ingestNode is "" if the stream has no broadcast.
func (s *Supervisor) observePart(ctx context.Context, p plan, name string, job *Job, ingestNode string) (health.Result, bool) {
	stream := string(p.Stream)
	needsBroadcast := p.placement != onAnyNode && p.placement != onNamedNode
	switch {
	case job != nil && !job.Status().Standby:
		return job.result(p.promise, s.media.HasMedia(p.Stream)), true
	case ingestNode == "" && needsBroadcast:
		return health.NotDue(stream), true
	case ingestNode != s.cluster.Self():
		return health.Result{}, false
	case p.awaitsReview(s.Unconfirmed(ctx), name):
		r := p.promise.Failed.Broken(stream, "It waits for an administrator's review.")
		r.Quiet = true // the review has its own check
		return r, true
	}
	return health.Expected(stream), true
}

// isQuiet reports whether a result should raise no alert. Between broadcasts, a camera or a sound card
// may well be switched off. A failed source is left to the check of what it feeds; see Promise.Feeds.
func (p *Promise) isQuiet(r health.Result, hasBroadcast bool) bool {
	isDegraded := p.Degraded != nil && r.Reason == p.Degraded.Code
	return !hasBroadcast || p.Feeds && !isDegraded
}

// result judges a job by its status and its deliveries.
func (j *Job) result(p *Promise, hasMedia bool) health.Result {
	j.mu.Lock()
	defer j.mu.Unlock()
	stream, status := string(j.Stream), j.status
	// While the stream has no media, keep restarting this clock, so that the job is not blamed for
	// it.
	if !hasMedia || j.mediaSince.IsZero() {
		j.mediaSince = time.Now()
	}
	// silence is how long the job has delivered nothing although there was media.
	silence := min(time.Since(j.deliveredAt), time.Since(j.mediaSince))
	// j.late is how far behind the job was at its last delivery. The silence since then adds to it.
	lateNow := j.late + silence
	switch {
	case status.State == Retrying || status.State == Offline:
		return p.Failed.Broken(stream, status.Error)
	case j.isUnstable():
		return p.Failed.Broken(stream, "It keeps failing: "+j.dropError)
	case status.State == Starting && time.Since(status.Since) > maxStartTime:
		return p.Failed.Broken(stream, "It has not started.")
	case status.State == Starting:
		return health.Pending(stream)
	case p.Delivers && silence > maxLateness:
		return p.Failed.Broken(stream, fmt.Sprintf("Nothing has been delivered for %.0f s.", silence.Seconds()))
	case p.Delivers && hasMedia && j.late > maxLateness:
		return p.Failed.Broken(stream, fmt.Sprintf("The delivery is %.0f s behind.", lateNow.Seconds()))
	case status.Error != "" && !j.hasRecovered:
		r := cmp.Or(p.Degraded, p.Failed).Broken(stream, status.Error)
		r.Warning = true
		return r
	case status.State == Waiting:
		return health.NotDue(stream)
	}
	r := health.Kept(stream)
	if p.Delivers {
		r.Values = map[string]float64{"lateSeconds": lateNow.Round(100 * time.Millisecond).Seconds()}
	}
	return r
}

// isUnstable reports whether the job keeps failing after it has worked. The caller must hold j.mu.
func (j *Job) isUnstable() bool {
	latest, previous := j.drops[0], j.drops[1]
	return time.Since(latest) < dropMemory && latest.Sub(previous) < dropInterval
}

// Delivered reports that the job has passed on media, and by how much its receiver is behind the stream.
func (j *Job) Delivered(late time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.deliveredAt, j.late = time.Now(), late
}
