package state

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// ErrUnknownKind means that a newer version wrote a command or field that this program does not
// know. Skipping it would make the state diverge.
var ErrUnknownKind = errors.New("command was written by a newer version of Shoal")

// Schema defines one package's tables as a series of migration steps.
type Schema struct {
	Package string
	// Steps each migrate the schema by one version, starting with Steps[0] for version 1. A step
	// may contain several statements. A released step must never change.
	Steps []string
	// Derived lists tables that are computed from other tables and excluded from the state's hash.
	Derived []string
}

// Registry holds a program's commands and schemas. It must not be changed once it is in use.
type Registry struct {
	// Program is the program's version, for messages that say what to install. It may be empty.
	Program string

	kinds   map[string]commandKind
	schemas []Schema
	steps   []string // of SharedSchema; "" for a step that is not registered
	guards  []Guard

	essential []string // command names passed to MarkEssential
}

// commandKind is a registered command kind.
type commandKind struct {
	command reflect.Type
	since   int // the command set that introduced it
}

// NewRegistry returns an empty registry.
func NewRegistry() *Registry { return &Registry{kinds: map[string]commandKind{}} }

// Add registers commands of the first command set, which every release supports. See AddSince.
func (r *Registry) Add(prototypes ...Command) { r.AddSince(CommandSetFirstRelease, prototypes...) }

// AddSince registers commands that were introduced with the given command set. Each prototype is a
// struct or a pointer to one. A command set is a version number for the list of commands. A command
// that is added after a release needs a new number, and is refused with ErrNotYet until all nodes
// support that command set.
//
// AddSince panics if commandSet is less than 1, or if a Kind is malformed (see Command.Kind) or
// already registered.
func (r *Registry) AddSince(commandSet int, prototypes ...Command) {
	if commandSet < 1 {
		panic(fmt.Sprintf("state: invalid command set version %d", commandSet))
	}
	for _, p := range prototypes {
		kind := p.Kind()
		name, version, ok := strings.Cut(kind, "/")
		if !ok || version == "" || strings.Count(name, ".") < 1 {
			panic(fmt.Sprintf("state: %q is not a kind of the form package.noun.verb/version", kind))
		}
		if _, duplicate := r.kinds[kind]; duplicate {
			panic("state: " + kind + " is registered twice")
		}
		t := reflect.TypeOf(p)
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		r.kinds[kind] = commandKind{t, commandSet}
	}
}

// MarkEssential lets commands use the disk space that a node keeps in reserve. A name is a kind
// without its version, and covers all versions. It panics if no such command is registered.
func (r *Registry) MarkEssential(names ...string) {
	kinds := r.Kinds()
	for _, name := range names {
		if !slices.ContainsFunc(kinds, func(kind string) bool { return strings.HasPrefix(kind, name+"/") }) {
			panic("state: " + name + " is not registered")
		}
	}
	r.essential = append(r.essential, names...)
}

// Essential reports whether a kind of command is accepted when the disk is nearly full.
func (r *Registry) Essential(kind string) bool {
	name, _, _ := strings.Cut(kind, "/")
	return slices.Contains(r.essential, name)
}

// AddSchema registers a released package's schema. It panics if the package already has one. New
// migrations use AddStep.
func (r *Registry) AddSchema(s Schema) {
	for _, o := range r.schemas {
		if o.Package == s.Package {
			panic("state: " + s.Package + " already has a schema")
		}
	}
	r.schemas = append(r.schemas, s)
}

// AddGuard registers a check that runs before the active versions are raised.
func (r *Registry) AddGuard(g Guard) { r.guards = append(r.guards, g) }

// Guards lists the guards in the order of their registration.
func (r *Registry) Guards() []Guard { return slices.Clone(r.guards) }

// Versions returns the highest versions that the program supports.
func (r *Registry) Versions() Versions {
	v := Versions{Program: r.Program, Commands: CommandSetFirstRelease, Schemas: map[string]int{}}
	for _, k := range r.kinds {
		v.Commands = max(v.Commands, k.since)
	}
	for _, s := range r.Schemas() {
		v.Schemas[s.Package] = len(s.Steps)
	}
	return v
}

// Since returns the command set that introduced kind, or 0 if kind is not registered.
func (r *Registry) Since(kind string) int { return r.kinds[kind].since }

// Schemas lists the schemas in the order in which they migrate: that of their registration, and then
// SharedSchema.
func (r *Registry) Schemas() []Schema {
	all := slices.Clone(r.schemas)
	if len(r.steps) > 0 {
		all = append(all, Schema{Package: SharedSchema, Steps: slices.Clone(r.steps)})
	}
	return all
}

// Kinds lists the kinds of commands in alphabetical order.
func (r *Registry) Kinds() []string {
	all := make([]string, 0, len(r.kinds))
	for k := range r.kinds {
		all = append(all, k)
	}
	slices.Sort(all)
	return all
}

// entry is the encoding of a command in the log. It must never change.
type entry struct {
	Kind    string          `json:"k"`
	Time    int64           `json:"t"` // the proposer's clock, Unix milliseconds
	Command json.RawMessage `json:"c"`
}

// Encode encodes a command and the proposer's time as a log entry.
func (r *Registry) Encode(c Command, now time.Time) ([]byte, error) {
	if r.Since(c.Kind()) == 0 {
		return nil, fmt.Errorf("encode command: %s is not registered", c.Kind())
	}
	body, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", c.Kind(), err)
	}
	return json.Marshal(entry{c.Kind(), now.UnixMilli(), body})
}

// Decode is the inverse of Encode. It returns ErrUnknownKind if the command or one of its fields is
// unknown.
func (r *Registry) Decode(data []byte) (Command, time.Time, error) {
	var e entry
	if err := json.Unmarshal(data, &e); err != nil {
		return nil, time.Time{}, fmt.Errorf("decode command: %w", err)
	}
	k, ok := r.kinds[e.Kind]
	if !ok {
		return nil, time.Time{}, fmt.Errorf("decode %q: %w", e.Kind, ErrUnknownKind)
	}
	v := reflect.New(k.command)
	d := json.NewDecoder(bytes.NewReader(e.Command))
	d.DisallowUnknownFields()
	if err := d.Decode(v.Interface()); err != nil {
		return nil, time.Time{}, fmt.Errorf("decode %q: %w: %w", e.Kind, ErrUnknownKind, err)
	}
	// Return a pointer to the decoded struct if the pointer is a Command, and otherwise the struct.
	c, ok := v.Interface().(Command)
	if !ok {
		c = v.Elem().Interface().(Command)
	}
	if container, ok := c.(Container); ok {
		if err := container.Unpack(r); err != nil {
			return nil, time.Time{}, err
		}
	}
	return c, time.UnixMilli(e.Time).UTC(), nil
}
