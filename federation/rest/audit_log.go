package rest

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"shoal/federation/moderation"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/offline"
)

// audit writes the audit log entry for a moderator's or admin's action. It runs after the handler
// has succeeded. It writes nothing for an anonymous caller, for changes to the user's own content,
// or if there is no moderation store. A read request is logged only if its handler has set an audit
// target.
func (c *call) audit() error {
	if c.api.Moderator.Moderation == nil || !c.needsAuditEntry() {
		return nil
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

// needsAuditEntry reports whether the request counts as an act of moderation or administration.
func (c *call) needsAuditEntry() bool {
	if c.User == nil {
		return false
	}
	hasTarget := c.AuditTarget != ""
	isRead := c.Request.Method == http.MethodGet || c.Request.Method == http.MethodHead
	if isRead && !hasTarget {
		return false
	}
	switch c.Op.Access {
	case api.Moderator, api.Admin:
		return true
	case api.Owner:
		return !c.actsAsCrew() && !c.ownsSubject()
	default: // any user may call the route, so its handler marks moderation by setting a target
		return hasTarget
	}
}

// actsAsCrew reports whether the user is one of the channel's crew, who run its streams. That is not
// moderation, and must work without quorum. Deleting a video is not part of running a stream.
func (c *call) actsAsCrew() bool {
	return c.User.Crew.Contains(c.Video.Channel.ID) && c.Op.ID != "deleteVideo"
}

// ownsSubject reports whether the user owns the video, channel or playlist in the path.
func (c *call) ownsSubject() bool {
	ownsVideo := auth.Owns(*c.User, &c.Video)
	ownsChannel := c.Channel.ID != 0 && c.Channel.Account.UserID == c.User.ID
	ownsPlaylist := c.playlist.Account == c.User.Account.ID
	return ownsVideo || ownsChannel || ownsPlaylist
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
