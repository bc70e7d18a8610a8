package app

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"shoal/internal/testkit/golden"
)

// TestCommands compares what the replicated state consists of with what it consisted of: once a version is released, a command is
// never changed, what is new is of a version of the set that no release had (see package state), and a schema's steps stay.
func TestCommands(t *testing.T) {
	reg := commands("test")
	var lines []string
	for _, s := range reg.Schemas() {
		for i, step := range s.Steps {
			lines = append(lines, fmt.Sprintf("schema %s %d %.8x", s.Package, i+1, sha256.Sum256([]byte(step))))
		}
	}
	for _, kind := range reg.Kinds() {
		c, _, err := reg.Decode(fmt.Appendf(nil, `{"k":%q,"t":0,"c":{}}`, kind))
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, fmt.Sprintf("command %s since %d: %s", kind, reg.Since(kind), form(reflect.Indirect(reflect.ValueOf(c)).Type())))
	}
	golden.Lines(t, "commands.golden", lines, "if no release has had it, write the list anew: go test ./internal/app -run TestCommands -update. "+
		"Else it stays, and what is new is registered with AddSince")
}

// form is how a type stands in JSON: a struct by the names of its fields, with theirs.
func form(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return "?" + form(t.Elem())
	case reflect.Slice, reflect.Array:
		if t.Elem().Kind() == reflect.Uint8 {
			return "bytes"
		}
		return "[]" + form(t.Elem())
	case reflect.Map:
		return "map[" + form(t.Key()) + "]" + form(t.Elem())
	case reflect.Struct:
		var fields []string
		for _, f := range reflect.VisibleFields(t) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name == "-" || name == "" && (f.Anonymous || !f.IsExported()) {
				continue
			}
			fields = append(fields, cmp.Or(name, f.Name)+"="+form(f.Type))
		}
		return "{" + strings.Join(fields, " ") + "}"
	}
	return t.Kind().String()
}
