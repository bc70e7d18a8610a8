package rest

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"shoal/federation/moderation"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/comments"
)

// This file serves abuse reports. A report's About field describes the reported video, comment or
// account as it was at the time of the report. About.Ref identifies it: it is a video's UUID, a
// comment's number or an account's name. For a route with reportSubject, the report in the path is
// loaded into c.report, and the caller's access is checked, before the handler runs.

// abuseOperations lists the routes for abuse reports, which PeerTube's API calls "abuses".
func (a *API) abuseOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:       "listAbuses",
			Method:   "GET",
			Path:     "/abuses",
			Access:   api.Moderator,
			Resource: reportsResource,
			Summary:  "List abuse reports.",
		}, a.getAbuses),
		handle(api.Operation{
			ID:      "reportAbuse",
			Method:  "POST",
			Path:    "/abuses",
			Access:  api.User,
			Summary: "Report a video, a comment or an account to the moderators.",
		}, a.postAbuse),
		handle(api.Operation{
			ID:       "updateAbuse",
			Method:   "PUT",
			Path:     "/abuses/{id}",
			Subject:  reportSubject,
			Access:   api.Moderator,
			Resource: reportsResource,
			Summary:  "Update a report's state or moderation comment.",
		}, a.putAbuse),
		handle(api.Operation{
			ID:      "deleteAbuse",
			Method:  "DELETE",
			Path:    "/abuses/{id}",
			Subject: reportSubject,
			Access:  api.Moderator,
			Summary: "Delete a report.",
		}, a.deleteAbuse),
		handle(api.Operation{
			ID:      "listAbuseMessages",
			Method:  "GET",
			Path:    "/abuses/{id}/messages",
			Subject: reportSubject,
			Access:  api.User,
			Summary: "List the messages between the reporter and the moderators.",
		}, a.getMessages),
		handle(api.Operation{
			ID:      "addAbuseMessage",
			Method:  "POST",
			Path:    "/abuses/{id}/messages",
			Subject: reportSubject,
			Access:  api.User,
			Summary: "Add a message to a report.",
		}, a.postMessage),
		handle(api.Operation{
			ID:      "deleteAbuseMessage",
			Method:  "DELETE",
			Path:    "/abuses/{id}/messages/{message}",
			Subject: reportSubject,
			Access:  api.User,
			Summary: "Delete your own message. Moderators can delete any message.",
		}, a.deleteMessage),
		handle(api.Operation{
			ID:      "listMyAbuses",
			Method:  "GET",
			Path:    "/users/me/abuses",
			Access:  api.User,
			Summary: "List your reports.",
		}, a.getMyAbuses),
	}
}

// abusesQuery is PeerTube's query for listing reports.
type abusesQuery struct {
	page
	Sort             string `json:"sort" rule:"line,max=40" doc:"Ignored. Results are always sorted newest first."`
	ID               int64  `json:"id" rule:"min=0" default:"0"`
	Search           string `json:"search" rule:"line,max=255"`
	State            int64  `json:"state" rule:"min=0,max=3" default:"0" doc:"1 pending, 2 rejected, 3 accepted."`
	Filter           string `json:"filter" enum:",video,comment,account"`
	PredefinedReason string `json:"predefinedReason" rule:"line,max=40"`
}

// reportKindNames maps each kind of reported content to its name in PeerTube's API.
var reportKindNames = map[moderation.Kind]string{
	moderation.OfVideo:   "video",
	moderation.OfComment: "comment",
	moderation.OfAccount: "account",
}

func (q *abusesQuery) filter() moderation.ReportFilter {
	f := moderation.ReportFilter{ID: q.ID, State: moderation.State(q.State), Search: q.Search, Category: q.PredefinedReason}
	f.Start, f.Count = q.bounds()
	for k, name := range reportKindNames {
		if name == q.Filter {
			f.Kind = k
		}
	}
	return f
}

func (a *API) getAbuses(c *call, q *abusesQuery, _ *None) (shape.Page[shape.Abuse], error) {
	const asModerator = true
	return c.listAbuses(q, q.filter(), asModerator)
}

