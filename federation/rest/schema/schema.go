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

// Decode fills dst from the result of FromJSON or FromValues, and validates it. It calls
// [schema.Decode].
func Decode(tree, dst any, mode Mode) error { return schema.Decode(tree, dst, mode) }

// FromJSON parses JSON into the input of Decode. It calls [schema.FromJSON].
func FromJSON(data []byte) (any, error) { return schema.FromJSON(data) }

// FromValues converts a query or form to the input of Decode. It calls [schema.FromValues].
func FromValues(values url.Values) (any, error) { return schema.FromValues(values) }

// Name returns a struct's name in the OpenAPI document. It calls [schema.Name].
func Name(t reflect.Type) string { return schema.Name(t) }
