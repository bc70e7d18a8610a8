package withdrawals

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"

	"shoal/cluster/state"
)

// Content is a Kind whose items are withdrawn by removing or replacing them, such as captions or a
// description. A node writes a list outside the database, with one line per item. The line holds
// the checksum of the item's value (its version), and the checksums of its former values.
//
// When the list is applied to an older state, such as a restored backup, an item is replaced only
// if its checksum there is one of the former ones. A value that the list's node has never seen is
// left alone.
type Content[T any] struct {
	Info
	List Lister
	// Additive is set if an item that the older state lacks must be added to it, such as the block
	// of an account.
	Additive bool
	// Apply replaces the older state's item with the newer one. It gets nil for an item that a state
	// lacks; old is nil only if the kind is Additive.
	Apply func(ctx context.Context, key string, old, newer *T) error

	ownersQuery string // replaces existingOwners
}

// existingOwners is a query for Select. It finds the owners that still exist as a video or a recording.
const existingOwners = `SELECT value FROM given WHERE value IN (SELECT uuid FROM video) OR value IN (SELECT session FROM recording)`

// Item is one piece of Content.
type Item struct {
	Key string // the same in every state of the site
	// Owner, if set, is the UUID of the item's video or recording. An item that disappears with its
	// owner is not withdrawn: the owner may have been freed for space, and is hidden otherwise.
	Owner string
	Value json.RawMessage // a T; lists are not encrypted, so it must not be a secret
}

// Lister visits the current items in a stable order.
type Lister func(ctx context.Context, q state.Querier, visit func(Item) error) error

// Query returns a Lister for SQL that selects the key, the owner and the value.
func Query(query string, args ...any) Lister {
	return func(ctx context.Context, q state.Querier, visit func(Item) error) error {
		return state.Each(ctx, q, "content", func(row state.Row) error {
			var it Item
			if err := row.Scan(&it.Key, &it.Owner, (*[]byte)(&it.Value)); err != nil {
				return err
			}
			return visit(it)
		}, query, args...)
	}
}

// version returns the checksum of the item's value.
func (it Item) version() string { return Checksum(it.Value) }

// Checksum returns a short text that stands for content in a list.
func Checksum(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:8])
}

// contentLine is the stored form of an item's history.
type contentLine struct {
	Kind    string   `json:"kind"`
	Key     string   `json:"key"`
	Owner   string   `json:"owner,omitempty"`
	Version string   `json:"version,omitempty"` // empty if the item was removed
	Former  []string `json:"former,omitempty"`  // the withdrawn versions
	// Value is stored only if an older state can need it.
	Value json.RawMessage `json:"value,omitempty"`
}

// inheritVersions adds all versions of an earlier line for the same item to l.Former, except l's
// current one.
func (l *contentLine) inheritVersions(earlier *contentLine) {
	versions := slices.Concat(l.Former, earlier.Former, []string{earlier.Version})
	slices.Sort(versions)
	l.Former = slices.DeleteFunc(slices.Compact(versions), func(v string) bool { return v == "" || v == l.Version })
}

// write writes a line for each current item, with the versions that the previous lists had for it.
// It then writes the lines of the items that have disappeared.
func (c Content[T]) write(ctx context.Context, q state.Querier, previous []json.RawMessage, out *json.Encoder) error {
	lines := decode[contentLine](previous)
	unseen := make(map[string]*contentLine, len(lines))
	for i := range lines {
		if other := unseen[lines[i].Key]; other != nil { // from another list of this node
			lines[i].inheritVersions(other)
		}
		unseen[lines[i].Key] = &lines[i]
	}
	err := c.List(ctx, q, func(it Item) error {
		line := contentLine{Kind: c.Name, Key: it.Key, Owner: it.Owner, Version: it.version()}
		if earlier := unseen[it.Key]; earlier != nil {
			line.inheritVersions(earlier)
			delete(unseen, it.Key)
		}
		// An older state needs the value only to replace a former version, or to add the item.
		if c.Additive || len(line.Former) > 0 {
			line.Value = it.Value
		}
		return out.Encode(line)
	})
	if err != nil {
		return err
	}
	// Collect the previous lines whose items are gone, in their original order. The pointer
	// comparison picks the merged line if several lines have one key.
	var missing []*contentLine
	for i := range lines {
		if unseen[lines[i].Key] == &lines[i] {
			missing = append(missing, &lines[i])
		}
	}
	return c.writeMissing(ctx, q, missing, out)
}

// writeMissing writes the lines of the items that are no longer in the state.
func (c Content[T]) writeMissing(ctx context.Context, q state.Querier, missing []*contentLine, out *json.Encoder) error {
	var owners []string
	for _, l := range missing {
		if l.Owner != "" && l.Version != "" {
			owners = append(owners, l.Owner)
		}
	}
	exists, err := Select(ctx, q, cmp.Or(c.ownersQuery, existingOwners), owners)
	if err != nil {
		return err
	}
	for _, l := range missing {
		// An item counts as removed only if it has not disappeared together with its owner.
		if l.Owner == "" || exists[l.Owner] {
			removed := &contentLine{Kind: l.Kind, Key: l.Key}
			removed.inheritVersions(l)
			l = removed
		}
		// Skip a line that would change nothing. A line with only a value is kept: a restore brings
		// its owner back as hidden, and must still add the item.
		if len(l.Former) == 0 && l.Value == nil {
			continue
		}
		if err := out.Encode(l); err != nil {
			return err
		}
	}
	return nil
}

// plan replaces each current item whose version the newer state has withdrawn. For an Additive
// kind, it also adds the items that the current state lacks.
func (c Content[T]) plan(ctx context.Context, q state.Querier, newer []json.RawMessage) (steps []step, err error) {
	lines := decode[contentLine](newer)
	unseen := make(map[string]*contentLine, len(lines))
	for i := range lines {
		unseen[lines[i].Key] = &lines[i]
	}
	err = c.List(ctx, q, func(it Item) error {
		if l := unseen[it.Key]; l != nil && slices.Contains(l.Former, it.version()) {
			steps = append(steps, c.replace(it.Key, it.Value, l.Value))
		}
		delete(unseen, it.Key)
		return nil
	})
	if err != nil {
		return steps, err
	}
	if !c.Additive {
		return steps, nil
	}
	for _, l := range lines {
		if unseen[l.Key] != nil && l.Value != nil {
			steps = append(steps, c.replace(l.Key, nil, l.Value))
		}
	}
	return steps, nil
}

// replace returns the step that decodes both values and calls Apply. A nil value stays nil.
func (c Content[T]) replace(key string, old, newer json.RawMessage) step {
	return func(ctx context.Context) error {
		var values [2]*T
		for i, text := range []json.RawMessage{old, newer} {
			if text == nil {
				continue
			}
			values[i] = new(T)
			if err := json.Unmarshal(text, values[i]); err != nil {
				return &state.Refusal{Code: "invalid", Text: "damaged line: " + err.Error()}
			}
		}
		return c.Apply(ctx, key, values[0], values[1])
	}
}
