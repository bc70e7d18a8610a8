package state

import "fmt"

// SharedSchema is the schema that holds every migration after Shoal 0.7.0. Released nodes refuse a
// member with over 64 schemas, and this is the 64th. It migrates after all others, so its steps may
// use any table.
const SharedSchema = "shared"

// A Step is a version of SharedSchema. The numbers are stored, so add new steps at the end.
type Step int

// The steps of Shoal 0.8.0.
const (
	StepReviews Step = iota + 1
	StepScreening
	StepReviewWebhook
	StepConsent
	StepFormerKeys
	StepCrewAccounts
	StepRestreamPause
	StepHiddenVideos
	StepUnconfirmedVideos
	StepUnconfirmedEpisodes
	StepJoinedPlaces
	StepFormerParts
)

// AddStep registers the SQL of a step. It panics if the step is invalid or already registered.
//
// A registry may leave steps out, so that a package's tests need only the tables that they use.
func (r *Registry) AddStep(step Step, sql string) {
	if step < 1 || sql == "" {
		panic(fmt.Sprintf("state: invalid step %d", step))
	}
	for len(r.steps) < int(step) {
		r.steps = append(r.steps, "")
	}
	if r.steps[step-1] != "" {
		panic(fmt.Sprintf("state: step %d is registered twice", step))
	}
	r.steps[step-1] = sql
}
