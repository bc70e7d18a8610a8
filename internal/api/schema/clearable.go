package schema

import "reflect"

// Clearable is a field of an update request. It can be absent (unchanged), null or empty (cleared),
// or set to a value.
type Clearable[T any] struct {
	Set   bool
	Value T // the zero value if it is cleared
}

// Pointer returns the new value, or nil if the field was absent.
func (c *Clearable[T]) Pointer() *T {
	if !c.Set {
		return nil
	}
	return &c.Value
}

// target marks the field as present and returns the value to decode into.
func (c *Clearable[T]) target() reflect.Value {
	c.Set = true
	return reflect.ValueOf(&c.Value).Elem()
}

// inner returns the type of the field's value.
func (*Clearable[T]) inner() reflect.Type { return reflect.TypeFor[T]() }

// clearable is a *Clearable of any type.
type clearable interface {
	target() reflect.Value
	inner() reflect.Type
}

// Ref identifies a resource by numeric ID or by a string such as its UUID.
type Ref string

// File is a file in a multipart form.
type File struct {
	Name string // from the client; never use it as a path
	Type string // from the client
	Data []byte
}
