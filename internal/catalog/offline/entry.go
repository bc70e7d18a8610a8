package offline

import (
	"encoding/json"
	"sort"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/effect"
)

// A node without quorum stores each command as an entry in its queue. When the node reaches the
// cluster again, the entries are applied to the cluster's state, which may have changed meanwhile.
// That step is the merge. Besides its command, an entry therefore records the state on which the
// command relied: in its guard (the user and the stream) and in its basis (everything else).

// entry is a command that waits for quorum.
type entry struct {
	queued
	Basis *basis `json:"basis,omitempty"` // nil before eventCommandSet

	addedAt clock.Reading // of the cluster's time; zero after a restart
	size    int           // of the encoding; set by prepare
	bulky   bool          // set by prepare
}

// queued is the part of an entry that every release understands.
type queued struct {
	Seq     int64           `json:"seq"`
	Command json.RawMessage `json:"command"` // from Registry.Encode
	Video   string          `json:"video,omitempty"`
	// Title names the stream, and Label what was changed, in case the command is refused.
	Title string `json:"title,omitempty"`
	Label string `json:"label,omitempty"`
	// ByID is set if the command names its video by a numeric ID, in the field "video" or
	// basis.IDField. A new stream gets its final ID only when it is committed.
	ByID  bool   `json:"byID,omitempty"`
	Guard *guard `json:"guard,omitempty"` // nil if the command cannot widen an audience

	command state.Command // set by unpack
}

// basis is what the node knew before and after a command. It decides the conflicts with changes that
// the cluster has made meanwhile.
type basis struct {
	// Session is the recording of the entry's video, if that has one. It identifies a replay that the
	// cluster has created too, under another UUID.
	Session string `json:"session,omitempty"`
	IDField string `json:"idField,omitempty"` // see effect.Target
	// New is set if the cluster does not know the entry's video.
	New bool `json:"new,omitempty"`

	// Audience and Trim are the replay's values before the command. If one is set, and the cluster
	// has a different value at the merge, the command is refused.
	Audience *catalog.Audience `json:"audience,omitempty"` // of a replay; see guard for streams
	Trim     string            `json:"trim,omitempty"`     // from readTrim

	// Trimmed is the trim after the command. The cluster may already have this value, if it applied
	// the command but its reply was lost, so this value is no conflict.
	Trimmed string `json:"trimmed,omitempty"`

	// Stream is the audience of the stream in which the command begins a session.
	Stream *catalog.Audience `json:"stream,omitempty"`
	// KeepMedia keeps the media of a session whose stream the cluster has deleted. Shoal 0.5.0 set it
	// only for a one-time stream.
	KeepMedia bool `json:"mayBeReplay,omitempty"`
	// Epoch is the stream's epoch on the node. It increases whenever a node takes over the stream.
	Epoch int64 `json:"epoch,omitempty"`
	// InTime is set if the command has a deadline after the end of a broadcast, and has met it.
	InTime bool `json:"inTime,omitempty"`
	// Widens is set if the command has made its video more public.
	Widens bool `json:"widens,omitempty"`
	// Limits are the audiences that the command has changed or created. They apply even if it is refused.
	Limits []catalog.Audience `json:"limits,omitempty"`
	// Shift is how far the node's clock was corrected between the command and its commit.
	Shift time.Duration `json:"shift,omitempty"`
}

func (c *queued) unpack(reg *state.Registry) (err error) {
	c.command, _, err = reg.Decode(c.Command)
	return err
}

// prepare sets the size and the bulky flag of an entry whose command is decoded. For a command
// about a session, it also sets Basis.KeepMedia.
func (e *entry) prepare() error {
	r, _ := ruleOf(e.command)
	// Always keep a session's media. The flag is in the entry because the merge must treat the
	// entries of Shoal 0.5.0, which can lack it, as before.
	if e.Basis != nil && r.subject == effect.Session {
		e.Basis.KeepMedia = true
	}
	text, err := json.Marshal(e)
	e.size, e.bulky = len(text), r.Bulky
	return err
}

// entriesFrom returns the entries whose sequence numbers are seq or higher.
func entriesFrom(entries []entry, seq int64) []entry {
	i := sort.Search(len(entries), func(i int) bool { return entries[i].Seq >= seq })
	return entries[i:]
}

// sessions returns the UUIDs of the sessions that the entry's command ends and begins. A rollover
// has both. Both are empty for any other kind of command, and for an entry without a basis.
func (e *entry) sessions() (ended, begun string) {
	if step, ok := e.command.(catalog.SessionStep); ok && e.Basis != nil {
		return step.Sessions()
	}
	return "", ""
}

// correctDates adds to Basis.Shift how far the clock has jumped since the entry was added on this
// node. It copies the basis, which the queue shares. It does nothing if the entry has no basis, or
// if a restart has lost the time of its addition.
func (e *entry) correctDates(now clock.Reading) {
	if e.Basis == nil || e.addedAt.Wall.IsZero() {
		return
	}
	corrected := *e.Basis
	corrected.Shift += now.StepSince(e.addedAt)
	e.Basis = &corrected
}
