package schema

import (
	"fmt"
	"strings"
)

// maxErrors limits the validation errors reported for one request.
const maxErrors = 20

// FieldError is a validation error for one field.
type FieldError struct {
	Field string // path such as "replaySettings.privacy"; "" for the whole input
	Text  string // shown after the field's name, as in "must be a URL"; never quotes a secret
}

// Error returns the field's name followed by the text.
func (e *FieldError) Error() string {
	if e.Field == "" {
		return e.Text
	}
	return e.Field + " " + e.Text
}

// FieldErrors is a list of validation errors in field order.
type FieldErrors []FieldError

// Error joins the errors into one line.
func (errs FieldErrors) Error() string {
	all := make([]string, len(errs))
	for i, fieldErr := range errs {
		all[i] = fieldErr.Error()
	}
	return strings.Join(all, "; ")
}

// invalid returns a single error that concerns the whole input.
func invalid(format string, args ...any) FieldErrors {
	return FieldErrors{{Text: fmt.Sprintf(format, args...)}}
}
