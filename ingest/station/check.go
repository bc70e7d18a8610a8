package station

import (
	"context"
	"slices"
	"strings"
	"time"

	"shoal/internal/catalog/stations"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/speech"
	"shoal/internal/sys/health"
)

// maxPause is how long a presenter may send digital silence before the check counts as broken.
const maxPause = 8 * time.Second

// The values of a result that has no detail text, and that concerns a stream as a whole.
const noDetail, noItem = "", ""

// The reasons for which the check can fail. The boolean says whether a reason is only a warning.
var (
	presenterLost   = speech.NewReason("presenter_lost", false)
	presenterSilent = speech.NewReason("presenter_silent", false)
	// presenterMissing is only a warning, because a presenter may be a little late while the music plays.
	presenterMissing = speech.NewReason("presenter_missing", true)
)

// PresenterCheck reports whether the presenters of this node's stations are heard when they should
// be. Each result is about one stream, and For labels it with the presenter's name.
func (s *Service) PresenterCheck() health.Check {
	return health.Check{
		Name:    "presenter",
		Scope:   health.OfBroadcast,
		Reasons: []*health.Reason{presenterLost, presenterSilent, presenterMissing},
		Observe: s.observePresenters,
	}
}

func (s *Service) observePresenters(ctx context.Context) ([]health.Result, error) {
	var results []health.Result
	for _, id := range s.opts.Lives.LocalStreams() {
		stream, err := s.opts.Store.Get(ctx, id)
		if err != nil {
			return nil, err
		}
		if len(stream.Presenters) == 0 {
			continue
		}
		status, _ := s.opts.Lives.Get(id)
		switch source := sourceOf(&status); {
		case s.opts.Lives.IsPaused(id), source == stations.SourceEncoder:
			results = append(results, health.NotDue(string(id)))
		case source != stations.SourcePresenter:
			results = append(results, s.judgeAbsence(&status, stream.Schedule))
		case status.Vitals.Silence >= maxPause:
			results = append(results, presenterSilent.Broken(string(id), noDetail).For(noItem, status.SourceName))
		default:
			results = append(results, health.Kept(string(id)).For(noItem, status.SourceName))
		}
	}
	return results, nil
}

// judgeAbsence returns the result for a station that has no live source. Only a show needs a presenter.
func (s *Service) judgeAbsence(status *broadcast.Status, schedule *stations.Schedule) health.Result {
	id, now := string(status.ID), s.opts.Now()
	airing := schedule.At(now)
	if airing.EpisodeName() == "" { // no show is scheduled now
		return health.NotDue(id)
	}
	last, removalReason := status.LastPresenter, s.removalOf(status, airing)
	// The last presenter belongs to this show if they were on the air after it started, unless they
	// were removed for running over from the previous one.
	sinceLastOnAir, sinceShowStart := time.Since(last.At), now.Sub(airing.Start)
	hasPresented := sinceLastOnAir < sinceShowStart && removalReason != reasonOverrun
	isOnPurpose := last.HasStopped || removalReason == reasonDisconnected
	switch {
	case hasPresented && isOnPurpose:
		return health.NotDue(id)
	case hasPresented && removalReason == reasonSilent:
		return presenterSilent.Broken(id, "The music has taken over.").For(noItem, last.Name)
	case hasPresented:
		return presenterLost.Broken(id, noDetail).For(noItem, last.Name)
	case len(airing.Presenters) == 0, airing.Playlist != "", airing.URL != "": // the show needs no presenter
		return health.NotDue(id)
	}
	return presenterMissing.Broken(id, noDetail).For(noItem, strings.Join(airing.Presenters, ", "))
}

// removalOf returns the refusal.Reason for which the station took its last presenter off the air during a
// show, or "".
func (s *Service) removalOf(status *broadcast.Status, airing *stations.Airing) string {
	if status.LastPresenter.Reason != broadcast.Expelled {
		return ""
	}
	all := s.state(status.ID).refusals.list()
	i := slices.IndexFunc(all, func(r refusal) bool { return r.Name == status.LastPresenter.Name && !r.At.Before(airing.Start) })
	if i < 0 {
		return ""
	}
	return all[i].Reason
}
