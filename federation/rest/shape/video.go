package shape

import (
	"time"

	"shoal/internal/api/schema"
)

// VideoBase holds the fields common to Video and VideoDetails.
type VideoBase struct {
	ID                    int64      `json:"id"`
	UUID                  string     `json:"uuid" format:"uuid"`
	ShortUUID             string     `json:"shortUUID"`
	URL                   string     `json:"url" format:"uri"`
	Name                  string     `json:"name"`
	Category              Choice     `json:"category"`
	Licence               Choice     `json:"licence"`
	Language              Language   `json:"language"`
	Privacy               Constant   `json:"privacy"`
	NSFW                  bool       `json:"nsfw"`
	TruncatedDescription  *string    `json:"truncatedDescription" doc:"The first 250 characters."`
	Description           *string    `json:"description"`
	IsLocal               bool       `json:"isLocal"`
	Duration              int64      `json:"duration" doc:"Duration in whole seconds; 0 for a live stream."`
	AspectRatio           *float64   `json:"aspectRatio"`
	Views                 int64      `json:"views"`
	Viewers               int        `json:"viewers" doc:"Current number of viewers."`
	Likes                 int        `json:"likes"`
	Dislikes              int        `json:"dislikes"`
	Comments              int        `json:"comments" doc:"Number of visible comments."`
	ThumbnailPath         string     `json:"thumbnailPath"`
	PreviewPath           string     `json:"previewPath"`
	EmbedPath             string     `json:"embedPath"`
	CreatedAt             time.Time  `json:"createdAt"`
	UpdatedAt             time.Time  `json:"updatedAt"`
	PublishedAt           time.Time  `json:"publishedAt"`
	OriginallyPublishedAt *time.Time `json:"originallyPublishedAt"`
	IsLive                bool       `json:"isLive"`

	MediaMissing bool `json:"mediaMissing,omitempty" doc:"Set while the video cannot be played because no reachable node or bucket has its media."`
	Interrupted  bool `json:"interrupted,omitempty" doc:"Shoal extension: the stream's broadcast is open, but has no source or is on a break."`
	SourceLost   bool `json:"sourceLost,omitempty" doc:"Shoal extension: set with onBreak if nobody has announced a break."`
	OnBreak      bool `json:"onBreak,omitempty" doc:"Shoal extension: the stream is interrupted, and allows breaks."`

	EndedAt *time.Time `json:"endedAt,omitempty" doc:"Shoal extension: the end of a waiting permanent stream's last broadcast, unless it has a new start time."`

	Talk *RecordedTalk `json:"talk,omitempty" doc:"Shoal extension: set for the replay of a talk."`

	DatedTitle *DatedTitle `json:"datedTitle,omitempty" doc:"Shoal extension: set while a replay has a generated title with a date."`

	MayContainRefusedTalk bool `json:"mayContainRefusedTalk,omitempty" doc:"Shoal extension, for those who manage the video: it may contain a talk that must not be recorded, and nobody has reviewed it."`
}

// Video is a video in a list.
type Video struct {
	VideoBase
	Account Actor `json:"account"`
	Channel Actor `json:"channel"`
	// EmbedURL is set only in the results of a search index, whose videos are embedded from other
	// instances.
	EmbedURL string `json:"embedUrl,omitempty" format:"uri"`
	// The next three fields are set only in lists for users who can manage the video.
	State          *Constant `json:"state,omitempty"`
	WaitTranscoded *bool     `json:"waitTranscoding,omitempty"`
	Blacklisted    *bool     `json:"blacklisted,omitempty"`

	LiveSchedules []LiveSchedule `json:"liveSchedules,omitzero" doc:"Present with includeScheduledLive."`
}

