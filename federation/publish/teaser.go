package publish

import (
	"context"
	"slices"
	"strings"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
)

// maxTeaserLength is how many characters of a description fit into a post.
const maxTeaserLength = 1500

// teaser returns the text that Mastodon shows between a video's name and its link: the next start of
// a planned stream, and the description, which for a talk has its speakers and abstract.
func (p *Publisher) teaser(ctx context.Context, v *catalog.Video, input *activitypub.VideoFacts, language string) string {
	text := strings.TrimSpace(input.Description)
	if characters := []rune(text); len(characters) > maxTeaserLength {
		text = string(characters[:maxTeaserLength])
		// Drop the last word, which may be half of a URL.
		if i := strings.LastIndexAny(text, " \n"); i > 0 {
			text = text[:i]
		}
		text += " …"
	}
	if input.Live == nil || v.State != catalog.WaitingForLive {
		return text
	}
	// Find the first scheduled start that is later than earliestStart.
	next := slices.IndexFunc(input.Live.Schedules, p.earliestStart(ctx, v).Before)
	if next < 0 {
		return text
	}
	start := p.formatStart(ctx, v, input.Live.Schedules[next])
	return translate(language, "planned", "{time}", start) + "\n\n" + text
}

// earliestStart returns the time after which a stream's scheduled starts are announced, which is
// usually now. The exception is a stream that has broadcast all the talks in its program ahead of
// time. Their scheduled starts are still in the future but will not happen, so the result is then
// the planned end of the program.
func (p *Publisher) earliestStart(ctx context.Context, v *catalog.Video) time.Time {
	now := p.now()
	if p.FinishedUntil == nil {
		return now
	}
	if _, err := p.store.SessionOf(ctx, v.UUID); err != nil { // it has never been live
		return now
	}
	until, _ := p.FinishedUntil(ctx, v.ID) // zero after an error, so no start time is skipped
	if until.After(now) {
		return until
	}
	return now
}

// formatStart writes a time so that readers in any country can convert it, such as
// "2030-05-17 10:00 (Europe/Paris, UTC+02:00)".
func (p *Publisher) formatStart(ctx context.Context, v *catalog.Video, start time.Time) string {
	const layout = "2006-01-02 15:04"
	var zone *time.Location
	if p.Zones != nil {
		zone, _ = p.Zones.ReplayZone(ctx, v.LiveID()) // without a zone, the time is shown in UTC
	}
	if zone == nil || zone == time.UTC {
		return start.UTC().Format(layout) + " UTC"
	}
	local := start.In(zone)
	return local.Format(layout) + " (" + zone.String() + ", UTC" + local.Format("-07:00") + ")"
}
