package activitypub

import "time"

// ActorFacts is the input for building an actor.
type ActorFacts struct {
	Name        string // the username, unique among accounts and channels
	DisplayName string
	Description string
	Support     string
	Created     time.Time
	PublicKey   string  // PEM, see httpsig.MarshalPublicKey
	Avatar      []Image // the Builder fills in each image's Type
	Banner      []Image
	Account     string // for a channel, the name of the owning account
}

// Phase is a stage in a live stream's lifecycle.
type Phase int

// The phases of a live stream.
const (
	Waiting Phase = iota + 1 // no encoder: a new stream, or a permanent one between broadcasts
	Running                  // the playlist is playable
	Ended                    // finished; a permanent stream then waits again
)

// VideoFacts is the input for building a video or live stream. It cannot express private or
// internal videos, which are never federated.
type VideoFacts struct {
	UUID        string
	Account     string // name of the owning account
	Channel     string // name of the channel
	Unlisted    bool
	Name        string
	Description string // Markdown
	Teaser      string // plain text that other software shows below the name
	Support     string
	Tags        []string
	Category    *Identifier
	Licence     *Identifier
	Language    *Identifier
	Sensitive   bool
	Comments    int  // CommentsOn, CommentsOff, CommentsApproval
	Downloads   bool // viewers may download the video

	Published  time.Time // for a stream, its start time
	Originally time.Time // original publication date; zero if unknown
	Updated    time.Time
	Seconds    int64 // duration; 0 for a live stream
	Views      int64

	Page  string // watch page URL; "" for the video's ID
	Embed string // embedded player URL, or ""
	// Pictures are JPEG thumbnails, ideally 280x157 and 850x480. The Builder sets their types.
	Pictures   []Image
	Storyboard *TileSheet // nil if there is none
	Captions   []Subtitle
	Aspect     float64 // width divided by height; 0 if unknown

	HLS     *HLSFacts // nil if there is nothing to play
	Tracker bool      // advertise this instance's P2P tracker
	Live    *LiveFacts
}

// LiveFacts holds the additional fields of a live stream.
type LiveFacts struct {
	Phase      Phase
	Permanent  bool
	SaveReplay bool
	Latency    int // LatencyDefault, LatencyHigh, LatencySmall
	Schedules  []time.Time
	Rewind     time.Duration // how far back the playlist reaches; 0 if viewers cannot rewind
}

// HLSFacts describes a video's HLS playlist and files.
type HLSFacts struct {
	Playlist   string   // URL of the multivariant playlist, without LL-HLS parts
	Hashes     string   // URL of the segment hash list, or ""; remote players need it for P2P
	Infohashes []string // P2P swarm IDs, in hex
	Files      []FileFacts
}

// FileFacts describes one resolution of a recording. Remote instances list only the qualities that
// have a file.
type FileFacts struct {
	// The last path segment of URL must contain the video's UUID, because PeerTube requires file
	// names to be unique across all videos.
	URL    string
	Width  int
	Height int
	Size   int64 // bytes
	FPS    int
}

// CommentFacts is the input for building a local account's comment.
type CommentFacts struct {
	ID        string // see Addresses.Comment
	Account   string // the author's actor ID
	Video     string // the video's ID
	InReplyTo string // the parent comment's ID; "" for a top-level comment
	Content   string
	Markdown  bool // otherwise Content is HTML
	Published time.Time
	Updated   time.Time
	To        []string // recipients besides Public: the video's owner and the parent's author
	Cc        []string // the commenter's followers collection
	Approval  string   // id of the ApproveReply, "" if there is none
}

// PostFacts is the input for building a channel's post about a video.
type PostFacts struct {
	Channel string // name of the channel
	Video   string // UUID
	ID      string // unique among the video's posts
	Line    string // plain text, such as "Venue is live: Monday"
	Page    string // URL of the watch page
	// Card is added to the query of the link to Page. Mastodon caches a URL's preview card for two
	// weeks. Card must therefore change whenever the page's preview changes, as for a new
	// broadcast.
	Card      string
	Published time.Time
	Updated   time.Time // zero unless the post has been edited
	Tags      []string
}

// PlaylistFacts is the input for building a playlist.
type PlaylistFacts struct {
	UUID, Name, Description string
	Account, Channel        string // names; Channel may be ""
	Unlisted                bool
	Total                   int64 // number of videos
	Published, Updated      time.Time
	Picture                 *Image // the thumbnail, or nil
}
