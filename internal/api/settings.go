package api

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"strings"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/network/fetch"
)

// Setting is a per-stream setting. It declares GET, PUT and DELETE /api/v1/shoal/lives/{id}/NAME,
// which the stream's owner, its crew and administrators may call.
//
// In is the type of the request body, Stored is the type that package streamconfig stores, and Out
// is the type that replies show. In and Out are structs with the tags of package schema.
type Setting[In, Stored, Out any] struct {
	Name      string
	Summary   string // completes "Get a stream's ...", for the OpenAPI document
	AdminOnly bool   // only administrators may save it
	// Grant is the name of the grants.Kind that revokes the setting when someone loses access, such
	// as a restream target that a former crew member entered. It is NoGrant if there is nothing to
	// revoke. A test checks that the kind lists the setting, or that no kind does.
	Grant string
	// Since is the version of the set of Raft commands that PUT needs, or 0 for any. During a
	// rolling upgrade, PUT is refused until every node supports that version. GET and DELETE always
	// work.
	Since int
	// Validate, if set, can reject a request before Since is checked. Most settings validate in Save.
	Validate func(In) error
	// Save validates a request and returns the value to store. The old argument is the stored
	// value, or nil if there is none. To reject the request, Save should return an error from
	// Invalid, or an error that wraps fetch.ErrForbidden. Save is called again if the setting is
	// changed concurrently.
	Save func(ctx context.Context, r SettingRequest, in In, old *Stored) (Stored, error)
	// KeepsTarget, if set, reports whether a request leaves the setting's address and credentials
	// unchanged. In that case SettingRequest.Admin describes the user who saved the address,
	// instead of the caller. An owner can thus edit a setting whose private address an
	// administrator entered.
	KeepsTarget func(in In, old Stored) bool
	// Show returns the value without its secrets. Show may be nil if Stored contains no secrets and
	// is the same type as Out.
	Show func(Stored) Out
}

// StoredSetting says how a Setting or a SiteSetting is stored.
type StoredSetting struct {
	Name       string
	Type       reflect.Type
	IsSiteWide bool
}

// NoGrant is the Grant of a setting that neither gives access nor sends data anywhere.
const NoGrant = "none"

// SettingRequest identifies the stream and the caller of a change.
type SettingRequest struct {
	Video *catalog.Video
	User  catalog.User
	Admin bool // the value may name private addresses; see Setting.KeepsTarget
}

// redactSetting returns the part of a stored setting that replies may contain. The function
// argument is Setting.Show. If that function is nil, redactSetting returns the whole setting.
func redactSetting[Stored, Out any](show func(Stored) Out, value Stored) *Out {
	if show == nil {
		return any(&value).(*Out)
	}
	return new(show(value))
}

// settingReply is the reply to GET and PUT: the setting and the state of its background jobs.
type settingReply[Out any] struct {
	Value  *Out        `json:"value" doc:"Null if the setting is off. Secrets are omitted."`
	Status []JobStatus `json:"status"`
}

// Operations implements Routes.
func (s Setting[In, Stored, Out]) Operations() []Operation {
	path, id := "/lives/{id}/"+s.Name, strings.ToUpper(s.Name[:1])+s.Name[1:]+"Setting"
	put := Operation{ID: "put" + id, Method: "PUT", Path: path, Summary: "Set a stream's " + s.Summary + ".", Grant: &s.Grant}
	put.Setting = &StoredSetting{Name: s.Name, Type: reflect.TypeFor[Stored]()}
	put.Since, put.Resource = s.Since, StreamSettingResource(s.Name)
	if s.AdminOnly {
		put.Access = Admin
	}
	ops := []Operation{
		Handle(Operation{ID: "get" + id, Method: "GET", Path: path, Summary: "Get a stream's " + s.Summary + "."}, s.get),
		HandleChecked(put, s.checkPut, s.put),
		Handle(Operation{ID: "delete" + id, Method: "DELETE", Path: path, Summary: "Remove a stream's " + s.Summary + "."},
			func(c *Call, _, _ *None) (None, error) {
				if err := c.CheckConfigure(); err != nil {
					return None{}, err
				}
				return None{}, c.Server.Settings.Delete(c.Context(), c.Video.LiveID(), s.Name)
			}),
	}
	// Every operation requires at least Owner access. PUT keeps Admin if it was set above.
	for i := range ops {
		ops[i].Subject, ops[i].Access = LiveSubject, max(ops[i].Access, Owner)
	}
	return ops
}

