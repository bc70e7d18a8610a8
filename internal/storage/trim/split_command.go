package trim

import (
	"database/sql"
	"errors"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/storage/recording"
)

var errTrimChanged = &state.Refusal{Code: "constraint", Text: "The video was trimmed while it was being split."}

// splitReplay is the Raft command that limits a replay to one format, and creates a video for each
// of the other formats.
type splitReplay struct {
	Trim setTrim `json:"trim"`
	// Modified is the Section.Modified of the trim from which the split was planned.
	Modified int64        `json:"modified"`
	Kept     trackInfo    `json:"kept"`
	Parts    []replayPart `json:"parts"`
	Private  bool         `json:"private,omitempty"` // make the parts private
}

// replayPart is a new video that a split creates from one format of the replay.
type replayPart struct {
	Video    string        `json:"video"`
	Session  string        `json:"session"`
	Label    string        `json:"label"`
	Duration time.Duration `json:"duration"`
	Bytes    int64         `json:"bytes"`
	Tracks   trackInfo     `json:"tracks"`
	// Section is the part's encoded storedSection, with its format, gaps and origin. Setting the
	// format makes the part's media start at time 0 (see recording.Recording.Retimed).
	Section     string `json:"section,omitempty"`
	Description string `json:"description,omitempty"` // with the part's chapters

	format recording.Format // not encoded, so it is set only on the proposing node
}

// trackInfo describes the video and audio of a recording.
type trackInfo struct {
	Width  int  `json:"width,omitempty"`
	Height int  `json:"height,omitempty"`
	Rate   int  `json:"rate,omitempty"`
	Video  bool `json:"video,omitempty"`
	Audio  bool `json:"audio,omitempty"`
}

func (t trackInfo) recording(session string) catalog.Recording {
	return catalog.Recording{Session: session, Width: t.Width, Height: t.Height, Rate: t.Rate, HasVideo: t.Video, HasAudio: t.Audio}
}

func (splitReplay) Kind() string { return "trim.split/1" }

func (c splitReplay) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("trim"); err != nil {
		return nil, err
	}
	var modified int64
	err := tx.QueryRow(`SELECT modified FROM trim WHERE session = ?`, c.Trim.Session).Scan(&modified)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return nil, err
	}
	if modified != c.Modified {
		return nil, errTrimChanged
	}
	var parts []catalog.ReplayPart
	for _, p := range c.Parts {
		r := p.Tracks.recording(p.Session)
		r.Duration, r.Bytes = p.Duration, p.Bytes
		parts = append(parts, catalog.ReplayPart{Video: p.Video, Label: p.Label, Private: c.Private, Recording: r})
	}
	if err := catalog.SplitReplay(tx, c.Kept.recording(c.Trim.Session), parts); err != nil {
		return nil, err
	}
	for _, p := range c.Parts {
		if err := talks.ShareSuspicionsTx(tx, c.Trim.Session, p.Session); err != nil {
			return nil, err
		}
		if p.Section == "" {
			continue
		}
		// Copy the captions from the original recording r to the part's video. They keep the times
		// of the whole recording, and the periods in other formats are removed when they are
		// served.
		if _, err := tx.Exec(`INSERT INTO caption (video_id, language, updated, body) SELECT part.video_id, language, updated, body
			FROM caption c JOIN recording r ON r.video_id = c.video_id, recording part
			WHERE r.session = ? AND part.session = ? ORDER BY language`, c.Trim.Session, p.Session); err != nil {
			return nil, err
		}
		trim := setTrim{
			Session: p.Session, Section: p.Section, Duration: p.Duration,
			OldDescription: c.Trim.OldDescription, NewDescription: p.Description, BaseDescription: p.Description,
		}
		if err := trim.store(tx); err != nil {
			return nil, err
		}
	}
	return nil, c.Trim.store(tx)
}

// splitReplayV2 is like splitReplay, but the original recording keeps its size. Its files still
// hold the parts' media, so quotas and the storage limit must count both.
type splitReplayV2 struct{ splitReplay }

func (splitReplayV2) Kind() string { return "trim.split/2" }

func (c splitReplayV2) Apply(tx *state.Tx) (any, error) {
	var bytes int64
	err := tx.QueryRow(`SELECT bytes FROM recording WHERE session = ?`, c.Trim.Session).Scan(&bytes)
	if err != nil {
		return nil, state.RowError(err, "recording", catalog.ErrNotFound)
	}
	if _, err := c.splitReplay.Apply(tx); err != nil {
		return nil, err
	}
	_, err = tx.Exec(`UPDATE recording SET bytes = ? WHERE session = ?`, bytes, c.Trim.Session)
	return nil, err
}

// RegisterSplits adds the current command that splits a replay. Register must be called too.
func RegisterSplits(reg *state.Registry) { reg.AddSince(state.CommandSet060, splitReplayV3{}) }

// splitReplayV3 is like splitReplayV2, and also trims the parts. Its formats have an AAC
// configuration, which earlier releases would ignore.
type splitReplayV3 struct {
	splitReplay
	PartTrims []setTrim `json:"partTrims,omitempty"`
}

func (splitReplayV3) Kind() string { return "trim.split/3" }

func (c splitReplayV3) Apply(tx *state.Tx) (any, error) {
	if _, err := (splitReplayV2{c.splitReplay}).Apply(tx); err != nil {
		return nil, err
	}
	for _, trim := range c.PartTrims {
		if err := trim.store(tx); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
