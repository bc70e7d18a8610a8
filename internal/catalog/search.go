package catalog

import (
	"context"
	"fmt"
	"strings"
	"unicode"

	"shoal/cluster/state"
)

// textTables is schema version 5, which extends the search index to tags and descriptions. Only the
// start of a description is indexed, because the rest of a long one is usually credits, links and
// terms, and every node stores the index. The column named "whose" marks a video as local or
// remote, which lets a local search skip the many remote videos. The index is contentless, since
// the video table has the text. Privacy 9 is RemotePublic.
var textTables = `
DROP TRIGGER video_read;
DROP TRIGGER video_forgotten;
DROP TRIGGER video_renamed;
DROP TABLE video_text;
CREATE VIRTUAL TABLE video_text USING fts5 (name, tags, description, whose, content = '', tokenize = 'unicode61 remove_diacritics 2');
CREATE TRIGGER video_read AFTER INSERT ON video BEGIN
	INSERT INTO video_text (rowid, name, tags, description, whose) VALUES (` + indexedColumns("NEW") + `);
END;
CREATE TRIGGER video_forgotten AFTER DELETE ON video BEGIN
	INSERT INTO video_text (video_text, rowid, name, tags, description, whose) VALUES ('delete', ` + indexedColumns("OLD") + `);
END;
CREATE TRIGGER video_rewritten AFTER UPDATE OF name, tags, description, privacy ON video
WHEN (OLD.name, OLD.tags, OLD.description, OLD.privacy = 9) <> (NEW.name, NEW.tags, NEW.description, NEW.privacy = 9) BEGIN
	INSERT INTO video_text (video_text, rowid, name, tags, description, whose) VALUES ('delete', ` + indexedColumns("OLD") + `);
	INSERT INTO video_text (rowid, name, tags, description, whose) VALUES (` + indexedColumns("NEW") + `);
END;
INSERT INTO video_text (rowid, name, tags, description, whose) SELECT ` + indexedColumns("video") + ` FROM video ORDER BY id;
`

// indexedColumns returns the SQL expressions for a video's ID and indexed columns.
func indexedColumns(row string) string {
	return fmt.Sprintf(`%[1]s.id, %[1]s.name, %[1]s.tags, substr(%[1]s.description, 1, 500), `+
		`CASE %[1]s.privacy WHEN 9 THEN 'others' ELSE 'ours' END`, row)
}

// foldedTextTables is schema version 11. It rebuilds the index from text whose case and accents are
// folded (see state.SearchFold). Rows are deleted by ID, so the index stays consistent even if a
// later Unicode version folds their text differently.
const foldedTextTables = `
DROP TRIGGER video_read;
DROP TRIGGER video_forgotten;
DROP TRIGGER video_rewritten;
DROP TABLE video_text;
CREATE VIRTUAL TABLE video_text USING fts5 (name, tags, description, whose, ` +
	`content = '', contentless_delete = 1, tokenize = 'unicode61 remove_diacritics 2');
CREATE TRIGGER video_text_insert AFTER INSERT ON video BEGIN
	` + indexFoldedText + ` WHERE id = NEW.id;
END;
CREATE TRIGGER video_text_delete AFTER DELETE ON video BEGIN
	DELETE FROM video_text WHERE rowid = OLD.id;
END;
CREATE TRIGGER video_text_update AFTER UPDATE OF name, tags, description, privacy ON video
WHEN (OLD.name, OLD.tags, OLD.description, OLD.privacy = 9) <> (NEW.name, NEW.tags, NEW.description, NEW.privacy = 9) BEGIN
	DELETE FROM video_text WHERE rowid = OLD.id;
	` + indexFoldedText + ` WHERE id = NEW.id;
END;
` + indexFoldedText + ` ORDER BY id;
`

// indexFoldedText inserts videos into the search index. A WHERE or ORDER BY clause follows it.
const indexFoldedText = `INSERT INTO video_text (rowid, name, tags, description, whose)
	SELECT id, search_fold(name), search_fold(tags), search_fold(substr(description, 1, 500)), ` +
	`CASE privacy WHEN 9 THEN 'others' ELSE 'ours' END FROM video`

