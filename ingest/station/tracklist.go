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
	if continuation.Previous != "" {
		carryOverTitle(plays, session.UUID)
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

// carryOverTitle makes a session that continues an earlier one start with the title that was playing
// at the rollover. It moves the last entry before the rollover to the start of the session.
func carryOverTitle(plays []stations.Play, session string) {
	firstAfter := slices.IndexFunc(plays, func(p stations.Play) bool {
		// A session in which no title started has no entries, so those of its successor count too.
		return p.Session == session || p.Session == broadcast.NextSession(session)
	})
	if firstAfter < 0 { // no title has started since the rollover
		firstAfter = len(plays)
	}
	if firstAfter > 0 {
		playing := &plays[firstAfter-1]
		playing.Session, playing.Position = session, 0
	}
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
		p.Title = cmp.Or(p.Title, p.Name)
		startsAtVeryEnd := p.Position > duration-cutMargin
		isOutOfOrder := last >= 0 && p.Position < listed[last].Position
		if p.Title == "" || startsAtVeryEnd || isOutOfOrder {
			continue
		}
		if last >= 0 && p.Position-listed[last].Position < cutMargin {
			// The entries are nearly simultaneous, so keep the later title.
			listed[last].Title = p.Title
		} else {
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
