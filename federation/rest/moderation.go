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
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
)

// Moderator holds the dependencies of the moderation endpoints.
type Moderator struct {
	Moderation *moderation.Moderation
	Flags      *moderation.Flags
	// Office is nil if federation is disabled.
	Office Office
	// Comments may be nil.
	Comments moderation.Comments
}

// Office carries out the moderation decisions that affect remote instances. moderation.Office
// implements it.
type Office interface {
	Block(context.Context, moderation.Block) (moderation.Block, error)
	Unblock(context.Context, moderation.Block) error
	Remove(ctx context.Context, account string) (int, error)
	Admit(ctx context.Context, host string, s moderation.State) error
	Pass(ctx context.Context, report int64, by string) error
}

func (a *API) moderationCalls() []operation {
	return []operation{
		answered(operation{id: "passAbuse", method: "POST", path: "/abuses/{id}/pass", of: ofReport, access: moderator, summary: "Forward a report to the content's origin instance. The original reporter is not disclosed."}, a.postPass),
		answered(operation{id: "purgeAccount", method: "POST", path: "/purge/{id}", of: ofBlocked, access: moderator, summary: "Remove all of an account's content from this instance, and optionally block the account."}, a.postPurge),
		answered(operation{id: "getModerationRules", method: "GET", path: "/moderation/rules", access: moderator, summary: "Get the registration and instance approval policies."}, a.getRules),
		answered(operation{id: "setModerationRules", method: "PUT", path: "/moderation/rules", access: admin, summary: "Set the registration and instance approval policies."}, a.putRules),
		answered(operation{id: "listWaitingHosts", method: "GET", path: "/moderation/hosts", access: moderator, summary: "List the instances awaiting approval."}, a.getWaiting),
		answered(operation{id: "acceptHost", method: "POST", path: "/moderation/hosts/{id}/accept", of: ofHost, access: moderator, summary: "Approve an instance and show its videos."}, a.acceptHost),
		answered(operation{id: "rejectHost", method: "POST", path: "/moderation/hosts/{id}/reject", of: ofHost, access: moderator, summary: "Reject an instance and keep its videos hidden."}, a.rejectHost),
		answered(operation{id: "listDeeds", method: "GET", path: "/moderation/log", access: moderator, summary: "List the entries of the read-only audit log."}, a.getDeeds),
	}
}

// tells sets the target and text of the request's audit log entry. Use it if the path does not name
// the target, or to log an operation that is open to all users.
func (c *call) tells(about, text string) { c.deed.About, c.deed.Text = about, text }

// note writes the audit log entry for a moderator's or admin's action. Changes to their own content
// are not logged.
func (c *call) note() error {
	if c.r.Method == http.MethodGet || c.r.Method == http.MethodHead || c.user == nil || c.api.Moderator.Moderation == nil {
		return nil
	}
	switch c.op.access {
	case moderator, admin:
	case owner:
		if auth.Owns(*c.user, &c.video) || c.channel.ID != 0 && c.channel.Account.UserID == c.user.ID || c.playlist.Account == c.user.Account.ID {
			return nil
		}
	default:
		if c.deed.About == "" {
			return nil
		}
	}
	about, text := c.subjectNamed()
	d := moderation.Deed{Who: c.user.Name, Deed: c.op.id, About: cmp.Or(c.deed.About, about), Text: cmp.Or(c.deed.Text, text)}
	if c.op.of == ofVideo || c.op.of == ofLive {
		d.Account = c.video.Channel.Account.Name
	}
	// The action has happened, so log it even if the client has disconnected.
	if err := c.api.Moderator.Moderation.Note(context.WithoutCancel(c.ctx()), d); err != nil {
		return &fault{
			status: http.StatusServiceUnavailable, code: codeModerationLogFailed, cause: err,
			detail: "The action succeeded but could not be recorded in the audit log.",
		}
	}
	return nil
}

// subjectNamed describes the resource in the path for the audit log.
func (c *call) subjectNamed() (about, text string) {
	switch c.op.of {
	case nothing:
		return "", ""
	case ofVideo, ofLive:
		return "video " + c.video.UUID, c.video.Name
	case ofChannel:
		return "channel " + c.channel.Name, ""
	case ofPlaylist:
		return "playlist " + c.playlist.UUID, c.playlist.Name
	case ofAccount:
		return "account " + c.account.Name, ""
	case ofUser:
		return "account " + c.subject.Name, ""
	case ofReport:
		return "report " + strconv.FormatInt(c.report.ID, 10), c.report.About.Title
	case ofRequest:
		return "registration " + c.request.Name, ""
	}
	return c.r.PathValue("id"), ""
}

