package narrow

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// Step.apply uses these functions inside Raft commands, so their results must never change.

// decode returns JSON as a tree whose numbers keep their digits, or nil if it is invalid.
func decode(text string) (tree any) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if d.Decode(&tree) != nil {
		return nil
	}
	return tree
}

func equal(a, b any) bool {
	x, errX := json.Marshal(a)
	y, errY := json.Marshal(b)
	return errX == nil && errY == nil && bytes.Equal(x, y)
}

func indexOf(list []any, value any) int {
	return slices.IndexFunc(list, func(item any) bool { return equal(item, value) })
}

// without returns the items of a list that another list lacks.
func without(list, other []any) []any {
	rest := []any{}
	for _, item := range list {
		if indexOf(other, item) < 0 {
			rest = append(rest, item)
		}
	}
	return rest
}

// compare orders two numbers or two times. Anything else counts as zero.
func compare(a, b any) int {
	return cmp.Or(cmp.Compare(asNumber(a), asNumber(b)), asTime(a).Compare(asTime(b)))
}

// These functions return the zero value if a value has another type.

func asObject(value any) map[string]any {
	object, _ := value.(map[string]any)
	return object
}

func asList(value any) []any {
	list, _ := value.([]any)
	return list
}

func asString(value any) string {
	text, _ := value.(string)
	return text
}

func asNumber(value any) float64 {
	if digits, ok := value.(json.Number); ok {
		number, _ := digits.Float64()
		return number
	}
	number, _ := value.(float64) // a decoded command has these
	return number
}

func asTime(value any) time.Time {
	t, _ := time.Parse(time.RFC3339, asString(value))
	return t
}
