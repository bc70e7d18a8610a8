// Package register implements package broadcast's persistent state in the catalog (the database of
// videos and channels). That state covers stream keys, the instance's limits, the start and end of
// each broadcast, and its replay. A broadcast is stored as a session. A long one "rolls over" to
// further sessions, each with its own replay.
package register

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// Catalog is the part of the catalog that the register uses.
type Catalog interface {
	LiveByKey(ctx context.Context, key string) (catalog.Video, error)
	FormerKey(ctx context.Context, key string) (catalog.FormerKey, error)
	ReservedFormerKeys(ctx context.Context) ([]catalog.FormerKey, error)
	ReserveFormerKey(ctx context.Context, id, encoder string) error
	Video(ctx context.Context, ref string) (catalog.Video, error)
	User(ctx context.Context, id int64) (catalog.User, error)
	Settings(ctx context.Context) (catalog.Settings, error)
	BeginSession(ctx context.Context, s catalog.NewSession) (catalog.Session, error)
	EndSession(ctx context.Context, s catalog.EndSession) (*catalog.Video, error)
	Session(ctx context.Context, uuid string) (catalog.Session, error)
	OpenSessions(ctx context.Context) ([]catalog.Session, error)
	Sessions(ctx context.Context, videoUUID string, p catalog.Page) ([]catalog.Session, int, error)
	RecordingStatus(ctx context.Context, session string) (catalog.RecordingStatus, error)
	Continuation(ctx context.Context, session string) (catalog.Continuation, error)
	NumberedTitle(ctx context.Context, stream *catalog.Video, session string) (string, error)
	WithholdReplay(ctx context.Context, session string) error
	ResumeSaving(ctx context.Context, session string, now time.Time) error
	ReplayPrivacy(ctx context.Context, stream, session string) (catalog.Privacy, error)
}

// Shows reports which recordings belong to scheduled radio shows.
type Shows interface {
	broadcast.SourceCuts
	// Recording reports whether a stream is recording a show. The second result is true if the
	// recording must roll over now, because a show has started or ended.
	Recording(context.Context, media.LiveID) (isShow, mustRollOver bool, err error)
	// ReplayName returns the name of a session's replay, or "" for the default.
	ReplayName(ctx context.Context, session string) string
	// Finish is called before a session ends, and before ReplayName. It reports whether the replay must
	// be private. recorded is zero if the recording is unknown or may be incomplete.
	Finish(ctx context.Context, session string, recorded broadcast.Recorded) (withheld bool, err error)
}

// Options holds the optional dependencies of a Register.
type Options struct {
	// Now returns the cluster's time, which is used for the dates of broadcasts.
	Now func() time.Time
	// OnReplay receives the UUID of the replay that End creates.
	OnReplay func(video string)
	// Presenter looks up a radio presenter by password. It returns the presenter's name and the key of
	// the presenter's stream, or empty strings if no presenter has that password.
	Presenter func(ctx context.Context, password string) (name, key string, err error)
	// Shows gives scheduled shows their own replays.
	Shows Shows
	// Zone returns the time zone for the titles of a stream's replays, or nil for UTC.
	Zone func(context.Context, media.LiveID) (*time.Location, error)
	// IsClockConfirmed, which must be set with Zone, reports whether a title may have a date.
	IsClockConfirmed func() bool
	// Talks gives the talks of a program their own replays.
	Talks *talks.Store
	// LengthFrom, which must be set with Talks, returns the length of a session's local recording from
	// its first keyframe at or after a segment.
	LengthFrom func(session string, segment uint64) (time.Duration, error)
	// HasCalendar reports whether the stream with a UUID starts by itself.
	HasCalendar func(ctx context.Context, stream string) (bool, error)
}

// Register implements broadcast.Register. It is safe for concurrent use.
type Register struct {
	Options
	catalog    Catalog
	recordings Recordings
}

// Recordings manages the files of broadcasts; replica.Manager implements it.
type Recordings interface {
	// Wake reports that a session has ended. It does not block.
	Wake()
}

// New returns a Register.
func New(c Catalog, recordings Recordings, o Options) *Register {
	return &Register{Options: o, catalog: c, recordings: recordings}
}

// Refusals that this package creates. Refusals for limits take their messages from the catalog
// instead.
var (
	errEnded = &broadcast.Refusal{
		Reason: "ended",
		Text:   "this stream has ended; create a new stream, or a permanent one to reuse its stream key",
	}
	errDisabled = &broadcast.Refusal{Reason: "disabled", Text: "live streaming is disabled on this instance"}
	errBlocked  = &broadcast.Refusal{Reason: "blocked", Text: "the stream's owner is blocked on this instance"}
)

