package shape

import "time"

// Comment is a comment on a video, or a reply to another comment.
type Comment struct {
	ID             int64      `json:"id"`
	URL            string     `json:"url" format:"uri"`
	Text           string     `json:"text" doc:"Plain text that must not be rendered as HTML. Empty for a deleted comment."`
	ThreadID       int64      `json:"threadId"`
	InReplyTo      *int64     `json:"inReplyToCommentId"`
	VideoID        int64      `json:"videoId"`
	CreatedAt      time.Time  `json:"createdAt"`
	UpdatedAt      time.Time  `json:"updatedAt"`
	DeletedAt      *time.Time `json:"deletedAt"`
	IsDeleted      bool       `json:"isDeleted"`
	Held           bool       `json:"heldForReview" doc:"Whether the comment is held for review, and visible only to its author and users who can approve it."`
	AuthorReplies  int        `json:"totalRepliesFromVideoAuthor"`
	Replies        int        `json:"totalReplies" doc:"Total number of replies in the thread."`
	Account        *Actor     `json:"account" doc:"The author; null for a deleted comment."`
	MayDelete      bool       `json:"shoalMayDelete" doc:"Whether the caller can delete the comment."`
	MayApprove     bool       `json:"shoalMayApprove" doc:"Whether the caller can approve the comment if it is held for review."`
	AutomaticTags  []string   `json:"automaticTags"`
	CommentOnVideo *VideoName `json:"video,omitempty" doc:"Present only in lists that span several videos."`
}

// VideoName identifies a comment's video.
type VideoName struct {
	ID   int64  `json:"id"`
	UUID string `json:"uuid" format:"uuid"`
	Name string `json:"name"`
}

// Threads is a page of top-level comments.
type Threads struct {
	Total      int       `json:"total"`
	NotDeleted int       `json:"totalNotDeletedComments" doc:"Number of visible comments, including replies."`
	Data       []Comment `json:"data"`
}

// CommentTree is a comment with its nested replies.
type CommentTree struct {
	Comment  Comment       `json:"comment"`
	Children []CommentTree `json:"children"`
}

// NewComment is the request to post a comment.
type NewComment struct {
	Text string `json:"text" rule:"required,min=1,max=3000"`
}

// CreatedComment is the reply to posting a comment.
type CreatedComment struct {
	Comment Comment `json:"comment"`
}

// Rate is the request to rate a video.
type Rate struct {
	Rating string `json:"rating" rule:"required" enum:"like,dislike,none"`
}

// Rating is the caller's rating of a video.
type Rating struct {
	VideoID int64  `json:"videoId"`
	Rating  string `json:"rating" enum:"like,dislike,none"`
}
