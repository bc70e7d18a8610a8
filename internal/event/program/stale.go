package program

import (
	"net/http"

	"shoal/internal/api"
	"shoal/internal/event/talks"
)

type pressQuery struct {
	Expect string `json:"expect" rule:"max=64" doc:"Refuse the press with 409 unless this talk is the current or the next one."`
}

// checkExpected refuses a press from a page that has missed other presses, because its Next talk would
// take the room back, and its Finish talk would end another talk.
func (r *Routes) checkExpected(c *api.Call, expected string, pressed talks.Talk) error {
	if expected == "" {
		return nil
	}
	current, err := r.CrewCurrent(c.Context(), &c.Video)
	if err != nil {
		return err
	}
	is := func(e *Entry) bool { return e != nil && e.ID == expected }
	isFinished := pressed.ID == "" && current.Now == nil
	if is(current.Now) || is(current.Next) || isFinished {
		return nil
	}
	return api.CodeErrorf(http.StatusConflict, "talk_changed",
		"Someone else has started another talk. Check which one is on, and try again.")
}
