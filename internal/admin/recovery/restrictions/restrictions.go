// Package restrictions writes a list of the content that a site has withdrawn and of the access that
// it has revoked, and applies such a list to an older state of that site.
//
// Packages withdrawals and grants know what belongs in a list. This package knows its file format:
// gzipped JSON, one object per line.
package restrictions

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"log/slog"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/withdrawals"
)

// MaxListSize limits a list in bytes, compressed or not. It is enough for 500,000 videos.
const MaxListSize = 256 << 20

// Target is the state whose list is written, or to which a list is applied.
type Target struct {
	Reader      state.Reader
	Catalog     *catalog.Catalog
	SiteConfig  *siteconfig.Store
	Grants      *grants.Registry
	Withdrawals withdrawals.Registry
	// HasQueuedChanges, if set, reports whether Reader includes changes that wait for quorum.
	HasQueuedChanges func() bool
	Log              *slog.Logger

	KeepAdmins bool // no administrator is blocked or demoted
}

// Kind is the type of a line: one of these constants, or the name of a withdrawals.Kind.
type Kind string

// Kinds of lines.
const (
	Site    Kind = "site"    // the first line of a list
	Grant   Kind = "grant"   // listed only so that the next list can tell when it is gone
	Revoked Kind = "revoked" // a former Grant
)

// Restriction is a line of a list. Its JSON form is stored.
type Restriction struct {
	Kind        Kind   `json:"kind"`
	Fingerprint string `json:"fingerprint,omitempty"` // of a site or a grant
	// Queued is set for a Site if the list includes changes that its node accepted without quorum.
	Queued bool `json:"queued,omitempty"`
	// Unreviewed is set for a Site that was restored without a list, and whose videos still wait. Its list
	// says nothing about what was withdrawn before that restore.
	Unreviewed bool `json:"unreviewed,omitempty"`

	line json.RawMessage
}

// Read calls visit for each line of a list.
func Read(list []byte, visit func(Restriction)) error {
	text, err := gzip.NewReader(bytes.NewReader(list))
	if err != nil {
		return err
	}
	lines := bufio.NewReader(io.LimitReader(text, MaxListSize))
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if len(line) == 0 {
			return nil
		}
		r, err := parseLine(line)
		if err != nil {
			return err
		}
		visit(r)
	}
}

// parseLine decodes only the kind of a withdrawal's line. Those are nearly all lines, and package
// withdrawals decodes them anyway.
func parseLine(line []byte) (r Restriction, err error) {
	rest, startsWithKind := bytes.CutPrefix(line, []byte(`{"kind":"`))
	kind, _, _ := bytes.Cut(rest, []byte(`"`))
	r = Restriction{Kind: Kind(kind), line: line}
	if !startsWithKind || r.Kind == Site || r.Kind == Grant || r.Kind == Revoked {
		r.Kind = "" // discard the guess, and decode the whole line
		err = json.Unmarshal(line, &r)
	}
	return r, err
}
