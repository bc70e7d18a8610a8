package activitypub

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
)

const (
	// MaxDepth limits a document's nesting. PeerTube's deepest document, a Create of a Video with
	// files, has 8 levels.
	MaxDepth = 32
	// MaxValues limits the values in a document, counted as commas and opening brackets. The Update
	// of a Video with ten resolutions, captions and tags has 800, and a page of 100 items about
	// 1,500.
	MaxValues = 20_000

	maxURL  = 2000 // characters, PeerTube's limit
	maxList = 1000 // entries read from one list; the rest are ignored
)

// ErrMalformed means that a document is not a JSON object with a type, or exceeds the limits.
var ErrMalformed = errors.New("malformed document")

// jsonObject is a parsed JSON object. A map keeps keys case-sensitive, whereas decoding into a
// struct would accept "ID" for "id".
type jsonObject map[string]any

// parse parses a document. The caller must limit its size.
func parse(text []byte) (jsonObject, error) {
	if err := checkLimits(text); err != nil {
		return nil, err
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.UseNumber()
	var n jsonObject
	err := dec.Decode(&n)
	if err != nil {
		return nil, fmt.Errorf("%w: not a JSON object", ErrMalformed)
	}
	if n == nil { // the document is the JSON value null
		return nil, fmt.Errorf("%w: not a JSON object", ErrMalformed)
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, fmt.Errorf("%w: trailing data after the object", ErrMalformed)
	}
	return n, nil
}

// checkLimits enforces MaxDepth and MaxValues before decoding allocates anything.
func checkLimits(text []byte) error {
	depth, values, inString := 0, 0, false
	for i := 0; i < len(text); i++ {
		c := text[i]
		if inString {
			switch c {
			case '\\':
				i++ // skip the escaped character, which may be a quote
			case '"':
				inString = false
			}
			continue
		}
		switch c {
		case '"':
			inString = true
		case '{', '[':
			depth++
			values++
		case '}', ']':
			depth--
		case ',':
			values++
		}
		if depth > MaxDepth || values > MaxValues {
			return fmt.Errorf("%w: more than %d nesting levels or %d values", ErrMalformed, MaxDepth, MaxValues)
		}
	}
	return nil
}

// first returns the value under key. If that value is an array, it returns the first non-null
// element.
//
// In JSON-LD, a single value is equivalent to an array that contains it, even if the array also has
// nulls and duplicates. Likewise, a typed number or boolean is equivalent to its string form. An
// instance that forwards a document can switch between these forms without breaking the linked-data
// signature, so the accessors must accept all of them.
func (n jsonObject) first(key string) any {
	list, ok := n[key].([]any)
	if !ok {
		return n[key]
	}
	for _, v := range list {
		if v != nil {
			return v
		}
	}
	return nil
}

// text returns a string value, or "".
func (n jsonObject) text(key string) string {
	s, _ := n.first(key).(string)
	return s
}

// time returns a time value, or the zero Time.
func (n jsonObject) time(key string) Time { return parseTime(n.text(key)) }

// optionalBool returns a boolean value, or nil.
func (n jsonObject) optionalBool(key string) *bool {
	switch v := n.first(key).(type) {
	case bool:
		return &v
	case string:
		if v == "true" || v == "false" {
			b := v == "true"
			return &b
		}
	}
	return nil
}

// boolean returns a boolean value, or false.
func (n jsonObject) boolean(key string) bool {
	b := n.optionalBool(key)
	return b != nil && *b
}

// numberText returns the text of a number or string value, or "".
func (n jsonObject) numberText(key string) string {
	switch v := n.first(key).(type) {
	case json.Number:
		return v.String()
	case string:
		return v
	}
	return ""
}

// integer returns an integer value, or nil if there is none. The value may be encoded as an
// integer, a whole float or a string.
func (n jsonObject) integer(key string) *int64 {
	s := n.numberText(key)
	if i, err := strconv.ParseInt(s, 10, 64); err == nil {
		return &i
	}
	// From 2^53 upwards, a float64 can no longer represent every integer exactly.
	if f := n.float(key); f != nil && *f == math.Trunc(*f) && math.Abs(*f) < 1<<53 {
		i := int64(*f)
		return &i
	}
	return nil
}

// positiveInt returns a positive 32-bit integer value, or 0.
func (n jsonObject) positiveInt(key string) int {
	if i := n.integer(key); i != nil && *i > 0 && *i <= math.MaxInt32 {
		return int(*i)
	}
	return 0
}

// float returns a finite number, or nil.
func (n jsonObject) float(key string) *float64 {
	f, err := strconv.ParseFloat(n.numberText(key), 64)
	if err != nil {
		return nil
	}
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return nil
	}
	return &f
}

// list returns up to maxList elements of an array. It wraps any other value in a slice.
func (n jsonObject) list(key string) []any {
	switch v := n[key].(type) {
	case nil:
		return nil
	case []any:
		return v[:min(len(v), maxList)]
	default:
		return []any{v}
	}
}

// children returns the objects in a list.
func (n jsonObject) children(key string) []jsonObject {
	var out []jsonObject
	for _, item := range n.list(key) {
		if o, ok := item.(map[string]any); ok {
			out = append(out, o)
		}
	}
	return out
}

// child returns an object value, or nil.
func (n jsonObject) child(key string) jsonObject {
	o, _ := n.first(key).(map[string]any)
	return o
}

// idOf returns v if it is a string, its id if it is an object, and "" otherwise.
func idOf(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case map[string]any:
		return jsonObject(v).text("id")
	}
	return ""
}

// id returns the first ID found under key.
func (n jsonObject) id(key string) string {
	for _, v := range n.list(key) {
		if id := idOf(v); id != "" {
			return id
		}
	}
	return ""
}

// ids returns the IDs in a list, or nil if key is absent. The valid result is false if an entry has
// no ID.
func (n jsonObject) ids(key string) (out []string, valid bool) {
	if n[key] == nil {
		return nil, true
	}
	out, valid = []string{}, true
	for _, v := range n.list(key) {
		if id := idOf(v); id != "" {
			out = append(out, id)
		} else {
			valid = false
		}
	}
	return out, valid
}

// texts returns the strings in a list.
func (n jsonObject) texts(key string) []string {
	var out []string
	for _, v := range n.list(key) {
		if s, ok := v.(string); ok {
			out = append(out, s)
		}
	}
	return out
}

// href returns the first URL under key: a string, or an object's href or id.
func (n jsonObject) href(key string) string {
	for _, v := range n.list(key) {
		if o, ok := v.(map[string]any); ok {
			if h := jsonObject(o).id("href"); h != "" {
				return h
			}
		}
		if id := idOf(v); id != "" {
			return id
		}
	}
	return ""
}

// kind returns the object's type. If there are several, it returns the first string.
func (n jsonObject) kind() string {
	for _, v := range n.list("type") {
		if s, ok := v.(string); ok {
			return s
		}
	}
	return ""
}
