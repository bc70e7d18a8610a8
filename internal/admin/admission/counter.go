package admission

import (
	"shoal/internal/admin/limits"
	"shoal/internal/event/languages"
	"shoal/internal/live/audience"
	"shoal/relay"
)

// Counter adds admitted viewers to the audience. An interpreter's audio (a language) is a
// separate stream, whose listeners count for the stream that it translates (its parent).
type Counter struct {
	Audience  *audience.Audience
	Crew      limits.Crew
	Languages *languages.Store
}

// Join implements relay.Source.OnViewer.
func (c Counter) Join(r relay.Request) (release func()) {
	join := c.Audience.Join
	if c.Crew.Includes(r.Sender, r.Stream) {
		join = c.Audience.JoinAsCrew
	}
	return join(string(c.Languages.Parent(r.Stream)), audience.ParseTransport(r.Transport), r.From)
}
