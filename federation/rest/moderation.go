package rest

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"shoal/federation/follows"
	"shoal/federation/moderation"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/sys/effect/loss"
)

// Moderator holds the dependencies of the moderation endpoints.
type Moderator struct {
	// Moderation stores reports, blocks, registration requests and the audit log.
	Moderation *moderation.Moderation
	// Flags looks up the content that a report refers to. "Flag" is ActivityPub's term for a
	// report.
	Flags *moderation.Flags
	// Office applies decisions that affect remote instances. It is nil if federation is disabled.
	Office ModerationService
	// Comments removes the comments of purged accounts. It may be nil.
	Comments moderation.Comments
}

// ModerationService carries out the decisions that affect remote instances. moderation.Service
// implements it.
type ModerationService interface {
	Block(context.Context, moderation.Block) (moderation.Block, error)
	Unblock(context.Context, moderation.Block) error
	// Remove deletes a remote account's videos and returns their number.
	Remove(ctx context.Context, account string) (int, error)
	// Admit approves or rejects an instance.
	Admit(ctx context.Context, host string, s moderation.State) error
	// Pass forwards a report to the instance from which the content came.
	Pass(ctx context.Context, report int64, by string) error
}

func (a *API) moderationOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "passAbuse",
			Method:  "POST",
			Path:    "/abuses/{id}/pass",
			Subject: reportSubject,
			Access:  api.Moderator,
			Summary: "Forward a report to the content's origin instance. The original reporter is not disclosed.",
		}, a.postForward),
		handle(api.Operation{
			ID:      "purgeAccount",
			Method:  "POST",
			Path:    "/purge/{id}",
			Subject: blockedSubject,
			Access:  api.Moderator,
			Summary: "Remove all of an account's content from this instance, and optionally block the account.",
		}, a.postPurge),
		handle(api.Operation{
			ID:      "blockAndReport",
			Method:  "POST",
			Path:    "/users/{id}/block",
			Subject: api.UserSubject,
			Access:  api.Admin,
			Summary: "Block a user, and list the grants that have ended and those that the user may still know.",
		}, a.blockAndReport),
		handle(api.Operation{
			ID:      "getModerationRules",
			Method:  "GET",
			Path:    "/moderation/rules",
			Access:  api.Moderator,
			Summary: "Get the registration and instance approval policies.",
		}, a.getRules),
		handle(api.Operation{
			ID:       "setModerationRules",
			Method:   "PUT",
			Path:     "/moderation/rules",
			Access:   api.Admin,
			Resource: api.Table("moderation_rules", "body"),
			Summary:  "Set the registration and instance approval policies.",
		}, a.putRules),
		handle(api.Operation{
			ID:      "listWaitingHosts",
			Method:  "GET",
			Path:    "/moderation/hosts",
			Access:  api.Moderator,
			Summary: "List the instances awaiting approval.",
		}, a.getWaitingHosts),
		handle(api.Operation{
			ID:      "acceptHost",
			Method:  "POST",
			Path:    "/moderation/hosts/{id}/accept",
			Subject: hostSubject,
			Access:  api.Moderator,
			Summary: "Approve an instance and show its videos.",
		}, decideHost(moderation.Accepted)),
		handle(api.Operation{
			ID:      "rejectHost",
			Method:  "POST",
			Path:    "/moderation/hosts/{id}/reject",
			Subject: hostSubject,
			Access:  api.Moderator,
			Summary: "Reject an instance and keep its videos hidden.",
		}, decideHost(moderation.Rejected)),
		handle(api.Operation{
			ID:      "listDeeds",
			Method:  "GET",
			Path:    "/moderation/log",
			Access:  api.Moderator,
			Summary: "List the entries of the read-only audit log.",
		}, a.getAuditLog),
	}
}

// loadReport loads the report that the path names. Only moderators and its reporter may access it.
func loadReport(base *api.Call, ref string) error {
	id, err := strconv.ParseInt(ref, 10, 64)
	if err != nil {
		return moderation.ErrNotFound
	}
	c := callOf(base)
	if c.report, err = c.api.Moderator.Moderation.ReportByID(c.Context(), id); err != nil {
		return err
	}
	if !auth.CanModerate(c.Caller()) && c.report.Reporter != c.Caller().Name {
		return api.Errorf(http.StatusForbidden, "You don't have permission to manage another user's content.")
	}
	return nil
}

