package streammon

import (
	"context"
	"slices"
	"strings"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/live/deadair"
	"shoal/internal/live/speech"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/sys/health"
)

// This file turns "findings", which package vitals measures for a stream, into health check
// results. A result is Kept if all is well, Broken if there is a problem, Pending if that is not
// known yet, and NotDue if nothing is required now. A Quiet problem is shown in the studio, but
// raises no alert. A "rehearsal" is an encoder's private stream before Go live, and RehearsalOf
// holds the ID of the public stream.

// mediaTimeout is how long a running broadcast may have no new media.
const mediaTimeout = 10 * time.Second

// The reasons of a broadcast's checks.
var (
	// DeadAir has no delay, because the stream's dead-air setting has its own.
	DeadAir    = &health.Reason{Code: "dead_air", Page: health.StudioPage, EmailedSince: health.Release030}
	SourceLost = &health.Reason{
		Code:         "source_lost",
		Page:         health.StudioPage,
		EmailedSince: health.Release030,
		EmailDelay:   15 * time.Second,
	}

	streamFailing = &health.Reason{
		Code:         "stream_failing",
		Page:         health.StudioPage,
		EmailedSince: health.Release040,
		EmailDelay:   time.Minute,
	}
	uplinkPoor = &health.Reason{
		Code:         "uplink_poor",
		Page:         health.StudioPage,
		EmailedSince: health.Release040,
		EmailDelay:   time.Minute,
	}
)

// Checks report on each broadcast and rehearsal that is open on this node: its source, its way to the
// public server, its viewers' playback, and the room for its replay.
func (m *Monitor) Checks() []health.Check {
	check := func(name string, observe func(context.Context) ([]health.Result, error), reasons ...*health.Reason) health.Check {
		return health.Check{Name: name, Scope: health.OfBroadcast, Reasons: reasons, Observe: observe}
	}
	return []health.Check{
		check(sourceCheck, m.observeSources, SourceLost, DeadAir, streamFailing),
		check("internet", m.observeInternet, uplinkPoor),
		check("playback", m.observePlayback, streamFailing),
		check("quota", m.observeQuotas, quotaExceeded, quotaLow),
		check("talk_space", m.observeTalkSpace, diskFilling),
	}
}

// sourceCheck is the name of the check that has a result for every open broadcast.
const sourceCheck = "source"

// observeSources returns one result for each stream that has a broadcast or a rehearsal on this
// node. A rehearsal is reported under the ID of its stream.
func (m *Monitor) observeSources(context.Context) ([]health.Result, error) {
	return m.withSilentSources(judgeSources(m.o.Lives.Local(), m.o.Lives.IsPaused)), nil
}

// judgeSources returns each stream's result, whatever the order of the broadcasts and rehearsals.
func judgeSources(open []broadcast.Status, isPaused func(media.LiveID) bool) map[media.LiveID]health.Result {
	results := map[media.LiveID]health.Result{}
	isOnAir := map[media.LiveID]bool{}
	for _, s := range open {
		switch {
		case s.RehearsalOf != "":
		case isPaused(s.ID):
			results[s.ID] = health.NotDue(string(s.ID))
		default:
			results[s.ID] = speech.Annotate(sourceResult(&s), &s)
			isOnAir[s.ID] = s.State == broadcast.Running
		}
	}
	// The encoder feeds a rehearsal before Go live, during a break, and until its next keyframe after
	// either. Nobody watches it then, so its faults raise no alert.
	for _, s := range open {
		id := s.RehearsalOf
		if id == "" || isOnAir[id] {
			continue
		}
		if s.State == broadcast.Running {
			r := sourceResult(&s)
			r.Subject, r.Quiet = string(id), true
			results[id] = r
		} else if _, isListed := results[id]; !isListed {
			results[id] = health.NotDue(string(id))
		}
	}
	return results
}

// withSilentSources lists the results, and replaces those of the streams that are silent or have lost
// their source. Such a stream's broadcast may have ended.
func (m *Monitor) withSilentSources(results map[media.LiveID]health.Result) (all []health.Result) {
	replace := func(id media.LiveID, reason *health.Reason, finding string) {
		if !m.o.Lives.IsPaused(id) {
			r := reason.Broken(string(id), "")
			r.Finding = finding
			results[id] = r
		}
	}
	for id, reason := range m.o.DeadAir.Active() {
		if reason == deadair.NoSource {
			replace(id, SourceLost, vitals.SourceLost)
		} else {
			replace(id, DeadAir, vitals.AudioSilent)
		}
	}
	for _, id := range m.o.Lives.LostSources() {
		replace(id, SourceLost, vitals.SourceLost)
	}
	for _, r := range results {
		all = append(all, r)
	}
	return all
}

