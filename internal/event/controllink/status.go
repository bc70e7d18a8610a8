package controllink

import (
	"time"

	"shoal/internal/api"
	"shoal/internal/live/status"
)

// controlStatus is flat and has no nulls, so that a button can show any field. It must never contain
// a key, a token or a media URL.
type controlStatus struct {
	Name          string `json:"name"`
	Phase         string `json:"phase" doc:"As in the studio's status, such as offline, rehearsal, live, break or interrupted."`
	Level         string `json:"level" enum:"idle,good,warning,error"`
	Viewers       int    `json:"viewers"`
	Seconds       int    `json:"seconds" doc:"The duration of the current broadcast, or 0."`
	Talk          string `json:"talk" doc:"The title of the current talk, or empty."`
	NextTalk      string `json:"nextTalk"`
	Prompt        string `json:"prompt" doc:"What the program calls for: talk, break, resume, or empty."`
	PromptUrgency string `json:"promptUrgency" doc:"low, normal, high for a talk that must not be recorded, or empty."`
	PromptTalk    string `json:"promptTalk" doc:"The title of the entry that is due. It differs from nextTalk if presses were missed."`
}

func (r *Routes) status(c *api.Call, _, _ *api.None) (controlStatus, error) {
	var studio struct {
		Status  status.StreamStatus
		Viewers int
		Session struct{ Seconds float64 }
	}
	if err := invoke(c, "getStudio", nil, &studio); err != nil {
		return controlStatus{}, err
	}
	reply := controlStatus{
		Name:    c.Video.Name,
		Phase:   studio.Status.Phase,
		Level:   studio.Status.Level,
		Viewers: studio.Viewers,
	}
	if reply.Phase != "offline" && reply.Phase != "rehearsal" {
		reply.Seconds = int(studio.Session.Seconds)
	}
	talks, err := r.opts.Programs.CrewCurrent(c.Context(), &c.Video)
	if err != nil {
		return controlStatus{}, err
	}
	if talks.Now != nil {
		reply.Talk = talks.Now.Title
	}
	if talks.Next != nil {
		reply.NextTalk = talks.Next.Title
	}
	var noCallerTime time.Time // a button sends no time
	prompt, err := r.opts.Programs.Prompt(c.Context(), &c.Video, noCallerTime)
	if prompt != nil {
		reply.Prompt, reply.PromptUrgency, reply.PromptTalk = prompt.Action, prompt.Urgency, prompt.Talk.Title
	}
	return reply, err
}
