package catalog

import (
	"context"
	"regexp"
	"strconv"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/memo"
)

// A permanent stream's replay needs a title that tells it from the stream's other replays, also in
// feeds, in downloads and on other instances. Shoal generates one that ends with the session's start
// or, if the clock may be wrong, with its number. DatedTitle splits the date off again, so that
// pages can format it for the reader.

// RegisterGeneratedTitles adds the table of the replays that still have their generated title.
func RegisterGeneratedTitles(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "generated_titles", Steps: []string{generatedTitleTables}})
}

const generatedTitleTable = "generated_title"

// GLOB patterns for generated titles. They are part of the schema, so they must never change.
const (
	localTitleGlob    = `* - [0-9][0-9][0-9][0-9]-[0-9][0-9]-[0-9][0-9] [0-9][0-9]:[0-9][0-9]`
	utcTitleGlob      = localTitleGlob + ` UTC`
	numberedTitleGlob = `* - #[0-9]*`
)

// generatedTitleTables lists the replays whose title Shoal has generated. Triggers maintain the list,
// because the released commands that create replays must not change. Those commands set session.replay
// before they insert the video, which is how the trigger recognizes a replay. A one-time stream
// becomes its replay without an insert, so it is never listed.
const generatedTitleTables = `
CREATE TABLE generated_title (video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE) STRICT;

-- An earlier replay counts if its title ends with a date near its start. Zones and shows can differ by two days.
-- Commands must not use SQLite's date functions, so this counts the days since 1970 in years that begin in March.
INSERT OR IGNORE INTO generated_title SELECT id FROM (
	SELECT id, start_at, substr(day, 1, 4) - (substr(day, 6, 2) < '03') AS y, (substr(day, 6, 2) + 9) % 12 AS m, substr(day, 9, 2) AS d
	FROM (SELECT v.id, s.start_at, CASE
			WHEN v.name GLOB '` + utcTitleGlob + `' THEN substr(v.name, -20, 10)
			WHEN v.name GLOB '` + localTitleGlob + `' THEN substr(v.name, -16, 10) END AS day
		FROM session s CROSS JOIN video v ON v.uuid = s.replay WHERE s.replay <> '' AND v.id <> s.video_id))
	WHERE abs(365 * y + y / 4 - y / 100 + y / 400 + (153 * m + 2) / 5 + d - 719469 - start_at / 86400000) <= 2;

CREATE TRIGGER generated_title_created AFTER INSERT ON video WHEN NOT NEW.is_live BEGIN
	INSERT INTO generated_title SELECT NEW.id WHERE EXISTS (
		SELECT 1 FROM session s CROSS JOIN video stream ON stream.id = s.video_id
		WHERE s.replay = NEW.uuid AND s.replay <> '' AND (NEW.name GLOB '` + utcTitleGlob + `' OR NEW.name GLOB '` + localTitleGlob + `'
			OR NEW.name GLOB '` + numberedTitleGlob + `' AND instr(NEW.name, substr(stream.name, 1, 40)) = 1));
END;

-- Any change makes the title a person's, except a correction of the clock, which changes only a time in UTC.
CREATE TRIGGER generated_title_changed AFTER UPDATE OF name ON video WHEN NEW.name <> OLD.name BEGIN
	DELETE FROM generated_title WHERE video_id = NEW.id AND NOT (
		OLD.name GLOB '` + utcTitleGlob + `' AND NEW.name GLOB '` + utcTitleGlob + `'
		AND substr(NEW.name, 1, length(NEW.name) - 20) = substr(OLD.name, 1, length(OLD.name) - 20));
END;`

// datedTitlePattern matches a title with a date. Its groups are the text before that, and " UTC".
var datedTitlePattern = regexp.MustCompile(`^(.+) - \d{4}-\d\d-\d\d \d\d:\d\d( UTC)?$`)

// DatedTitle holds the two parts of a generated title.
type DatedTitle struct {
	Name  string    // of the stream or the show
	Start time.Time // zero if the clock was never set
}

// DatedTitle splits the title of the replay with the given UUID. It returns nil unless Shoal has
// generated that title with a date. Callers must not modify the result.
func (c *Catalog) DatedTitle(ctx context.Context, uuid, title string) (*DatedTitle, error) {
	parts := datedTitlePattern.FindStringSubmatch(title)
	if parts == nil {
		return nil, nil
	}
	return memo.Load(c.datedTitles, c.reader.Index(), uuid+title, func() (*DatedTitle, error) {
		millis, err := state.Get(ctx, state.TableReader(c.reader, generatedTitleTable), func(q state.Querier) (*int64, error) {
			return state.One(ctx, q, "start of a replay", nil, state.ScanColumn[*int64], `SELECT s.start_at
				FROM video v CROSS JOIN generated_title g ON g.video_id = v.id
				CROSS JOIN session s ON s.replay = v.uuid AND s.replay <> '' WHERE v.uuid = ? AND v.name = ?`, uuid, title)
		})
		if err != nil {
			return nil, err
		}
		if millis == nil {
			return nil, nil
		}
		name, isUTC, start := parts[1], parts[2] != "", time.UnixMilli(*millis).UTC()
		switch {
		case isUTC && title != datedName(name, start): // a person has changed the time
			return nil, nil
		case !clock.Plausible(start):
			return &DatedTitle{Name: name}, nil
		}
		return &DatedTitle{Name: name, Start: start}, nil
	})
}

// NumberedTitle returns a title without a date for a session's replay: the stream's name, and the
// session's place among those of the stream. It returns "" until every node is upgraded, because
// earlier releases would take such a title for one that a person has typed.
func (c *Catalog) NumberedTitle(ctx context.Context, stream *Video, session string) (string, error) {
	return state.Get(ctx, state.TableReader(c.reader, generatedTitleTable), func(q state.Querier) (string, error) {
		number, err := state.Value[int](ctx, q, "number of a session",
			`SELECT count(*) FROM session WHERE video_id = ? AND id <= (SELECT id FROM session WHERE uuid = ?)`, stream.ID, session)
		return NameWithSuffix(stream.Name, " - #"+strconv.Itoa(number)), err
	})
}

// HasNumberedTitle returns an SQL condition that is true if the video v still has a NumberedTitle.
func HasNumberedTitle(ctx context.Context, q state.Querier) (string, error) {
	exists, err := state.HasTable(ctx, q, generatedTitleTable)
	if err != nil {
		return "", err
	}
	if !exists {
		return "false", nil
	}
	return `(v.name GLOB '` + numberedTitleGlob + `' AND v.id IN generated_title)`, nil
}
