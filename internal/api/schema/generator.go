package schema

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode"
)

// Object is a JSON object in an OpenAPI document.
type Object = map[string]any

// Generator generates JSON schemas from Go types and collects the schemas of named structs. It is
// not safe for concurrent use.
type Generator struct {
	// RefPrefix is the prefix of references, such as "#/components/schemas/".
	RefPrefix string
	// Inline writes structs in place instead of adding entries for them.
	Inline bool

	entries map[string]entry
}

// entry is the schema of a named struct.
type entry struct {
	typ       reflect.Type
	schema    Object
	isRequest bool // generated for a request body instead of a response
}

// Entries returns the struct schemas collected so far, by name.
func (g *Generator) Entries() Object {
	all := Object{}
	for name, e := range g.entries {
		all[name] = e.schema
	}
	return all
}

// Reply returns the schema of a response. A field with omitempty or omitzero is optional unless it
// is tagged as required. All other fields are required.
func (g *Generator) Reply(t reflect.Type) Object { return g.schema(t, false) }

// Body returns the schema of a request body. Only fields tagged as required are required.
func (g *Generator) Body(t reflect.Type) Object { return g.schema(t, true) }

// Parameters returns the fields of a query struct as OpenAPI Parameter Objects.
func (g *Generator) Parameters(t reflect.Type) []any {
	var all []any
	for _, f := range fieldsOf(t) {
		p := Object{"name": f.name, "in": "query", "schema": g.applyRules(g.schema(f.typ, true), &f)}
		if f.rule.required {
			p["required"] = true
		}
		if f.doc != "" {
			p["description"] = f.doc
		}
		all = append(all, p)
	}
	return all
}

// schema returns the schema of a type, for a request if isRequest is true and for a response
// otherwise.
func (g *Generator) schema(t reflect.Type, isRequest bool) Object {
	switch t {
	case timeType:
		return Object{"type": "string", "format": "date-time"}
	case fileType:
		return Object{"type": "string", "contentMediaType": "application/octet-stream"}
	case refType:
		return Object{"type": []any{"string", "integer"}}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return nullable(g.schema(t.Elem(), isRequest))
	case reflect.Struct:
		if c, ok := reflect.New(t).Interface().(clearable); ok {
			return nullable(g.schema(c.inner(), isRequest))
		}
		if t.Name() == "" || g.Inline {
			return g.object(t, isRequest)
		}
		return g.reference(t, isRequest)
	case reflect.Slice:
		return Object{"type": "array", "items": g.schema(t.Elem(), isRequest)}
	case reflect.Map:
		return Object{"type": "object", "additionalProperties": g.schema(t.Elem(), isRequest)}
	case reflect.Interface:
		return Object{}
	case reflect.String:
		return Object{"type": "string"}
	case reflect.Bool:
		return Object{"type": "boolean"}
	case reflect.Float64:
		return Object{"type": "number"}
	case reflect.Int, reflect.Int64, reflect.Int32, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return Object{"type": "integer"}
	}
	panic(fmt.Sprintf("schema: cannot describe type %s", t))
}

// nullable makes a schema also accept null.
func nullable(s Object) Object {
	if name, ok := s["type"].(string); ok {
		s["type"] = []any{name, "null"}
		return s
	}
	acceptsAnything := len(s) == 0
	isNullableAlready := s["anyOf"] != nil // only the last line of this function adds anyOf
	if acceptsAnything || isNullableAlready {
		return s
	}
	if _, ok := s["type"]; ok { // a list of types is left as it is
		return s
	}
	return Object{"anyOf": []any{s, Object{"type": "null"}}}
}

