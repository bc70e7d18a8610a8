package state

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"testing"
)

// named is an empty command of a given kind.
type named string

func (n named) Kind() string            { return string(n) }
func (named) Apply(*Tx) (any, error)    { return nil, nil }
func versions(c int, m ...any) Versions { return Versions{Commands: c, Schemas: schemas(m...)} }

func schemas(m ...any) map[string]int {
	all := map[string]int{}
	for i := 0; i < len(m); i += 2 {
		all[m[i].(string)] = m[i+1].(int)
	}
	return all
}

func TestVersions(t *testing.T) {
	for name, c := range map[string]struct {
		v, o           Versions
		covers         bool
		common, raised Versions
	}{
		"equal":                {versions(1, "a", 1), versions(1, "a", 1), true, versions(1, "a", 1), versions(1, "a", 1)},
		"more commands":        {versions(2, "a", 1), versions(1, "a", 1), true, versions(1, "a", 1), versions(2, "a", 1)},
		"fewer commands":       {versions(1), versions(2), false, versions(1), versions(2)},
		"a step behind":        {versions(3, "a", 1), versions(1, "a", 2), false, versions(1, "a", 1), versions(3, "a", 2)},
		"a package is unknown": {versions(1, "a", 1), versions(1, "a", 1, "b", 1), false, versions(1, "a", 1), versions(1, "a", 1, "b", 1)},
		"an extra package":     {versions(1, "a", 1, "b", 1), versions(1, "a", 1), true, versions(1, "a", 1), versions(1, "a", 1, "b", 1)},
		"no versions":          {versions(2, "a", 1), Versions{}, true, versions(0), versions(2, "a", 1)},
		"empty receiver":       {Versions{}, versions(1, "a", 1), false, versions(0), versions(1, "a", 1)},
	} {
		t.Run(name, func(t *testing.T) {
			if c.v.Covers(c.o) != c.covers {
				t.Errorf("covers: %v", !c.covers)
			}
			if got := c.v.Common(c.o); !reflect.DeepEqual(got, c.common) {
				t.Errorf("in common: %+v", got)
			}
			before := versions(c.v.Commands)
			maps.Copy(before.Schemas, c.v.Schemas)
			if got := c.v.Raised(c.o); !reflect.DeepEqual(got, c.raised) {
				t.Errorf("raised: %+v", got)
			}
			if len(c.v.Schemas) != len(before.Schemas) || len(before.Schemas) > 0 && !reflect.DeepEqual(c.v.Schemas, before.Schemas) {
				t.Errorf("the receiver was modified: %v", c.v.Schemas)
			}
		})
	}
}

func TestRegistryVersions(t *testing.T) {
	r := NewRegistry()
	r.Program = "v7"
	r.Add(named("a.b.c/1"))
	if v := r.Versions(); v.Commands != 1 || v.Program != "v7" || len(v.Schemas) != 0 {
		t.Errorf("%+v", v)
	}
	r.AddSince(3, named("a.b.c/2"))
	r.AddSince(2, named("a.b.d/1"))
	r.AddSchema(Schema{Package: "a", Steps: []string{"", ""}})
	if v := r.Versions(); v.Commands != 3 || v.Schemas["a"] != 2 {
		t.Errorf("%+v", v)
	}
	for kind, want := range map[string]int{"a.b.c/1": 1, "a.b.c/2": 3, "a.b.d/1": 2, "a.b.e/1": 0} {
		if got := r.Since(kind); got != want {
			t.Errorf("%s is since %d, want %d", kind, got, want)
		}
	}
	for name, add := range map[string]func(){
		"twice":          func() { r.Add(named("a.b.c/2")) },
		"no number":      func() { r.AddSince(0, named("a.b.f/1")) },
		"malformed kind": func() { r.AddSince(2, named("a")) },
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: no panic", name)
				}
			}()
			add()
		}()
	}
}

// limitedProposer accepts only some kinds of command.
type limitedProposer struct {
	accepts  []Command
	proposed []Command
	err      error
}

func (p *limitedProposer) Propose(_ context.Context, c Command) (any, error) {
	p.proposed = append(p.proposed, c)
	if slices.Contains(p.accepts, c) {
		return c.Kind(), p.err
	}
	return nil, ErrNotYet
}

func TestNewest(t *testing.T) {
	one, two, three := named("a.b.c/1"), named("a.b.c/2"), named("a.b.c/3")
	for _, c := range []struct {
		accepts  []Command
		proposed int
		want     any
		err      error
	}{
		{[]Command{one, two, three}, 1, three.Kind(), nil},
		{[]Command{one}, 3, one.Kind(), nil},
		{[]Command{one, two}, 2, two.Kind(), ErrUnavailable}, // other errors are returned
		{nil, 3, nil, ErrNotYet},
	} {
		p := &limitedProposer{accepts: c.accepts, err: c.err}
		v, err := Newest(t.Context(), p, three, two, one)
		if v != c.want || !errors.Is(err, c.err) || len(p.proposed) != c.proposed {
			t.Errorf("%v: %v, %v after %v", c.accepts, v, err, p.proposed)
		}
	}
}
