package precondition

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"shoal/cluster/state"
)

// Rows selects a part of a table. A table that does not exist yet has no rows.
type Rows struct {
	Table   string   `json:"table"`
	Columns []string `json:"columns,omitempty"` // empty for all
	// Where, if set, names the column that must equal Value.
	Where string `json:"where,omitempty"`
	Value string `json:"value,omitempty"`
}

// checksum returns a hash of the selected rows. Every node computes it when it applies a
// conditional Raft command, so the encoding must stay the same in all releases.
func checksum(ctx context.Context, q state.Querier, all []Rows) (string, error) {
	hash := sha256.New()
	for _, r := range all {
		encoded, err := r.read(ctx, q)
		if err != nil {
			return "", fmt.Errorf("read table %s: %w", r.Table, err)
		}
		slices.Sort(encoded) // the query's order may differ between nodes
		fmt.Fprintf(hash, "%d:%s", len(encoded), strings.Join(encoded, ""))
	}
	return fmt.Sprintf("%x", hash.Sum(nil)), nil
}

// read returns an encoding of each row.
func (r Rows) read(ctx context.Context, q state.Querier) (encoded []string, err error) {
	exists, err := state.HasTable(ctx, q, r.Table)
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, nil
	}
	query, args := r.query()
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	values := make([]sql.NullString, len(columns))
	targets := make([]any, len(columns))
	for i := range values {
		targets[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return nil, err
		}
		var row strings.Builder
		for _, v := range values {
			fmt.Fprintf(&row, "%t %d:%s", v.Valid, len(v.String), v.String)
		}
		encoded = append(encoded, row.String())
	}
	return encoded, rows.Err()
}

func (r Rows) query() (query string, args []any) {
	columns := []string{"*"}
	if len(r.Columns) > 0 {
		columns = nil
	}
	for _, name := range r.Columns {
		columns = append(columns, quote(name))
	}
	query = "SELECT " + strings.Join(columns, ", ") + " FROM " + quote(r.Table)
	if r.Where == "" {
		return query, nil
	}
	return query + " WHERE " + quote(r.Where) + " = ?", []any{r.Value}
}

// quote uses backticks, because SQLite reads an unknown name in double quotes as a string.
func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
