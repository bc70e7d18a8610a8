package siteconfig

import (
	"fmt"
	"strings"

	"shoal/internal/sys/narrow"
)

// A Declaration says which values of a setting are narrower, meaning that they publish less. When an
// older backup is restored, a setting that has been narrowed since then keeps the narrower value.
type Declaration struct {
	// Name is the setting's name. One that ends with "/" stands for all names that start with it.
	Name string
	// Rules comes from the tags of the stored type.
	Rules *narrow.Rules
}

// Declare returns the declaration of a setting that is stored as a T. Package narrow describes the tags
// that T needs.
func Declare[T any](name string) *Declaration {
	return &Declaration{Name: name, Rules: narrow.RulesOf[T]()}
}

// PublishesNothing declares a setting that only holds a node's own bookkeeping, and has no routes.
func PublishesNothing(name string) *Declaration { return Declare[struct{}](name) }

// Covers reports whether d declares the setting with the given name.
func (d *Declaration) Covers(name string) bool {
	return name == d.Name || strings.HasSuffix(d.Name, "/") && strings.HasPrefix(name, d.Name)
}

// Declarations returns those that were passed to New.
func (s *Store) Declarations() []*Declaration { return s.declarations }

// checkDeclared returns an error if a setting has no Declaration. A Store without any accepts all.
func (s *Store) checkDeclared(name string) error {
	if len(s.declarations) == 0 {
		return nil
	}
	for _, d := range s.declarations {
		if d.Covers(name) {
			return nil
		}
	}
	return fmt.Errorf("site setting %q is not declared", name)
}