// ByKey implements broadcast.Register.
func (r *Register) ByKey(ctx context.Context, key string) (broadcast.Live, error) {
	v, err := r.catalog.LiveByKey(ctx, key)
	var former broadcast.FormerKey
	if errors.Is(err, catalog.ErrNotFound) {
		v, former, err = r.byFormerKey(ctx, key)
	}
	presenter := ""
	// The key may be a radio presenter's password instead, which leads to the station's real key.
	if errors.Is(err, catalog.ErrNotFound) && r.Presenter != nil {
		if presenter, key, err = r.Presenter(ctx, key); err == nil {
			v, err = r.catalog.LiveByKey(ctx, key)
		}
	}
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return broadcast.Live{}, broadcast.ErrUnknownKey
	case err != nil:
		return broadcast.Live{}, fmt.Errorf("look up a stream key: %w", err)
	}
	l, settings, err := r.toLive(ctx, &v)
	if err != nil {
		return broadcast.Live{}, err
	}
	mark, err := r.currentMark(ctx, v.LiveID())
	if err != nil {
		return broadcast.Live{}, fmt.Errorf("read the current talk: %w", err)
	}
	l.Presenter, l.FormerKey, l.TalkMark = presenter, former, markID(mark)
	if v.State == catalog.LiveEnded {
		return broadcast.Live{}, errEnded
	}
	if v.Live.Declared {
		return l, nil // streams in the configuration file are exempt from these checks
	}
	if !settings.Live.Enabled {
		return broadcast.Live{}, errDisabled
	}
	u, err := r.catalog.User(ctx, l.Owner)
	switch {
	case err != nil:
		return broadcast.Live{}, fmt.Errorf("look up stream owner: %w", err)
	case u.Blocked:
		return broadcast.Live{}, errBlocked
	}
	return l, nil
}

// toLive converts a stream's catalog row to a broadcast.Live, and also returns the settings that it
// used.
func (r *Register) toLive(ctx context.Context, v *catalog.Video) (broadcast.Live, *catalog.Settings, error) {
	settings, err := r.catalog.Settings(ctx)
	if err != nil {
		return broadcast.Live{}, nil, fmt.Errorf("read the settings: %w", err)
	}
	name := v.Alias
	if name == "" {
		name = v.Name
	}
	l := broadcast.Live{
		ID: v.LiveID(), Name: name, Owner: v.Channel.Account.UserID,
		Permanent: v.Live.Permanent, NewestWins: v.Live.Takeover == catalog.NewestWins,
		Free: v.Live.Declared, ReplayPrivacy: int(v.Live.ReplayPrivacy), Provisional: v.ID >= catalog.FirstProvisionalID,
		Limits: broadcast.Limits{Duration: settings.Live.MaxDuration, BitRate: settings.Live.MaxBitRate},
	}
	savesReplay := v.Live.SaveReplay && settings.Replays.Allowed
	l.Record = savesReplay || settings.Replays.DVR > 0
	if !savesReplay {
		l.Keep = settings.Replays.DVR // retain only enough for rewind; a Keep of 0 retains everything
	}
	return l, &settings, nil
}

// Begin implements broadcast.Register.
func (r *Register) Begin(ctx context.Context, l *broadcast.Live, session string, at time.Time) (broadcast.OpenBroadcast, error) {
	settings, err := r.catalog.Settings(ctx)
	if err != nil {
		return broadcast.OpenBroadcast{}, fmt.Errorf("read the settings: %w", err)
	}
	request := catalog.NewSession{
		UUID:     session,
		Video:    string(l.ID),
		At:       r.clusterTime(at),
		MaxLives: settings.Live.MaxLives,
		MaxUser:  settings.Live.MaxUser,
		NoReplay: !settings.Replays.Allowed,
	}
	if l.Free { // a stream from the configuration file, which is exempt from these limits
		request.MaxLives, request.MaxUser = catalog.Unlimited, catalog.Unlimited
	}
	mark, err := r.currentMark(ctx, l.ID)
	if err != nil {
		return broadcast.OpenBroadcast{}, fmt.Errorf("read the current talk: %w", err)
	}
	s, err := r.catalog.BeginSession(ctx, request)
	isRequestedSession := s.UUID == session      // rather than an earlier one that the catalog has resumed
	hasTalkChanged := markID(mark) != l.TalkMark // since ByKey stored the talk in l
	if err == nil && isRequestedSession && hasTalkChanged {
		// The broadcast began without quorum, and the crew has started or finished a talk since.
		// The session is assigned to the latest talk although it also has earlier media, so its
		// replay must be private.
		err = r.catalog.WithholdReplay(ctx, session)
	}
	var refused *state.Refusal
	switch {
	case errors.As(err, &refused):
		isLimit := errors.Is(err, catalog.ErrLimitLives) || errors.Is(err, catalog.ErrLimitUserLives)
		return broadcast.OpenBroadcast{}, &broadcast.Refusal{Reason: refused.Code, Text: refused.Text, Limit: isLimit}
	case err != nil:
		return broadcast.OpenBroadcast{}, fmt.Errorf("open a broadcast: %w", err)
	}
	_ = r.resumeSaving(ctx, s.UUID) // it is tried again while the session runs
	return r.withContinuation(ctx, toOpen(&s, *l, &settings))
}