// reference returns a $ref to a struct's entry, creating the entry if needed.
func (g *Generator) reference(t reflect.Type, isRequest bool) Object {
	name := Name(t)
	ref := Object{"$ref": g.RefPrefix + name}
	if e, ok := g.entries[name]; ok {
		if e.typ != t {
			panic(fmt.Sprintf("schema: %s and %s have the same name", e.typ, t))
		}
		isSameDirection := e.isRequest == isRequest
		isBeingGenerated := e.schema == nil // the type contains itself
		if isSameDirection || isBeingGenerated {
			return ref
		}
		// The type is used in both a request and a response, so both uses must have the same
		// schema.
		if other := g.object(t, isRequest); !equalJSON(other, e.schema) {
			panic(fmt.Sprintf("schema: %s has different request and response schemas", t))
		}
		return ref
	}
	if g.entries == nil {
		g.entries = map[string]entry{}
	}
	// Store an entry without a schema first, so that a type that contains itself finds the entry
	// above instead of recursing forever.
	g.entries[name] = entry{typ: t, isRequest: isRequest}
	g.entries[name] = entry{t, g.object(t, isRequest), isRequest}
	return ref
}

// object returns the schema of a struct's fields.
func (g *Generator) object(t reflect.Type, isRequest bool) Object {
	properties := Object{}
	var required []any
	for _, f := range fieldsOf(t) {
		properties[f.name] = g.applyRules(g.schema(f.typ, isRequest), &f)
		isAlwaysInReply := !isRequest && !f.omitempty
		if f.rule.required || isAlwaysInReply {
			required = append(required, f.name)
		}
	}
	s := Object{"type": "object", "properties": properties}
	if len(required) > 0 {
		s["required"] = required
	}
	return s
}

// applyRules adds the constraints and documentation in a field's tags to its schema.
func (g *Generator) applyRules(s Object, f *field) Object {
	if s["$ref"] == nil && s["anyOf"] == nil {
		switch typeOf(s) {
		case "array":
			setBounds(s, &f.rule, "minItems", "maxItems")
			items := s["items"].(Object)
			itemRule := f.item
			itemRule.enum = f.rule.enum
			applyScalarRule(items, &itemRule)
		default:
			applyScalarRule(s, &f.rule)
		}
	}
	if f.format != "" {
		s["format"] = f.format
	}
	if f.doc != "" {
		s["description"] = f.doc
	}
	if f.defaultText != "" {
		s["default"] = parseTyped(f.defaultText, typeOf(s))
	}
	return s
}

// applyScalarRule adds a rule's bounds and allowed values to the schema of a string or number.
func applyScalarRule(s Object, r *rule) {
	switch typeOf(s) {
	case "string":
		setBounds(s, r, "minLength", "maxLength")
	case "integer", "number":
		setBounds(s, r, "minimum", "maximum")
	}
	if len(r.enum) == 0 {
		return
	}
	var values []any
	for _, e := range r.enum {
		values = append(values, parseTyped(e, typeOf(s)))
	}
	if _, isNullable := s["type"].([]any); isNullable {
		values = append(values, nil)
	}
	s["enum"] = values
}

func setBounds(s Object, r *rule, minKey, maxKey string) {
	if r.min != nil {
		s[minKey] = *r.min
	}
	if r.max != nil {
		s[maxKey] = *r.max
	}
}

// typeOf returns a schema's type, ignoring null.
func typeOf(s Object) string {
	switch t := s["type"].(type) {
	case string:
		return t
	case []any:
		return t[0].(string)
	}
	return ""
}

// parseTyped converts a tag's text to a value of the given schema type.
func parseTyped(text, typ string) any {
	switch typ {
	case "integer", "number":
		return json.Number(text)
	case "boolean":
		v, err := strconv.ParseBool(text)
		if err != nil {
			panic("schema: " + text + " is not a boolean")
		}
		return v
	}
	return text
}

// Name returns a struct's schema name: its capitalized Go name. Page[Video] becomes VideoPage.
func Name(t reflect.Type) string {
	capital := func(s string) string { return string(unicode.ToUpper(rune(s[0]))) + s[1:] }
	base, arg, generic := strings.Cut(t.Name(), "[")
	if !generic {
		return capital(base)
	}
	arg = strings.TrimSuffix(arg, "]")
	return capital(arg[strings.LastIndexByte(arg, '.')+1:]) + capital(base)
}

func equalJSON(a, b Object) bool {
	x, errX := json.Marshal(a)
	y, errY := json.Marshal(b)
	return errX == nil && errY == nil && string(x) == string(y)
}
