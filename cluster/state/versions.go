package state

import (
	"context"
	"errors"
	"maps"
)

// Versions say how far a program can go, or how far a state has come.
type Versions struct {
	// Program is the version of the program that can, or that has raised the state, for people; "" if it is not known. It
	// plays no part in comparisons.
	Program string
	// Commands is the version of the set of commands, from 1: see Registry.AddSince.
	Commands int
	// Schemas are the versions of the packages' tables, from 1. A package that is not in it has none.
	Schemas map[string]int
}

// Covers says whether all of o is in v.
func (v Versions) Covers(o Versions) bool {
	for name, n := range o.Schemas {
		if v.Schemas[name] < n {
			return false
		}
	}
	return v.Commands >= o.Commands
}

// Common is what both v and o cover.
func (v Versions) Common(o Versions) Versions {
	c := Versions{Program: v.Program, Commands: min(v.Commands, o.Commands), Schemas: map[string]int{}}
	for name, n := range v.Schemas {
		if n = min(n, o.Schemas[name]); n > 0 {
			c.Schemas[name] = n
		}
	}
	return c
}

// Raised is v with what o has more.
func (v Versions) Raised(o Versions) Versions {
	r := Versions{Program: o.Program, Commands: max(v.Commands, o.Commands), Schemas: maps.Clone(v.Schemas)}
	if r.Schemas == nil {
		r.Schemas = map[string]int{}
	}
	for name, n := range o.Schemas {
		r.Schemas[name] = max(r.Schemas[name], n)
	}
	return r
}

// Guard has a say when the versions of a state are to be raised: a *Refusal leaves them as they are. By is the node that has
// proposed it, whose program can; "" for none. It is a part of a command: the rules for those hold.
type Guard func(tx *Tx, to Versions, by string) error

// ErrNotYet refuses a command of a version that is not in force: some node of the cluster may have a program that does not
// know it. Nothing was changed, and it may be proposed again when the version was raised.
var ErrNotYet = &Refusal{
	Code: "not_yet",
	Text: "This action requires a newer version of Shoal on every node. Upgrade all nodes; \"shoal cluster status\" lists their versions.",
}

// Newest proposes the first of several forms of a command that is in force: the newest first, the last one of a version that
// always is. So a program can use what is new, and gets on with nodes that do not know it.
func Newest(ctx context.Context, p Proposer, forms ...Command) (v any, err error) {
	for _, c := range forms {
		if v, err = p.Propose(ctx, c); !errors.Is(err, ErrNotYet) {
			return v, err
		}
	}
	return v, err
}