// CheckConfigure rejects a caller who may not configure c.Video. That includes moderators, because
// settings can redirect a stream's media.
func (c *Call) CheckConfigure() error {
	// The caller was identified before the body arrived, and may have left the crew since.
	hasBody := c.Request.ContentLength != 0
	if !c.CanHoldKey(&c.Video) || hasBody && c.userLostAccess() {
		return Errorf(http.StatusForbidden, "Only the stream's owner, its crew or an administrator can access this setting.")
	}
	return nil
}

func (s Setting[In, Stored, Out]) get(c *Call, _, _ *None) (settingReply[Out], error) {
	reply := settingReply[Out]{Status: []JobStatus{}}
	if err := c.CheckConfigure(); err != nil {
		return reply, err
	}
	stored, err := streamconfig.Get[Stored](c.Context(), c.Server.Settings, c.Video.LiveID(), s.Name)
	if stored == nil { // the setting is off, or reading it has failed
		return reply, err
	}
	reply.Value = redactSetting(s.Show, *stored)
	reply.Status = append(reply.Status, c.Server.JobStatus(c.Context(), c.Video.LiveID(), s.Name)...)
	return reply, nil
}

func (s Setting[In, Stored, Out]) checkPut(c *Call, in *In) error {
	if err := c.CheckConfigure(); err != nil {
		return err
	}
	if s.Validate == nil {
		return nil
	}
	return s.Validate(*in)
}

func (s Setting[In, Stored, Out]) put(c *Call, _ *None, in *In) (settingReply[Out], error) {
	reply := settingReply[Out]{Status: []JobStatus{}}
	// Only an administrator may enter an address on a private network, so each stored value has a
	// flag that says whether an administrator saved it. byAdmin is the old value's flag, and the
	// boolean result is the new value's flag.
	save := func(old *Stored, byAdmin bool) (*Stored, bool, error) {
		request := SettingRequest{Video: &c.Video, User: c.Caller(), Admin: auth.CanAdminister(c.Caller())}
		if old != nil && s.KeepsTarget != nil && s.KeepsTarget(*in, *old) {
			request.Admin = byAdmin
		}
		stored, err := s.Save(c.Context(), request, *in, old)
		if err != nil {
			return nil, false, err
		}
		reply.Value = redactSetting(s.Show, stored)
		return &stored, request.Admin, nil
	}
	err := streamconfig.Modify(c.Context(), c.Server.Settings, c.Video.LiveID(), s.Name, save)
	if errors.Is(err, fetch.ErrForbidden) {
		return reply, CodeErrorf(http.StatusForbidden, CodePrivateAddress, "Only an administrator can use an address on a private network.")
	}
	return reply, err
}

// JobStatus is the state of the background work for a stream's setting.
type JobStatus struct {
	Part   string     `json:"part" doc:"Identifies the job if the setting has several, such as restream targets."`
	State  string     `json:"state" enum:"waiting,starting,running,retrying,offline"`
	Since  *time.Time `json:"since" doc:"Time of the last state change; null if unknown."`
	Node   string     `json:"node" doc:"Name of the node that runs the job; empty without a cluster."`
	Reason string     `json:"reason" doc:"Short identifier of the last failure; may be empty."`
	Error  string     `json:"error" doc:"Description of the last failure; empty while the job works."`
}