// loadRegistration loads the registration request that the path names.
func loadRegistration(base *api.Call, ref string) error {
	id, err := strconv.ParseInt(ref, 10, 64)
	if err != nil {
		return moderation.ErrNotFound
	}
	c := callOf(base)
	c.registration, err = c.api.Moderator.Moderation.RequestByID(c.Context(), id)
	return err
}

func (a *API) postForward(c *call, _ *None, _ *None) (None, error) {
	if a.Moderator.Office == nil {
		return None{}, api.ErrNotFederated
	}
	// Forward the report.
	return None{}, a.Moderator.Office.Pass(c.Context(), c.report.ID, c.User.Account.Name)
}

// postPurge removes all videos and comments of a local or remote account, and optionally blocks the
// account. A remote account that is not in the catalog can still have comments.
func (a *API) postPurge(c *call, _ *None, b *shape.Purge) (removed shape.Purged, err error) {
	name := c.LocalName(strings.TrimPrefix(c.Request.PathValue("id"), "@"))
	c.Audit("account "+name, b.Reason)
	ctx, cancel := c.detachedContext()
	defer cancel()
	account, err := a.catalog.Account(ctx, name)
	isRemote := strings.Contains(name, "@")
	isUnknownRemote := isRemote && errors.Is(err, catalog.ErrNotFound)
	if err != nil && !isUnknownRemote {
		return removed, err
	}
	inCatalog := err == nil
	// If a block is requested, both functions apply it first, so that no new content arrives during
	// the purge.
	if isRemote {
		removed.Videos, err = a.purgeRemoteAccount(c, ctx, name, b)
	} else {
		removed.Videos, err = a.purgeLocalUser(c, ctx, &account, b)
	}
	if err == nil && a.Moderator.Comments != nil {
		removed.Comments, err = a.Moderator.Comments.RemoveComments(ctx, name)
	}
	// An unknown account is an error only if there was nothing to block or remove.
	if err == nil && !inCatalog && !b.Block && removed.Comments == 0 {
		err = moderation.ErrNotFound
	}
	return removed, err
}

// purgeRemoteAccount deletes a remote account's videos, after blocking the account if requested.
func (a *API) purgeRemoteAccount(c *call, ctx context.Context, name string, b *shape.Purge) (deletedCount int, err error) {
	if a.Moderator.Office == nil {
		return 0, api.ErrNotFederated
	}
	if b.Block {
		if _, err := a.Moderator.Office.Block(ctx, moderation.Block{Account: name, Reason: b.Reason, Setter: c.User.Name}); err != nil {
			return 0, err
		}
	}
	return a.Moderator.Office.Remove(ctx, name)
}

// purgeLocalUser deletes a local user's videos, after blocking the user if requested.
func (a *API) purgeLocalUser(c *call, ctx context.Context, account *catalog.Account, b *shape.Purge) (deletedCount int, err error) {
	if c.TargetUser, err = a.catalog.User(ctx, account.UserID); err != nil {
		return 0, err
	}
	if !auth.CanManage(*c.User, c.TargetUser) || c.TargetUser.ID == c.User.ID {
		return 0, api.CodeErrorf(http.StatusForbidden, codePurgeForbidden,
			"You cannot purge your own account, and only administrators can purge moderators or other administrators.")
	}
	f := catalog.VideoFilter{
		Viewer:  catalog.Viewer{UserID: account.UserID, LoggedIn: true},
		OwnedBy: account.UserID,
		States:  allStates(),
		Count:   100,
	}
	// Like a DELETE, a purge needs a confirmation only from a client that asks for the list.
	if c.Request.Header.Get(api.HeaderConfirm) != "" {
		if err := a.confirmPurge(ctx, f); err != nil {
			return 0, err
		}
	}
	if b.Block {
		if _, err := a.blockUser(c, nil, &shape.Block{Reason: b.Reason}); err != nil {
			return 0, err
		}
	}
	ctx = loss.Without(ctx) // the request names all of them
	for {
		// Deleted videos leave the list, so each query returns the next ones at the same offset.
		page, _, err := a.catalog.Videos(ctx, f)
		if err != nil {
			return deletedCount, err
		}
		if len(page) == 0 {
			return deletedCount, nil
		}
		for i := range page {
			if page[i].Live != nil && page[i].Live.Declared {
				f.Start++ // skip a stream defined in the configuration file
				continue
			}
			if err := a.endAndDelete(ctx, &page[i]); err != nil {
				return deletedCount, err
			}
			deletedCount++
		}
	}
}

