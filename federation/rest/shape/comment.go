package shape

import "time"

// Comment is what somebody said of a video, or answered to another comment.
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

// VideoName is a video as it stands with a comment.
type VideoName struct {
	ID   int64  `json:"id"`
	UUID string `json:"uuid" format:"uuid"`
	Name string `json:"name"`
}

// Threads is a piece of the list of comments that began a thread.
type Threads struct {
	Total      int       `json:"total"`
	NotDeleted int       `json:"totalNotDeletedComments" doc:"Number of visible comments, including replies."`
	Data       []Comment `json:"data"`
}

// CommentTree is a comment with its answers, and theirs.
type CommentTree struct {
	Comment  Comment       `json:"comment"`
	Children []CommentTree `json:"children"`
}

// NewComment is what is said.
type NewComment struct {
	Text string `json:"text" rule:"required,min=1,max=3000"`
}

// CreatedComment gives a new comment back.
type CreatedComment struct {
	Comment Comment `json:"comment"`
}

// Rate says what the caller thinks of a video.
type Rate struct {
	Rating string `json:"rating" rule:"required" enum:"like,dislike,none"`
}

// Rating is what the caller thinks of a video.
type Rating struct {
	VideoID int64  `json:"videoId"`
	Rating  string `json:"rating" enum:"like,dislike,none"`
}
