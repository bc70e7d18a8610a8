package rest

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/comments"
)

// This file serves comments and ratings, whose store is API.Remarks. A "thread" is a top-level
// comment with all its replies. A "held" comment awaits the approval of someone who manages the
// video, and until then only those people and the comment's author can see it.

// CommentStore is the store of comments and ratings. comments.Store implements it without
// federation. discussion.Discussion implements it too, and sends the changes to remote instances.
type CommentStore interface {
	// Threads returns a page of a video's top-level comments, and their total number.
	Threads(ctx context.Context, video string, by comments.Viewer, order comments.Order, start, count int) ([]comments.Comment, int, error)
	// Thread returns a top-level comment and all of its replies.
	Thread(ctx context.Context, video string, thread int64, by comments.Viewer) ([]comments.Comment, error)
	// List returns a page of comments across videos, and the total number of matches.
	List(context.Context, comments.Filter) ([]comments.ListItem, int, error)
	Comment(ctx context.Context, id int64) (comments.Comment, error)
	// Count returns the number of all comments and the number of local comments.
	Count(context.Context) (all, local int, err error)
	// Tallies returns the comment and rating counts of videos, by UUID.
	Tallies(ctx context.Context, videos ...string) (map[string]comments.Tally, error)
	RatingOf(ctx context.Context, video string, by comments.Author) (comments.Rating, error)

	// Put adds a comment.
	Put(context.Context, comments.NewComment) (comments.Comment, error)
	Approve(ctx context.Context, id int64, approval string) (comments.Comment, error)
	Delete(ctx context.Context, id int64) (comments.Comment, error)
	Rate(ctx context.Context, video string, by comments.Author, v comments.RatingValue) (comments.RatingChange, error)
}

// Rate limit per user for comments, ratings and reports: the burst and the refill interval.
const (
	commentBurst    = 20
	commentInterval = 5 * time.Second
)

// PeerTube's comment policies.
const (
	commentsOn       = 1
	commentsOff      = 2
	commentsApproval = 3
)

func (a *API) commentOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "listThreads",
			Method:  "GET",
			Path:    "/videos/{id}/comment-threads",
			Subject: api.VideoSubject,
			Summary: "List a video's comment threads, without replies.",
		}, a.getThreads),
		handle(api.Operation{
			ID:      "createThread",
			Method:  "POST",
			Path:    "/videos/{id}/comment-threads",
			Subject: api.VideoSubject,
			Access:  api.User,
			Status:  http.StatusOK,
			Summary: "Comment on a video.",
		}, a.postThread),
		handle(api.Operation{
			ID:      "getThread",
			Method:  "GET",
			Path:    "/videos/{id}/comment-threads/{comment}",
			Subject: api.VideoSubject,
			Summary: "Get a comment and its replies.",
		}, a.getThread),
		handle(api.Operation{
			ID:      "answerComment",
			Method:  "POST",
			Path:    "/videos/{id}/comments/{comment}",
			Subject: api.VideoSubject,
			Access:  api.User,
			Summary: "Reply to a comment.",
		}, a.postReply),
		handle(api.Operation{
			ID:      "deleteComment",
			Method:  "DELETE",
			Path:    "/videos/{id}/comments/{comment}",
			Subject: api.VideoSubject,
			Access:  api.User,
			Summary: "Delete your own comment, or a comment on one of your videos.",
		}, a.deleteComment),
		handle(api.Operation{
			ID:      "approveComment",
			Method:  "POST",
			Path:    "/videos/{id}/comments/{comment}/approve",
			Subject: api.VideoSubject,
			Access:  api.User,
			Summary: "Approve a comment that is held for review.",
		}, a.postApprove),
		handle(api.Operation{
			ID:      "listComments",
			Method:  "GET",
			Path:    "/videos/comments",
			Access:  api.Moderator,
			Summary: "List comments on all videos.",
		}, a.getComments),
		handle(api.Operation{
			ID:      "listMyComments",
			Method:  "GET",
			Path:    "/users/me/videos/comments",
			Access:  api.User,
			Summary: "List the comments on your videos.",
		}, a.getMyComments),
		handle(api.Operation{
			ID:      "rateVideo",
			Method:  "PUT",
			Path:    "/videos/{id}/rate",
			Subject: api.VideoSubject,
			Access:  api.User,
			Summary: "Like or dislike a video, or clear your rating.",
		}, a.putRate),
		handle(api.Operation{
			ID:      "getMyRating",
			Method:  "GET",
			Path:    "/users/me/videos/{id}/rating",
			Subject: api.VideoSubject,
			Access:  api.User,
			Summary: "Get your rating of a video.",
		}, a.getRating),
	}
}

