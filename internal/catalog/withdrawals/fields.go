package withdrawals

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/sys/narrow"
)

// Fields is a Kind for records, such as a stream's setting, whose struct tags say which values of a
// field are narrower, meaning that they publish less (see package narrow). The list of withdrawals (see
// withdrawals.go) has a line for each record, with a summary of those fields. When an older state such
// as a backup comes into use, each of its records gets the summary's values where they are narrower.
type Fields struct {
	Info
	Rules *narrow.Rules
	// List visits the records with their whole values. An item's Owner, if set, must be a stream.
	List Lister
	// Update passes a record to newer.Narrow, and stores the result if it differs. It is also called
	// for a record that the older state lacks.
	Update func(ctx context.Context, key string, newer Newer) error
}

// Newer is what a list knows about a record in the newer state.
type Newer struct {
	rules *narrow.Rules
	line  contentLine
}

// Narrow returns an older version of the record, as JSON, without what has since been withdrawn. It
// returns "" if the record must be removed.
func (n Newer) Narrow(older string) (string, error) {
	summary, err := n.rules.Summary(older)
	if err != nil {
		return "", err
	}
	// n.line.Former has the checksums of the versions that the newer state has replaced. If the older
	// record is not among them, it may really be more recent than the list. Restore then leaves its
	// texts and items alone.
	isFormer := slices.Contains(n.line.Former, Checksum(summary))
	narrowed, err := n.rules.Restore(older, n.line.Value, isFormer)
	if err != nil {
		return "", err
	}
	if narrowed == "" || narrowed == older {
		return narrowed, nil
	}
	// Anyone who can write to the disk can forge a list, which must not make a record unreadable.
	if err := n.rules.Check(narrowed); err != nil {
		return "", &state.Refusal{Code: "invalid", Text: "damaged line: " + err.Error()}
	}
	return narrowed, nil
}

// Narrow is like Newer.Narrow for a record that is never removed.
func Narrow[T any](newer Newer, older T) (narrowed T, err error) {
	encoded, err := json.Marshal(older)
	if err != nil {
		return older, fmt.Errorf("encode %T: %w", older, err)
	}
	text, err := newer.Narrow(string(encoded))
	if err != nil {
		return older, err
	}
	err = json.Unmarshal([]byte(text), &narrowed)
	return narrowed, err
}

// listSummaries is like f.List, with a summary in place of each value.
func (f Fields) listSummaries(ctx context.Context, q state.Querier, visit func(Item) error) error {
	return f.List(ctx, q, func(it Item) (err error) {
		it.Value, err = f.Rules.Summary(string(it.Value))
		if err != nil {
			return err
		}
		return visit(it)
	})
}

// write writes a line for each record. Content does the work, with the summaries as its values.
func (f Fields) write(ctx context.Context, q state.Querier, previous []json.RawMessage, out *json.Encoder) error {
	summaries := Content[json.RawMessage]{
		Info:     f.Info,
		List:     f.listSummaries,
		Additive: true, // every line needs its value
		// A one-time stream loses its settings when it becomes a replay, which is no withdrawal.
		ownersQuery: `SELECT uuid FROM video WHERE is_live AND uuid IN given`,
	}
	return summaries.write(ctx, q, previous, out)
}

// plan returns a step for each line whose summary differs from that of the current record.
func (f Fields) plan(ctx context.Context, q state.Querier, newer []json.RawMessage) (steps []step, err error) {
	versions := map[string]string{}
	err = f.listSummaries(ctx, q, func(it Item) error {
		versions[it.Key] = it.version()
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, line := range decode[contentLine](newer) {
		if versions[line.Key] == line.Version {
			continue
		}
		steps = append(steps, func(ctx context.Context) error {
			return f.Update(ctx, line.Key, Newer{rules: f.Rules, line: line})
		})
	}
	return steps, nil
}
