package narrow

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Rules holds the "narrow" tags of a struct's fields. Each tag declares which of a field's values
// publishes less. Rules is immutable.
type Rules struct {
	typ  reflect.Type
	root object
	err  error
}

// RulesOf reads the tags of the struct T. Rules.Err reports those that are missing or invalid.
func RulesOf[T any]() *Rules {
	typ := reflect.TypeFor[T]()
	root, err := readObject(typ)
	return &Rules{typ: typ, root: root, err: errors.Join(err, root.checkSwitches())}
}

// Err names each field that lacks a valid declaration.
func (r *Rules) Err() error { return r.err }

// Type returns the struct's type.
func (r *Rules) Type() reflect.Type { return r.typ }

// Check returns an error unless a value is valid JSON for the struct.
func (r *Rules) Check(value string) error {
	return json.Unmarshal([]byte(value), reflect.New(r.typ).Interface())
}

// HasGrant reports whether any field is tagged as a grant.
func (r *Rules) HasGrant() bool { return r.root.contains(func(f field) bool { return f.isGrant }) }

// RenewsKeys reports whether Rules.Withdrawn needs a function that creates keys.
func (r *Rules) RenewsKeys() bool { return r.root.renewsKeys() }

// Kinds returns the names that the tags give as "kind".
func (r *Rules) Kinds() (names []string) {
	for _, f := range r.root.flatten() {
		if f.kind != "" {
			names = append(names, f.kind)
		}
	}
	return names
}

// object is the declaration of a struct. It includes the fields of embedded structs.
type object []field

// flatten returns the object's fields, with those of its nested structs and items.
func (o object) flatten() (all []field) {
	for _, f := range o {
		all = append(append(all, f), f.inner.flatten()...)
	}
	return all
}

func (o object) contains(match func(field) bool) bool { return slices.ContainsFunc(o.flatten(), match) }

func (o object) renewsKeys() bool {
	return o.contains(func(f field) bool { return f.rule == ruleRenew })
}

// identity returns the values of an object's id fields.
func (o object) identity(value map[string]any) Fields {
	ids := Fields{}
	for _, f := range o {
		if f.isID {
			ids[f.name] = value[f.name]
		}
	}
	return ids
}

func readObject(t reflect.Type) (o object, err error) {
	if t.Kind() != reflect.Struct {
		return nil, fmt.Errorf("%s is not a struct", t)
	}
	for i := range t.NumField() {
		member := t.Field(i)
		name, _, _ := strings.Cut(member.Tag.Get("json"), ",")
		switch {
		case member.Anonymous && name == "":
			embedded, embeddedErr := readObject(member.Type)
			o = append(o, embedded...)
			err = errors.Join(err, embeddedErr)
		case member.IsExported() && name != "-":
			f, fieldErr := readField(member, name)
			if fieldErr != nil {
				err = errors.Join(err, fmt.Errorf("%s.%s: %w", t, member.Name, fieldErr))
			}
			o = append(o, f)
		}
	}
	return o, err
}

// checkSwitches reports each tag "off=FIELD" whose FIELD is not a boolean of the same object, with
// false as its default.
func (o object) checkSwitches() (err error) {
	for _, f := range o {
		isSwitch := func(other field) bool { return other.name == f.argument && other.zero == false }
		if f.rule == ruleOff && !slices.ContainsFunc(o, isSwitch) {
			err = errors.Join(err, fmt.Errorf("%s: there is no boolean %q", f.name, f.argument))
		}
		err = errors.Join(err, f.inner.checkSwitches())
	}
	return err
}
