package timeline

import "time"

// Query selects a range of a timeline.
type Query struct {
	From  time.Time `json:"from" doc:"Leaves out the parts that end before this time."`
	To    time.Time `json:"to" doc:"Leaves out the parts that start after this time."`
	Shift *int64    `json:"shift" rule:"min=-3000000000000,max=3000000000000" doc:"Replaces the estimate of the proposal's shift, in milliseconds."`
}

// Timeline is what a stream has recorded in a range of time. Its times are those of the clock that
// the recording node had, to the millisecond. No list is ever null.
type Timeline struct {
	Stream   string    `json:"stream" doc:"UUID of the stream."`
	Name     string    `json:"name" doc:"Of the stream."`
	Privacy  int       `json:"privacy" doc:"The privacy that the stream gives its replays, as a default for publishing."`
	Version  string    `json:"version" doc:"Changes when a part ends, or gets other media, another trim or another talk. It does not depend on the range."`
	Parts    []Part    `json:"parts" doc:"In order. They never overlap. At most the latest 500 of the range."`
	Earlier  bool      `json:"earlier" doc:"There are parts before the first one that is listed."`
	Gaps     []Period  `json:"gaps" doc:"The times between and inside the parts that have no media, apart from the dropouts."`
	Dropouts []Period  `json:"dropouts" doc:"The times at which a station's music replaced a presenter. No part has that music, but the archive does."`
	Talks    []Talk    `json:"talks" doc:"The whole program, with its breaks, in order."`
	Proposal *Proposal `json:"proposal" doc:"Null if the timetable suggests no change."`
	Edit     Progress  `json:"edit"`
}

// Period is a range of time that includes Start but not End.
type Period struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
}

// Span is a stretch of a part without a gap.
type Span struct {
	Start  time.Time `json:"start"`
	End    time.Time `json:"end"`
	Offset int64     `json:"offset" doc:"Milliseconds into the part's media at which the span starts."`
}

// Part is a replay, or the recording that is still running.
type Part struct {
	Video   string    `json:"video" doc:"UUID. Empty while the part is being recorded."`
	Title   string    `json:"title"`
	Privacy int       `json:"privacy" doc:"As for a video: 1 public, 2 unlisted, 3 private, 4 internal, 5 password."`
	Start   time.Time `json:"start" doc:"Of the untrimmed recording."`
	End     time.Time `json:"end"`
	Spans   []Span    `json:"spans" doc:"Converts between the clock and a position in media."`
	Trim    *Period   `json:"trim" doc:"What viewers see, or null if the part is not trimmed."`
	Talk    string    `json:"talk" doc:"ID of its talk or break, or empty."`
	Media   string    `json:"media" doc:"Path of the untrimmed recording as MP4 (getOriginal). Empty while it is being recorded."`
	Audio   bool      `json:"audio" doc:"The part has no video track."`
	Locked  string    `json:"locked" enum:",recording,unavailable,codecs,moved" doc:"Why it cannot be edited: it is still being recorded, its media is on a node that is off, it was split by codec, or it belongs to someone else now. Empty if it can."`
	// Unrecorded lists talks, not breaks.
	Unrecorded  []string `json:"unrecorded" doc:"IDs of the Do not record talks that the part may contain. An empty ID is a talk that Shoal cannot name."`
	Publishable bool     `json:"publishable" doc:"It is a private replay of a talk that may be recorded. Unrecorded is empty, and the proposal finds no other talk in it."`

	MayContainRefusedTalk bool `json:"mayContainRefusedTalk,omitempty" doc:"As for a video."`

	Former []FormerPart `json:"former,omitempty" doc:"What its video and those that were joined into it were before edits."`
}

// FormerPart is a part as it was before an edit. An edit that asks for it again gives back its video,
// texts and trim.
type FormerPart struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
	Talk  string    `json:"talk"`
}

// Talk is an entry of the program.
type Talk struct {
	ID          string    `json:"id"`
	Title       string    `json:"title"`
	Speakers    string    `json:"speakers"`
	Start       time.Time `json:"start" doc:"As planned. Add the proposal's shift to place it beside the parts."`
	End         time.Time `json:"end"`
	Break       bool      `json:"break"`
	DoNotRecord bool      `json:"doNotRecord" doc:"Its speaker refused, or may have. False for a break."`
	Started     bool      `json:"started" doc:"The crew started it. A Do not record talk that was not started may be in the recording."`
}

