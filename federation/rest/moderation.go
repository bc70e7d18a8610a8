package rest

import (
	"cmp"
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
	"shoal/internal/catalog/offline"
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
			ID:      "setModerationRules",
			Method:  "PUT",
			Path:    "/moderation/rules",
			Access:  api.Admin,
			Summary: "Set the registration and instance approval policies.",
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

// audit writes the audit log entry for a moderator's or admin's action. It runs after the handler
// has succeeded. It writes nothing for an anonymous caller, for changes to the user's own content,
// or if there is no moderation store. A read request is logged only if its handler has set an audit
// target.
func (c *call) audit() error {
	isRead := c.Request.Method == http.MethodGet || c.Request.Method == http.MethodHead
	if isRead && c.AuditTarget == "" || c.User == nil || c.api.Moderator.Moderation == nil {
		return nil
	}
	switch c.Op.Access {
	case api.Moderator, api.Admin: // always logged
	case api.Owner:
		// A channel's crew are the users who run its streams. Their actions are not logged, except
		// for deleting a video.
		if c.User.Crew.Contains(c.Video.Channel.ID) && c.Op.ID != "deleteVideo" {
			return nil // running a stream is not moderation, and must work without quorum
		}
		ownsVideo := auth.Owns(*c.User, &c.Video)
		ownsChannel := c.Channel.ID != 0 && c.Channel.Account.UserID == c.User.ID
		ownsPlaylist := c.playlist.Account == c.User.Account.ID
		if ownsVideo || ownsChannel || ownsPlaylist {
			return nil
		}
	default: // open to any user, and logged only if the handler has set a target
		if c.AuditTarget == "" {
			return nil
		}
	}
	about, text := c.describeSubject()
	// Deed is the action, and About is its target. Note appends the entry to the log.
	entry := moderation.AuditEntry{Who: c.User.Name, Deed: c.Op.ID, About: cmp.Or(c.AuditTarget, about), Text: cmp.Or(c.AuditText, text)}
	if c.Op.Subject == api.VideoSubject || c.Op.Subject == api.LiveSubject {
		entry.Account = c.Video.Channel.Account.Name
	}
	// The action has happened, so log it even if the client has disconnected.
	err := c.api.Moderator.Moderation.Note(offline.Essential(context.WithoutCancel(c.Context())), entry)
	// A node that is cut off from its cluster queues its changes. When that queue is full, it still
	// accepts an action that removes content or access, but it refuses the action's log entry. The
	// action itself has succeeded, so only warn about the lost entry.
	if errors.Is(err, offline.ErrFull) {
		c.api.log.Warn("no room for an audit log entry", "user", entry.Who, "action", entry.Deed, "target", entry.About)
		return nil
	}
	if err != nil {
		return &api.Error{
			Status: http.StatusServiceUnavailable, Code: codeModerationLogFailed, Cause: err,
			Detail: "The action succeeded but could not be recorded in the audit log.",
		}
	}
	return nil
}

// describeSubject returns the audit log's target for the resource in the path, such as "video
// UUID". It also returns the resource's title, if there is one.
func (c *call) describeSubject() (about, text string) {
	switch c.Op.Subject {
	case nil:
		return "", ""
	case api.VideoSubject, api.LiveSubject:
		return "video " + c.Video.UUID, c.Video.Name
	case api.ChannelSubject:
		return "channel " + c.Channel.Name, ""
	case playlistSubject:
		return "playlist " + c.playlist.UUID, c.playlist.Name
	case api.AccountSubject:
		return "account " + c.Account.Name, ""
	case api.UserSubject:
		return "account " + c.TargetUser.Name, ""
	case reportSubject:
		return "report " + strconv.FormatInt(c.report.ID, 10), c.report.About.Title
	case registrationSubject:
		return "registration " + c.registration.Name, ""
	}
	return c.Request.PathValue("id"), ""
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
	// Block first, so that no new content arrives during the purge.
	switch {
	case !isRemote:
		removed.Videos, err = a.purgeLocalUser(c, ctx, &account, b)
	case a.Moderator.Office == nil:
		return removed, api.ErrNotFederated
	default:
		if b.Block {
			if _, err := a.Moderator.Office.Block(ctx, moderation.Block{Account: name, Reason: b.Reason, Setter: c.User.Name}); err != nil {
				return removed, err
			}
		}
		removed.Videos, err = a.Moderator.Office.Remove(ctx, name)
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

// purgeLocalUser deletes a local user's videos, after blocking the user if requested.
func (a *API) purgeLocalUser(c *call, ctx context.Context, account *catalog.Account, b *shape.Purge) (deletedCount int, err error) {
	if c.TargetUser, err = a.catalog.User(ctx, account.UserID); err != nil {
		return 0, err
	}
	if !auth.CanManage(*c.User, c.TargetUser) || c.TargetUser.ID == c.User.ID {
		return 0, api.CodeErrorf(http.StatusForbidden, codePurgeForbidden,
			"You cannot purge your own account, and only administrators can purge moderators or other administrators.")
	}
	if b.Block {
		if _, err := a.blockUser(c, nil, &shape.Block{Reason: b.Reason}); err != nil {
			return 0, err
		}
	}
	f := catalog.VideoFilter{
		Viewer:  catalog.Viewer{UserID: account.UserID, LoggedIn: true},
		OwnedBy: account.UserID,
		States:  allStates(),
		Count:   100,
	}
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
		all, err := m.Moderation.Hosts(c.Context(), 0) // 0 selects all states
		if err != nil {
			return None{}, err
		}
		if !slices.ContainsFunc(all, func(h moderation.Host) bool { return h.Host == host }) {
			return None{}, moderation.ErrNotFound
		}
		return None{}, m.Office.Admit(c.Context(), host, s)
	}
}

// auditLogQuery is the query for listing the audit log.
type auditLogQuery struct {
	page
	Who    string `json:"who" rule:"line,max=50" doc:"Username of the moderator or administrator."`
	About  string `json:"about" rule:"line,max=250" doc:"The target as it appears in the log, such as 'report 7'."`
	Search string `json:"search" rule:"line,max=255"`
}

func (a *API) getAuditLog(c *call, q *auditLogQuery, _ *None) (shape.Page[shape.Deed], error) {
	f := moderation.AuditFilter{Who: q.Who, About: q.About, Search: q.Search}
	f.Start, f.Count = q.bounds()
	all, total, err := a.Moderator.Moderation.AuditLog(c.Context(), f)
	return pageReply(&q.page, withTotal, total, all, func(entry *moderation.AuditEntry) shape.Deed {
		return shape.Deed{ID: entry.ID, At: entry.At, Who: entry.Who, Deed: entry.Deed, About: entry.About, Text: logEntryText(entry)}
	}), err
}

// logPhrases maps the phrases that the audit log stores for policy changes to their display text.
// The stored phrases must stay the same, because existing log entries contain them.
var logPhrases = strings.NewReplacer(
	"its videos are carried here no more", "mirroring disabled",
	"its videos are carried here", "mirroring enabled",
	"copies are taken from", "accept mirrors from:",
	"new instances wait", "new instances require approval",
)

// logEntryText returns the display text of a moderation log entry. Text written by users is
// returned unchanged.
func logEntryText(entry *moderation.AuditEntry) string {
	switch entry.Deed {
	case "updateRedundancy", "setMirrorRules", "setModerationRules":
		return logPhrases.Replace(entry.Text)
	}
	return entry.Text
}
