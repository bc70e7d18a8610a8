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

// ErrUnknownKind says that a log holds a command that this program does not know, or knows less of: a newer version has
// written it. Applying what follows without it would fork the state.
var ErrUnknownKind = errors.New("command was written by a newer version of Shoal")

// Schema is the tables of one package, as the steps that made them.
type Schema struct {
	Package string
	// Steps raise the schema from one version to the next: Steps[0] to version 1. A step may hold several statements. A
	// released step is never changed; a change is another step.
	Steps []string
	// Derived are tables that are made from others and are left out of the state's hash.
	Derived []string
}

// Registry knows the commands and schemas of a program. It is filled before it is used and not changed afterwards.
type Registry struct {
	// Program is the version of the program, for people who are told to install it; may be "".
	Program string

	kinds   map[string]known
	schemas []Schema
	guards  []Guard

	essential []string // kinds without their version
}

// known is a kind of command that the program has.
type known struct {
	command reflect.Type
	since   int // the version of the set
}

// NewRegistry makes an empty registry.
func NewRegistry() *Registry { return &Registry{kinds: map[string]known{}} }

// Add registers commands of the first version of the set: those that every program has ever known. See AddSince.
func (r *Registry) Add(prototypes ...Command) { r.AddSince(1, prototypes...) }

// AddSince registers commands that came with a version of the set, by a value of each, a struct or a pointer to one. What
// comes after a release needs a version that no release had: it is refused (ErrNotYet) until the programs of all nodes know
// it. It panics if a Kind is registered twice, or is not of the form that Command.Kind asks for, or if the version is less
// than 1: a mistake of the program.
func (r *Registry) AddSince(set int, prototypes ...Command) {
	if set < 1 {
		panic(fmt.Sprintf("state: invalid command set version %d", set))
	}
	for _, p := range prototypes {
		kind := p.Kind()
		name, version, ok := strings.Cut(kind, "/")
		if !ok || version == "" || strings.Count(name, ".") < 1 {
			panic(fmt.Sprintf("state: %q is not a kind of the form package.noun.verb/version", kind))
		}
		if _, twice := r.kinds[kind]; twice {
			panic("state: " + kind + " is registered twice")
		}
		t := reflect.TypeOf(p)
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		r.kinds[kind] = known{t, set}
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

// AddSchema registers a package's tables. It panics if the package has some already.
func (r *Registry) AddSchema(s Schema) {
	for _, o := range r.schemas {
		if o.Package == s.Package {
			panic("state: " + s.Package + " already has a schema")
		}
	}
	r.schemas = append(r.schemas, s)
}

// AddGuard registers a guard.
func (r *Registry) AddGuard(g Guard) { r.guards = append(r.guards, g) }

// Guards lists the guards in the order of their registration.
func (r *Registry) Guards() []Guard { return slices.Clone(r.guards) }

// Versions are how far the program can go.
func (r *Registry) Versions() Versions {
	v := Versions{Program: r.Program, Commands: 1, Schemas: map[string]int{}}
	for _, k := range r.kinds {
		v.Commands = max(v.Commands, k.since)
	}
	for _, s := range r.schemas {
		v.Schemas[s.Package] = len(s.Steps)
	}
	return v
}

// Since is the version of the set with which a kind of command came; 0 for one that is not registered.
func (r *Registry) Since(kind string) int { return r.kinds[kind].since }

// Schemas lists the schemas in the order of their registration.
func (r *Registry) Schemas() []Schema { return slices.Clone(r.schemas) }

// Kinds lists the kinds of commands in alphabetical order.
func (r *Registry) Kinds() []string {
	all := make([]string, 0, len(r.kinds))
	for k := range r.kinds {
		all = append(all, k)
	}
	slices.Sort(all)
	return all
}

// entry is a command as it stands in a log. Its form is fixed for ever.
type entry struct {
	Kind    string          `json:"k"`
	Time    int64           `json:"t"` // the proposer's clock, Unix milliseconds
	Command json.RawMessage `json:"c"`
}

// Encode gives a command the form in which it stands in a log.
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

// Decode reads a command, and the proposer's time, from a log. ErrUnknownKind if the program does not know the command or
// one of its fields.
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
	c, ok := v.Interface().(Command)
	if !ok {
		c = v.Elem().Interface().(Command)
	}
	return c, time.UnixMilli(e.Time).UTC(), nil
}
