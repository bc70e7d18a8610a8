package rest

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/network/fetch"
)

const codePrivateAddress = "private_address"

// Jobs reports the background work that settings cause. jobs.Supervisor implements it.
type Jobs interface {
	Status(ctx context.Context, stream media.LiveID, name string) []jobs.Status
}

// Setting describes GET, PUT and DELETE /api/v1/shoal/lives/{id}/NAME, which the stream's owner and
// administrators may call. In is the request body, Stored is what streamconfig keeps, and Out is
// what replies show. In and Out are structs with the tags of package schema.
type Setting[In, Stored, Out any] struct {
	Name      string
	Summary   string // completes "Get a stream's ...", for the OpenAPI document
	AdminOnly bool   // only administrators may save it
	// Save validates a request and returns the value to store. old is nil if there is none. Save
	// should return an error from Invalid, or one that wraps fetch.ErrForbidden.
	Save func(ctx context.Context, r SettingRequest, in In, old *Stored) (Stored, error)
	// KeepsTarget, if set, reports whether a request leaves the setting's address and credentials
	// alone. The setting then keeps the privileges that it was saved with, whoever changes it.
	KeepsTarget func(in In, old Stored) bool
	// Show returns the value without its secrets.
	Show func(Stored) Out
}

// SettingRequest identifies the stream and the caller of a change.
type SettingRequest struct {
	Video *catalog.Video
	User  catalog.User
	Admin bool // the value may name private addresses; see Setting.KeepsTarget
}

// Invalid returns a 400 error for a field of the request. The text continues the field's name, as
// in "must be an rtsp:// URL", and must not repeat secrets.
func Invalid(field, text string) error { return mistake(field, text) }

// AnySetting is a Setting, SiteSetting or AdminCall of any type.
type AnySetting interface{ operations(*API) []operation }

// Mount adds the routes of settings. It must be called before the API serves requests.
func (a *API) Mount(settings ...AnySetting) {
	for _, s := range settings {
		for _, op := range shoal(s.operations(a)...) {
			op.inline = true
			a.operations = append(a.operations, op)
			a.mux.Handle(op.method+" "+op.path, a.handler(&op))
		}
	}
}

type settingReply[Out any] struct {
	Value  *Out              `json:"value" doc:"Null if the setting is off. Secrets are omitted."`
	Status []shape.JobStatus `json:"status"`
}

func (s Setting[In, Stored, Out]) operations(a *API) []operation {
	path, id := "/lives/{id}/"+s.Name, strings.ToUpper(s.Name[:1])+s.Name[1:]+"Setting"
	put := operation{id: "put" + id, method: "PUT", path: path, summary: "Set a stream's " + s.Summary + "."}
	if s.AdminOnly {
		put.access = admin
	}
	ops := []operation{
		answered(operation{id: "get" + id, method: "GET", path: path, summary: "Get a stream's " + s.Summary + "."}, s.get),
		answered(put, s.put),
		answered(operation{id: "delete" + id, method: "DELETE", path: path, summary: "Remove a stream's " + s.Summary + "."},
			func(c *call, _, _ *none) (none, error) {
				if err := c.mayConfigure(); err != nil {
					return none{}, err
				}
				return none{}, a.Settings.Delete(c.ctx(), c.video.LiveID(), s.Name)
			}),
	}
	for i := range ops {
		ops[i].of, ops[i].access = ofLive, max(ops[i].access, owner)
	}
	return ops
}

// mayConfigure excludes moderators, because settings can redirect a stream's media.
func (c *call) mayConfigure() error {
	if !c.holdsKey(&c.video) {
		return refuse(http.StatusForbidden, "Only the stream's owner or an administrator can access this setting.")
	}
	return nil
}

func (s Setting[In, Stored, Out]) load(c *call) (stored *Stored, byAdmin bool, err error) {
	if err := c.mayConfigure(); err != nil {
		return nil, false, err
	}
	return streamconfig.Lookup[Stored](c.ctx(), c.api.Settings, c.video.LiveID(), s.Name)
}

func (s Setting[In, Stored, Out]) get(c *call, _, _ *none) (settingReply[Out], error) {
	reply := settingReply[Out]{Status: []shape.JobStatus{}}
	stored, _, err := s.load(c)
	if stored == nil {
		return reply, err
	}
	reply.Value = new(s.Show(*stored))
	for _, j := range c.api.Jobs.Status(c.ctx(), c.video.LiveID(), s.Name) {
		reply.Status = append(reply.Status, shape.JobStatus{
			Part: j.Part, State: string(j.State), Since: shape.Time(j.Since), Node: j.Node, Reason: j.Reason, Error: j.Error,
		})
	}
	return reply, nil
}

func (s Setting[In, Stored, Out]) put(c *call, _ *none, in *In) (settingReply[Out], error) {
	reply := settingReply[Out]{Status: []shape.JobStatus{}}
	old, byAdmin, err := s.load(c)
	if err != nil {
		return reply, err
	}
	r := SettingRequest{Video: &c.video, User: c.who(), Admin: auth.CanAdminister(c.who())}
	if old != nil && s.KeepsTarget != nil && s.KeepsTarget(*in, *old) {
		r.Admin = byAdmin
	}
	stored, err := s.Save(c.ctx(), r, *in, old)
	if errors.Is(err, fetch.ErrForbidden) {
		return reply, refuseAs(http.StatusForbidden, codePrivateAddress, "Only an administrator can use an address on a private network.")
	} else if err != nil {
		return reply, err
	}
	reply.Value = new(s.Show(stored))
	return reply, c.api.Settings.Set(c.ctx(), c.video.LiveID(), s.Name, stored, r.Admin)
}
