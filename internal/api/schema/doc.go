// Package schema decodes JSON, forms and query strings into Go types, validates them against struct
// tags, and generates the JSON Schema of the same types (draft 2020-12, as in OpenAPI 3.1).
// Documentation and validation therefore cannot diverge.
//
// Input is untrusted. No input can cause a panic. The package limits the nesting depth, the number
// of fields and the number of list items.
//
// Besides json, a field can have these tags:
//
//	rule     comma-separated constraints: required; line (one line, no control characters);
//	         min and max (a number's value, a string's characters or a list's length)
//	item     the same constraints, for the items of a list
//	enum     the allowed values, comma-separated
//	default  the value of a query parameter that is absent
//	format   a JSON Schema format, such as "uri" or "uuid"
//	doc      the description in the schema
package schema
