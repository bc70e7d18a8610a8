package shape

import "time"

// Moderated holds PeerTube's labels for the states of reports and registration requests, by ID.
var Moderated = map[int64]string{1: "Pending", 2: "Rejected", 3: "Accepted"}

// Abuse is an abuse report. Fields for moderators are omitted for other users.
type Abuse struct {
	ID                      int64         `json:"id"`
	Reason                  string        `json:"reason"`
	PredefinedReasons       []string      `json:"predefinedReasons"`
	ReporterAccount         *Account      `json:"reporterAccount,omitempty"`
	FlaggedAccount          *Account      `json:"flaggedAccount"`
	State                   Constant      `json:"state"`
	ModerationComment       *string       `json:"moderationComment,omitempty"`
	Video                   *AbuseVideo   `json:"video"`
	Comment                 *AbuseComment `json:"comment"`
	CreatedAt               time.Time     `json:"createdAt"`
	UpdatedAt               time.Time     `json:"updatedAt"`
	CountReportsForReporter *int          `json:"countReportsForReporter,omitempty"`
	CountReportsForReportee *int          `json:"countReportsForReportee,omitempty"`
	CountMessages           int           `json:"countMessages"`
	Shoal                   AbuseExtra    `json:"shoal"`
}

// AbuseVideo is a video that was reported.
type AbuseVideo struct {
	ID            int64    `json:"id"`
	UUID          string   `json:"uuid"`
	Name          string   `json:"name"`
	NSFW          bool     `json:"nsfw"`
	Deleted       bool     `json:"deleted"`
	Blacklisted   bool     `json:"blacklisted"`
	StartAt       *int64   `json:"startAt"`
	EndAt         *int64   `json:"endAt"`
	ThumbnailPath string   `json:"thumbnailPath,omitempty"`
	Channel       *Channel `json:"channel,omitempty"`
	CountReports  int      `json:"countReports"`
	NthReport     int      `json:"nthReport"`
}

// AbuseComment is a comment that was reported.
type AbuseComment struct {
	ID      int64    `json:"id"`
	Text    string   `json:"text"`
	Deleted bool     `json:"deleted"`
	Account *Account `json:"account"`
	Video   struct {
		UUID string `json:"uuid"`
	} `json:"video"`
}

// AbuseExtra holds Shoal's additions to Abuse. Passed is the time when the report was forwarded.
type AbuseExtra struct {
	Kind    string     `json:"kind" enum:"video,comment,account"`
	Title   string     `json:"title" doc:"The title or text excerpt at the time of the report."`
	Account string     `json:"account" doc:"The owner's handle: name or name@host."`
	URL     string     `json:"url" doc:"URL of remote content; empty for local content."`
	Passed  *time.Time `json:"passed" doc:"When the report was forwarded to the origin instance."`
}

// NewAbuse is the request to report one video, comment or account.
type NewAbuse struct {
	Reason            string   `json:"reason" rule:"required,min=2,max=3000"`
	PredefinedReasons []string `json:"predefinedReasons" rule:"max=8" item:"line,max=40"`
	Video             *struct {
		ID      int64  `json:"id" rule:"required,min=1"`
		StartAt *int64 `json:"startAt" rule:"min=0" doc:"Seconds."`
		EndAt   *int64 `json:"endAt" rule:"min=0"`
	} `json:"video"`
	Comment *struct {
		ID int64 `json:"id" rule:"required,min=1"`
	} `json:"comment"`
	Account *struct {
		ID int64 `json:"id" rule:"required,min=1"`
	} `json:"account"`
}

// CreatedAbuse identifies a new report.
type CreatedAbuse struct {
	Abuse struct {
		ID int64 `json:"id"`
	} `json:"abuse"`
}

// AbuseChange is a moderator's update of a report.
type AbuseChange struct {
	State             *int64  `json:"state" enum:"1,2,3" doc:"1 pending, 2 rejected, 3 accepted."`
	ModerationComment *string `json:"moderationComment" rule:"max=3000" doc:"Visible only to moderators."`
}

// AbuseMessage is a message about a report, from the reporter or a moderator.
type AbuseMessage struct {
	ID          int64     `json:"id"`
	Message     string    `json:"message"`
	ByModerator bool      `json:"byModerator"`
	Account     *Account  `json:"account"`
	CreatedAt   time.Time `json:"createdAt"`
}

