package narrow

import (
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// A rule is the word of a field's "narrow" tag that says which of two values is narrower, that is,
// publishes less. The package documentation explains each rule.
type rule string

const (
	ruleNone   rule = "none"
	rulePrefer rule = "prefer"
	ruleHigher rule = "higher"
	ruleLower  rule = "lower"
	ruleText   rule = "text"
	ruleTitle  rule = "title"
	ruleClear  rule = "clear"
	ruleEmpty  rule = "empty"
	ruleFewer  rule = "fewer"
	ruleMore   rule = "more"
	ruleLines  rule = "lines"
	ruleOff    rule = "off"
	ruleRenew  rule = "renew"
	ruleRemove rule = "remove"

	ruleNested rule = "nested" // a struct without a tag
)

var errUndeclared = errors.New(`no "narrow" tag says which value is narrower, or that the field publishes nothing`)

// field is the declaration of one field. Values are held as decoded JSON.
type field struct {
	name     string // in JSON
	rule     rule
	argument string // what follows the rule's "="
	kind     string // what follows "kind=": the withdrawals.Kind that carries the field through a restore
	isID     bool   // the field identifies its object, such as an item of a list
	isGrant  bool   // the field holds a key or an address

	shape     reflect.Kind // of the field's type
	zero      any          // what a missing value stands for
	preferred []any        // for rulePrefer, the narrowest first
	inner     object       // the fields of a struct, or of the items of a list or a map
}

// readField reads and validates the "narrow" tag of a struct's member.
func readField(member reflect.StructField, jsonName string) (f field, err error) {
	t := member.Type
	if t.Kind() == reflect.Pointer && !isObject(t.Elem()) {
		t = t.Elem() // an optional value
	}
	f = field{name: cmp.Or(jsonName, member.Name), rule: ruleNone, shape: t.Kind()}
	zero, err := json.Marshal(reflect.Zero(t).Interface())
	if err != nil {
		return f, err
	}
	f.zero = decode(string(zero))

	tag := member.Tag.Get("narrow")
	switch {
	case tag != "":
		err = f.parseTag(tag)
	case isObject(t):
		f.rule = ruleNested
	default:
		err = errUndeclared
	}
	if err != nil {
		return f, err
	}
	if err := f.checkRule(t); err != nil {
		return f, err
	}
	return f, f.readInner(t)
}

func (f *field) parseTag(tag string) error {
	for word := range strings.SplitSeq(tag, ",") {
		key, argument, _ := strings.Cut(word, "=")
		switch key {
		case "id":
			f.isID = true
		case "grant":
			f.isGrant = true
		case "kind":
			f.kind = argument
		case "absent":
			f.zero = f.parseValue(argument)
		default:
			if f.rule != ruleNone {
				return fmt.Errorf("both %q and %q are rules", f.rule, key)
			}
			f.rule, f.argument = rule(key), argument
		}
	}
	if f.rule == rulePrefer {
		for text := range strings.SplitSeq(f.argument, "<") {
			f.preferred = append(f.preferred, f.parseValue(text))
		}
	}
	return nil
}

// parseValue returns a value that a tag names, or nil if it is invalid.
func (f *field) parseValue(text string) any {
	if f.shape == reflect.String {
		return text
	}
	return decode(text)
}

// checkRule reports an unknown rule, one that does not suit the field's type, and a grant that does
// not say what an edit withdraws.
func (f *field) checkRule(t reflect.Type) error {
	_, isNumber := f.zero.(json.Number)
	var fits bool
	switch f.rule {
	case ruleNone, ruleClear, ruleEmpty:
		fits = true
	case ruleNested:
		fits = isObject(t)
	case rulePrefer:
		fits = f.argument != "" && !slices.Contains(f.preferred, nil)
	case ruleHigher, ruleLower:
		fits = isNumber || t == reflect.TypeFor[time.Time]()
	case ruleText, ruleTitle, ruleLines:
		fits = f.shape == reflect.String
	case ruleFewer:
		fits = f.shape == reflect.Slice || f.shape == reflect.Pointer || f.shape == reflect.Map && isObject(t.Elem())
	case ruleMore:
		fits = f.shape == reflect.Slice
	case ruleOff, ruleRenew, ruleRemove:
		fits = f.isGrant
	}
	if !fits {
		return fmt.Errorf("rule %q is unknown, or does not suit this field", f.rule)
	}
	if f.isGrant && !slices.Contains([]rule{ruleFewer, ruleClear, ruleOff, ruleRenew, ruleRemove}, f.rule) {
		return errors.New("a grant must say what an edit withdraws: fewer, clear, off, renew or remove")
	}
	return nil
}

// readInner reads the fields of a nested struct, of a struct that is a grant, or of a collection's
// items. Any other rule covers its value as a whole.
func (f *field) readInner(t reflect.Type) (err error) {
	hasItems := f.rule == ruleFewer && f.shape != reflect.Pointer
	if hasItems || f.shape == reflect.Pointer {
		t = t.Elem()
	}
	hasParts := hasItems || f.isGrant || f.rule == ruleNested
	if !hasParts || !isObject(t) {
		return nil
	}
	f.inner, err = readObject(t)
	if err != nil {
		return err
	}
	// A nested struct is found by its name, and a map's item by its key. Anything else needs id fields.
	needsID := f.rule != ruleNested && f.shape != reflect.Map
	if needsID && len(f.inner.identity(nil)) == 0 {
		return errors.New(`none of its fields is tagged "id"`)
	}
	// A Step selects objects only at the end of its path, so it could not tell the items apart.
	isNested := func(inner field) bool {
		return inner.inner != nil && (inner.rule == ruleNested || inner.rule == ruleFewer)
	}
	if f.shape == reflect.Slice && slices.ContainsFunc(f.inner, isNested) {
		return errors.New("a struct inside a list's item needs a rule that covers it as a whole")
	}
	return nil
}

// isObject reports whether a type is a struct that JSON encodes field by field.
func isObject(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && !t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// valueIn returns the field's value in an object, even if JSON has omitted it.
func (f field) valueIn(object map[string]any) any {
	if value := object[f.name]; value != nil {
		return value
	}
	return f.zero
}

// rank returns a value's position in f.preferred. Other values come last.
func (f field) rank(value any) int {
	if i := indexOf(f.preferred, value); i >= 0 {
		return i
	}
	return len(f.preferred)
}

// isReplaced reports whether two values of the field differ. Structs are compared by their id fields.
func (f field) isReplaced(old, next any) bool {
	if f.inner == nil {
		return !equal(old, next)
	}
	return !equal(f.inner.identity(asObject(old)), f.inner.identity(asObject(next)))
}