// author returns the caller as the author of a comment or rating.
func (c *call) author() comments.Author { return comments.Author{Name: c.User.Account.Name} }

// commentViewer returns the caller as a viewer of c.Video's comments.
func (c *call) commentViewer() comments.Viewer {
	v := comments.Viewer{Moderates: c.CanManage(&c.Video)}
	if c.User != nil {
		v.Name = c.User.Account.Name
	}
	return v
}

// threadsQuery is the query for listing a video's comment threads.
type threadsQuery struct {
	page
	Sort string `json:"sort" rule:"line,max=40" default:"-createdAt" doc:"-createdAt, createdAt, or -totalReplies for the most replies first."`
}

func (a *API) getThreads(c *call, q *threadsQuery, _ *None) (shape.Threads, error) {
	reply := shape.Threads{Data: []shape.Comment{}}
	if c.Video.Comments == commentsOff {
		return reply, nil
	}
	order := comments.Newest
	switch q.Sort {
	case "createdAt":
		order = comments.Oldest
	case "-totalReplies", "totalReplies":
		order = comments.MostReplies
	}
	start, count := q.bounds()
	all, total, err := a.Remarks.Threads(c.Context(), c.Video.UUID, c.commentViewer(), order, start, count)
	if err != nil {
		return reply, err
	}
	tallies, err := a.Remarks.Tallies(c.Context(), c.Video.UUID)
	if err != nil {
		return reply, err
	}
	reply.Total, reply.NotDeleted = total, tallies[c.Video.UUID].Comments
	// A query with count=0 asks only for the totals.
	if q.Count > 0 {
		for i := range all {
			reply.Data = append(reply.Data, c.commentOf(&all[i], &c.Video))
		}
	}
	return reply, nil
}

// commentOf converts a comment on v.
func (c *call) commentOf(comment *comments.Comment, v *catalog.Video) shape.Comment {
	reply := shape.Comment{
		ID:            comment.ID,
		URL:           comment.URL,
		Text:          comment.Text,
		ThreadID:      comment.Thread,
		VideoID:       v.ID,
		CreatedAt:     comment.Created,
		UpdatedAt:     comment.Updated,
		IsDeleted:     comment.State == comments.Deleted,
		Held:          comment.State == comments.Held,
		AuthorReplies: comment.OwnerReplies,
		Replies:       comment.Replies,
		AutomaticTags: []string{},
	}
	if comment.ReplyTo != 0 {
		reply.InReplyTo = &comment.ReplyTo
	}
	if reply.URL == "" { // a local comment has no stored URL
		reply.URL = c.Origin.String() + "/videos/watch/" + comment.Video + "/comments/" + strconv.FormatInt(comment.ID, 10)
	}
	if reply.IsDeleted {
		reply.DeletedAt = &comment.Updated
		return reply
	}
	account := c.accountActor(c.commentAuthor(&comment.Author))
	reply.Account, reply.MayDelete, reply.MayApprove = &account, c.mayDelete(comment, v), c.CanManage(v)
	return reply
}

// commentAuthor returns a comment's author as an account. A remote author has an avatar only if the
// catalog has the account, which is the case if this instance lists the author's videos.
func (c *call) commentAuthor(author *comments.Author) *catalog.Account {
	a := catalog.Account{ID: author.ID, Name: author.Name, DisplayName: author.Display, URL: author.URL}
	isRemote := a.URL != ""
	if isRemote {
		if known, err := c.api.catalog.Account(c.Context(), a.Name); err == nil && known.URL == a.URL {
			a.ID, a.Avatar, a.Updated = known.ID, known.Avatar, known.Updated
		}
	}
	return &a
}

// mayDelete reports whether the caller is the comment's author, manages the video or is a
// moderator.
func (c *call) mayDelete(comment *comments.Comment, v *catalog.Video) bool {
	if c.User == nil {
		return false
	}
	isAuthor := comment.Author.URL == "" && comment.Author.Name == c.User.Account.Name // only remote authors have a URL
	return isAuthor || c.CanManage(v) || auth.CanModerate(*c.User)
}

// auditIfModerating adds an audit log entry if the caller owns neither the comment nor the video.
func (c *call) auditIfModerating(comment *comments.Comment) {
	isAuthor := comment.Author.URL == "" && comment.Author.Name == c.User.Account.Name // only remote authors have a URL
	if !isAuthor && !auth.Owns(*c.User, &c.Video) {
		c.Audit("comment "+strconv.FormatInt(comment.ID, 10), comment.Text)
	}
}

