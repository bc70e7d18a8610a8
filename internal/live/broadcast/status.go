package broadcast

import (
	"time"

	"shoal/internal/live"
	"shoal/internal/live/vitals"
)

// Status describes a stream and its current or last broadcast.
type Status struct {
	Live
	State     State
	Since     time.Time // when State last changed
	Session   string    // UUID of the current or last broadcast
	Started   time.Time // when that broadcast started
	Encoder   string    // the connected encoder's name
	Protocol  string    // the connected encoder's protocol
	Info      live.Info
	Vitals    vitals.Report
	Recording RecordingStatus
	Node      string // the owner; "" without a cluster
	Shadow    string // the node that takes over if the owner is lost; "" if none

	// Fallback reports that the stream is Running but is playing its fallback video, because it has
	// no encoder.
	Fallback bool
	// Filler reports that the fallback is playing anything but a show. It is set on the ingest node.
	Filler bool `json:"-"`
	// Scheduled reports that the fallback is playing a station's schedule, as intended.
	Scheduled bool
	// SourceName is the name of the connected presenter or of the program that the fallback is
	// playing. It may be empty.
	SourceName string
	// LastPresenter describes how the last presenter left this node. It is zero if none has.
	LastPresenter Departure `json:"-"`
	// HandsOver reports that a source is about to follow: one that replaces another, the fallback after a
	// presenter has pressed Stop, or the encoder after a break. Only remote.Controller.Inspect detects
	// the last case.
	HandsOver bool
	// Playout is set if this node plays the broadcast with a safety delay.
	Playout *live.Playout
	// DiskFree is how many more bytes the ingest node can record, or nil if that is unknown. It is
	// set only by remote.Controller.Inspect.
	DiskFree *int64
	// HasFallback reports that a fallback or a schedule can play. The ingest node sets it while the
	// stream is Interrupted.
	HasFallback bool
	// FromRehearsal reports that the encoder continues from its rehearsal. It is set only in the
	// Status that is passed to the OnAir callback.
	FromRehearsal bool
	// Continues reports that the source joins a broadcast that was already open. Like FromRehearsal,
	// it is set only for OnAir.
	Continues bool
}

// RecordingStatus describes a broadcast's recording.
type RecordingStatus struct {
	On    bool // a recording is open, although it may be paused
	Pause RecordingPause
	Progress
}

// RecordingPause is the reason why media is kept off the disk on purpose. The API shows its values.
type RecordingPause string

// The reasons for a pause.
const (
	NotPaused        RecordingPause = ""
	PausedForRefusal RecordingPause = "refusal" // the crew has started a talk that must not be recorded
	// PausedForUnknownTalk means that such a talk may still be running; see TalkHolds.
	PausedForUnknownTalk RecordingPause = "unknown_talk"
	// PausedForBreak means that the crew has taken the stream off the air. Only package status sets it.
	PausedForBreak RecordingPause = "break"
)

// State is a stream's stage in its lifecycle.
type State uint8

// The states.
const (
	Waiting     State = iota // no encoder has connected yet
	Running                  // an encoder is publishing
	Interrupted              // the encoder was lost and may reconnect
	Ended                    // stopped cleanly, ended by a user or timed out
)

// IsOpen reports whether the stream has a broadcast.
func (s State) IsOpen() bool { return s == Running || s == Interrupted }

// String returns the name used in the API.
func (s State) String() string {
	return [...]string{"waiting", "live", "interrupted", "ended"}[s]
}
