package talks

import (
	"slices"
	"time"

	"shoal/cluster/state"
)

// saveProgramV1 is the saveProgram of Shoal 0.4.0, whose talks have no abstracts.
type saveProgramV1 struct {
	Stream   int64    `json:"stream"`
	Revision int64    `json:"revision"`
	Talks    []talkV1 `json:"talks"`
}

type talkV1 struct {
	ID          string    `json:"id"`
	Title       string    `json:"title"`
	Speakers    string    `json:"speakers"`
	Start       time.Time `json:"start"`
	End         time.Time `json:"end"`
	DoNotRecord bool      `json:"doNotRecord"`
}

func (saveProgramV1) Kind() string { return "talks.program.save/1" }

func (c saveProgramV1) Apply(tx *state.Tx) (any, error) { return c.upgrade().Apply(tx) }

// Restrict implements effect.Restrictor.
func (c saveProgramV1) Restrict(tx *state.Tx) error { return c.upgrade().Restrict(tx) }

func (c saveProgramV1) upgrade() saveProgram {
	result := saveProgram{Stream: c.Stream, Revision: c.Revision}
	for _, t := range c.Talks {
		result.Talks = append(result.Talks, Talk{
			ID:          t.ID,
			Title:       t.Title,
			Speakers:    t.Speakers,
			Start:       t.Start,
			End:         t.End,
			DoNotRecord: t.DoNotRecord,
		})
	}
	return result
}

// oldestForm returns the oldest command that can carry c, which more clusters understand.
func (c saveProgram) oldestForm() state.Command {
	if slices.ContainsFunc(c.Talks, func(t Talk) bool { return t.Abstract != "" }) {
		return c
	}
	return c.downgrade()
}

func (c saveProgram) downgrade() saveProgramV1 {
	result := saveProgramV1{Stream: c.Stream, Revision: c.Revision}
	for _, t := range c.Talks {
		result.Talks = append(result.Talks, talkV1{
			ID:          t.ID,
			Title:       t.Title,
			Speakers:    t.Speakers,
			Start:       t.Start,
			End:         t.End,
			DoNotRecord: t.DoNotRecord,
		})
	}
	return result
}
