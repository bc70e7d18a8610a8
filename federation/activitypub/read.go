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
	// MaxDepth bounds how deep a document may be nested. PeerTube's deepest, a Create of a Video with files, has 8.
	MaxDepth = 32
	// MaxValues bounds the values in a document: the commas and opened brackets. The Update of a Video with ten
	// resolutions, captions and tags has 800, a page of 100 items some 1,500.
	MaxValues = 20_000

	maxURL  = 2000 // characters, PeerTube's bound
	maxList = 1000 // entries of one list that are read; what follows is left out
)

// ErrMalformed is a document that is no JSON object with a type, or is beyond the bounds.
var ErrMalformed = errors.New("malformed document")

// node is a JSON object that is being read. A key is what it is: encoding/json would take "ID" for "id".
type node map[string]any

// parse reads a document. The caller has bounded its size.
func parse(text []byte) (node, error) {
	if err := scan(text); err != nil {
		return nil, err
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.UseNumber()
	var n node
	if err := dec.Decode(&n); err != nil || n == nil {
		return nil, fmt.Errorf("%w: not a JSON object", ErrMalformed)
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, fmt.Errorf("%w: trailing data after the object", ErrMalformed)
	}
	return n, nil
}

// scan holds the depth and the number of values within bounds before anything is made of them.
func scan(text []byte) error {
	depth, values, quoted := 0, 0, false
	for i := 0; i < len(text); i++ {
		c := text[i]
		if quoted {
			switch c {
			case '\\':
				i++
			case '"':
				quoted = false
			}
			continue
		}
		switch c {
		case '"':
			quoted = true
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

// one is a value, or the first of an array of them. To JSON-LD, and so to a signature over it, a value is the same thing as
// an array of it, with or without nulls and repetitions, and a typed number or boolean the same as its text. Whoever passes a
// document on can choose, so each form must be read.
func (n node) one(key string) any {
	list, is := n[key].([]any)
	if !is {
		return n[key]
	}
	for _, v := range list {
		if v != nil {
			return v
		}
	}
	return nil
}

// text is a string, "" for anything else.
func (n node) text(key string) string {
	s, _ := n.one(key).(string)
	return s
}

// time is a time, zero for anything else.
func (n node) time(key string) Time { return parseTime(n.text(key)) }

// flag is a boolean, nil for anything else.
func (n node) flag(key string) *bool {
	switch v := n.one(key).(type) {
	case bool:
		return &v
	case string:
		if is := v == "true"; is || v == "false" {
			return &is
		}
	}
	return nil
}

// is is a boolean, false for anything else.
func (n node) is(key string) bool {
	b := n.flag(key)
	return b != nil && *b
}

// digits is a number as it is written, "" for anything else.
func (n node) digits(key string) string {
	switch v := n.one(key).(type) {
	case json.Number:
		return v.String()
	case string:
		return v
	}
	return ""
}

// number is a whole number, written as one, as a float without a fraction, or as a string; nil for anything else.
func (n node) number(key string) *int64 {
	s := n.digits(key)
	if i, err := strconv.ParseInt(s, 10, 64); err == nil {
		return &i
	}
	if f := n.float(key); f != nil && *f == math.Trunc(*f) && math.Abs(*f) < 1<<53 {
		i := int64(*f)
		return &i
	}
	return nil
}

// count is a number of things or pixels, 0 for anything that is none.
func (n node) count(key string) int {
	if i := n.number(key); i != nil && *i > 0 && *i <= math.MaxInt32 {
		return int(*i)
	}
	return 0
}

// float is a number, nil for anything else.
func (n node) float(key string) *float64 {
	f, err := strconv.ParseFloat(n.digits(key), 64)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
		return nil
	}
	return &f
}

// list is an array, or whatever else is there as an array of one; at most maxList entries.
func (n node) list(key string) []any {
	switch v := n[key].(type) {
	case nil:
		return nil
	case []any:
		return v[:min(len(v), maxList)]
	default:
		return []any{v}
	}
}

// nodes are the objects of a list.
func (n node) nodes(key string) []node {
	var out []node
	for _, item := range n.list(key) {
		if o, ok := item.(map[string]any); ok {
			out = append(out, o)
		}
	}
	return out
}

// child is an object, nil for anything else.
func (n node) child(key string) node {
	o, _ := n.one(key).(map[string]any)
	return o
}

// idOf is an id: a string, or that of an object. "" for anything else.
func idOf(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case map[string]any:
		return node(v).text("id")
	}
	return ""
}

// id is idOf what is there, the first one if it is an array.
func (n node) id(key string) string {
	for _, v := range n.list(key) {
		if id := idOf(v); id != "" {
			return id
		}
	}
	return ""
}

// ids are the ids of a list, nil if nothing is there. sound is false if something there has none.
func (n node) ids(key string) (out []string, sound bool) {
	if n[key] == nil {
		return nil, true
	}
	out, sound = []string{}, true
	for _, v := range n.list(key) {
		if id := idOf(v); id != "" {
			out = append(out, id)
		} else {
			sound = false
		}
	}
	return out, sound
}

// texts are the strings of a list.
func (n node) texts(key string) []string {
	var out []string
	for _, v := range n.list(key) {
		if s, ok := v.(string); ok {
			out = append(out, s)
		}
	}
	return out
}

// href is a URL: a string, or the href or id of an object, or the first that is one in an array.
func (n node) href(key string) string {
	for _, v := range n.list(key) {
		if o, ok := v.(map[string]any); ok {
			if h := node(o).id("href"); h != "" {
				return h
			}
		}
		if id := idOf(v); id != "" {
			return id
		}
	}
	return ""
}

// kind is an object's type, the first that is a string if it has several.
func (n node) kind() string {
	for _, v := range n.list("type") {
		if s, ok := v.(string); ok {
			return s
		}
	}
	return ""
}