// sourceResult judges a broadcast's source by its frames. Warnings about the encoder, and a source that
// has stopped cleanly, are left to the stream's owner.
func sourceResult(s *broadcast.Status) health.Result {
	id := string(s.ID)
	if s.HandsOver {
		return health.Pending(id)
	}
	// The source is gone, or the fallback video plays in its place, which is only a warning. A
	// fallback that plays a station's schedule is intended, and is no problem. The result is Quiet
	// (it raises no alert), unless withSilentSources replaces it.
	fallbackReplacesSource := s.Fallback && !s.Scheduled
	if s.State != broadcast.Running || fallbackReplacesSource {
		r := SourceLost.Broken(id, "")
		r.Finding, r.Warning, r.Quiet = vitals.SourceLost, s.Fallback, true
		return r
	}
	// Findings about the encoder do not apply while the fallback plays. Only errors raise an alert.
	if f, ok := worstFinding(s, vitals.Finding.IsAboutEncoder); ok && !s.Fallback {
		r := resultOf(id, streamFailing, f)
		r.Quiet = r.Warning
		return r
	}
	switch {
	// Updated is when media last arrived, and Since is when the broadcast entered its current
	// state.
	case time.Since(s.Info.Updated) < mediaTimeout:
		return health.Kept(id)
	case time.Since(s.Since) < mediaTimeout:
		return health.Pending(id)
	}
	return streamFailing.Broken(id, "The stream has no new media.")
}

// observeInternet reports on each broadcast's connection to the public server. It omits a broadcast
// that has no such server.
func (m *Monitor) observeInternet(context.Context) ([]health.Result, error) {
	var results []health.Result
	for _, s := range m.broadcasts() {
		in := s.Vitals.Internet
		if in == nil {
			continue
		}
		r := health.Kept(string(s.ID))
		r.Idle = in.Viewers == vitals.Idle
		if f, ok := worstFinding(&s, isAboutLine); ok {
			r = resultOf(string(s.ID), uplinkPoor, f)
			// Raise no alert while the broadcast has no source, or just because the spare line is
			// in use.
			r.Quiet = s.State != broadcast.Running || f.Code == vitals.SpareLine
		}
		r.Label = in.Server
		results = append(results, r)
	}
	return results, nil
}

func isAboutLine(f vitals.Finding) bool {
	return strings.HasPrefix(f.Code, "internet_") || f.Code == vitals.SpareLine
}

// observePlayback reports the broadcasts that freeze for many of their viewers.
func (m *Monitor) observePlayback(context.Context) ([]health.Result, error) {
	var results []health.Result
	for _, s := range m.broadcasts() {
		f, ok := worstFinding(&s, func(f vitals.Finding) bool { return f.Code == vitals.ViewersFreezing })
		if ok {
			r := resultOf(string(s.ID), streamFailing, f)
			r.Quiet = true // the cause may be the viewers' own connections
			results = append(results, r)
		}
	}
	return results, nil
}

// broadcasts lists the broadcasts that are open on this node, without the rehearsals.
func (m *Monitor) broadcasts() []broadcast.Status {
	return slices.DeleteFunc(m.o.Lives.Local(), func(s broadcast.Status) bool { return s.RehearsalOf != "" })
}

// worstFinding returns the worst warning or error among the matching findings. That is the first
// one, because findings are sorted worst first. It skips those that came from a health check
// (FromCheck), so that a check does not report its own result again.
func worstFinding(s *broadcast.Status, matches func(vitals.Finding) bool) (vitals.Finding, bool) {
	for _, f := range s.Vitals.Findings {
		if f.Severity != vitals.Info && !f.FromCheck && matches(f) {
			return f, true
		}
	}
	return vitals.Finding{}, false
}

// resultOf returns the result for a finding.
func resultOf(stream string, reason *health.Reason, f vitals.Finding) health.Result {
	r := reason.Broken(stream, vitals.Text(f))
	r.Finding, r.Values, r.Warning = f.Code, f.Values, f.Severity != vitals.Error
	return r
}
