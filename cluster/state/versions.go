package state

import (
	"context"
	"errors"
	"maps"
)

// Versions is a set of command-set and schema versions. It describes either the versions that a
// program supports, or the versions that are active (in use) in the replicated state.
type Versions struct {
	// Program is a release version. For a program's supported versions, it is that program's
	// release. For a state's active versions, it is the release that last raised them. It is only
	// for messages, is ignored in comparisons, and is empty if unknown.
	Program string
	// Commands is the command set version, starting at 1; see Registry.AddSince.
	Commands int
	// Schemas holds each package's schema version, starting at 1. An absent package has no tables.
	Schemas map[string]int
}

// Covers reports whether every version in v is at least as high as the same version in other.
func (v Versions) Covers(other Versions) bool {
	for name, n := range other.Schemas {
		if v.Schemas[name] < n {
			return false
		}
	}
	return v.Commands >= other.Commands
}

// Common returns the minimum of each version in v and other.
func (v Versions) Common(other Versions) Versions {
	c := Versions{Program: v.Program, Commands: min(v.Commands, other.Commands), Schemas: map[string]int{}}
	for name, n := range v.Schemas {
		if n = min(n, other.Schemas[name]); n > 0 {
			c.Schemas[name] = n
		}
	}
	return c
}

// Raised returns the maximum of each version in v and other, with the Program of other.
func (v Versions) Raised(other Versions) Versions {
	r := Versions{Program: other.Program, Commands: max(v.Commands, other.Commands), Schemas: maps.Clone(v.Schemas)}
	if r.Schemas == nil {
		r.Schemas = map[string]int{}
	}
	for name, n := range other.Schemas {
		r.Schemas[name] = max(r.Schemas[name], n)
	}
	return r
}

// Guard runs before the active versions are raised, and can prevent that by returning a *Refusal.
// Its arguments are the new versions and the ID of the proposing node, which may be "". The
// proposing node is known to support the new versions. A Guard must follow the rules for commands.
type Guard func(tx *Tx, to Versions, by string) error

// ErrNotYet refuses a command whose command set is not active, because some node may not support
// it. Nothing was changed, and the command can be proposed again after the cluster is upgraded.
var ErrNotYet = &Refusal{
	Code: "not_yet",
	Text: "This action requires a newer version of Shoal on every node. Upgrade all nodes; \"shoal cluster status\" lists their versions.",
}

// Newest proposes alternative forms of a command in turn, and stops at the first that does not fail
// with ErrNotYet. The alternatives must be ordered from newest to oldest, and every node must
// support the last one. A program can thus use a new command and still work with older nodes.
func Newest(ctx context.Context, p Proposer, alternatives ...Command) (v any, err error) {
	for _, c := range alternatives {
		if v, err = p.Propose(ctx, c); !errors.Is(err, ErrNotYet) {
			return v, err
		}
	}
	return v, err
}