// NewAbuseMessage is the request to add a message to a report.
type NewAbuseMessage struct {
	Message string `json:"message" rule:"required,min=2,max=3000"`
}

// CreatedAbuseMessage identifies a new message.
type CreatedAbuseMessage struct {
	AbuseMessage struct {
		ID int64 `json:"id"`
	} `json:"abuseMessage"`
}

// AccountBlock is a block or mute of an account.
type AccountBlock struct {
	ByAccount      *Account   `json:"byAccount"`
	BlockedAccount Account    `json:"blockedAccount"`
	CreatedAt      time.Time  `json:"createdAt"`
	Shoal          BlockExtra `json:"shoal"`
}

// ServerBlock is a block or mute of an instance.
type ServerBlock struct {
	ByAccount     *Account `json:"byAccount"`
	BlockedServer struct {
		Host string `json:"host"`
	} `json:"blockedServer"`
	CreatedAt time.Time  `json:"createdAt"`
	Shoal     BlockExtra `json:"shoal"`
}

// BlockExtra holds Shoal's additions to a block.
type BlockExtra struct {
	Name   string `json:"name" doc:"The identifier used to unblock or unmute: name, name@host or host."`
	Reason string `json:"reason"`
}

// NewAccountBlock blocks or mutes an account.
type NewAccountBlock struct {
	AccountName string `json:"accountName" rule:"required,line,min=1,max=320" doc:"Account handle: name or name@host."`
	Reason      string `json:"reason" rule:"line,max=250"`
}

// NewServerBlock blocks or mutes an instance.
type NewServerBlock struct {
	Host   string `json:"host" rule:"required,line,min=1,max=255"`
	Reason string `json:"reason" rule:"line,max=250"`
}

// Purge is the request to remove an account's content and optionally block it.
type Purge struct {
	Block  bool   `json:"block"`
	Reason string `json:"reason" rule:"line,max=250"`
}

// Purged counts what a purge removed.
type Purged struct {
	Videos   int `json:"videos"`
	Comments int `json:"comments"`
}

// Register is the request to create or apply for an account.
type Register struct {
	Username           string `json:"username" rule:"required,line,min=1,max=50"`
	Password           string `json:"password" rule:"required,min=6,max=255"`
	Email              string `json:"email" rule:"line,max=320" format:"email"`
	DisplayName        string `json:"displayName" rule:"line,max=120"`
	RegistrationReason string `json:"registrationReason" rule:"max=3000" doc:"Shown to moderators when registration requires approval."`
}

// Registration is a registration request.
type Registration struct {
	ID                 int64     `json:"id"`
	State              Constant  `json:"state"`
	RegistrationReason string    `json:"registrationReason"`
	ModerationResponse *string   `json:"moderationResponse"`
	Username           string    `json:"username"`
	Email              string    `json:"email"`
	EmailVerified      bool      `json:"emailVerified"`
	AccountDisplayName string    `json:"accountDisplayName"`
	ChannelHandle      *string   `json:"channelHandle"`
	ChannelDisplayName *string   `json:"channelDisplayName"`
	CreatedAt          time.Time `json:"createdAt"`
	UpdatedAt          time.Time `json:"updatedAt"`
}

// Decision is a moderator's response to a registration request.
type Decision struct {
	ModerationResponse string `json:"moderationResponse" rule:"max=3000"`
}

// ModerationRules are the admin's moderation settings. MostUsers is the maximum number of users,
// and NewHosts makes new instances wait for approval.
type ModerationRules struct {
	Registration string `json:"registration" rule:"required" enum:"closed,approval,open" doc:"Registration policy: closed, approval required, or open."`
	MostUsers    int    `json:"mostUsers" rule:"required,min=0,max=1000000" doc:"Registration closes when the instance reaches this number of users."`
	NewHosts     bool   `json:"newHosts" rule:"required" doc:"Whether videos from new instances require a moderator's approval."`
}

// WaitingHost is a remote instance with the review state of its videos.
type WaitingHost struct {
	Host      string    `json:"host"`
	State     Constant  `json:"state"`
	CreatedAt time.Time `json:"createdAt"`
}

// Deed is an audit log entry. Who is the acting user, Deed is the action, and About is its target.
type Deed struct {
	ID    int64     `json:"id"`
	At    time.Time `json:"at"`
	Who   string    `json:"who"`
	Deed  string    `json:"deed" doc:"The action's operationId in this document."`
	About string    `json:"about"`
	Text  string    `json:"text"`
}
