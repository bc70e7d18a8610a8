package retention

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/event/talks"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/trim"
)

// continuousAfter is how long a broadcast must last to count as continuous, like a 24/7 camera.
// Only the replays of continuous broadcasts are deleted to free disk space. The replays of a long
// event are never deleted for that reason.
const continuousAfter = 24 * time.Hour

// RunningRecordings gives an Enforcer access to the broadcasts that are being recorded. The size limit
// then includes running recordings, and the Enforcer deletes the oldest replays of continuous broadcasts
// when the disk is nearly full.
type RunningRecordings struct {
	Catalog interface {
		OpenSessions(ctx context.Context) ([]catalog.Session, error)
		Continuation(ctx context.Context, session string) (catalog.Continuation, error)
		RolledSessions(ctx context.Context, stream string, minLength time.Duration, now time.Time) ([]catalog.Session, error)
		QuotaLeft(ctx context.Context, user int64) (bytes int64, isLimited bool, err error)
	}
	Store interface {
		Size(session string) int64
		IsGrowing(session string) bool
		Disk() blob.Disk
	}
	Talks *talks.Store
	Trims *trim.Store
	// KeepsAllReplays reports whether this node must pause a stream's recording instead of deleting
	// its replays.
	KeepsAllReplays func(ctx context.Context, stream string) (bool, error)
}

// Wake makes Run apply the limits now. It does not block.
func (e *Enforcer) Wake() {
	select {
	case e.wake <- struct{}{}:
	default:
	}
}

// reservedBytes returns how much of the size limit the running recordings need. A long broadcast
// periodically finishes its replay and starts a new recording, which is called a rollover. The new
// recording reserves slightly more than the size of the previous recording, so that the space is
// freed in advance.
func (e *Enforcer) reservedBytes(ctx context.Context, limits catalog.ReplayLimits) (bytes int64, err error) {
	if e.running == nil {
		return 0, nil
	}
	sessions, err := e.running.Catalog.OpenSessions(ctx)
	if err != nil {
		return 0, fmt.Errorf("list running recordings: %w", err)
	}
	for i := range sessions {
		if !sessions[i].SaveReplay {
			continue
		}
		continuation, err := e.running.Catalog.Continuation(ctx, sessions[i].UUID)
		if err != nil {
			return 0, err
		}
		expected := min(continuation.PreviousBytes, limits.MaxReplayBytes())
		margin := expected / 8
		bytes += max(e.running.Store.Size(sessions[i].UUID), expected+margin)
	}
	return bytes, nil
}

// FreeDisk deletes old replays until the disk has room again. It deletes only the replays of
// continuous broadcasts that this node is recording, and never a station's episodes.
func (e *Enforcer) FreeDisk(ctx context.Context, now time.Time) error {
	if e.running == nil || shortfall(e.running.Store.Disk()) == 0 {
		return nil
	}
	sessions, err := e.diskCandidates(ctx, now)
	if err != nil {
		return err
	}
	// Include the videos that were split off from those replays at a change of codec.
	deletable, err := e.withParts(ctx, sessions)
	if err != nil {
		return err
	}
	disk := e.running.Store.Disk()
	reclaimable := disk.Free
	for i := range deletable {
		reclaimable += e.running.Store.Size(deletable[i].session)
	}
	if reclaimable <= disk.Reserve {
		return nil // other files fill the disk, so deleting replays would not resume recording
	}
	// Add up the deleted bytes instead of querying the disk again, because some file systems report
	// freed space only after a delay.
	for i, missingBytes := 0, shortfall(disk); i < len(deletable) && missingBytes > 0; i++ {
		size := e.running.Store.Size(deletable[i].session)
		if size == 0 {
			continue // this replay is stored only on other nodes
		}
		missingBytes -= size
		if err := e.deleteReplay(ctx, deletable[i].video, "the disk was nearly full"); err != nil {
			return err
		}
	}
	return nil
}

