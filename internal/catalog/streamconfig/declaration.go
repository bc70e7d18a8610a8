package streamconfig

import (
	"errors"
	"fmt"
	"strings"

	"shoal/internal/media"
	"shoal/internal/sys/narrow"
)

// A Declaration says which values of a setting are narrower, meaning that they publish less. An edit
// to a narrower value is a withdrawal (see the package comment). It is never refused for lack of
// space, and survives a conflict and the restore of an older backup.
type Declaration struct {
	// Name is the setting's name. One that ends with "/" stands for all names that start with it.
	Name string
	// Rules comes from the tags of the stored type.
	Rules *narrow.Rules
	// Restricts means that a stream publishes less with the setting than without, as with a delay.
	// Removing any other setting is a withdrawal.
	Restricts bool
	// NewKey returns a random key for a field that is tagged "renew".
	NewKey func(media.LiveID) string
}

// Declare returns the declaration of a setting that is stored as a T. Package narrow describes the tags
// that T needs.
func Declare[T any](name string) *Declaration {
	return &Declaration{Name: name, Rules: narrow.RulesOf[T]()}
}

// Validate reports what a declaration lacks.
func (d *Declaration) Validate() error {
	if d.Rules.RenewsKeys() && d.NewKey == nil {
		return errors.New("the declaration needs NewKey")
	}
	return d.Rules.Err()
}

// Covers reports whether d declares the setting with the given name.
func (d *Declaration) Covers(name string) bool {
	return name == d.Name || strings.HasSuffix(d.Name, "/") && strings.HasPrefix(name, d.Name)
}

// Withdrawn returns what a setting's new JSON, or "" for its removal, takes away from the stored one.
func (d *Declaration) Withdrawn(old Entry, next string) []narrow.Step {
	switch {
	case old.Name == BreakSetting: // the function declare recognizes the start of a break by itself
		return nil
	// Removing a restriction, or a setting that does not exist, takes nothing away.
	case next == "" && (d.Restricts || old.JSON == ""):
		return nil
	case next == "":
		return []narrow.Step{{Remove: true}}
	// Neither does adding a setting, unless it is a restriction.
	case old.JSON == "" && !d.Restricts:
		return nil
	}
	return d.Rules.Withdrawn(old.JSON, next, func() string { return d.NewKey(old.Stream) })
}

// Declarations returns those that were passed to New.
func (s *Store) Declarations() []*Declaration { return s.declarations }

// declarationOf returns a setting's declaration, or an error if the store must not write the setting.
func (s *Store) declarationOf(name string) (*Declaration, error) {
	if len(s.declarations) == 0 {
		return Declare[struct{}](name), nil
	}
	for _, d := range s.declarations {
		if d.Covers(name) {
			return d, nil
		}
	}
	return nil, fmt.Errorf("stream setting %q is not declared", name)
}
