package retention

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/event/talks"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/trim"
)

// continuousAfter is how long a broadcast must last before DeleteOldest applies to its replays.
const continuousAfter = 24 * time.Hour

// DiskPolicy says which of a stream's replays may be deleted when the disk is full.
type DiskPolicy int

// The policies. A broadcast's length does not tell a camera from a festival, so only the owner can
// choose DeleteOldest.
const (
	DeleteFiller DiskPolicy = iota // a station's music, and the spare time between talks
	DeleteOldest                   // also the oldest replays of a continuous broadcast
	KeepAll
)

// RunningRecordings gives an Enforcer access to the broadcasts that are being recorded. The size limit
// then includes running recordings, and the Enforcer makes room for them on the disk and in their
// owners' quotas.
type RunningRecordings struct {
	Catalog interface {
		OpenSessions(ctx context.Context) ([]catalog.Session, error)
		Continuation(ctx context.Context, session string) (catalog.Continuation, error)
		RolledSessions(ctx context.Context, stream string, minLength time.Duration, now time.Time) ([]catalog.Session, error)
		Quota(ctx context.Context, user int64, now time.Time) (catalog.Quota, error)
	}
	Store interface {
		Size(session string) int64
		IsGrowing(session string) bool
		Disk() blob.Disk
	}
	State state.Reader
	Talks *talks.Store
	Trims *trim.Store
	// Policy returns what a stream's owner has chosen for a full disk.
	Policy func(ctx context.Context, stream string) (DiskPolicy, error)
	// IsLocal reports whether this node ingests a stream. Deleting a replay removes it from every node,
	// so the full disk of a node that only keeps a copy must not cause that.
	IsLocal func(stream string) bool
	// DeleteProvisional deletes a replay that a board has created without quorum, and that the cluster
	// does not know yet.
	DeleteProvisional func(ctx context.Context, video string) error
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

// localSessions lists the sessions that this node ingests and that need space. That includes a refused
// talk, because the room's next talk follows.
func (e *Enforcer) localSessions(ctx context.Context) ([]catalog.Session, error) {
	open, err := e.running.Catalog.OpenSessions(ctx)
	if err != nil {
		return nil, fmt.Errorf("list running recordings: %w", err)
	}
	var local []catalog.Session
	for _, s := range open {
		if !e.running.IsLocal(s.Video) || !e.running.Store.IsGrowing(s.UUID) {
			continue
		}
		talk, err := e.running.Talks.Session(ctx, s.UUID)
		if err != nil {
			return nil, err
		}
		if s.SaveReplay || s.IsOverQuota() || talk != nil && talk.RollsOver {
			local = append(local, s)
		}
	}
	return local, nil
}

// FreeDisk deletes replays until the disk has room again for the broadcasts that this node records:
// first the spare time between talks, and then what diskCandidates lists.
func (e *Enforcer) FreeDisk(ctx context.Context, now time.Time) error {
	if e.running == nil {
		return nil
	}
	disk := e.running.Store.Disk()
	deletable, err := e.spareOnDisk(ctx, disk)
	if err != nil {
		return err
	}
	if shortfall(disk) == 0 {
		return nil
	}
	sessions, err := e.diskCandidates(ctx, now)
	if err != nil {
		return err
	}
	// Include the videos that were split off from those replays at a change of codec.
	others, err := e.withParts(ctx, sessions)
	if err != nil {
		return err
	}
	deletable = append(deletable, others...)
	reclaimable := disk.Free
	for i := range deletable {
		deletable[i].bytes = e.running.Store.Size(deletable[i].session)
		reclaimable += deletable[i].bytes
	}
	if reclaimable <= disk.Reserve {
		return nil // other files fill the disk, so deleting replays would not resume recording
	}
	return e.free(ctx, deletable, shortfall(disk), "the disk was nearly full")
}

// free deletes candidates in order until their sizes add up to missingBytes. It adds them up instead
// of measuring again, because some file systems report freed space only after a delay.
func (e *Enforcer) free(ctx context.Context, candidates []candidate, missingBytes int64, reason string) error {
	var errs []error
	for _, c := range candidates {
		if missingBytes <= 0 {
			break
		}
		if c.bytes == 0 {
			continue // this replay is stored only on other nodes
		}
		// A replay that awaits its notice counts as deleted, so that no other one goes in its place.
		if !c.awaitsNotice {
			if err := e.deleteReplay(ctx, c.video, reason); err != nil {
				errs = append(errs, err)
				continue // a board without quorum can still delete its later replays
			}
		}
		missingBytes -= c.bytes
	}
	return errors.Join(errs...)
}

// diskCandidates lists the sessions whose replays FreeDisk may delete: first a radio station's
// music and then the ordinary replays of streams with DeleteOldest, each oldest first.
// Each entry pairs a video (Replay) with its recording (UUID).
func (e *Enforcer) diskCandidates(ctx context.Context, now time.Time) ([]catalog.Session, error) {
	running, err := e.localSessions(ctx)
	if err != nil {
		return nil, err
	}
	var all []catalog.Session
	policies := map[string]DiskPolicy{}
	for _, s := range running {
		if policies[s.Video], err = e.running.Policy(ctx, s.Video); err != nil {
			return nil, err
		}
		if !s.SaveReplay || policies[s.Video] == KeepAll {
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
	chosen := slices.DeleteFunc(byContent[stations.Ordinary], func(s catalog.Session) bool { return policies[s.Video] != DeleteOldest })
	return slices.Concat(byContent[stations.Music], chosen), nil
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
//   - the newest one of a stream that is not permanent, because after an event of just over a day,
//     that replay may contain most of the event;
//   - sessions that were recorded with a conference program, which have their own rules.
func (e *Enforcer) deletableSessions(ctx context.Context, stream string, now time.Time) ([]catalog.Session, error) {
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