func (a *API) getMyAbuses(c *call, q *abusesQuery, _ *None) (shape.Page[shape.Abuse], error) {
	f := q.filter()
	f.Reporter = c.User.Name
	const asModerator = false
	return c.listAbuses(q, f, asModerator)
}

// listAbuses returns a page of reports. If asModerator is true, it includes the fields that only
// moderators see.
func (c *call) listAbuses(q *abusesQuery, f moderation.ReportFilter, asModerator bool) (shape.Page[shape.Abuse], error) {
	all, total, err := c.api.Moderator.Moderation.Reports(c.Context(), f)
	if err != nil {
		return shape.Page[shape.Abuse]{}, err
	}
	return tryPageReply(&q.page, total, all, func(r *moderation.Report) (shape.Abuse, error) { return c.abuseOf(r, asModerator) })
}

// abuseOf converts a report to its API form. It includes the reported video or comment if that
// content still exists. If asModerator is false, the fields for moderators are left out.
func (c *call) abuseOf(report *moderation.Report, asModerator bool) (reply shape.Abuse, err error) {
	reply = shape.Abuse{
		ID:                report.ID,
		Reason:            report.Text,
		PredefinedReasons: api.EmptyIfNil(report.Categories),
		State:             shape.Named(shape.Moderated, int64(report.State)),
		CreatedAt:         report.Created,
		UpdatedAt:         report.Updated,
		CountMessages:     report.Messages,
		Shoal: shape.AbuseExtra{
			Kind:    reportKindNames[report.About.Kind],
			Title:   report.About.Title,
			Account: report.About.Account,
			URL:     report.About.URL,
			Passed:  shape.Time(report.Passed), // when the report was forwarded to the content's instance
		},
	}
	if !asModerator && report.About.Kind != moderation.OfAccount {
		canList, isDeleted, err := c.reportedVideoAccess(report)
		if err != nil {
			return reply, err
		}
		// Reveal nothing about a video that the caller may not list. The reporter may have guessed
		// its ID, or the video may have been hidden since the report.
		if !canList {
			reply.Shoal = shape.AbuseExtra{Kind: reply.Shoal.Kind}
			if report.About.Kind == moderation.OfVideo {
				reply.Video = &shape.AbuseVideo{Deleted: isDeleted}
			} else {
				reply.Comment = &shape.AbuseComment{Deleted: isDeleted}
			}
			return reply, nil
		}
	}
	if reply.FlaggedAccount, err = c.accountOrStub(report.About.Account); err != nil {
		return reply, err
	}
	counts, err := c.api.Moderator.Moderation.Counts(c.Context(), report)
	if err != nil {
		return reply, err
	}
	if asModerator {
		reply.ModerationComment = &report.Note
		reply.CountReportsForReporter = &counts.Reporter
		reply.CountReportsForReportee = &counts.Account
		if reply.ReporterAccount, err = c.accountOrStub(report.Reporter); err != nil {
			return reply, err
		}
	}
	switch report.About.Kind {
	case moderation.OfVideo:
		reply.Video, err = c.abuseVideo(report, counts)
	case moderation.OfComment:
		reply.Comment = c.abuseComment(report, reply.FlaggedAccount)
	}
	return reply, err
}

// reportedVideoAccess reports whether the caller may list the reported video, or the video of the
// reported comment. Nobody may list a deleted video.
func (c *call) reportedVideoAccess(report *moderation.Report) (canList, isDeleted bool, err error) {
	uuid := report.About.Ref
	if report.About.Kind == moderation.OfComment {
		uuid = report.About.Video
	}
	v, err := c.api.catalog.Video(c.Context(), uuid)
	if errors.Is(err, catalog.ErrNotFound) {
		return false, true, nil
	}
	if err != nil {
		return false, false, err
	}
	return c.CanList(&v), false, nil
}