// diskCandidates lists the sessions whose replays FreeDisk may delete: first a radio station's
// music and then ordinary replays, each oldest first. The episodes of a station's shows are left out.
// Each entry pairs a video (Replay) with its recording (UUID).
func (e *Enforcer) diskCandidates(ctx context.Context, now time.Time) ([]catalog.Session, error) {
	running, err := e.running.Catalog.OpenSessions(ctx)
	if err != nil {
		return nil, fmt.Errorf("list running recordings: %w", err)
	}
	var all []catalog.Session
	for _, s := range running {
		if !s.SaveReplay || !e.running.Store.IsGrowing(s.UUID) {
			continue
		}
		deletable, err := e.deletableSessions(ctx, s.Video, now)
		if err != nil {
			return nil, err
		}
		all = append(all, deletable...)
	}
	slices.SortFunc(all, func(a, b catalog.Session) int { return cmp.Compare(a.ID, b.ID) })

	contents, err := e.stations.Replays(ctx)
	if err != nil {
		return nil, err
	}
	otherMusic := musicBySession(contents)
	byContent := map[stations.Content][]catalog.Session{}
	for _, s := range all {
		// Besides its own replay, a session can have further music replays that begin in it. List those
		// first: once its own replay is deleted, deletableSessions no longer returns the session.
		others := slices.DeleteFunc(otherMusic[s.UUID], func(other catalog.Session) bool { return other.Replay == s.Replay })
		byContent[stations.Music] = append(byContent[stations.Music], others...)
		if own := contents[s.Replay]; own.Content == stations.Music && own.BeginsIn == s.UUID {
			// The replay was cut on the timeline, which gave it a new recording under another name.
			s.UUID = own.Session
		}
		content := contents[s.Replay].Content
		byContent[content] = append(byContent[content], s)
	}
	return slices.Concat(byContent[stations.Music], byContent[stations.Ordinary]), nil
}

// musicBySession lists the music replays that have a separate recording, by the session in which they
// begin. Those are the music that filled a show's dropouts, and the parts that a user has cut on the
// timeline. contents describes the stations' replays, by video.
func musicBySession(contents map[string]stations.Replay) map[string][]catalog.Session {
	music := map[string][]catalog.Session{}
	for _, video := range slices.Sorted(maps.Keys(contents)) {
		if r := contents[video]; r.BeginsIn != "" && r.Content == stations.Music {
			music[r.BeginsIn] = append(music[r.BeginsIn], catalog.Session{UUID: r.Session, Replay: video})
		}
	}
	return music
}

// deletableSessions lists the sessions of a stream's continuous broadcasts whose replays may be
// deleted for disk space, oldest first. It leaves out:
//
//   - all sessions, if KeepsAllReplays says so;
//   - the newest one of a stream that is not permanent, because after an event of just over a day,
//     that replay may contain most of the event;
//   - sessions that were recorded with a conference program, including the time between talks,
//     which holds the start of a talk if the crew was late.
func (e *Enforcer) deletableSessions(ctx context.Context, stream string, now time.Time) ([]catalog.Session, error) {
	keepsAll, err := e.running.KeepsAllReplays(ctx, stream)
	if err != nil {
		return nil, err
	}
	if keepsAll {
		return nil, nil
	}
	rolled, err := e.running.Catalog.RolledSessions(ctx, stream, continuousAfter, now)
	if err != nil {
		return nil, err
	}
	if len(rolled) == 0 {
		return nil, nil
	}
	v, err := e.catalog.Video(ctx, stream)
	if err != nil {
		return nil, fmt.Errorf("look up stream: %w", err)
	}
	if v.Live == nil || !v.Live.Permanent {
		rolled = rolled[:len(rolled)-1]
	}
	var deletable []catalog.Session
	for _, s := range rolled {
		talk, err := e.running.Talks.Session(ctx, s.UUID)
		if err != nil {
			return nil, err
		}
		if talk == nil {
			deletable = append(deletable, s)
		}
	}
	return deletable, nil
}

// shortfall returns how many more bytes should be free, or 0.
func shortfall(d blob.Disk) int64 {
	if d.Err != nil {
		return 0
	}
	return max(0, -d.Spare())
}
