// Package schema holds aliases for package internal/api/schema, which validates requests and
// generates the OpenAPI document. The aliases keep code for earlier releases compiling. New code
// should import internal/api/schema.
package schema

import (
	"net/url"
	"reflect"

	"shoal/internal/api/schema"
)

// Aliases of the types in internal/api/schema. Book is the generator of OpenAPI schemas, and a
// Mistake is a validation error.
type (
	Book             = schema.Generator
	Clearable[T any] = schema.Clearable[T]
	File             = schema.File
	Mistake          = schema.FieldError
	Mistakes         = schema.FieldErrors
	Mode             = schema.Mode
	Object           = schema.Object
	Ref              = schema.Ref
)

// Decode calls [schema.Decode].
func Decode(tree, dst any, mode Mode) error { return schema.Decode(tree, dst, mode) }

// FromJSON calls [schema.FromJSON].
func FromJSON(data []byte) (any, error) { return schema.FromJSON(data) }

// FromValues calls [schema.FromValues].
func FromValues(values url.Values) (any, error) { return schema.FromValues(values) }

// Name calls [schema.Name].
func Name(t reflect.Type) string { return schema.Name(t) }
