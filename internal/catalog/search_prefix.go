package catalog

import (
	"context"
	"strings"

	"shoal/cluster/state"
)

// termTables is schema version 13. It adds a virtual table that lists the words in the search
// index. The table uses no storage.
const termTables = `CREATE VIRTUAL TABLE video_term USING fts5vocab (video_text, instance);`

// maxCompletions limits the number of whole words that may replace a prefix in a query. Each word
// costs a lookup and makes iterating over the matches slower.
const maxCompletions = 16

// matchPrefix returns an FTS5 expression for the words that start with prefix.
//
// For a prefix query, FTS5 merges all matches in memory before it returns the first. For whole
// words, it reads only as far as needed. If only a few indexed words start with the prefix, the
// expression therefore lists those words instead.
func matchPrefix(ctx context.Context, q state.Querier, prefix string) (string, error) {
	match := `"` + strings.ReplaceAll(prefix, `"`, ` `) + `"*`
	migrated, err := state.HasTable(ctx, q, "video_term")
	if err != nil {
		return match, err
	}
	if !migrated {
		return match, nil
	}
	// Visit the indexed words that start with the prefix, in order. Appending "\x01" to a word
	// gives the lower bound for the next word.
	var completions []string
	for lowerBound := prefix; len(completions) <= maxCompletions; {
		next, err := list(ctx, q, "search terms", state.ScanColumn[string],
			`SELECT term FROM video_term WHERE term >= ? LIMIT 1`, lowerBound)
		if err != nil {
			return "", err
		}
		if len(next) == 0 || !strings.HasPrefix(next[0], prefix) {
			// If no indexed word starts with the prefix, fall back to the prefix query. It can still
			// match, because the tokenizer may split or change the prefix.
			if len(completions) == 0 {
				break
			}
			return "(" + strings.Join(completions, " OR ") + ")", nil
		}
		completions, lowerBound = append(completions, `"`+next[0]+`"`), next[0]+"\x01"
	}
	return match, nil
}
