package trim

import (
	"context"
	"encoding/json"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// An edit stores its sources as they were, so that a later edit can give back what this one takes.

const historyTable = "former_part"

// maxFormerParts is how many former parts of a video are kept, beside the last one for each talk.
const maxFormerParts = 20

const historyTables = `
CREATE TABLE former_part (
	id INTEGER PRIMARY KEY, -- grows
	video TEXT NOT NULL, -- UUID
	holder INTEGER NOT NULL REFERENCES video ON DELETE CASCADE, -- that video, or the one that it was joined into
	part TEXT NOT NULL -- JSON
) STRICT;
CREATE INDEX former_part_video ON former_part (video);
CREATE INDEX former_part_holder ON former_part (holder);`

// RegisterHistory adds the edit that can be undone, and its tables. RegisterRecuts must be called too.
func RegisterHistory(reg *state.Registry) {
	catalog.RegisterJoinedPlaces(reg)
	reg.AddStep(state.StepFormerParts, historyTables)
	reg.AddSince(state.CommandSet080, recutV2{})
}

// place is a part's position on its timeline, as in talks.Placement.
type place struct {
	Session string        `json:"session"`
	Offset  time.Duration `json:"offset"`
	Length  time.Duration `json:"length"`
	Talk    string        `json:"talk"`
	Gaps    Gaps          `json:"gaps,omitempty"` // by the clock from its start; playback leaves them out
}

func (s *Source) place() place {
	start := s.StartAt(0)
	var gaps Gaps
	for i, span := range s.Spans[1:] {
		previous := s.Spans[i]
		end := previous.Start.Add(span.Offset - previous.Offset)
		if length := span.Start.Sub(end); length >= MinGap {
			gaps = append(gaps, Gap{Start: end.Sub(start), Length: length})
		}
	}
	return place{
		Session: s.Part.Session,
		Offset:  start.Sub(s.Part.SessionStart),
		Length:  s.EndAt(s.Duration).Sub(start),
		Talk:    s.Part.Talk,
		Gaps:    gaps,
	}
}

// storedPart is a row of former_part. It is part of a Raft command.
type storedPart struct {
	Video       string                `json:"video"`
	Place       place                 `json:"place"`
	Name        string                `json:"name"`
	Description string                `json:"description"`
	Room        string                `json:"room"`
	Details     catalog.ReplayDetails `json:"details"`
	Duration    time.Duration         `json:"duration"` // of the untrimmed recording
	Trim        setTrim               `json:"trim"`
}

// FormerPart is a replay as it was before an edit.
type FormerPart struct {
	Video      string // UUID; the video may since have been joined into another
	Talk       string
	Start, End time.Time
	Number     int64 // from 1; higher if it was stored later

	stored storedPart
}

// History returns the former parts of a video and of those that were joined into it, the latest first.
func (s *Store) History(ctx context.Context, video string) ([]FormerPart, error) {
	scan := func(row state.Row) (FormerPart, error) {
		var text []byte
		var number, sessionStart int64
		var p storedPart
		if err := row.Scan(&number, &text, &sessionStart); err != nil {
			return FormerPart{}, err
		}
		err := json.Unmarshal(text, &p)
		start := time.UnixMilli(sessionStart).UTC().Add(p.Place.Offset)
		end := start.Add(p.Place.Length)
		return FormerPart{Video: p.Video, Talk: p.Place.Talk, Start: start, End: end, Number: number, stored: p}, err
	}
	return state.Get(ctx, state.TableReader(s.reader, historyTable), func(q state.Querier) ([]FormerPart, error) {
		return state.List(ctx, q, "former parts", scan, `SELECT f.id, f.part, s.start_at FROM video v
			CROSS JOIN former_part f ON f.holder = v.id CROSS JOIN session s ON s.uuid = f.part ->> '$.place.session'
			WHERE v.uuid = ? ORDER BY f.id DESC`, video)
	})
}

// HistoryOf returns the History of all sources.
func (s *Store) HistoryOf(ctx context.Context, sources []*Source) (all []FormerPart, _ error) {
	for _, source := range sources {
		parts, err := s.History(ctx, source.Video.UUID)
		if err != nil {
			return nil, err
		}
		all = append(all, parts...)
	}
	return all, nil
}

// readStoredPart describes the video of a recording as it is now.
func readStoredPart(tx *state.Tx, v *catalog.Video, session string, at place) (storedPart, error) {
	p := storedPart{Video: v.UUID, Place: at, Name: v.Name, Description: v.Description, Details: v.ReplayDetails()}
	p.Trim.Duration = v.Duration
	err := tx.QueryRow(`SELECT r.duration, coalesce((SELECT room FROM talk_replay WHERE video_id = r.video_id), ''),
			coalesce(t.section, '{}'), coalesce(t.start_at, 0), coalesce(t.end_at, 0),
			coalesce(t.description, ''), coalesce(t.description_start, 0)
		FROM recording r LEFT JOIN trim t ON t.session = r.session WHERE r.session = ?`, session).
		Scan(&p.Duration, &p.Room, &p.Trim.Section, &p.Trim.Start, &p.Trim.End, &p.Trim.BaseDescription, &p.Trim.BaseStart)
	return p, err
}

// store adds the part to the history of the video with the ID holder.
func (p *storedPart) store(tx *state.Tx, holder int64) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	_, err = tx.Exec(`DELETE FROM former_part WHERE video = ?1 AND part -> 'place' = ?2 -> 'place'`, p.Video, string(text))
	if err != nil {
		return err
	}
	if _, err := tx.Exec(`INSERT INTO former_part (video, holder, part) VALUES (?, ?, ?)`, p.Video, holder, string(text)); err != nil {
		return err
	}
	_, err = tx.Exec(`DELETE FROM former_part WHERE video = ?1
		AND id NOT IN (SELECT id FROM former_part WHERE video = ?1 ORDER BY id DESC LIMIT ?2)
		AND id NOT IN (SELECT max(id) FROM former_part WHERE video = ?1 GROUP BY part ->> '$.place.talk')`, p.Video, maxFormerParts)
	return err
}