// confirmPurge fails unless the request has confirmed the loss of the videos that match a filter.
func (a *API) confirmPurge(ctx context.Context, f catalog.VideoFilter) error {
	var items []loss.Item
	for ; ; f.Start += f.Count {
		page, _, err := a.catalog.Videos(ctx, f)
		if err != nil {
			return err
		}
		if len(page) == 0 {
			return loss.Confirm(ctx, items, nil)
		}
		for _, v := range page {
			switch {
			case !v.IsLive:
				items = append(items, loss.Item{Kind: loss.Video, ID: v.UUID, Name: v.Name})
			case v.Live == nil || !v.Live.Declared:
				items = append(items, loss.Item{Kind: loss.Stream, ID: v.UUID, Name: v.Name})
			}
		}
	}
}

func (a *API) getRules(c *call, _ *None, _ *None) (shape.ModerationRules, error) {
	r, err := a.Moderator.Moderation.Rules(c.Context())
	return shape.ModerationRules{Registration: string(r.Registration), MostUsers: r.MostUsers, NewHosts: r.NewHosts}, err
}

func (a *API) putRules(c *call, _ *None, b *shape.ModerationRules) (None, error) {
	m := a.Moderator.Moderation
	previous, err := m.Rules(c.Context())
	if err != nil {
		return None{}, err
	}
	// NewHosts is true if new instances need a moderator's approval.
	startsReviewingHosts := b.NewHosts && !previous.NewHosts
	if startsReviewingHosts {
		if err := c.acceptFollowedHosts(); err != nil {
			return None{}, err
		}
	}
	c.Audit("", "registration "+b.Registration+", new instances wait: "+strconv.FormatBool(b.NewHosts))
	return None{}, m.SetRules(c.Context(), moderation.Rules{
		Registration: moderation.Registration(b.Registration),
		MostUsers:    b.MostUsers,
		NewHosts:     b.NewHosts,
	})
}

// acceptFollowedHosts accepts the instances that are already followed, so that turning on the
// review of new instances does not hide their videos. Rejected instances stay rejected.
func (c *call) acceptFollowedHosts() error {
	if c.api.Follows == nil {
		return nil
	}
	rejected, err := c.api.Moderator.Moderation.Hosts(c.Context(), moderation.Rejected)
	if err != nil {
		return err
	}
	for f := (follows.Filter{Count: 100}); ; f.Start += f.Count {
		all, _, err := c.api.Follows.Following(c.Context(), f)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			return nil
		}
		for i := range all {
			if slices.ContainsFunc(rejected, func(h moderation.Host) bool { return h.Host == all[i].Remote.Host }) {
				continue
			}
			if err := c.api.Moderator.Moderation.Admit(c.Context(), all[i].Remote.Host, moderation.Accepted); err != nil {
				return err
			}
		}
	}
}

func (a *API) getWaitingHosts(c *call, _ *None, _ *None) (shape.Page[shape.WaitingHost], error) {
	all, err := a.Moderator.Moderation.Hosts(c.Context(), moderation.Pending)
	// This list is not paginated. Any Count above 0 makes pageReply return all of its items.
	return pageReply(&page{Count: 1}, withTotal, len(all), all, func(h *moderation.Host) shape.WaitingHost {
		return shape.WaitingHost{Host: h.Host, State: shape.Named(shape.Moderated, int64(h.State)), CreatedAt: h.Created}
	}), err
}

// decideHost returns the handler that accepts or rejects an instance that is awaiting review.
func decideHost(s moderation.State) func(*call, *None, *None) (None, error) {
	return func(c *call, _, _ *None) (None, error) {
		m := c.api.Moderator
		if m.Office == nil {
			return None{}, api.ErrNotFederated
		}
		host := strings.ToLower(c.Request.PathValue("id"))
		const anyState = 0
		all, err := m.Moderation.Hosts(c.Context(), anyState)
		if err != nil {
			return None{}, err
		}
		if !slices.ContainsFunc(all, func(h moderation.Host) bool { return h.Host == host }) {
			return None{}, moderation.ErrNotFound
		}
		return None{}, m.Office.Admit(c.Context(), host, s)
	}
}