// abuseComment describes a reported comment.
func (c *call) abuseComment(report *moderation.Report, author *shape.Account) *shape.AbuseComment {
	id, _ := strconv.ParseInt(report.About.Ref, 10, 64) // Ref was formatted from a number
	comment := &shape.AbuseComment{ID: id, Text: report.About.Title, Account: author}
	comment.Video.UUID = report.About.Video
	if flags := c.api.Moderator.Flags; flags != nil {
		// Look the comment up only to learn whether it still exists. The empty ActivityPub ID selects
		// a lookup by number.
		_, err := flags.Comment(c.Context(), id, "")
		comment.Deleted = errors.Is(err, catalog.ErrNotFound)
	}
	return comment
}

// abuseVideo describes a reported video. A negative start or end time means that the reporter gave
// no time. The counts are the number of reports about the same video (Same), and this report's
// position among them (Nth).
func (c *call) abuseVideo(report *moderation.Report, counts moderation.Counts) (*shape.AbuseVideo, error) {
	seconds := func(n int64) *int64 {
		if n < 0 {
			return nil
		}
		return &n
	}
	s := &shape.AbuseVideo{
		UUID:         report.About.Ref,
		Name:         report.About.Title,
		StartAt:      seconds(report.Start),
		EndAt:        seconds(report.Until),
		CountReports: counts.Same,
		NthReport:    counts.Nth,
	}
	v, err := c.api.catalog.Video(c.Context(), report.About.Ref)
	if errors.Is(err, catalog.ErrNotFound) {
		s.Deleted = true
		return s, nil
	}
	if err != nil {
		return s, err
	}
	channel := c.channelOf(&v.Channel)
	s.ID, s.Name, s.NSFW, s.ThumbnailPath, s.Channel = v.ID, v.Name, v.NSFW, c.thumbnailPath(&v, thumbnailSize), &channel
	return s, nil
}

// accountOrStub returns the named account, or a stub with only the name if the catalog does not
// have the account.
func (c *call) accountOrStub(name string) (*shape.Account, error) {
	a, err := c.api.catalog.Account(c.Context(), name)
	if errors.Is(err, catalog.ErrNotFound) {
		a, err = catalog.Account{Name: name, DisplayName: name}, nil
		if _, host, remote := strings.Cut(name, "@"); remote {
			a.URL = "https://" + host
		}
	}
	s := c.accountOf(&a)
	return &s, err
}

func (a *API) postAbuse(c *call, _ *None, b *shape.NewAbuse) (reply shape.CreatedAbuse, err error) {
	// Start and Until mark the reported section of a video, in seconds.
	const noTime = -1
	report := moderation.Report{Reporter: c.User.Name, Text: b.Reason, Categories: b.PredefinedReasons, Start: noTime, Until: noTime}
	switch {
	case b.Video != nil && b.Comment == nil && b.Account == nil:
		ref := strconv.FormatInt(b.Video.ID, 10)
		v, err := a.catalog.Video(c.Context(), ref)
		if err != nil {
			return reply, api.ConvertNotFound(err, "Video not found")
		}
		if access := auth.CanWatch(*c.User, &v); access == auth.Denied {
			return reply, api.Errorf(http.StatusNotFound, "Video not found")
		}
		report.About = moderation.Video(&v)
		report.Start, report.Until = valueOr(b.Video.StartAt, noTime), valueOr(b.Video.EndAt, noTime)
	case b.Comment != nil && b.Video == nil && b.Account == nil:
		if err := c.checkCanReportComment(b.Comment.ID); err != nil {
			return reply, err
		}
		// The last argument is an ActivityPub ID. Leaving it empty selects a lookup by number.
		if report.About, err = a.Moderator.Flags.Comment(c.Context(), b.Comment.ID, ""); err != nil {
			return reply, api.ConvertNotFound(err, "Comment not found")
		}
	case b.Account != nil && b.Video == nil && b.Comment == nil:
		account, err := a.catalog.AccountByID(c.Context(), b.Account.ID)
		if err != nil {
			return reply, api.ConvertNotFound(err, "Account not found")
		}
		report.About = moderation.Subject{
			Kind:    moderation.OfAccount,
			Ref:     account.Name,
			Title:   account.DisplayName,
			Account: account.Name,
			URL:     account.URL,
		}
	default:
		return reply, api.Invalid("video", "is required unless comment or account is set; specify exactly one of the three")
	}
	// Reports count toward the same rate limit as comments.
	if err := a.commentLimiter.allow(c.User.ID, c.Now); err != nil {
		return reply, err
	}
	report, err = a.Moderator.Moderation.Report(c.Context(), report)
	reply.Abuse.ID = report.ID
	return reply, err
}

