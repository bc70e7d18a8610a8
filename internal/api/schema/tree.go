package schema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Input limits. PeerTube's deepest body has four levels.
const (
	maxDepth = 16
	maxKeys  = 1000
	// maxSeparators limits the commas and colons in a JSON text, and thereby its number of values.
	// An object's field has one comma and one colon. Limiting the text's length is not enough,
	// because a value of one byte takes about 40 bytes of memory once decoded.
	maxSeparators = 4 * maxKeys
)

// FromJSON parses JSON into a tree of nil, bool, string, json.Number, []any and map[string]any. The
// error is a FieldErrors.
func FromJSON(data []byte) (any, error) { return FromLargeJSON(data, maxSeparators) }

// FromLargeJSON is like FromJSON, with the caller's limit on the number of commas and colons.
func FromLargeJSON(data []byte, limit int) (any, error) {
	depth, separators := measureJSON(data)
	if depth > maxDepth {
		return nil, invalid("must not be nested more than %d levels deep", maxDepth)
	}
	if separators > limit {
		return nil, invalid("must not have more than %d values", limit)
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	var tree any
	if err := d.Decode(&tree); err != nil {
		return nil, invalid("must be valid JSON")
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, invalid("must be a single JSON value with no trailing data")
	}
	return tree, nil
}

// measureJSON returns the nesting depth of a JSON text and the number of commas and colons outside
// strings. The separators serve as an estimate of the number of values, which is available without
// decoding the text. The result is meaningless for invalid JSON.
func measureJSON(data []byte) (depth, separators int) {
	var level int
	var inString, escaped bool
	for _, c := range data {
		switch {
		case escaped:
			escaped = false
		case inString:
			escaped = c == '\\'
			inString = c != '"'
		case c == '"':
			inString = true
		case c == '{', c == '[':
			level++
			depth = max(depth, level)
		case c == '}', c == ']':
			level--
		case c == ',', c == ':':
			separators++
		}
	}
	return depth, separators
}

// FromValues converts a query or form to a tree of string, []any and map[string]any. Names may be
// paths in the style of jQuery and the npm module qs: a[b], a[0] or a[]. A repeated name becomes a
// list. The error is a FieldErrors.
func FromValues(values url.Values) (any, error) {
	var root formNode
	keyCount := 0
	for _, name := range slices.Sorted(mapKeys(values)) {
		keyCount += max(1, len(values[name])) // a name without values counts as one field
		if keyCount > maxKeys {
			return nil, invalid("must not have more than %d fields", maxKeys)
		}
		path, ok := splitName(name)
		if !ok {
			return nil, FieldErrors{{Field: truncateName(name), Text: "is not a valid field name"}}
		}
		current := &root
		for _, step := range path {
			current = current.child(step)
		}
		for _, v := range values[name] {
			current.values = append(current.values, v)
		}
	}
	if len(root.children) == 0 {
		return map[string]any{}, nil
	}
	m := map[string]any{}
	for step, c := range root.children {
		v, ok := c.value()
		if !ok {
			return nil, FieldErrors{{Field: truncateName(step), Text: "must be either a value or a group of fields"}}
		}
		m[step] = v
	}
	return m, nil
}

func mapKeys(values url.Values) func(func(string) bool) {
	return func(yield func(string) bool) {
		for k := range values {
			if !yield(k) {
				return
			}
		}
	}
}

// truncateName truncates a client-supplied name for use in an error message.
func truncateName(name string) string {
	const limit = 64
	if len(name) > limit {
		name = name[:limit] + "..."
	}
	return strings.ToValidUTF8(name, "?")
}

// splitName splits "a[b][0]" into its path elements.
func splitName(name string) (path []string, ok bool) {
	head, rest, found := strings.Cut(name, "[")
	if head == "" {
		return nil, false
	}
	path = append(path, head)
	for found {
		step, after, closed := strings.Cut(rest, "]")
		if !closed || strings.Contains(step, "[") || len(path) == maxDepth {
			return nil, false
		}
		path = append(path, step)
		if after == "" {
			return path, true
		}
		if after[0] != '[' {
			return nil, false
		}
		rest = after[1:]
	}
	return path, true
}

// formNode is a node in the tree of a form's field names.
type formNode struct {
	values   []any
	children map[string]*formNode
}

func (n *formNode) child(step string) *formNode {
	c := n.children[step]
	if c == nil {
		c = &formNode{}
		if n.children == nil {
			n.children = map[string]*formNode{}
		}
		n.children[step] = c
	}
	return c
}

// value returns the node's value, or false if a name is used for both a value and a group.
func (n *formNode) value() (any, bool) {
	if len(n.children) == 0 {
		if len(n.values) == 1 {
			return n.values[0], true
		}
		return n.values, true
	}
	if len(n.values) > 0 {
		return nil, false
	}
	if n.isList() {
		return n.list()
	}
	m := make(map[string]any, len(n.children))
	for step, c := range n.children {
		v, ok := c.value()
		if !ok {
			return nil, false
		}
		m[step] = v
	}
	return m, true
}

// isList reports whether all children have a numeric index ("a[0]") or an empty one ("a[]").
func (n *formNode) isList() bool {
	for step := range n.children {
		// An index is a non-negative number that fits in an int32.
		if _, err := strconv.ParseUint(step, 10, 31); err != nil && step != "" {
			return false
		}
	}
	return true
}

// list returns the items in index order, followed by the items without an index. Unused indexes are
// skipped, so a large index costs no memory.
func (n *formNode) list() (any, bool) {
	steps := make([]string, 0, len(n.children))
	for step := range n.children {
		steps = append(steps, step)
	}
	// Sorting by length and then by text puts decimal numbers in numeric order.
	slices.SortFunc(steps, func(x, y string) int { return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y)) })
	// The empty index ("a[]") sorts first. Move it to the end.
	if steps[0] == "" {
		steps = append(steps[1:], "")
	}
	items := []any{}
	for _, step := range steps {
		v, ok := n.children[step].value()
		if !ok {
			return nil, false
		}
		// Each value of a repeated "a[]" is an item of its own.
		if many, isMany := v.([]any); isMany && step == "" {
			items = append(items, many...)
		} else {
			items = append(items, v)
		}
	}
	return items, true
}
