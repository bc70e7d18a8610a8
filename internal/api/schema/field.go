package schema

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// rule holds the constraints on a value besides its type.
type rule struct {
	required   bool
	singleLine bool
	min, max   *float64 // nil for no bound
	enum       []string
}

// field describes a struct field and its tags.
type field struct {
	name        string
	index       []int // for reflect.Value.FieldByIndex
	typ         reflect.Type
	omitempty   bool
	rule        rule
	item        rule   // for the items of a list
	defaultText string // "" for none
	format      string
	doc         string
}

var (
	timeType = reflect.TypeFor[time.Time]()
	fileType = reflect.TypeFor[*File]()
	refType  = reflect.TypeFor[Ref]()
)

var fieldCache sync.Map // of reflect.Type to []field

// fieldsOf lists a struct's fields in order, including those of embedded structs. It panics on an
// invalid tag, which is a programming error.
func fieldsOf(t reflect.Type) []field {
	if f, ok := fieldCache.Load(t); ok {
		return f.([]field)
	}
	all := flatten(nil, t, nil)
	for i := range all {
		if slices.ContainsFunc(all[:i], func(f field) bool { return f.name == all[i].name }) {
			panic(fmt.Sprintf("schema: %s has duplicate field %s", t, all[i].name))
		}
	}
	fieldCache.Store(t, all)
	return all
}

// flatten appends the fields of t to the list. parentIndex is the index path of t in the outermost
// struct. Like encoding/json, it promotes the fields of embedded structs that have no JSON name.
func flatten(all []field, t reflect.Type, parentIndex []int) []field {
	for i := range t.NumField() {
		sf := t.Field(i)
		index := append(slices.Clone(parentIndex), i)
		name, options, _ := strings.Cut(sf.Tag.Get("json"), ",")
		switch {
		case sf.Anonymous && name == "":
			all = flatten(all, sf.Type, index)
			continue
		case name == "-":
			continue
		case !sf.IsExported() || name == "":
			panic(fmt.Sprintf("schema: %s.%s has no JSON name", t, sf.Name))
		}
		f := field{
			name: name, index: index, typ: sf.Type,
			omitempty: strings.Contains(options, "omit"), // omitempty or omitzero
			rule:      parseRule(t, sf, "rule"), item: parseRule(t, sf, "item"),
			defaultText: sf.Tag.Get("default"), format: sf.Tag.Get("format"), doc: sf.Tag.Get("doc"),
		}
		if e := sf.Tag.Get("enum"); e != "" {
			f.rule.enum = strings.Split(e, ",")
		}
		all = append(all, f)
	}
	return all
}

// parseRule parses a field's "rule" or "item" tag (see the package documentation). It panics if the
// tag is invalid.
func parseRule(t reflect.Type, sf reflect.StructField, tag string) (r rule) {
	text := sf.Tag.Get(tag)
	if text == "" {
		return r
	}
	for word := range strings.SplitSeq(text, ",") {
		name, value, hasValue := strings.Cut(word, "=")
		var n float64
		if hasValue {
			var err error
			if n, err = strconv.ParseFloat(value, 64); err != nil {
				panic(fmt.Sprintf("schema: %s.%s: invalid bound %q", t, sf.Name, word))
			}
		}
		switch {
		case name == "required" && !hasValue:
			r.required = true
		case name == "line" && !hasValue:
			r.singleLine = true
		case name == "min" && hasValue:
			r.min = &n
		case name == "max" && hasValue:
			r.max = &n
		default:
			panic(fmt.Sprintf("schema: %s.%s: unknown rule %q", t, sf.Name, word))
		}
	}
	return r
}
