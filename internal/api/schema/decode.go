package schema

import (
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Mode sets how strictly Decode treats its input.
type Mode struct {
	// Strict rejects unknown fields. It is off for PeerTube's endpoints, whose clients send fields
	// that Shoal does not use.
	Strict bool
	// Lenient accepts strings for numbers and booleans, and a single value for a list.
	Lenient bool
	// Form marks input from a form or query string, where the text "null" means null. An empty
	// value also means null, except in a string field.
	Form bool
}

// Decode fills dst, a pointer to a struct, from a tree returned by FromJSON or FromValues, and
// validates it against the struct's tags. The error is a FieldErrors.
func Decode(tree any, dst any, mode Mode) error {
	d := decoder{Mode: mode}
	out := reflect.ValueOf(dst).Elem()
	m, ok := tree.(map[string]any)
	if !ok {
		return invalid("must be an object")
	}
	d.object("", m, out)
	if len(d.errs) > 0 {
		return d.errs
	}
	return nil
}

// decoder copies a parsed tree into a Go value and collects the validation errors. In its methods,
// "path" is the field's path for error messages, "in" is the tree value, and "out" is the
// destination.
type decoder struct {
	Mode
	errs FieldErrors
}

// invalid records a validation error, unless maxErrors have been recorded.
func (d *decoder) invalid(path, format string, args ...any) {
	if len(d.errs) < maxErrors {
		d.errs = append(d.errs, FieldError{path, fmt.Sprintf(format, args...)})
	}
}

func joinPath(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// object decodes a map into a struct. In strict mode, it also reports unknown keys.
func (d *decoder) object(path string, in map[string]any, out reflect.Value) {
	fields := fieldsOf(out.Type())
	for i := range fields {
		f := &fields[i]
		v, exists := in[f.name]
		if !exists && f.defaultText != "" {
			v, exists = d.defaultValue(f), true
		}
		d.field(joinPath(path, f.name), v, exists, out.FieldByIndex(f.index), f)
	}
	if !d.Strict {
		return
	}
	var unknown []string
	for name := range in {
		if !slices.ContainsFunc(fields, func(f field) bool { return f.name == name }) {
			unknown = append(unknown, name)
		}
	}
	slices.Sort(unknown)
	for _, name := range unknown {
		d.invalid(joinPath(path, truncateName(name)), "is not a known field")
	}
}

// defaultValue returns a field's default as a tree value.
func (d *decoder) defaultValue(f *field) any {
	switch derefKind(f.typ) {
	case reflect.String:
		return f.defaultText
	case reflect.Bool:
		return f.defaultText == "true"
	}
	return json.Number(f.defaultText)
}

// field decodes one struct field, handling absent and null values. The exists argument reports
// whether the input has the field's key.
func (d *decoder) field(path string, in any, exists bool, out reflect.Value, f *field) {
	if d.Form && in == "null" {
		in = nil
	}
	if c, ok := out.Addr().Interface().(clearable); ok {
		if exists {
			d.clearableField(path, in, c, f)
		}
		return
	}
	if in == "" && d.Form && derefKind(f.typ) != reflect.String {
		in = nil
	}
	if in == nil {
		switch {
		case f.rule.required:
			d.invalid(path, "is required")
		case exists && !d.Lenient && out.Kind() != reflect.Pointer:
			d.invalid(path, "must not be null")
		}
		return
	}
	d.value(path, in, out, f)
}

// clearableField decodes a Clearable field that is present in the input. Such a field distinguishes
// three inputs: absent (unchanged), null or "" (cleared), and a value.
func (d *decoder) clearableField(path string, in any, c clearable, f *field) {
	// target marks the field as set. Null or "" leaves its value zero, which means "cleared".
	target := c.target()
	if in != nil && in != "" {
		d.value(path, in, target, f)
	}
}

// derefKind returns the kind of t, or of its element if t is a pointer.
func derefKind(t reflect.Type) reflect.Kind {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind()
}

// value decodes a non-null tree value into out.
func (d *decoder) value(path string, in any, out reflect.Value, f *field) {
	t := out.Type()
	switch {
	case t == fileType:
		if file, ok := in.(*File); ok {
			out.Set(reflect.ValueOf(file))
		} else {
			d.invalid(path, "must be a file")
		}
		return
	case t == timeType:
		d.time(path, in, out)
		return
	}
	switch t.Kind() {
	case reflect.Pointer:
		p := reflect.New(t.Elem())
		d.value(path, in, p.Elem(), f)
		out.Set(p)
	case reflect.Struct:
		if m, ok := in.(map[string]any); ok {
			d.object(path, m, out)
		} else {
			d.invalid(path, "must be an object")
		}
	case reflect.Slice:
		d.list(path, in, out, f)
	case reflect.String:
		d.text(path, in, out, &f.rule)
	case reflect.Bool:
		d.boolean(path, in, out)
	case reflect.Int, reflect.Int64, reflect.Int32, reflect.Uint8, reflect.Uint16, reflect.Uint32:
		d.integer(path, in, out, &f.rule)
	case reflect.Float64:
		d.number(path, in, out, &f.rule)
	default:
		panic(fmt.Sprintf("schema: cannot decode type %s", t))
	}
}

// list decodes an array into a slice. In lenient mode, a single value becomes a list of one.
func (d *decoder) list(path string, in any, out reflect.Value, f *field) {
	items, ok := in.([]any)
	if !ok {
		if !d.Lenient {
			d.invalid(path, "must be an array")
			return
		}
		items = []any{in}
	}
	if !inBounds(float64(len(items)), &f.rule) {
		d.invalid(path, "must have %s", describeBounds(&f.rule, "item", "items"))
		return
	}
	list := reflect.MakeSlice(out.Type(), len(items), len(items))
	// The items are checked against the "item" tag, and against the list's "enum" tag.
	itemField := field{rule: f.item}
	itemField.rule.enum = f.rule.enum
	for i, item := range items {
		itemPath := path + "[" + strconv.Itoa(i) + "]"
		if item == nil {
			d.invalid(itemPath, "must not be null")
			continue
		}
		d.value(itemPath, item, list.Index(i), &itemField)
	}
	out.Set(list)
}

func (d *decoder) text(path string, in any, out reflect.Value, r *rule) {
	// A Ref is a string that also accepts a numeric ID.
	if n, ok := in.(json.Number); ok && out.Type() == refType {
		in = n.String()
	}
	s, ok := in.(string)
	switch {
	case !ok:
		d.invalid(path, "must be a string")
		return
	case !inBounds(float64(utf8.RuneCountInString(s)), r):
		d.invalid(path, "must have %s", describeBounds(r, "character", "characters"))
		return
	case strings.ContainsFunc(s, func(c rune) bool { return isForbiddenControl(c, r.singleLine) }):
		d.invalid(path, "must not contain control characters")
		return
	}
	if d.checkEnum(path, s, r) {
		out.SetString(s)
	}
}

// isForbiddenControl reports whether c is a disallowed control character. Line breaks and tabs are
// allowed unless singleLine is set.
func isForbiddenControl(c rune, singleLine bool) bool {
	if c == '\n' || c == '\r' || c == '\t' {
		return singleLine
	}
	return unicode.IsControl(c)
}

func (d *decoder) checkEnum(path, s string, r *rule) bool {
	if len(r.enum) == 0 || slices.Contains(r.enum, s) {
		return true
	}
	d.invalid(path, "must be one of %s", strings.Join(r.enum, ", "))
	return false
}

func (d *decoder) boolean(path string, in any, out reflect.Value) {
	if b, ok := in.(bool); ok {
		out.SetBool(b)
		return
	}
	if d.Lenient || d.Form {
		switch fmt.Sprint(in) {
		case "true", "1":
			out.SetBool(true)
			return
		case "false", "0":
			out.SetBool(false)
			return
		}
	}
	d.invalid(path, "must be true or false")
}

// numberText returns the text of a number, and reports whether the decoder's mode accepts the value
// as a number.
func (d *decoder) numberText(in any) (string, bool) {
	switch n := in.(type) {
	case json.Number:
		return n.String(), true
	case string:
		return n, d.Lenient || d.Form
	}
	return "", false
}

func (d *decoder) integer(path string, in any, out reflect.Value, r *rule) {
	s, ok := d.numberText(in)
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		d.invalid(path, "must be an integer")
		return
	}
	if !ok || overflows(out, n) {
		d.invalid(path, "must be an integer")
		return
	}
	if !inBounds(float64(n), r) {
		d.invalid(path, "must be %s", describeBounds(r, noUnit, noUnit))
		return
	}
	if !d.checkEnum(path, s, r) {
		return
	}
	if out.CanUint() {
		out.SetUint(uint64(n))
	} else {
		out.SetInt(n)
	}
}

// overflows reports whether n does not fit in the destination's integer type.
func overflows(out reflect.Value, n int64) bool {
	if out.CanUint() {
		return n < 0 || out.OverflowUint(uint64(n))
	}
	return out.OverflowInt(n)
}

func (d *decoder) number(path string, in any, out reflect.Value, r *rule) {
	s, ok := d.numberText(in)
	n, err := strconv.ParseFloat(s, 64)
	if err != nil {
		d.invalid(path, "must be a number")
		return
	}
	if !ok || math.IsNaN(n) || math.IsInf(n, 0) {
		d.invalid(path, "must be a number")
		return
	}
	if !inBounds(n, r) {
		d.invalid(path, "must be %s", describeBounds(r, noUnit, noUnit))
		return
	}
	out.SetFloat(n)
}

// time decodes an RFC 3339 timestamp or a date without a time, and converts it to UTC. It rejects
// the year 0.
func (d *decoder) time(path string, in any, out reflect.Value) {
	s, ok := in.(string)
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if t, err := time.Parse(layout, s); ok && err == nil && t.Year() > 0 {
			out.Set(reflect.ValueOf(t.UTC()))
			return
		}
	}
	d.invalid(path, "must be a timestamp such as 2026-01-31T20:00:00Z")
}

// inBounds reports whether n is within a rule's bounds.
func inBounds(n float64, r *rule) bool {
	return (r.min == nil || n >= *r.min) && (r.max == nil || n <= *r.max)
}

// noUnit is the singular and the plural for the bounds of a plain number.
const noUnit = ""

// describeBounds describes a rule's bounds, such as "3 to 120 characters", "at most 5 items" or
// "from 0 to 100".
func describeBounds(r *rule, singular, plural string) string {
	text := func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
	unit := func(n float64) string {
		switch {
		case plural == noUnit:
			return ""
		case n == 1:
			return " " + singular
		}
		return " " + plural
	}
	switch {
	case r.min == nil:
		return "at most " + text(*r.max) + unit(*r.max)
	case r.max == nil:
		return "at least " + text(*r.min) + unit(*r.min)
	case plural == noUnit:
		return "from " + text(*r.min) + " to " + text(*r.max)
	}
	return text(*r.min) + " to " + text(*r.max) + unit(*r.max)
}
