package fsm

import (
	"context"
	"fmt"
	"strings"

	"shoal/cluster/state"
)

// checkFullText compares the number of tokens in each full-text index with the sizes of its
// documents, which are stored in other pages. integrity_check accepts some overwritten posting
// lists, and searches would then miss rows. Only contentless-delete indexes are checked, because
// the other kinds rely on their triggers to keep the two numbers equal.
func checkFullText(ctx context.Context, q state.Querier, path string) error {
	// List the %_docsize shadow tables (t) that have a column (c) named origin, which only
	// contentless-delete indexes have. See sqlite.org/fts5.html for these tables and for fts5vocab.
	tables, err := state.List(ctx, q, "full-text indexes", state.ScanColumn[string], `SELECT t.name FROM pragma_table_list AS t,
		pragma_table_info(t.name) AS c WHERE t.type = 'shadow' AND t.name GLOB '*_docsize' AND c.name = 'origin'`)
	if err != nil {
		return err
	}
	for _, sizes := range tables {
		name := strings.TrimSuffix(sizes, "_docsize")
		vocabulary := "temp." + quote(name+"_tokens")
		// indexed counts the tokens in the index itself, and expected sums the documents' sizes in tokens.
		var indexed, expected int64
		if err := q.QueryRowContext(ctx, fmt.Sprintf(`CREATE VIRTUAL TABLE %[1]s USING fts5vocab (main, %[2]s, row);
			SELECT coalesce(sum(cnt), 0) FROM %[1]s`, vocabulary, quote(name))).Scan(&indexed); err != nil {
			return err
		}
		if err := state.Each(ctx, q, "document sizes", func(r state.Row) error {
			var varints []byte // one for each column, with the most significant bits first
			err := r.Scan(&varints)
			// Each byte holds seven bits of a size. A byte without the top bit ends that size.
			var size int64
			for _, b := range varints {
				size = size<<7 | int64(b&0x7f)
				if b < 0x80 {
					expected, size = expected+size, 0
				}
			}
			return err
		}, `SELECT sz FROM `+quote(sizes)); err != nil {
			return err
		}
		if indexed != expected {
			return damagedError(path, fmt.Sprintf("full-text index %s has %d tokens instead of %d", name, indexed, expected))
		}
	}
	return nil
}