// moderated loads the report or registration request that the path names. Reporters may access
// their own reports.
func (c *call) moderated() error {
	id, err := strconv.ParseInt(c.r.PathValue("id"), 10, 64)
	if err != nil {
		return moderation.ErrNotFound
	}
	m := c.api.Moderator.Moderation
	if c.op.of == ofRequest {
		c.request, err = m.RequestByID(c.ctx(), id)
		return err
	}
	if c.report, err = m.ReportByID(c.ctx(), id); err != nil {
		return err
	}
	if !auth.CanModerate(c.who()) && c.report.Reporter != c.who().Name {
		return refuse(http.StatusForbidden, "You don't have permission to manage another user's content.")
	}
	return nil
}

func (a *API) postPass(c *call, _ *none, _ *none) (none, error) {
	if a.Moderator.Office == nil {
		return none{}, errNotFederated
	}
	return none{}, a.Moderator.Office.Pass(c.ctx(), c.report.ID, c.user.Account.Name)
}

func (a *API) postPurge(c *call, _ *none, b *shape.Purge) (gone shape.Purged, err error) {
	name := c.named(strings.TrimPrefix(c.r.PathValue("id"), "@"))
	c.tells("account "+name, b.Reason)
	ctx, cancel := c.toTheEnd()
	defer cancel()
	account, err := a.catalog.Account(ctx, name)
	far := strings.Contains(name, "@")
	if err != nil && (!far || !errors.Is(err, catalog.ErrNotFound)) {
		return gone, err
	}
	known := err == nil
	// Block first, so that no new content arrives during the purge.
	switch {
	case !far:
		gone.Videos, err = a.purge(c, ctx, &account, b)
	case a.Moderator.Office == nil:
		return gone, errNotFederated
	default:
		if b.Block {
			if _, err := a.Moderator.Office.Block(ctx, moderation.Block{Account: name, Reason: b.Reason, Setter: c.user.Name}); err != nil {
				return gone, err
			}
		}
		gone.Videos, err = a.Moderator.Office.Remove(ctx, name)
	}
	if err == nil && a.Moderator.Comments != nil {
		gone.Comments, err = a.Moderator.Comments.RemoveComments(ctx, name)
	}
	if err == nil && !known && !b.Block && gone.Comments == 0 {
		err = moderation.ErrNotFound
	}
	return gone, err
}

// purge deletes a local user's videos, after blocking the user if requested.
func (a *API) purge(c *call, ctx context.Context, of *catalog.Account, b *shape.Purge) (n int, err error) {
	if c.subject, err = a.catalog.User(ctx, of.UserID); err != nil {
		return 0, err
	}
	if !auth.CanManage(*c.user, c.subject) || c.subject.ID == c.user.ID {
		return 0, refuseAs(http.StatusForbidden, codePurgeForbidden,
			"You cannot purge your own account, and only administrators can purge moderators or other administrators.")
	}
	if b.Block {
		if _, err := a.blockUser(c, nil, &shape.Block{Reason: b.Reason}); err != nil {
			return 0, err
		}
	}
	f := catalog.VideoFilter{Viewer: catalog.Viewer{UserID: of.UserID, LoggedIn: true}, OwnedBy: of.UserID, States: allStates(), Count: 100}
	for {
		some, _, err := a.catalog.Videos(ctx, f)
		if err != nil || len(some) == 0 {
			return n, err
		}
		for i := range some {
			if some[i].Live != nil && some[i].Live.Declared {
				f.Start++ // skip a stream defined in the configuration file
				continue
			}
			if err := a.destroy(ctx, &some[i]); err != nil {
				return n, err
			}
			n++
		}
	}
}

func (a *API) getRules(c *call, _ *none, _ *none) (shape.ModerationRules, error) {
	r, err := a.Moderator.Moderation.Rules(c.ctx())
	return shape.ModerationRules{Registration: string(r.Registration), MostUsers: r.MostUsers, NewHosts: r.NewHosts}, err
}

