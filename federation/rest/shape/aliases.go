package shape

import "shoal/internal/api"

// Aliases of types that are declared with their routes.
type (
	InvalidParam = api.InvalidParam
	JobStatus    = api.JobStatus
	Problem      = api.Problem
)