// checkCanReportComment rejects a comment that the caller cannot see, because comment IDs can be
// guessed and the report would reveal the comment's text. That is the case if the caller may not
// watch the video, if the video's comments are off, or if the comment awaits approval.
func (c *call) checkCanReportComment(id int64) error {
	comment, err := c.api.Remarks.Comment(c.Context(), id)
	if err != nil {
		return err
	}
	v, err := c.api.catalog.Video(c.Context(), comment.Video)
	if err != nil {
		return api.ConvertNotFound(err, "Comment not found")
	}
	if auth.CanWatch(*c.User, &v) == auth.Denied || v.Comments == commentsOff || c.isHidden(&comment, &v) {
		return comments.ErrNotFound
	}
	return nil
}

func (a *API) putAbuse(c *call, _ *None, b *shape.AbuseChange) (None, error) {
	if b.State != nil {
		// Set the audit log entry's text. The empty target defaults to the report in the path.
		c.Audit("", strings.ToLower(shape.Moderated[*b.State])+": "+c.report.About.Title)
	}
	// Judge updates the report's state and the moderators' note.
	_, err := a.Moderator.Moderation.Judge(c.Context(), c.report.ID, optionalEnum[moderation.State](b.State), b.ModerationComment)
	return None{}, err
}

func (a *API) deleteAbuse(c *call, _ *None, _ *None) (None, error) {
	return None{}, a.Moderator.Moderation.DropReport(c.Context(), c.report.ID)
}

func (a *API) getMessages(c *call, _ *None, _ *None) (shape.Page[shape.AbuseMessage], error) {
	all, err := a.Moderator.Moderation.Messages(c.Context(), c.report.ID)
	// This list is not paginated. Any Count above 0 makes pageReply return all of its items.
	reply := pageReply(&page{Count: 1}, withTotal, len(all), all, func(m *moderation.Message) shape.AbuseMessage {
		account, e := c.accountOrStub(m.Writer)
		err = errors.Join(err, e)
		return shape.AbuseMessage{ID: m.ID, Message: m.Text, ByModerator: m.Moderator, Account: account, CreatedAt: m.Created}
	})
	return reply, err
}

func (a *API) postMessage(c *call, _ *None, b *shape.NewAbuseMessage) (reply shape.CreatedAbuseMessage, err error) {
	if host := c.report.Host(); host != "" {
		return reply, api.CodeErrorf(http.StatusConflict, codeReporterRemote,
			"The reporter is on the remote instance %s and cannot receive messages.", host)
	}
	if err := a.commentLimiter.allow(c.User.ID, c.Now); err != nil {
		return reply, err
	}
	// Say adds the message to the report.
	// Only the reporter and moderators get here, so any writer but the reporter is a moderator.
	m, err := a.Moderator.Moderation.Say(c.Context(), c.report.ID, moderation.Message{
		Writer: c.User.Name, Moderator: c.report.Reporter != c.User.Name, Text: b.Message,
	})
	reply.AbuseMessage.ID = m.ID
	return reply, err
}

func (a *API) deleteMessage(c *call, _ *None, _ *None) (None, error) {
	all, err := a.Moderator.Moderation.Messages(c.Context(), c.report.ID)
	if err != nil {
		return None{}, err
	}
	for _, m := range all {
		if strconv.FormatInt(m.ID, 10) != c.Request.PathValue("message") {
			continue
		}
		if m.Writer != c.User.Name && !auth.CanModerate(*c.User) {
			return None{}, api.Errorf(http.StatusForbidden, "You don't have permission to manage another user's content.")
		}
		return None{}, a.Moderator.Moderation.DropMessage(c.Context(), c.report.ID, m.ID)
	}
	return None{}, moderation.ErrNotFound
}
