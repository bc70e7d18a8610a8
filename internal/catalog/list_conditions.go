package catalog

import (
	"strings"

	"shoal/cluster/state"
)

// conditions holds the search and filter conditions of a video list, except those on a video's
// class. The class is an indexed column that packs the privacy, the state, and whether the video is
// live or sensitive (see tables in schema.go).
type conditions struct {
	// from is the start of the FROM clause: a subquery, named "found", that SQLite uses as the
	// outer loop of the join. Without it, SQLite would scan all videos and test each video against
	// the subquery.
	from        string
	where       string // conditions to append to the WHERE clause, each starting with AND
	args        []any  // arguments of the subquery and the conditions, in that order
	ranksByName bool   // the subquery has a column "named": the name contains all search words

	bounded bool // at most maxSearchMatches videos match
}

// addSubquery adds a subquery that selects video IDs. The first subquery becomes the outer loop of
// the join. Later subqueries become WHERE conditions.
func (c *conditions) addSubquery(query string, args ...any) {
	if c.from == "" {
		c.from = `(` + query + `) AS found CROSS JOIN `
		c.where = ` AND v.id = found.id` + c.where
		c.args = append(args, c.args...)
		return
	}
	// The unary plus keeps SQLite from using this subquery to drive the join.
	c.where += ` AND +v.id IN (` + query + `)`
	c.args = append(c.args, args...)
}

// buildConditions builds the conditions that a video's class cannot express. ok is false if there
// are none.
func (l *lister) buildConditions(listScope scope) (extra conditions, ok bool, err error) {
	f := &l.filter
	if text := strings.TrimSpace(f.Search); text != "" {
		if err := l.search(&extra, listScope, text); err != nil {
			return extra, false, err
		}
	}
	if f.Host != "" {
		extra.addSubquery(`SELECT e.video_id AS id FROM elsewhere_video e WHERE e.host = ?`, f.Host)
	}
	for _, t := range f.AllTags {
		extra.addSubquery(`SELECT t.video_id AS id FROM video_tag t WHERE t.tag = ?`, t)
	}
	if len(f.Tags) > 0 {
		query := `SELECT DISTINCT t.video_id AS id FROM video_tag t WHERE t.tag IN (` + placeholders(len(f.Tags)) + `)`
		extra.addSubquery(query, toArgs(f.Tags)...)
	}
	// The tests for category 0 and for an empty language let SQLite use the partial indexes on
	// those columns.
	if len(f.Categories) > 0 {
		extra.where += ` AND v.category <> 0 AND v.category IN (` + placeholders(len(f.Categories)) + `)`
		extra.args = append(extra.args, toArgs(f.Categories)...)
	}
	if len(f.Licences) > 0 {
		extra.where += ` AND v.licence IN (` + placeholders(len(f.Licences)) + `)`
		extra.args = append(extra.args, toArgs(f.Licences)...)
	}
	if len(f.Languages) > 0 {
		extra.where += ` AND v.language <> '' AND v.language IN (` + placeholders(len(f.Languages)) + `)`
		extra.args = append(extra.args, toArgs(f.Languages)...)
	}
	if len(f.UUIDs) > 0 {
		extra.where += ` AND v.uuid IN (` + placeholders(len(f.UUIDs)) + `)`
		extra.args = append(extra.args, toArgs(f.UUIDs)...)
	}
	if len(f.Except) > 0 {
		extra.where += ` AND v.id NOT IN (` + sqlIntList(f.Except) + `)`
	}
	if err := l.omitTracks(&extra); err != nil {
		return extra, false, err
	}
	if err := l.applyHasFile(&extra); err != nil {
		return extra, false, err
	}
	if err := l.applySchedule(&extra); err != nil {
		return extra, false, err
	}
	extra.addRange("v.published", state.Millis(f.Published.From), state.Millis(f.Published.Until))
	extra.addRange("v.original", state.Millis(f.Original.From), state.Millis(f.Original.Until))
	extra.addRange("v.duration", int64(f.MinDuration), int64(f.MaxDuration))
	return extra, extra.where != "", nil
}

// omitTracks applies VideoFilter.ExceptTracks: it omits the private uploads that have no video,
// which are the tracks of the music library. A recording that was recovered from disk is stored as
// an upload too, but may be a broadcast, so it stays in the list. So does an episode, which has
// the date of its broadcast.
func (l *lister) omitTracks(extra *conditions) error {
	if !l.filter.ExceptTracks {
		return nil
	}
	track := `SELECT 1 FROM upload u CROSS JOIN recording r ON r.video_id = u.video_id
		WHERE u.video_id = v.id AND r.account_id = v.account_id AND r.has_video = 0`
	migrated, err := state.HasTable(l.ctx, l.q, "untracked_session")
	// A recovered recording has a row in untracked_session.
	if migrated {
		track += ` AND u.session NOT IN (SELECT session FROM untracked_session)`
	}
	// v.class / 256 is the video's privacy (see tables).
	extra.where += ` AND NOT (v.class / 256 = ? AND v.original = 0 AND EXISTS (` + track + `))`
	extra.args = append(extra.args, Private)
	return err
}

// applyHasFile applies VideoFilter.HasFile.
func (l *lister) applyHasFile(extra *conditions) error {
	if l.filter.HasFile == nil {
		return nil
	}
	hasFile := `NOT v.is_live AND EXISTS (SELECT 1 FROM recording r WHERE r.video_id = v.id)`
	migrated, err := state.HasTable(l.ctx, l.q, "elsewhere_files")
	if err != nil {
		return err
	}
	if migrated {
		hasFile += ` OR EXISTS (SELECT 1 FROM elsewhere_files e WHERE e.video_id = v.id AND e.files ->> '$.file.url' <> '')`
	}
	extra.where += ` AND (` + hasFile + `) = ?`
	extra.args = append(extra.args, *l.filter.HasFile)
	return nil
}

// addRange adds an inclusive range condition on a column. A bound of 0 is open. A maximum also
// excludes the videos whose column is 0, which means that it is not set.
func (c *conditions) addRange(column string, minimum, maximum int64) {
	if minimum != 0 {
		c.where += ` AND ` + column + ` >= ?`
		c.args = append(c.args, minimum)
	}
	if maximum != 0 {
		c.where += ` AND ` + column + ` BETWEEN 1 AND ?`
		c.args = append(c.args, maximum)
	}
}
