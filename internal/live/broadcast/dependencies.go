package broadcast

import (
	"context"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// Live holds the settings of a stream that a broadcast needs. It is read again for each encoder.
type Live struct {
	ID        media.LiveID
	Name      string // for display and logs
	Owner     int64  // user ID
	Permanent bool   // reusable for many broadcasts
	// NewestWins lets a second encoder replace the current encoder. If it is false, the second
	// encoder is rejected unless the current encoder is silent.
	NewestWins bool
	// Record is set if a recording is needed, for the replay or for rewind (DVR).
	Record bool
	// Keep is the duration of media to retain in a recording that is only for rewind. Zero keeps
	// everything.
	Keep   time.Duration
	Limits Limits
	// ReplayPrivacy is the catalog.Privacy that a replay would get, or 0 if it is unknown.
	ReplayPrivacy int `json:",omitempty"`
	// TalkMark identifies the talk during which the broadcast began. It is "" before the first talk.
	TalkMark string `json:",omitempty"`
	// Provisional is set if the stream was created without quorum, so the cluster may reject it.
	// After a rollback, it keeps Shoal 0.5.0 from erasing the recording.
	Provisional bool `json:",omitempty"`
	// Free exempts the stream from the limits on concurrent streams, because the node's operator
	// configured it.
	Free bool
	// RehearsalOf is set if these settings describe a private rehearsal. It holds the ID of the
	// stream being rehearsed. The ID field of a rehearsal does not belong to any video.
	RehearsalOf media.LiveID `json:",omitempty"`
	// LanguageOf is set if these settings describe an interpreter's audio. It holds the ID of the
	// stream being interpreted. Like a rehearsal, a language belongs to no video.
	LanguageOf media.LiveID `json:",omitempty"`
	// Released is set if the owner has chosen Go live for a stream that uses rehearsals. The stream
	// returns to rehearsal when its broadcast ends.
	Released bool `json:"-"`
	// Presenter is the name of the radio presenter whose password was used as the stream key. It is
	// empty if the ordinary stream key was used.
	Presenter string `json:"-"`
	// FormerKey is set if the key that was used has been replaced.
	FormerKey FormerKey `json:"-"`
}

// leavesNoRecord reports whether the stream's broadcasts are forgotten when they end.
func (l *Live) leavesNoRecord() bool { return l.RehearsalOf != "" || l.LanguageOf != "" }

// Limits are enforced while a stream is live.
type Limits struct {
	Duration time.Duration // maximum length of a broadcast; 0 for no limit
	BitRate  int64         // in bit/s, averaged over ten seconds; 0 for no limit
}

// Register is the persistent record of streams and broadcasts. It must be safe for concurrent use.
type Register interface {
	// ByKey looks up a stream by its key. It returns ErrUnknownKey, or a *Refusal if publishing is
	// not allowed.
	ByKey(ctx context.Context, key string) (Live, error)
	// Begin opens a broadcast whose UUID is the session argument. A stream has one broadcast at a
	// time, so if a broadcast is already open, Begin returns that broadcast. The Record and Keep
	// settings in the result may be more restrictive than those in l. Begin returns a *Refusal if a
	// limit is reached.
	Begin(ctx context.Context, l *Live, session string, at time.Time) (open OpenBroadcast, err error)
	// End closes a broadcast and creates its replay, if one is wanted. The caller retries after an
	// error.
	End(ctx context.Context, session string, o Outcome) error
	// ListOpen lists all open broadcasts, including those of other nodes and of a previous process.
	ListOpen(ctx context.Context) ([]OpenBroadcast, error)
	// KeepsRecording reports whether a broadcast is open or has a replay.
	KeepsRecording(ctx context.Context, session string) (bool, error)
	// FindOverlapping returns the UUID of an ended broadcast of l that has a replay and overlaps
	// the given period, or "" if there is none. For a stream that is not permanent, its only
	// broadcast matches at any time.
	FindOverlapping(ctx context.Context, l *Live, from, to time.Time) (session string, err error)
	// ReplayConflicts reports whether the given session, or a new one if session is "", has a more
	// public replay than l, or differs from l in whether it saves one. It also reports whether
	// that session belongs to a talk that l's media cannot join.
	//
	// After a conflict, a broadcast made without quorum must stay out of the register. Its recording
	// is then recovered as a private video, or deleted if it was not to be saved.
	ReplayConflicts(ctx context.Context, l *Live, session string) (bool, error)
}

// OpenBroadcast describes an open broadcast.
type OpenBroadcast struct {
	Session string // UUID of the broadcast
	Live    Live
	Start   time.Time
	Ended   bool // Begin was repeated for a broadcast that has since ended
	// Previous is the UUID of the preceding session if this session began with a rollover. Segment
	// is then the media sequence number at which the rollover happened.
	Previous string `json:",omitempty"`
	Segment  uint64 `json:",omitempty"`

	created bool // the connecting encoder starts this broadcast instead of resuming it
}

// Outcome describes how a broadcast ended.
type Outcome struct {
	At       time.Time
	Recorded *Recorded // nil if nothing was recorded
	Reason   EndReason `json:",omitempty"`
	Error    string    // tells the stream's owner why the recording could not be finished, or ""
	// Rejection explains why the server disconnected the last encoder, if it did.
	Rejection string `json:",omitempty"`
	// Empty means that the stream has never carried media, so its key must stay valid.
	Empty bool `json:",omitempty"`
	// Rehearsal is set if a rehearsal or a language ended.
	Rehearsal bool `json:",omitempty"`
	// UnreachableNode is set if the broadcast may still be running on that node.
	UnreachableNode string `json:",omitempty"`
	// Partial is set if this node ends the broadcast in place of its ingest node, which may have
	// recorded more.
	Partial bool `json:",omitempty"`
	// Epoch is the last epoch of the broadcast. The journal stores it separately.
	Epoch media.Epoch `json:"-"`

	notBefore time.Time // when delayed viewers have reached the end; zero without a safety delay
	// unfinished is set only if the recording is still waiting for its disk. Once it finishes, its
	// result replaces Recorded and Error.
	unfinished Recording
}

// Recorder records broadcasts. It must be safe for concurrent use.
type Recorder interface {
	// Record starts recording a stream at the given media sequence number. It appends to the
	// broadcast's existing recording, if a previous process left one.
	Record(ctx context.Context, stream *live.Stream, l *Live, session string, from uint64) (Recording, error)
	// Recover returns what a previous process recorded of a broadcast, or nil if there is nothing.
	Recover(ctx context.Context, session string) (*Recorded, error)
}

// Recording is a recording in progress.
type Recording interface {
	// Finish writes the stream's remaining segments and ends the recording. Even on failure, it
	// returns what was recorded. If the context ends first, it may be called again for the result.
	Finish(context.Context) (*Recorded, error)
	// FinishBefore is like Finish, but discards the segments numbered n and later.
	FinishBefore(ctx context.Context, n uint64) (*Recorded, error)
	// LimitEpoch defers media of epochs after n until the limit is raised. A backup node can receive
	// the next broadcast's media before it learns that this broadcast has ended. It must not block.
	LimitEpoch(n uint64)
	// Progress returns the current status. It is cheap.
	Progress() Progress
}

// Progress is the status of a running recording.
type Progress struct {
	Bytes    int64
	Duration time.Duration
	Gaps     int  // how often a rendition has continued after missing segments
	Fallback bool `json:",omitempty"` // some of the media is the fallback's
	// Unrecorded is the duration of the media that was left out, because it must not be recorded.
	Unrecorded time.Duration `json:",omitempty"`
	// Received is the media time that the stream has received for this recording, and Synced is how
	// much of it is synced to disk. Lost is how much left memory before it could be written. Received
	// keeps growing while the disk hangs. None of them counts unrecorded media, breaks, or what an
	// earlier process recorded. Nodes up to 0.6.0 report zeros. See Unsynced.
	Received time.Duration `json:",omitempty"`
	Synced   time.Duration `json:",omitempty"`
	Lost     time.Duration `json:",omitempty"`
	// Writing is how long the recorder has been waiting for the disk, or 0. Only the ingest node sets it.
	Writing time.Duration `json:"-"`
	// Err is the reason why nothing is being written, such as a full disk, or nil. The stream
	// continues regardless.
	Err error
}

// Unsynced returns the media time that is waiting for the disk. In healthy operation it rises to at
// most 13 s (the 10 s between two syncs, one segment and one poll), plus the time that a slow SD card
// takes to sync, and then falls below 3 s. It leaves out Lost, so it returns to that range after a fault.
func (p Progress) Unsynced() time.Duration { return p.Received - p.Synced - p.Lost }

// covered returns the duration of the stream that the recorder has dealt with.
func (p Progress) covered() time.Duration { return p.Duration + p.Unrecorded }

// Recorded describes a finished recording.
type Recorded struct {
	Duration      time.Duration
	Bytes         int64
	Width, Height int // 0 without video
	FrameRate     int // rounded; 0 if unknown
	Video, Audio  bool
	Lost          time.Duration // duration of the media that could not be written
	Fallback      bool          `json:",omitempty"` // some of the media is the fallback's
}

// Claimer grants the right to publish to a stream; cluster/session implements it.
type Claimer interface {
	// Claim claims the stream for this node, and returns a new epoch and the position at which it
	// starts.
	Claim(context.Context, media.LiveID) (media.Epoch, media.Position, error)
	// Reached reports the stream's current position. It must not block.
	Reached(media.LiveID, media.Position)
}

// Cutter packages access units (audio and video frames) as CMAF chunks; segmenter/cutter implements
// it.
type Cutter interface {
	Begin(media.Begin) error
	Unit(media.Unit) error
	// Close flushes any buffered units.
	Close() error
}

// Output receives a Cutter's results: a media.Init at the start of each run, then the run's chunks.
type Output interface {
	Begin(*media.Init) error
	Append(*media.Chunk) error
}

// NewCutter returns a Cutter for one epoch of a stream.
type NewCutter func(media.LiveID, media.Epoch, media.Position, Output) Cutter
