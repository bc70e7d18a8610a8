package catalog

import (
	"context"
	"strings"

	"shoal/cluster/state"
)

// termTables is schema version 13. It adds a view of the words in the search index, which stores
// nothing.
const termTables = `CREATE VIRTUAL TABLE video_term USING fts5vocab (video_text, instance);`

// maxCompletions bounds the words that replace a prefix. Each costs a lookup, and slows every
// step through the matches.
const maxCompletions = 16

// matchPrefix returns an FTS5 expression for the words that start with prefix.
//
// For a prefix query, FTS5 merges all matches in memory before it returns the first. For whole
// words it reads only as far as needed, so a prefix with few completions is replaced by them.
func matchPrefix(ctx context.Context, q state.Querier, prefix string) (string, error) {
	match := `"` + strings.ReplaceAll(prefix, `"`, ` `) + `"*`
	if ok, err := state.HasTable(ctx, q, "video_term"); err != nil || !ok {
		return match, err
	}
	var completions []string
	for from := prefix; len(completions) <= maxCompletions; {
		next, err := list(ctx, q, "search terms", state.Column[string], `SELECT term FROM video_term WHERE term >= ? LIMIT 1`, from)
		if err != nil {
			return "", err
		}
		if len(next) == 0 || !strings.HasPrefix(next[0], prefix) {
			if len(completions) == 0 { // the tokenizer may still split or change the prefix
				break
			}
			return "(" + strings.Join(completions, " OR ") + ")", nil
		}
		completions, from = append(completions, `"`+next[0]+`"`), next[0]+"\x01"
	}
	return match, nil
}
