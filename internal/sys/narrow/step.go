package narrow

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
)

// Step takes one thing away from any version of a JSON value. The zero value changes nothing. Steps
// are part of Raft commands, so neither their encoding nor their effect may change.
type Step struct {
	// Path names the fields that lead to an object or to a list of objects. It is empty for the whole value.
	Path []string `json:"path,omitempty"`
	// Where selects the objects that have these values.
	Where Fields `json:"where,omitempty"`
	// Set is assigned to those objects, unless Remove is set.
	Set    Fields `json:"set,omitempty"`
	Remove bool   `json:"remove,omitempty"`
	// Limit narrows a field of those objects. Shoal 0.6.0 lacks it.
	Limit *Limit `json:"limit,omitempty"`
}

// Fields holds values by their names in JSON.
type Fields map[string]any

// Limit narrows one field, depending on its current value. It has a Field and one other member.
type Limit struct {
	Field string `json:"field"`

	OneOf []any     `json:"oneOf,omitempty"` // any other value becomes the last of these
	Min   any       `json:"min,omitempty"`
	Max   any       `json:"max,omitempty"`
	Add   []any     `json:"add,omitempty"`  // to a list
	Drop  []any     `json:"drop,omitempty"` // from a list
	Cut   *TextEdit `json:"cut,omitempty"`
}

// Apply returns JSON after the steps, or "" if they remove the whole value. If they change nothing,
// the result is the same text.
func Apply(stored string, steps []Step) (string, error) {
	tree := decode(stored)
	for _, s := range steps {
		tree = s.apply(tree)
	}
	if tree == nil {
		return "", nil
	}
	if reflect.DeepEqual(tree, decode(stored)) {
		return stored, nil
	}
	text, err := json.Marshal(tree)
	return string(text), err
}

// apply returns a decoded JSON value after the step, or nil if it is removed.
func (s Step) apply(value any) any {
	switch v := value.(type) {
	case []any:
		kept := []any{}
		for _, item := range v {
			if item = s.apply(item); item != nil {
				kept = append(kept, item)
			}
		}
		return kept
	case map[string]any:
		return s.applyToObject(v)
	}
	// The value is a scalar or missing. It has no fields, so only an unconditional removal applies.
	if s.Remove && len(s.Path)+len(s.Where) == 0 {
		return nil
	}
	return value
}

// applyToObject descends along s.Path. At the end of the path, it removes or changes the object,
// provided that the object matches s.Where.
func (s Step) applyToObject(object map[string]any) any {
	if len(s.Path) > 0 {
		name := s.Path[0]
		s.Path = s.Path[1:]
		if field := s.apply(object[name]); field != nil {
			object[name] = field
		} else {
			delete(object, name)
		}
		return object
	}
	for name, want := range s.Where {
		if !equal(object[name], want) {
			return object
		}
	}
	if s.Remove {
		return nil
	}
	maps.Copy(object, s.Set)
	if s.Limit == nil {
		return object
	}
	if value := s.Limit.apply(object[s.Limit.Field]); value != nil {
		object[s.Limit.Field] = value
	}
	return object
}

// apply returns the narrowed value of a field. Both values are nil if the field is missing.
func (l *Limit) apply(value any) any {
	switch {
	case len(l.OneOf) > 0 && indexOf(l.OneOf, value) < 0:
		return l.OneOf[len(l.OneOf)-1]
	case l.Min != nil && compare(value, l.Min) < 0:
		return l.Min
	case l.Max != nil && compare(value, l.Max) > 0:
		return l.Max
	case len(l.Add) > 0:
		return slices.Concat(asList(value), without(l.Add, asList(value)))
	case len(l.Drop) > 0 && value != nil:
		return without(asList(value), l.Drop)
	case l.Cut != nil && value != nil:
		return l.Cut.Withdraw(asString(value))
	}
	return value
}