// commentFromPath returns the comment that the path names.
func (c *call) commentFromPath() (comments.Comment, error) {
	id, err := strconv.ParseInt(c.Request.PathValue("comment"), 10, 64)
	if err != nil {
		return comments.Comment{}, comments.ErrNotFound
	}
	comment, err := c.api.Remarks.Comment(c.Context(), id)
	if err == nil && (comment.Video != c.Video.UUID || c.isHidden(&comment, &c.Video)) {
		err = comments.ErrNotFound
	}
	return comment, err
}

// isHidden reports whether a comment is held for review and therefore hidden from the caller.
func (c *call) isHidden(comment *comments.Comment, v *catalog.Video) bool {
	return comment.State == comments.Held && !c.CanManage(v) && (c.User == nil || comment.Author.Name != c.User.Account.Name)
}

func (a *API) getThread(c *call, _ *None, _ *None) (shape.CommentTree, error) {
	comment, err := c.commentFromPath()
	if err != nil {
		return shape.CommentTree{}, err
	}
	if c.Video.Comments == commentsOff {
		return shape.CommentTree{}, comments.ErrNotFound
	}
	all, err := a.Remarks.Thread(c.Context(), c.Video.UUID, comment.Thread, c.commentViewer())
	if err != nil {
		return shape.CommentTree{}, err
	}
	// Group the comments by their parent's ID. all[0] is the thread's top-level comment.
	replies := map[int64][]*comments.Comment{}
	for i := range all {
		replies[all[i].ReplyTo] = append(replies[all[i].ReplyTo], &all[i])
	}
	return c.commentTree(&all[0], replies), nil
}

// commentTree returns a comment with its replies, omitting deleted comments that have no replies.
// The recursion ends because a reply is always newer than its parent.
func (c *call) commentTree(comment *comments.Comment, replies map[int64][]*comments.Comment) shape.CommentTree {
	t := shape.CommentTree{Comment: c.commentOf(comment, &c.Video), Children: []shape.CommentTree{}}
	for _, reply := range replies[comment.ID] {
		if child := c.commentTree(reply, replies); !child.Comment.IsDeleted || len(child.Children) > 0 {
			t.Children = append(t.Children, child)
		}
	}
	return t
}

func (a *API) postThread(c *call, _ *None, b *shape.NewComment) (shape.CreatedComment, error) {
	const noParent = 0
	return c.postComment(b.Text, noParent)
}

func (a *API) postReply(c *call, _ *None, b *shape.NewComment) (shape.CreatedComment, error) {
	parent, err := c.commentFromPath()
	if err != nil {
		return shape.CreatedComment{}, err
	}
	if parent.State != comments.Visible {
		return shape.CreatedComment{}, api.CodeErrorf(http.StatusConflict, codeCommentNotRepliable,
			"You cannot reply to a comment that is deleted or awaiting approval.")
	}
	return c.postComment(b.Text, parent.ID)
}

// postComment posts the caller's comment. parentID is the ID of the parent comment, or 0 for a
// top-level comment.
func (c *call) postComment(text string, parentID int64) (reply shape.CreatedComment, err error) {
	if c.Video.Comments == commentsOff {
		return reply, api.CodeErrorf(http.StatusConflict, codeCommentsDisabled, "Comments are disabled for this video.")
	}
	if text = comments.Sanitize(text); text == "" {
		return reply, api.Invalid("text", "must not be empty")
	}
	if err := c.api.commentLimiter.allow(c.User.ID, c.Now); err != nil {
		return reply, err
	}
	comment, err := c.api.Remarks.Put(c.Context(), comments.NewComment{
		Video:   c.Video.UUID,
		ReplyTo: parentID,
		Author:  c.author(),
		Text:    text,
		Held:    c.Video.Comments == commentsApproval && !c.CanManage(&c.Video),
	})
	if err != nil {
		return reply, err
	}
	reply.Comment = c.commentOf(&comment, &c.Video)
	return reply, nil
}

func (a *API) deleteComment(c *call, _ *None, _ *None) (None, error) {
	comment, err := c.commentFromPath()
	if err != nil {
		return None{}, err
	}
	if comment.State == comments.Deleted {
		return None{}, nil
	}
	if !c.mayDelete(&comment, &c.Video) {
		return None{}, api.Errorf(http.StatusForbidden, "Only the author, the video's owner or a moderator can delete this comment.")
	}
	c.auditIfModerating(&comment)
	_, err = a.Remarks.Delete(c.Context(), comment.ID)
	return None{}, err
}

