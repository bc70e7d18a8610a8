package api

import (
	"context"
	"net/http"
	"reflect"
	"strings"

	"shoal/internal/catalog/siteconfig"
)

// SiteSetting is an instance-wide setting. It declares GET, PUT and DELETE
// /api/v1/shoal/settings/NAME, which only administrators may call. Its type parameters have the
// same meaning as those of Setting. Package siteconfig stores the value under the setting's name.
type SiteSetting[In, Stored, Out any] struct {
	Name    string
	Summary string // completes "Get the ...", for the OpenAPI document
	Grant   string // as in Setting
	Since   int    // as in Setting
	// Save validates a request and returns the value to store, or an error from Invalid. The old
	// argument is the stored value, or nil if there is none. Save is called again if the setting is
	// changed concurrently.
	Save func(ctx context.Context, in In, old *Stored) (Stored, error)
	// Show returns the value without its secrets. Show may be nil if Stored contains no secrets and
	// is the same type as Out.
	Show func(Stored) Out
}

type siteSettingReply[Out any] struct {
	Value *Out `json:"value" doc:"Null if it is not set. Secrets are omitted."`
}

// Operations implements Routes.
func (s SiteSetting[In, Stored, Out]) Operations() []Operation {
	describe := func(method, verb string) Operation {
		return Operation{
			ID:     strings.ToLower(method) + strings.ToUpper(s.Name[:1]) + s.Name[1:] + "SiteSetting",
			Method: method, Path: "/settings/" + s.Name, Summary: verb + " the " + s.Summary + ".", Access: Admin,
		}
	}
	put := describe("PUT", "Set")
	put.Grant = &s.Grant
	put.Setting = &StoredSetting{Name: s.Name, Type: reflect.TypeFor[Stored](), IsSiteWide: true}
	put.Since, put.Resource = s.Since, SiteSettingResource(s.Name)
	return []Operation{
		Handle(describe("GET", "Get"), s.get),
		Handle(put, s.put),
		Handle(describe("DELETE", "Remove"), func(c *Call, _, _ *None) (None, error) {
			return None{}, c.Server.SiteConfig.Delete(c.Context(), s.Name)
		}),
	}
}

func (s SiteSetting[In, Stored, Out]) get(c *Call, _, _ *None) (reply siteSettingReply[Out], err error) {
	stored, err := siteconfig.Get[Stored](c.Context(), c.Server.SiteConfig, s.Name)
	if stored != nil {
		reply.Value = redactSetting(s.Show, *stored)
	}
	return reply, err
}

func (s SiteSetting[In, Stored, Out]) put(c *Call, _ *None, in *In) (reply siteSettingReply[Out], err error) {
	stored, err := siteconfig.Update(c.Context(), c.Server.SiteConfig, s.Name, func(old *Stored) (Stored, error) {
		return s.Save(c.Context(), *in, old)
	})
	if err == nil {
		reply.Value = redactSetting(s.Show, stored)
	}
	return reply, err
}

// AdminCall describes a route under /api/v1/shoal that only administrators may call, such as a
// feature's status. In and Out are the JSON bodies.
type AdminCall[In, Out any] struct {
	ID      string // the OpenAPI operation ID
	Method  string
	Path    string // after /api/v1/shoal
	Summary string
	Run     func(r *http.Request, in In) (Out, error)
}

// Operations implements Routes.
func (s AdminCall[In, Out]) Operations() []Operation {
	op := Operation{ID: s.ID, Method: s.Method, Path: s.Path, Summary: s.Summary, Access: Admin}
	return []Operation{Handle(op, func(c *Call, _ *None, in *In) (Out, error) { return s.Run(c.Request, *in) })}
}
