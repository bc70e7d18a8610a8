package schema

import (
	"fmt"
	"strings"
)

// maxMistakes limits the validation errors reported for one request.
const maxMistakes = 20

// Mistake is a validation error for one field.
type Mistake struct {
	Field string // path such as "replaySettings.privacy"; "" for the whole input
	Text  string // the requirement; safe to show to the client
}

// Mistakes is a list of validation errors in field order.
type Mistakes []Mistake

// Error joins the errors into one line.
func (m Mistakes) Error() string {
	all := make([]string, len(m))
	for i, one := range m {
		all[i] = one.Text
		if one.Field != "" {
			all[i] = one.Field + " " + one.Text
		}
	}
	return strings.Join(all, "; ")
}

// wrong returns a single error that concerns the whole input.
func wrong(format string, args ...any) Mistakes {
	return Mistakes{{Text: fmt.Sprintf(format, args...)}}
}