// Proposal is the edit that the timetable suggests where the crew did not press Next talk. It leaves
// alone the parts that a person has cut.
type Proposal struct {
	Parts      []WantedPart `json:"parts" doc:"To send as Edit.parts. A break or a Do not record talk has its ID too, and stays private."`
	Shift      int64        `json:"shift" doc:"Milliseconds by which the first proposed talk is later than planned."`
	Basis      string       `json:"basis" enum:"clock,presses,start,manual" doc:"What places the talks: their planned times, the crew's presses, the start of the recording because its clock does not fit the timetable, or the query's shift."`
	Unrecorded []string     `json:"unrecorded" doc:"IDs of the Do not record talks that were never started, and are probably in the recording."`
}

// Edit is the wanted list of parts for a range. Media that the list leaves out is never lost: the
// rest of a part that the list covers only partly becomes a part of its own.
type Edit struct {
	Version string       `json:"version" rule:"required,max=64" doc:"From getTimeline."`
	Parts   []WantedPart `json:"parts" rule:"required,min=1,max=300" doc:"In order, without overlaps. Parts that stay as they are may be listed, and cost nothing."`
}

// WantedPart is a part as it should be after an edit.
type WantedPart struct {
	Start       time.Time `json:"start" rule:"required" doc:"It moves to the nearest keyframe, or to the nearest end of a part."`
	End         time.Time `json:"end" rule:"required" doc:"It moves in the same way."`
	Talk        string    `json:"talk" rule:"line,max=64" doc:"ID of a talk or break, or empty. A part whose talk changes gets the texts that it had for that talk, or else the talk's."`
	Title       string    `json:"title" rule:"line,max=120" doc:"Replaces the title that the part would get."`
	KeepPrivacy bool      `json:"keepPrivacy" doc:"The owner publishes the media that this part's video gains, so the video does not become private."`
}

// Preview is the outcome of an edit.
type Preview struct {
	Parts   []PlannedPart `json:"parts" doc:"The wanted parts, and the rests of the parts that they cover partly, in order."`
	Removed []RemovedPart `json:"removed" doc:"The videos that are joined into others."`
	Copies  []HiddenCopy  `json:"copies" doc:"The copies on other servers that viewers can no longer watch."`
	Bytes   int64         `json:"bytes" doc:"The extra disk space that is needed while the edit runs. It is free again afterwards."`
	Free    int64         `json:"free" doc:"The bytes that an edit may use on the node that would run it."`
	Fits    bool          `json:"fits"`
}

// PlannedPart is a part as an edit leaves it.
type PlannedPart struct {
	Video          string    `json:"video" doc:"UUID of the video that it keeps, with its links and comments. Empty for a new video, which is private."`
	Title          string    `json:"title"`
	Start          time.Time `json:"start"`
	End            time.Time `json:"end"`
	Talk           string    `json:"talk"`
	Privacy        int       `json:"privacy"`
	Changed        bool      `json:"changed" doc:"False if the edit leaves it as it is."`
	BecomesPrivate bool      `json:"becomesPrivate" doc:"Its video is not private now, and would show media to people who cannot see it now. See keepPrivacy."`
	Untrims        bool      `json:"untrims" doc:"It shows media that a trim hides now."`
	Unrecorded     []string  `json:"unrecorded" doc:"As in Part."`
	Returns        bool      `json:"returns" doc:"Its video was joined into another, and comes back."`
	FormerTitle    string    `json:"formerTitle" doc:"The title that its video has now, if the edit changes that."`
}

// RemovedPart is a video that an edit joins into another. Its links and comments go there.
type RemovedPart struct {
	Video string `json:"video" doc:"UUID."`
	Title string `json:"title"`
	Into  int    `json:"into" doc:"Index in parts."`

	LosesAudience bool `json:"losesAudience" doc:"That part has a narrower privacy, so this video's viewers cannot watch it."`
}

// HiddenCopy is a published copy that no longer matches its video after an edit. It is private on
// PeerTube, and removed from a WebDAV folder.
type HiddenCopy struct {
	Video   string `json:"video" doc:"UUID."`
	Title   string `json:"title"`
	Account string `json:"account" doc:"user@host"`
}

// States of an edit.
const (
	StateIdle    = "idle"
	StateRunning = "running"
	StateFailed  = "failed"
	StateNoSpace = "no_space"
	StateChanged = "changed"
)

// Progress describes a stream's last edit. An edit that does not finish changes nothing.
type Progress struct {
	State string `json:"state" enum:"idle,running,failed,no_space,changed" doc:"idle also follows success. changed means that a part was changed or deleted meanwhile."`
	Done  int64  `json:"done" doc:"Bytes copied."`
	Total int64  `json:"total" doc:"Bytes to copy."`
}
