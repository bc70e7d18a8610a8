package trim

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/event/talks"
)

// These limit the bytes of captions and of former parts in a list, which is written again after every
// withdrawal. The latest edits come first. They also keep restoreEdits within the size of a command.
const maxListedCaptions, maxListedHistory = 2 << 20, 512 << 10

// Withdrawals declares that edits of a timeline survive the restore of an older backup. The kind must
// be applied after the catalog's, because a new part copies the details of its source.
func (s *Store) Withdrawals() withdrawals.Kind {
	return withdrawals.Content[restoreEdits]{
		Info: withdrawals.Info{
			Name:     "timeline edit",
			Table:    talks.PartsTable,
			Commands: []string{"trim.edits.restore"},
			// The cluster that a node joins still has the old recordings, and lacks the new ones.
			NotAfterJoin: true,
		},
		Additive: true,
		List:     listEdits,
		Apply: func(ctx context.Context, _ string, old, newer *restoreEdits) error {
			if old != nil {
				return nil // the state has these edits, and other kinds carry later changes of the parts
			}
			_, err := s.proposer.Propose(ctx, *newer)
			return err
		},
	}
}

// listEdits visits each group of edits that share recordings and have left a replay. A further edit
// changes the key.
func listEdits(ctx context.Context, q state.Querier, visit func(withdrawals.Item) error) error {
	replacements, err := catalog.AllReplacements(ctx, q)
	if err != nil {
		return err
	}
	if len(replacements) == 0 {
		return nil
	}
	parts, err := readEditedParts(ctx, q)
	if err != nil {
		return err
	}
	groups := recordingGroups{}
	for _, r := range replacements {
		groups.connect(r.Session, r.Successor)
	}
	edits := map[string]*restoreEdits{}
	var ordered []*restoreEdits
	for _, p := range parts {
		group := groups.find(p.session())
		if edits[group] == nil {
			edits[group] = &restoreEdits{}
			ordered = append(ordered, edits[group])
		}
		edits[group].Parts = append(edits[group].Parts, p)
	}
	for _, r := range replacements {
		if e := edits[groups.find(r.Session)]; e != nil {
			e.Replacements = append(e.Replacements, r)
		}
	}
	for _, e := range ordered {
		key, keyErr := json.Marshal(e.Replacements)
		value, valueErr := json.Marshal(e)
		if err := errors.Join(keyErr, valueErr); err != nil {
			return err
		}
		if err := visit(withdrawals.Item{Key: withdrawals.Checksum(key), Value: value}); err != nil {
			return err
		}
	}
	return nil
}

// recordingGroups is a disjoint-set forest of sessions. A root has no entry.
type recordingGroups map[string]string

func (g recordingGroups) find(session string) string {
	for g[session] != "" {
		session = g[session]
	}
	return session
}

func (g recordingGroups) connect(a, b string) {
	if a, b = g.find(a), g.find(b); a != b {
		g[b] = a
	}
}

// readEditedParts returns the replays whose recordings come from an edit, the latest first.
func readEditedParts(ctx context.Context, q state.Querier) ([]editedPart, error) {
	parts, err := state.List(ctx, q, "edited replays", scanEditedPart, `SELECT v.uuid, v.name, v.description,
			r.session, r.duration, r.bytes, r.width, r.height, r.rate, r.has_video, r.has_audio,
			coalesce(t.section, '{}'), coalesce(t.start_at, 0), coalesce(t.end_at, 0), v.duration,
			coalesce(t.description, ''), coalesce(t.description_start, 0),
			coalesce((SELECT room FROM talk_replay WHERE video_id = v.id), ''),
			coalesce((SELECT placement FROM replay_part WHERE recording = r.session), '{}'),
			(SELECT json_group_array(uuid ORDER BY uuid) FROM joined_video WHERE video_id = v.id)
		FROM (SELECT DISTINCT successor FROM replacement) s CROSS JOIN recording r ON r.session = s.successor
		CROSS JOIN video v ON v.id = r.video_id LEFT JOIN trim t ON t.session = r.session ORDER BY t.modified DESC, v.id`)
	if err != nil {
		return nil, err
	}
	room := maxListedCaptions
	for i := 0; i < len(parts) && room > 0; i++ {
		media := &parts[i].Media
		media.Captions = map[string][]byte{}
		err := state.Each(ctx, q, "captions", func(row state.Row) error {
			var language string
			var body []byte
			err := row.Scan(&language, &body)
			room -= len(body)
			if room >= 0 {
				media.Captions[language] = body
			}
			return err
		}, `SELECT language, body FROM caption WHERE video_id = (SELECT id FROM video WHERE uuid = ?) ORDER BY language`, media.Video)
		if err != nil {
			return nil, err
		}
	}
	return parts, addHistory(ctx, q, parts)
}

// addHistory adds the former parts and the places of the joined videos.
func addHistory(ctx context.Context, q state.Querier, parts []editedPart) error {
	migrated, err := state.HasTable(ctx, q, historyTable)
	if !migrated {
		return err
	}
	room := maxListedHistory
	for i := range parts {
		p := &parts[i]
		if p.Places, err = catalog.JoinedPlaces(ctx, q, p.Media.Video); err != nil {
			return err
		}
		err := state.Each(ctx, q, "former parts", func(row state.Row) error {
			var text []byte
			if err := row.Scan(&text); err != nil {
				return err
			}
			room -= len(text)
			if room < 0 {
				return nil
			}
			p.History = slices.Insert(p.History, 0, storedPart{})
			return json.Unmarshal(text, &p.History[0])
		}, `SELECT part FROM former_part WHERE holder = (SELECT id FROM video WHERE uuid = ?) ORDER BY id DESC`, p.Media.Video)
		if err != nil {
			return err
		}
	}
	return nil
}

func scanEditedPart(row state.Row) (p editedPart, err error) {
	media, trim, tracks := &p.Media, &p.Media.Trim, &p.Media.Tracks
	var placement, joined []byte
	err = row.Scan(&media.Video, &p.Name, &p.Description,
		&trim.Session, &media.Duration, &media.Bytes, &tracks.Width, &tracks.Height, &tracks.Rate, &tracks.Video, &tracks.Audio,
		&trim.Section, &trim.Start, &trim.End, &trim.Duration, &trim.BaseDescription, &trim.BaseStart,
		&p.Room, &placement, &joined)
	if err != nil {
		return p, err
	}
	err = errors.Join(json.Unmarshal(placement, &p.Placement), json.Unmarshal(joined, &p.Joined))
	return p, err
}
