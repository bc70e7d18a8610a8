package calendar

import (
	"context"
	"errors"
	"slices"
	"strings"

	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/recurrence"
)

const kindName = "calendar"

// Grants declares each of the times at which a stream goes live by itself. The argument end must end a
// stream's broadcast on any node.
func Grants(end func(context.Context, media.LiveID) error) *grants.Kind {
	return &grants.Kind{
		Name:         kindName,
		ActsByItself: true,
		List:         grants.InStreams(settingName, listTimes),
		Revoke:       func(ctx context.Context, r grants.Revocation) error { return removeTime(ctx, r, end) },

		// The times are announced, and the audience relies on them.
		CrewLeft:  grants.AskAboutOwn,
		AdminLeft: grants.AskAboutOwn,
		Theft:     grants.Keep("it holds no secret"),
		Restore:   grants.Revoke,
	}
}

func listTimes(s grants.Stored[calendar]) (all []grants.Grant) {
	for _, rule := range s.Value.Times {
		g := s.Grant(grants.Tuple(rule), s.Value.TimeZone)
		g.Label = strings.TrimSpace(rule.Date + " " + rule.Start + "–" + rule.End)
		g.Author = s.Value.AddedBy
		all = append(all, g)
	}
	return all
}

// waitingRules returns the rules of a stream's calendar that came from a restored backup, and that an
// administrator has yet to review (see grants.Review).
func waitingRules(id media.LiveID, rules []recurrence.Rule, waiting grants.Waiting) (unreviewed []recurrence.Rule) {
	if !waiting.Has(kindName, string(id), "") { // "" matches any rule
		return nil
	}
	for _, rule := range rules {
		if waiting.Has(kindName, string(id), grants.Tuple(rule)) {
			unreviewed = append(unreviewed, rule)
		}
	}
	return unreviewed
}

// removeTime removes one rule. If that is the last rule, it deletes the calendar and ends the stream's
// broadcast instead.
func removeTime(ctx context.Context, r grants.Revocation, end func(context.Context, media.LiveID) error) error {
	stream, isLast := r.Grant.Stream, false
	_, err := streamconfig.Update(ctx, r.Settings, stream, settingName, func(c *calendar, _ bool) bool {
		before := len(c.Times)
		c.Times = slices.DeleteFunc(c.Times, func(rule recurrence.Rule) bool { return grants.Tuple(rule) == r.Grant.Item })
		isLast = len(c.Times) == 0
		return !isLast && len(c.Times) < before // whether to store c
	})
	if err != nil {
		return err
	}
	if !isLast {
		return nil // the ingest node ends a broadcast that is outside the remaining times
	}
	if err := r.Catalog.UpdateEvent(ctx, string(stream), withoutCalendar()); err != nil {
		return err
	}
	if err := r.Settings.Delete(ctx, stream, settingName); err != nil {
		return err
	}
	if err := end(ctx, stream); !errors.Is(err, broadcast.ErrNotRunning) {
		return err
	}
	return nil
}