// VideoDetails is the full form of a video.
type VideoDetails struct {
	VideoBase
	Account            Account             `json:"account"`
	Channel            Channel             `json:"channel"`
	Blacklisted        bool                `json:"blacklisted"`
	BlacklistedReason  *string             `json:"blacklistedReason"`
	StreamingPlaylists []StreamingPlaylist `json:"streamingPlaylists" doc:"Empty while a live stream is offline."`
	Files              []VideoFile         `json:"files" doc:"While an upload is being processed, its file has no URLs."`
	Support            *string             `json:"support"`
	DescriptionPath    string              `json:"descriptionPath"`
	Tags               []string            `json:"tags"`
	CommentsEnabled    bool                `json:"commentsEnabled"`
	CommentsPolicy     Constant            `json:"commentsPolicy"`
	DownloadEnabled    bool                `json:"downloadEnabled"`
	WaitTranscoding    bool                `json:"waitTranscoding"`
	InputFileUpdatedAt *time.Time          `json:"inputFileUpdatedAt"`
	State              Constant            `json:"state"`
	TrackerURLs        []string            `json:"trackerUrls"`
	LiveSchedules      []LiveSchedule      `json:"liveSchedules"`
	Shoal              VideoExtra          `json:"shoal"`
}

// VideoExtra holds Shoal's additions to VideoDetails. Unmade is the error of a failed upload.
type VideoExtra struct {
	Alias         string `json:"alias" doc:"A short name for use in URLs; empty if not set."`
	LowLatencyURL string `json:"lowLatencyUrl" doc:"The low-latency playlist, with a token if required. Empty unless the stream is live."`
	DVRURL        string `json:"dvrUrl" doc:"The stream's rewind (DVR) playlist; empty if unavailable."`
	AudioURL      string `json:"audioUrl" doc:"The stream's audio-only playlist; empty if unavailable."`
	Unmade        string `json:"unmade,omitempty" doc:"The reason processing failed. Visible only to users who can manage the video."`
}

// NewTranscoding is the request to process an upload again. Shoal treats both of PeerTube's
// transcoding types alike.
type NewTranscoding struct {
	Kind  string `json:"transcodingType" rule:"required" enum:"hls,web-video"`
	Force bool   `json:"forceTranscoding" doc:"Ignored."`
}

// UploadProgress is the processing status of an upload.
type UploadProgress struct {
	Stage       string     `json:"stage" enum:"waiting,working,resting,failed,away,made" doc:"waiting: queued behind other files; resting: paused while live streams need the CPU; away: the node that stores the file is unreachable."`
	Percent     int        `json:"percent" doc:"Progress in percent; 0 if unknown."`
	SecondsLeft int64      `json:"secondsLeft" doc:"Estimated time remaining in seconds; 0 if unknown."`
	Node        string     `json:"node" doc:"The node that stores the file."`
	Reason      string     `json:"reason" doc:"The reason processing failed."`
	RetryUntil  *time.Time `json:"retryUntil" doc:"Deadline for retrying."`
}

// StreamingPlaylist is an HLS playlist.
type StreamingPlaylist struct {
	ID                int64        `json:"id"`
	Type              int          `json:"type" doc:"1: HLS."`
	PlaylistURL       string       `json:"playlistUrl" format:"uri"`
	SegmentsSha256URL *string      `json:"segmentsSha256Url"`
	Redundancies      []Redundancy `json:"redundancies"`
	Files             []VideoFile  `json:"files"`
}

// Redundancy is a mirror on another instance.
type Redundancy struct {
	BaseURL string `json:"baseUrl" format:"uri"`
}

// VideoFile is a file that can be downloaded whole.
type VideoFile struct {
	ID                 int64    `json:"id"`
	Resolution         Constant `json:"resolution"`
	Width              int      `json:"width"`
	Height             int      `json:"height"`
	MagnetURI          *string  `json:"magnetUri"`
	Size               int64    `json:"size" doc:"Bytes."`
	FPS                int      `json:"fps"`
	TorrentURL         *string  `json:"torrentUrl"`
	TorrentDownloadURL *string  `json:"torrentDownloadUrl"`
	FileURL            string   `json:"fileUrl" format:"uri-reference"`
	FileDownloadURL    string   `json:"fileDownloadUrl" format:"uri-reference"`
	MetadataURL        *string  `json:"metadataUrl"`
	HasAudio           bool     `json:"hasAudio"`
	HasVideo           bool     `json:"hasVideo"`
	Storage            int      `json:"storage" doc:"0: local file system."`
}

