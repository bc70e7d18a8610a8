package shape

import (
	"time"

	"shoal/internal/api"
)

// Page is one page of a list.
type Page[T any] struct {
	Total *int `json:"total,omitempty" doc:"Total number of results. Omitted when skipCount is set."`
	Data  []T  `json:"data"`

	SearchTarget string `json:"searchTarget,omitempty" enum:"local,search-index" doc:"Only in replies to searchTarget=search-index. local means that the index was unavailable."`
}

// Time returns a pointer to t, or nil for the zero time.
func Time(t time.Time) *time.Time { return api.OptionalTime(t) }

// Text returns a pointer to s, or nil if s is empty.
func Text(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
