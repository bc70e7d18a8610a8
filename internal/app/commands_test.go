package app

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"shoal/internal/sys/effect"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/golden"
)

// TestCommands compares the Raft commands and schema steps with a golden list. Released commands
// and steps must never change, and new commands need an unreleased command set (see package state).
// The list also records what each command declares about itself (see package effect).
func TestCommands(t *testing.T) {
	reg := commands("test")
	// Released nodes refuse a member with over 64 schemas.
	if n := len(reg.Schemas()); n > 64 {
		t.Errorf("there are %d schemas; use Registry.AddStep instead of adding one", n)
	}
	var lines []string
	for _, s := range reg.Schemas() {
		for i, step := range s.Steps {
			if step == "" {
				t.Errorf("step %d of schema %s is not registered", i+1, s.Package)
			}
			lines = append(lines, fmt.Sprintf("schema %s %d %.8x", s.Package, i+1, sha256.Sum256([]byte(step))))
		}
	}
	for _, kind := range reg.Kinds() {
		c, _, err := reg.Decode(fmt.Appendf(nil, `{"k":%q,"t":0,"c":{}}`, kind))
		assert.NoError(t, err)
		lines = append(lines, fmt.Sprintf("command %s since %d: %s", kind, reg.Since(kind), jsonShape(reflect.Indirect(reflect.ValueOf(c)).Type())))
	}
	declarations := effect.ByKind(reg)
	for _, kind := range reg.Kinds() {
		d := declarations[kind]
		if d.Subject == "" || d.Withdraws == "" {
			t.Errorf("%s needs a Declare method in its package's effects.go; see package effect", kind)
		}
		lines = append(lines, fmt.Sprintf("effect %s: subject=%s withdraws=%s offline=%t", kind, d.Subject, d.Withdraws, d.Offline != nil))
	}
	golden.Lines(t, "commands.golden", lines, "if the entry is unreleased, regenerate the list: go test ./internal/app -run TestCommands -update. "+
		"Otherwise keep it, and register a new command with AddSince")
}

// jsonShape describes a type's JSON encoding, including the names and shapes of its fields.
func jsonShape(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return "?" + jsonShape(t.Elem())
	case reflect.Slice, reflect.Array:
		if t.Elem().Kind() == reflect.Uint8 {
			return "bytes"
		}
		return "[]" + jsonShape(t.Elem())
	case reflect.Map:
		return "map[" + jsonShape(t.Key()) + "]" + jsonShape(t.Elem())
	case reflect.Struct:
		var fields []string
		for _, f := range reflect.VisibleFields(t) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name == "-" || name == "" && (f.Anonymous || !f.IsExported()) {
				continue
			}
			fields = append(fields, cmp.Or(name, f.Name)+"="+jsonShape(f.Type))
		}
		return "{" + strings.Join(fields, " ") + "}"
	}
	return t.Kind().String()
}
