// Package access is the API with which administrators list, revoke and confirm grants.
package access

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/grants/accounts"
)

// revokeTimeout bounds a revocation, which continues if the client disconnects.
const revokeTimeout = time.Minute

// Routes implements api.Routes.
type Routes struct{ Registry *grants.Registry }

var grantSubject = &api.Subject{Description: "Grant ID."}

// Operations implements api.Routes.
func (r Routes) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "listGrants", Method: http.MethodGet, Path: "/access", Access: api.Admin,
			Summary: "List everything that gives access or sends data somewhere, without its secrets.",
		}, r.list),
		api.Handle(api.Operation{
			ID: "revokeGrant", Method: http.MethodDelete, Path: "/access/{id}", Subject: grantSubject, Access: api.Admin,
			Summary: "Revoke a grant. Keys and links are replaced, and users are blocked.",
		}, r.revoke),
		api.Handle(api.Operation{
			ID: "confirmGrants", Method: http.MethodPost, Path: "/access/confirm", Access: api.Admin,
			Summary: "Start the grants, and publish the videos, that have been waiting since a backup was restored.",
		}, r.confirm),
	}
}

type grantList struct {
	Kinds  []grantKind `json:"kinds"`
	Grants []Grant     `json:"grants"`
}

type grantKind struct {
	Name           string `json:"name"`
	OutlastsTheft  bool   `json:"outlastsTheft" doc:"Replacing the cluster's secrets leaves such grants to their owners."`
	ChecklistEntry string `json:"checklistEntry" doc:"The entry of a revocation's checklist that says such grants were kept; may be empty."`
}

func (r Routes) list(c *api.Call, _, _ *api.None) (reply grantList, err error) {
	for _, k := range r.Registry.Kinds {
		reply.Kinds = append(reply.Kinds, grantKind{
			Name:           k.Name,
			OutlastsTheft:  k.Theft.Others == grants.Undecided,
			ChecklistEntry: k.AdviceIfKept.Item,
		})
	}
	all, err := r.Registry.List(c.Context())
	if err != nil {
		return reply, err
	}
	reply.Grants, err = describe(c.Context(), r.Registry, all)
	if err != nil {
		return reply, err
	}
	videos, err := r.listVideos(c.Context())
	reply.Grants = append(reply.Grants, videos...)
	return reply, err
}

func (r Routes) revoke(c *api.Call, _, _ *api.None) (none api.None, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Context()), revokeTimeout)
	defer cancel()
	id := c.Request.PathValue("id")
	if video, ok := strings.CutPrefix(id, videoIDPrefix); ok {
		name, err := r.keepPrivate(ctx, video)
		if err == nil {
			c.Audit(videoKind, name)
		}
		return none, api.ConvertNotFound(err, "The video has been deleted.")
	}
	all, err := r.Registry.List(ctx)
	if err != nil {
		return none, err
	}
	if slices.ContainsFunc(all, func(g grants.Grant) bool { return g.ID == id && isAccountOf(g, c.User) }) {
		return none, api.CodeErrorf(http.StatusConflict, "revoke_self", "You cannot revoke your own account. Ask another administrator.")
	}
	g, err := r.Registry.Revoke(ctx, id)
	switch {
	case errors.Is(err, grants.ErrKept):
		return none, api.CodeErrorf(http.StatusConflict, "grant_kept", "This must be changed where it was set up: %v.", err)
	case err != nil:
		return none, api.ConvertNotFound(err, "The grant has already been revoked or replaced.")
	}
	c.Audit(g.Kind.Name, strings.TrimSpace(g.Title+" "+g.Label))
	// After a restore, some grants are on a review list, and do nothing until an administrator
	// confirms them. Confirm without IDs only removes the revoked grants from that list. If it
	// fails, this grant needs confirmation again when someone turns it back on.
	if err := r.Registry.Review.Confirm(ctx); err != nil {
		c.Server.Log.WarnContext(ctx, "failed to remove a revoked grant from the review", "error", err)
	}
	return none, nil
}

// isAccountOf reports whether a grant is a user's own account, role or password.
func isAccountOf(g grants.Grant, u *catalog.User) bool {
	return slices.Contains(accounts.Kinds, g.Kind) && g.Channel == 0 && g.Subject == u.Name
}

type confirmation struct {
	IDs []string `json:"ids" rule:"required,min=1,max=10000"`
}

func (r Routes) confirm(c *api.Call, _ *api.None, in *confirmation) (api.None, error) {
	// The videos come first, so that a confirmed schedule or restream finds them as they were.
	if err := r.Registry.Catalog.ConfirmVideos(c.Context(), videosAmong(in.IDs)); err != nil {
		return api.None{}, err
	}
	return api.None{}, r.Registry.Review.Confirm(c.Context(), in.IDs...)
}