func (a *API) postApprove(c *call, _ *None, _ *None) (None, error) {
	comment, err := c.commentFromPath()
	if err != nil {
		return None{}, err
	}
	if !c.CanManage(&c.Video) {
		return None{}, api.Errorf(http.StatusForbidden, "Only the video's owner or a moderator can approve this comment.")
	}
	if comment.State != comments.Held {
		return None{}, nil
	}
	c.auditIfModerating(&comment)
	// The last argument is empty, because no remote activity has approved the comment.
	_, err = a.Remarks.Approve(c.Context(), comment.ID, "")
	return None{}, err
}

// commentsQuery is PeerTube's query for comments across videos
// (packages/models/src/videos/comment/video-comment.model.ts).
type commentsQuery struct {
	page
	Sort          string `json:"sort" rule:"line,max=40" default:"-createdAt" doc:"createdAt. Prefix with - for descending order."`
	Search        string `json:"search" rule:"line,max=255" doc:"Matches the comment text, author name or video title."`
	SearchAccount string `json:"searchAccount" rule:"line,max=255"`
	SearchVideo   string `json:"searchVideo" rule:"line,max=255"`
	IsLocal       *bool  `json:"isLocal" doc:"Whether the comment was posted on this instance."`
	OnLocalVideo  *bool  `json:"onLocalVideo"`
	IsHeld        *bool  `json:"isHeldForReview"`
}

func (a *API) getComments(c *call, q *commentsQuery, _ *None) (shape.Page[shape.Comment], error) {
	const anyOwner = ""
	return c.listComments(q, anyOwner)
}

func (a *API) getMyComments(c *call, q *commentsQuery, _ *None) (shape.Page[shape.Comment], error) {
	return c.listComments(q, c.User.Account.Name)
}

// listComments returns a page of the comments on an account's videos, or on all videos if owner is
// "".
func (c *call) listComments(q *commentsQuery, owner string) (shape.Page[shape.Comment], error) {
	f := comments.Filter{
		Owner:       owner,
		Search:      q.Search,
		Author:      q.SearchAccount,
		Title:       q.SearchVideo,
		LocalAuthor: q.IsLocal,
		LocalVideo:  q.OnLocalVideo,
		Held:        q.IsHeld,
		OldestFirst: !strings.HasPrefix(q.Sort, "-"),
	}
	f.Start, f.Count = q.bounds()
	all, total, err := c.api.Remarks.List(c.Context(), f)
	return pageReply(&q.page, withTotal, total, all, func(l *comments.ListItem) shape.Comment {
		s := c.commentOf(&l.Comment, &catalog.Video{ID: l.VideoID, UUID: l.Video})
		// This list is available only to moderators and to the owner of the videos, who may delete
		// any comment in it. Comments on remote videos cannot be approved here.
		s.MayDelete, s.MayApprove = true, !l.RemoteVideo
		s.CommentOnVideo = &shape.VideoName{ID: l.VideoID, UUID: l.Video, Name: l.VideoName}
		return s
	}), err
}

// ratings maps PeerTube's rating names to values.
var ratings = map[string]comments.RatingValue{"like": comments.Like, "dislike": comments.Dislike, "none": comments.NoRating}

func (a *API) putRate(c *call, _ *None, b *shape.Rate) (None, error) {
	if err := a.commentLimiter.allow(c.User.ID, c.Now); err != nil {
		return None{}, err
	}
	_, err := a.Remarks.Rate(c.Context(), c.Video.UUID, c.author(), ratings[b.Rating])
	return None{}, err
}

func (a *API) getRating(c *call, _ *None, _ *None) (shape.Rating, error) {
	r, err := a.Remarks.RatingOf(c.Context(), c.Video.UUID, c.author())
	reply := shape.Rating{VideoID: c.Video.ID}
	for name, v := range ratings {
		if v == r.Value {
			reply.Rating = name
		}
	}
	return reply, err
}

// loadTallies loads the comment and rating counts of videos into c.tallies, with a single query.
func (c *call) loadTallies(videos []catalog.Video) (err error) {
	uuids := make([]string, len(videos))
	for i := range videos {
		uuids[i] = videos[i].UUID
	}
	c.tallies, err = c.api.Remarks.Tallies(c.Context(), uuids...)
	return err
}
