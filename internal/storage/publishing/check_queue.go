package publishing

import (
	"cmp"
	"slices"
	"time"

	"shoal/internal/network/outage"
	"shoal/internal/storage/publishing/remote"
	"shoal/internal/sys/health"
)

// maxFailures is how many attempts in a row must fail before that is a problem. They take about 10 s.
const maxFailures = 5

// These are warnings, because the queue keeps trying. The email is delayed, so that a restart of the
// remote server sends none.
var (
	accountUnreachable = &health.Reason{
		Code:         "account_unreachable",
		Warning:      true,
		Page:         "/my/publishing",
		EmailedSince: health.Release070,
		EmailDelay:   time.Hour,
	}
	publicationFailed = &health.Reason{
		Code:         "publication_failed",
		Warning:      true,
		Audience:     health.Owners,
		Page:         "/my/publishing",
		EmailedSince: health.Release070,
		EmailDelay:   time.Hour,
	}
)

// These are for a copy that viewers can find, and that only its owner can repair.
var (
	copyIncomplete = &health.Reason{
		Code:         "copy_incomplete",
		Warning:      true,
		Audience:     health.Owners,
		Page:         "/my/publishing",
		EmailedSince: health.Release070,
		EmailDelay:   time.Minute,
	}
	copyUnplayable = &health.Reason{
		Code:         "copy_unplayable",
		Warning:      true,
		Audience:     health.Owners,
		Page:         "/my/publishing",
		EmailedSince: health.Release070,
		EmailDelay:   time.Minute,
	}
)

// defectReasons has a copy's "defects": the failures that further attempts would not change.
var defectReasons = map[remote.Reason]*health.Reason{reasonIncomplete: copyIncomplete, remote.ProcessingFailed: copyUnplayable}

// stepsWithDefect lists the steps that find a copy's defect, and the steps that may run before them.
var stepsWithDefect = []step{stepRestrict, stepUnlist, stepRename, stepDescribe, stepReveal, stepList, stepCheck, stepComplete}

// waitReasons lists the failures that normally end by themselves, or that another check reports. They
// are a problem only after outage.Patience.
var waitReasons = []remote.Reason{
	reasonBoard, reasonSpareLine, reasonMedia, reasonOnlyCopy, remote.Processing, remote.Moderation, remote.RateLimited,
}

// result returns the health of a task, based on its attempts since it last made progress. The
// boolean is false if there is nothing to report.
func (a *attempt) result(subject string, reason *health.Reason) (health.Result, bool) {
	if a == nil {
		return health.Result{}, false
	}
	if a.failures.Err == nil {
		// Nothing has failed. That is worth reporting only while the file is being sent.
		return health.Kept(subject), a.Sending
	}
	isWait := slices.Contains(waitReasons, remote.ReasonOf(a.failures.Err))
	if isWait && !a.failures.IsOverdue() {
		return outage.Waiting(subject, a.failures.Err.Error()), true
	}
	return a.failures.Result(subject, reason, maxFailures), true
}

// accountResult reports whether a destination's server answers.
func (p *progress) accountResult(id string) health.Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	server := p.entries[id]
	if server == nil || server.Reason == "" {
		return health.NotDue(id)
	}
	r, _ := server.result(id, accountUnreachable)
	return r
}

// copyResults reports on the copies that are being sent, have a defect, or whose last attempt has failed.
func (p *progress) copyResults() (results []health.Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.tasks {
		if t.title == "" { // it is not about a copy
			continue
		}
		r, ok := p.entries[t.key()].result(t.subject, publicationFailed)
		if defect := p.defects[t.key()]; defect != nil {
			r, ok = defect.Broken(t.subject, ""), true
		}
		if ok {
			results = append(results, r.Named(t.title).For(t.to.ID, t.to.name()))
		}
	}
	return results
}

// title also names a video that has been deleted. It is never empty.
func (it *item) title() string { return cmp.Or(it.source.name, it.Name, it.uuid) }