// VideoText holds the optional metadata shared by requests that create or update a video.
type VideoText struct {
	Category        schema.Clearable[int64]     `json:"category" rule:"min=1,max=18"`
	Licence         schema.Clearable[int64]     `json:"licence" rule:"min=1,max=7"`
	Language        schema.Clearable[string]    `json:"language" rule:"line,min=2,max=10"`
	Description     schema.Clearable[string]    `json:"description" rule:"max=10000"`
	Support         schema.Clearable[string]    `json:"support" rule:"max=1000"`
	Tags            schema.Clearable[[]string]  `json:"tags" rule:"max=5" item:"line,min=2,max=30"`
	NSFW            *bool                       `json:"nsfw"`
	Privacy         *int64                      `json:"privacy" enum:"1,2,3,4,5" doc:"1 public, 2 unlisted, 3 private, 4 internal, 5 password protected."`
	VideoPasswords  *[]string                   `json:"videoPasswords" rule:"max=20" item:"line,min=1,max=255" doc:"Passwords of a password-protected video (privacy 5)."`
	CommentsPolicy  *int64                      `json:"commentsPolicy" enum:"1,2,3"`
	CommentsEnabled *bool                       `json:"commentsEnabled" doc:"Legacy form of commentsPolicy."`
	DownloadEnabled *bool                       `json:"downloadEnabled"`
	OriginallyAt    schema.Clearable[time.Time] `json:"originallyPublishedAt"`
	Thumbnail       *schema.File                `json:"thumbnailfile" doc:"A JPEG or PNG of at most 4 MB, in a multipart body."`
	Preview         *schema.File                `json:"previewfile" doc:"Same format as thumbnailfile, and takes precedence over it."`
}

// VideoChange is the request to update a video.
type VideoChange struct {
	VideoText
	Name      *string `json:"name" rule:"line,min=3,max=120"`
	ChannelID *int64  `json:"channelId" rule:"min=1"`
	// OpenEarlierPart is Shoal's own field.
	OpenEarlierPart *bool `json:"openEarlierPart" doc:"When a running stream becomes more public, also give the new audience what it has broadcast so far. By default that part cannot be rewound, and becomes a replay with the old privacy."`
	// Reviewed is Shoal's own field.
	Reviewed *bool `json:"reviewed" doc:"Must be true to publish a video that has mayContainRefusedTalk. Otherwise the update fails with refused_talk."`
}

// Description is a video's full description.
type Description struct {
	Description *string `json:"description"`
}

// TokenRequest asks for a media token.
type TokenRequest struct {
	Password *string `json:"password" rule:"max=255" doc:"The password of a password-protected video (privacy 5). Can also be sent in the x-peertube-video-password header."`
}

// VideoToken holds the token to append to a video's media URLs as "?videoFileToken=".
type VideoToken struct {
	Files Token `json:"files"`
}

// Token grants temporary access to a video's media.
type Token struct {
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

// View is a player's periodic report that a video is being watched.
type View struct {
	CurrentTime float64 `json:"currentTime" rule:"required,min=0,max=100000000" doc:"Seconds."`
	ViewEvent   *string `json:"viewEvent" rule:"line,max=20" doc:"\"seek\" if the viewer changed the playback position. Shoal extension: \"leave\" if the viewer has left the page."`
	SessionID   *string `json:"sessionId" rule:"line,max=128" doc:"A random string generated by the player. It does not identify the viewer."`
	Device      *string `json:"device" rule:"max=255"`
	Transport   *string `json:"transport" rule:"line,max=20" doc:"Shoal extension: whep, webtransport, websocket or mesh. Anything else counts as HLS."`
	Counted     *bool   `json:"counted" doc:"Shoal extension: another node of the cluster has already counted this view."`
	Freezing    *bool   `json:"freezing" doc:"Shoal extension: playback has frozen since the previous report."`
}

// Chapters lists a video's chapters.
type Chapters struct {
	Chapters []Chapter `json:"chapters"`
}

// Chapter is a chapter that starts at Timecode, in seconds.
type Chapter struct {
	Timecode int64  `json:"timecode"`
	Title    string `json:"title"`
}

// Storyboards lists the sprite sheets that players use for seek previews.
type Storyboards struct {
	Storyboards []struct{} `json:"storyboards" doc:"Always empty. Shoal does not generate storyboards."`
}