// toOpen converts a session to a broadcast.OpenBroadcast. The decision to save a replay was made
// when the session started, so later changes to the settings do not affect it. A session over its
// owner's quota is recorded in full, so that it can be saved if there is room before it ends.
func toOpen(s *catalog.Session, l broadcast.Live, settings *catalog.Settings) broadcast.OpenBroadcast {
	l.Record, l.Keep = true, 0
	if !s.SaveReplay && !s.IsOverQuota() {
		l.Keep = settings.Replays.DVR
		l.Record = l.Keep > 0
	}
	return broadcast.OpenBroadcast{Session: s.UUID, Live: l, Start: s.Start, Ended: !s.End.IsZero()}
}

// resumeSaving gives a session that began over its owner's quota a replay, if the quota now allows that.
func (r *Register) resumeSaving(ctx context.Context, session string) error {
	if err := r.catalog.ResumeSaving(ctx, session, r.clusterTime(time.Now())); err != nil {
		return fmt.Errorf("check the owner's quota: %w", err)
	}
	return nil
}

// End implements broadcast.Register.
func (r *Register) End(ctx context.Context, session string, outcome broadcast.Outcome) error {
	if err := r.resumeSaving(ctx, session); err != nil {
		return err
	}
	request := catalog.EndSession{UUID: session, At: r.clusterTime(outcome.At), ReplayUUID: uuid.NewString(), Epoch: outcome.Epoch}
	request.Outcome.Reason = endReason(&outcome)
	request.Outcome.Fault, request.Error = replayFault(&outcome)
	// known is what the broadcast has certainly recorded. It stays zero if that is uncertain.
	var known broadcast.Recorded
	if recorded := outcome.Recorded; recorded != nil && recorded.Duration > 0 {
		known = *recorded
		request.Recording = &catalog.Recording{
			Session: session, Duration: recorded.Duration, Bytes: recorded.Bytes,
			Width: recorded.Width, Height: recorded.Height, Rate: recorded.FrameRate, HasVideo: recorded.Video, HasAudio: recorded.Audio,
		}
	}
	request.Empty = outcome.Empty
	request.UnreachableNode = outcome.UnreachableNode
	if outcome.UnreachableNode != "" {
		// The unreachable node may have continued to record, including music or a talk that must
		// not be recorded.
		known = broadcast.Recorded{}
	}
	var replay *catalog.Video
	// withholdReplay makes the replay private if its content requires that, before the replay
	// exists.
	err := r.withholdReplay(ctx, ending{session: session, at: request.At, recorded: known, isPartial: outcome.Partial})
	if err == nil {
		request.ReplayName = r.ReplayName(ctx, session)
		replay, err = r.catalog.EndSession(ctx, request)
	}
	switch {
	case errors.Is(err, catalog.ErrNotFound): // the stream was deleted, so the recording becomes a private video
	case err != nil:
		return fmt.Errorf("close a broadcast: %w", err)
	}
	if replay != nil && r.OnReplay != nil {
		r.OnReplay(replay.UUID)
	}
	r.recordings.Wake()
	return nil
}