func (a *API) putRules(c *call, _ *none, b *shape.ModerationRules) (none, error) {
	m := a.Moderator.Moderation
	was, err := m.Rules(c.ctx())
	if err != nil {
		return none{}, err
	}
	if b.NewHosts && !was.NewHosts {
		if err := c.keepHosts(); err != nil {
			return none{}, err
		}
	}
	c.tells("", "registration "+b.Registration+", new instances wait: "+strconv.FormatBool(b.NewHosts))
	return none{}, m.SetRules(c.ctx(), moderation.Rules{Registration: moderation.Registration(b.Registration), MostUsers: b.MostUsers, NewHosts: b.NewHosts})
}

// keepHosts accepts the instances that are followed already: they are not new. Rejected ones stay rejected.
func (c *call) keepHosts() error {
	if c.api.Follows == nil {
		return nil
	}
	rejected, err := c.api.Moderator.Moderation.Hosts(c.ctx(), moderation.Rejected)
	if err != nil {
		return err
	}
	for f := (follows.Filter{Count: 100}); ; f.Start += f.Count {
		all, _, err := c.api.Follows.Following(c.ctx(), f)
		if err != nil || len(all) == 0 {
			return err
		}
		for i := range all {
			if slices.ContainsFunc(rejected, func(h moderation.Host) bool { return h.Host == all[i].Remote.Host }) {
				continue
			}
			if err := c.api.Moderator.Moderation.Admit(c.ctx(), all[i].Remote.Host, moderation.Accepted); err != nil {
				return err
			}
		}
	}
}

func (a *API) getWaiting(c *call, _ *none, _ *none) (shape.Page[shape.WaitingHost], error) {
	all, err := a.Moderator.Moderation.Hosts(c.ctx(), moderation.Pending)
	return paged(&page{Count: 1}, false, len(all), all, func(h *moderation.Host) shape.WaitingHost {
		return shape.WaitingHost{Host: h.Host, State: shape.Named(shape.Moderated, int64(h.State)), CreatedAt: h.Created}
	}), err
}

func (a *API) acceptHost(c *call, _ *none, _ *none) (none, error) {
	return c.judgeHost(moderation.Accepted)
}

func (a *API) rejectHost(c *call, _ *none, _ *none) (none, error) {
	return c.judgeHost(moderation.Rejected)
}

func (c *call) judgeHost(s moderation.State) (none, error) {
	if c.api.Moderator.Office == nil {
		return none{}, errNotFederated
	}
	host := strings.ToLower(c.r.PathValue("id"))
	all, err := c.api.Moderator.Moderation.Hosts(c.ctx(), 0)
	if err != nil {
		return none{}, err
	}
	for _, h := range all {
		if h.Host == host {
			return none{}, c.api.Moderator.Office.Admit(c.ctx(), host, s)
		}
	}
	return none{}, moderation.ErrNotFound
}

// deedsQuery is the query for listing the audit log.
type deedsQuery struct {
	page
	Who    string `json:"who" rule:"line,max=50" doc:"Username of the moderator or administrator."`
	About  string `json:"about" rule:"line,max=250" doc:"The target as it appears in the log, such as 'report 7'."`
	Search string `json:"search" rule:"line,max=255"`
}

func (a *API) getDeeds(c *call, q *deedsQuery, _ *none) (shape.Page[shape.Deed], error) {
	f := moderation.DeedFilter{Who: q.Who, About: q.About, Search: q.Search}
	f.Start, f.Count = q.cut()
	all, total, err := a.Moderator.Moderation.Deeds(c.ctx(), f)
	return paged(&q.page, false, total, all, func(d *moderation.Deed) shape.Deed {
		return shape.Deed{ID: d.ID, At: d.At, Who: d.Who, Deed: d.Deed, About: d.About, Text: logEntryText(d)}
	}), err
}

// logPhrases maps the phrases stored for policy changes to their display text.
var logPhrases = strings.NewReplacer(
	"its videos are carried here no more", "mirroring disabled",
	"its videos are carried here", "mirroring enabled",
	"copies are taken from", "accept mirrors from:",
	"new instances wait", "new instances require approval",
)

// logEntryText returns the display text of a moderation log entry. Text written by users is
// returned unchanged.
func logEntryText(d *moderation.Deed) string {
	switch d.Deed {
	case "updateRedundancy", "setMirrorRules", "setModerationRules":
		return logPhrases.Replace(d.Text)
	}
	return d.Text
}
