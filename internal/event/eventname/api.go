package eventname

import (
	"strings"

	"shoal/cluster/state"
	"shoal/internal/api"
)

// Routes serves /api/v1/shoal/videos/{id}/event-name.
type Routes struct{ Store *Store }

type eventName struct {
	Name string `json:"name" rule:"line,max=200" doc:"Empty to remove the name."`
}

// Operations implements api.Routes.
func (r Routes) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID:       "putEventName",
			Method:   "PUT",
			Path:     "/videos/{id}/event-name",
			Subject:  api.VideoSubject,
			Access:   api.Owner,
			Since:    state.CommandSet070,
			Resource: api.VideoResource,
			Summary:  "Name the event that a room's program or a talk's replay belongs to.",
		}, r.put),
	}
}

func (r Routes) put(c *api.Call, _ *api.None, body *eventName) (api.None, error) {
	err := r.Store.Name(c.Context(), &c.Video, strings.TrimSpace(body.Name))
	return api.None{}, api.ConvertNotFound(err, "The video is neither a room with a program nor the replay of a talk.")
}
