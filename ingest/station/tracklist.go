package station

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

const (
	// maxSearchedEntries is how many of the log's last entries are searched for a replay's titles.
	maxSearchedEntries = 1000
	// maxDescriptionBytes keeps a description within the length that PeerTube accepts.
	maxDescriptionBytes = 10_000
	// cutMargin is how far a logged position can be from the point where the recording was cut into
	// replays. It allows for an incomplete segment and the recorder's delay.
	cutMargin = 5 * time.Second
)

// listTitles writes a replay's titles into its description as chapters, which players, podcast apps
// and trimming already understand.
func (l *PlayLog) listTitles(ctx context.Context, video string) error {
	session, err := l.catalog.SessionOf(ctx, video)
	if err != nil {
		return err
	}
	id := media.LiveID(session.Video)
	if s := l.streams[id]; s != nil && len(s.unsaved) > 0 {
		l.save(ctx)
	}
	plays, err := l.store.Recent(ctx, id, maxSearchedEntries)
	if err != nil {
		return err
	}
	if len(plays) == 0 {
		return nil
	}
	continuation, err := l.catalog.Continuation(ctx, session.UUID)
	if err != nil {
		return err
	}
	replay, err := l.catalog.Video(ctx, video)
	if err != nil {
		return err
	}
	// If this replay continues an earlier one, it starts with the title that was playing at the
	// rollover.
	if continuation.Previous != "" {
		// Find the first entry after the rollover. The entry before it moves to the start of this
		// replay.
		start := slices.IndexFunc(plays, func(p stations.Play) bool {
			return p.Session == session.UUID || p.Session == broadcast.NextSession(session.UUID)
		})
		if start < 0 {
			start = len(plays)
		}
		if start > 0 {
			plays[start-1].Session, plays[start-1].Position = session.UUID, 0
		}
	}
	plays = slices.DeleteFunc(plays, func(p stations.Play) bool { return p.Session != session.UUID })
	list := trackList(plays, replay.Duration, maxDescriptionBytes-len(replay.Description)-len("\n\n"))
	if list == "" {
		return nil
	}
	description := strings.TrimSpace(replay.Description + "\n\n" + list)
	// Only the first block of timestamped lines counts as chapters. If the description already has
	// such lines, the track list must go before them.
	if timeAtLineStart.MatchString(replay.Description) {
		description = list + "\n\n" + replay.Description
	}
	_, err = l.catalog.UpdateVideo(ctx, video, catalog.VideoChange{Description: &description})
	return err
}

var timeAtLineStart = regexp.MustCompile(`(?m)^\d{1,2}:\d{2}`)

// trackList returns lines such as "1:02:03 Title" in ascending order. It stops before the result
// would exceed the given size in bytes.
func trackList(plays []stations.Play, duration time.Duration, maxBytes int) string {
	var listed []stations.Play
	for _, p := range plays {
		if p.Position < cutMargin {
			p.Position = 0
		}
		last := len(listed) - 1
		switch p.Title = cmp.Or(p.Title, p.Name); {
		// Skip entries that have no title, start at the very end, or are out of order.
		case p.Title == "", p.Position > duration-cutMargin, last >= 0 && p.Position < listed[last].Position:
		case last >= 0 && p.Position-listed[last].Position < cutMargin:
			// The entries are nearly simultaneous, so keep the later title.
			listed[last].Title = p.Title
		default:
			listed = append(listed, p)
		}
	}
	var list strings.Builder
	for _, p := range listed {
		seconds := int(p.Position / time.Second)
		line := fmt.Sprintf("%d:%02d:%02d %s\n", seconds/3600, seconds/60%60, seconds%60, p.Title)
		if list.Len()+len(line) > maxBytes {
			break
		}
		list.WriteString(line)
	}
	return strings.TrimSpace(list.String())
}