// ReplayConflicts implements broadcast.Register. l holds the settings under which media was
// recorded without quorum. It reports whether that media must stay out of a session (a new one if
// session is ""), because of the session's talk or replay settings. A one-time stream is a single
// event, so all of it follows the stream's current settings and never conflicts.
func (r *Register) ReplayConflicts(ctx context.Context, l *broadcast.Live, session string) (bool, error) {
	isPrivacyUnknown := l.ReplayPrivacy == 0
	if isPrivacyUnknown || !l.Permanent {
		return false, nil
	}
	conflict, err := r.joinsOtherTalk(ctx, l, session)
	if err != nil {
		return conflict, err
	}
	if conflict {
		return true, nil
	}
	privacy, err := r.catalog.ReplayPrivacy(ctx, string(l.ID), session)
	if err != nil {
		return false, catalog.IgnoreNotFound(err)
	}
	saves, err := r.savesReplay(ctx, l.ID, session)
	if err != nil {
		return false, catalog.IgnoreNotFound(err)
	}
	// A nonzero Keep means that the recording only served rewind.
	wasToBeSaved := l.Record && l.Keep == 0
	isMorePublic := saves && privacy.MorePublicThan(catalog.Privacy(l.ReplayPrivacy))
	return saves != wasToBeSaved || isMorePublic, nil
}

// savesReplay reports whether a session saves a replay. An empty session stands for the stream's
// next one.
func (r *Register) savesReplay(ctx context.Context, id media.LiveID, session string) (bool, error) {
	if session != "" {
		s, err := r.catalog.Session(ctx, session)
		return s.SaveReplay, catalog.IgnoreNotFound(err)
	}
	v, err := r.catalog.Video(ctx, string(id))
	if err != nil {
		return false, err
	}
	if v.Live == nil {
		return false, nil
	}
	settings, err := r.catalog.Settings(ctx)
	return v.Live.SaveReplay && settings.Replays.Allowed, err
}

// KeepsRecording implements broadcast.Register.
func (r *Register) KeepsRecording(ctx context.Context, session string) (bool, error) {
	s, err := r.catalog.Session(ctx, session)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("look up broadcast: %w", err)
	}
	return s.End.IsZero() || s.Replay != "", nil
}

// overlapSearchLimit is the number of a stream's recent broadcasts that FindOverlapping searches.
const overlapSearchLimit = 50

// FindOverlapping implements broadcast.Register.
func (r *Register) FindOverlapping(ctx context.Context, l *broadcast.Live, from, to time.Time) (session string, err error) {
	from, to = r.clusterTime(from), r.clusterTime(to)
	all, _, err := r.catalog.Sessions(ctx, string(l.ID), catalog.Page{Count: overlapSearchLimit})
	if err != nil {
		return "", fmt.Errorf("list broadcasts of stream: %w", err)
	}
	for i := range all {
		s := &all[i]
		endedWithReplay := !s.End.IsZero() && s.Replay != ""
		// A stream that is not permanent has only one broadcast, which matches at any time.
		isOutsidePeriod := l.Permanent && (s.Start.After(to) || s.End.Before(from))
		if !endedWithReplay || isOutsidePeriod {
			continue
		}
		ok, err := r.acceptsMerge(ctx, s)
		if err != nil {
			return "", err
		}
		if ok {
			return s.UUID, nil
		}
	}
	return "", nil
}

// acceptsMerge reports whether another recording may be merged into an ended session's replay.
func (r *Register) acceptsMerge(ctx context.Context, s *catalog.Session) (bool, error) {
	status, err := r.catalog.RecordingStatus(ctx, s.UUID)
	if err == nil {
		_, err = r.catalog.Video(ctx, s.Replay)
	}
	switch {
	case errors.Is(err, catalog.ErrNotFound): // the replay was deleted
		return false, nil
	case err != nil:
		return false, fmt.Errorf("look up a replay: %w", err)
	}
	// A session is untracked if the catalog has missed its real end. Nothing may be merged into such
	// a session.
	return !status.Untracked, nil
}

// ListOpen implements broadcast.Register.
func (r *Register) ListOpen(ctx context.Context) ([]broadcast.OpenBroadcast, error) {
	sessions, err := r.catalog.OpenSessions(ctx)
	if err != nil {
		return nil, fmt.Errorf("read open broadcasts: %w", err)
	}
	all := make([]broadcast.OpenBroadcast, 0, len(sessions))
	for i := range sessions {
		v, err := r.catalog.Video(ctx, sessions[i].Video)
		switch {
		case errors.Is(err, catalog.ErrNotFound), err == nil && v.Live == nil:
			continue // the stream no longer exists
		case err != nil:
			return nil, fmt.Errorf("look up stream of open broadcast: %w", err)
		}
		l, settings, err := r.toLive(ctx, &v)
		if err != nil {
			return nil, err
		}
		o, err := r.withContinuation(ctx, toOpen(&sessions[i], l, settings))
		if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, nil
}