// maxSearchMatches limits a search of all videos to the newest matches. That keeps its cost at
// about 10 ms of CPU time, however many videos match.
const maxSearchMatches = 5000

// indexFeatures reports whether textTables and foldedTextTables have been applied, in that order.
// It recognizes each version by the name of its update trigger. During a rolling upgrade, a schema
// step is not applied until every node supports it.
func indexFeatures(ctx context.Context, q state.Querier) (indexesAllFields, isFolded bool, err error) {
	trigger, err := queryOne(ctx, q, "search index", state.ScanColumn[string],
		`SELECT coalesce(max(name), '') FROM sqlite_schema WHERE name IN ('video_rewritten', 'video_text_update')`)
	return trigger != "", trigger == "video_text_update", err
}

// search adds the conditions for a search text. Words are matched by prefix in the full-text index.
// In scripts without spaces, a whole name is indexed as one word, so words in those scripts are
// matched anywhere in the name with LIKE.
func (l *lister) search(extra *conditions, listScope scope, text string) error {
	indexesAllFields, isFolded, err := indexFeatures(l.ctx, l.q)
	if err != nil {
		return err
	}
	wordExprs, err := l.matchWords(extra, text, isFolded)
	if err != nil {
		return err
	}
	if len(wordExprs) == 0 {
		if extra.where == "" {
			extra.where = ` AND 0` // only punctuation
		}
		return nil
	}
	words := strings.Join(wordExprs, " AND ")
	if !indexesAllFields {
		extra.addSubquery(`SELECT rowid AS id FROM video_text WHERE video_text MATCH ?`, words)
		return nil
	}
	l.searchAllFields(extra, listScope, words)
	return nil
}

// matchWords returns one FTS5 expression for each word of a search text that the index can find. For
// a word in a script without spaces, it adds a LIKE condition to extra instead. It ignores words
// without a letter or a number.
func (l *lister) matchWords(extra *conditions, text string, isFolded bool) (wordExprs []string, err error) {
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }) {
		switch {
		case strings.ContainsFunc(word, isSpacelessScript):
			extra.where += ` AND v.name LIKE ? ESCAPE '\'`
			extra.args = append(extra.args, likePattern(word))
		case strings.ContainsFunc(word, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsNumber(r) }):
			if isFolded {
				word = state.SearchFold(word)
			}
			prefix, err := matchPrefix(l.ctx, l.q, word)
			if err != nil {
				return nil, err
			}
			wordExprs = append(wordExprs, prefix)
		}
	}
	return wordExprs, nil
}

// searchAllFields adds the subquery that finds an FTS5 expression in names, tags and descriptions.
func (l *lister) searchAllFields(extra *conditions, listScope scope, words string) {
	// In FTS5, "column : word" matches the word in that column only.
	localityFilter := ""
	switch {
	case l.filter.Locality == RemoteOnly || l.filter.Host != "":
		localityFilter = ` AND whose : others`
	case l.filter.Locality == LocalOnly:
		localityFilter = ` AND whose : ours`
	}
	newestLimit := ""
	if listScope.kind == tallyAll { // the list is not limited to an account or channel
		newestLimit = fmt.Sprintf(` ORDER BY rowid DESC LIMIT %d`, maxSearchMatches)
		extra.bounded = true
	}
	const find = `FROM video_text WHERE video_text MATCH ?`
	anyField := `{name tags description} : (` + words + `)` + localityFilter
	if strings.TrimPrefix(l.filter.Sort, "-") != "match" {
		extra.addSubquery(`SELECT rowid AS id `+find+newestLimit, anyField)
		return
	}
	// The order is by relevance. The column "named" says whether the name alone has all the words.
	// A nested search of only the names computes it, and takes the first argument.
	extra.ranksByName = true
	query := `SELECT rowid AS id, rowid IN (SELECT rowid ` + find + newestLimit + `) AS named ` + find + newestLimit
	extra.addSubquery(query, `name : (`+words+`)`+localityFilter, anyField)
}

// isSpacelessScript reports whether r belongs to a script that has no spaces between words.
func isSpacelessScript(r rune) bool {
	return unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar)
}
