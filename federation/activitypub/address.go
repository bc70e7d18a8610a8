package activitypub

import (
	"fmt"
	"net/url"
	"strings"
)

// InstanceName is the username of the instance actor. PeerTube follows back only an Application
// with this name.
const InstanceName = "peertube"

// Public is the special collection to which public objects are addressed.
const Public = "https://www.w3.org/ns/activitystreams#Public"

// Addresses builds and parses the URLs of one instance, in PeerTube's layout (activitypub/url.ts).
// Names, UUIDs and IDs are not escaped, so they must be plain path segments that the URL parser,
// Addresses.Place, accepts.
type Addresses struct {
	base string // "https://host[:port]"
	host string // lower case
}

// NewAddresses parses an instance's base URL, which must be http or https and have no path.
func NewAddresses(base string) (Addresses, error) {
	invalid := fmt.Errorf("invalid instance URL %q: expected a URL such as https://example.org", base)
	u, err := url.Parse(base)
	if err != nil {
		return Addresses{}, invalid
	}
	isWebURL := (u.Scheme == "https" || u.Scheme == "http") && u.Host != "" && u.User == nil
	isRoot := strings.Trim(u.Path, "/") == "" && u.RawQuery == "" && u.Fragment == ""
	if !isWebURL || !isRoot {
		return Addresses{}, invalid
	}
	host := strings.ToLower(u.Host)
	return Addresses{base: u.Scheme + "://" + host, host: host}, nil
}

// Base returns the instance's URL without a trailing slash.
func (a Addresses) Base() string { return a.base }

// Host returns the instance's host, including the port if there is one.
func (a Addresses) Host() string { return a.host }

// Owns reports whether u belongs to this instance.
func (a Addresses) Owns(u string) bool {
	rest, ok := strings.CutPrefix(u, a.base)
	return ok && (rest == "" || strings.ContainsRune("/?#", rune(rest[0])))
}

// Actors.

// Instance returns the ID of the instance actor.
func (a Addresses) Instance() string { return a.Account(InstanceName) }

// Account returns an account's actor ID.
func (a Addresses) Account(name string) string { return a.base + "/accounts/" + name }

// Channel returns a channel's actor ID.
func (a Addresses) Channel(name string) string { return a.base + "/video-channels/" + name }

// SharedInbox returns the URL of the inbox shared by all local actors.
func (a Addresses) SharedInbox() string { return a.base + "/inbox" }

// Handle returns an actor's WebFinger handle, name@host.
func (a Addresses) Handle(name string) string { return name + "@" + a.host }

// The following functions build the URLs below an actor's ID. They also work for remote actors that
// use the same layout.

// KeyID returns the ID of an actor's key.
func KeyID(actor string) string { return actor + "#main-key" }

// Inbox returns the URL of an actor's own inbox.
func Inbox(actor string) string { return actor + "/inbox" }

// Outbox returns the URL of an actor's outbox.
func Outbox(actor string) string { return actor + "/outbox" }

// Followers returns the URL of an actor's followers collection.
func Followers(actor string) string { return actor + "/followers" }

// Following returns the URL of an actor's following collection.
func Following(actor string) string { return actor + "/following" }

// Playlists returns the URL of an account's playlists collection.
func Playlists(actor string) string { return actor + "/playlists" }

// Videos and related objects.

// Video returns a video's ID.
func (a Addresses) Video(uuid string) string { return a.base + "/videos/watch/" + uuid }

// Announces returns the URL of a video's shares collection.
func Announces(video string) string { return video + "/announces" }

// Likes returns the URL of a video's likes collection.
func Likes(video string) string { return video + "/likes" }

// Dislikes returns the URL of a video's dislikes collection.
func Dislikes(video string) string { return video + "/dislikes" }

// Comments returns the URL of a video's comments collection.
func Comments(video string) string { return video + "/comments" }

// Chapters returns the URL of a video's chapter list.
func Chapters(video string) string { return video + "/chapters" }

// Announce returns the stable ID of an Announce (a share) of a video. The id argument is the local
// ID of the sharing actor.
func (a Addresses) Announce(uuid, id string) string { return Announces(a.Video(uuid)) + "/" + id }

// Comment returns the ID of a local account's comment on a local or remote video.
func (a Addresses) Comment(videoUUID, id string) string {
	return Comments(a.Video(videoUUID)) + "/" + id
}

// Post returns the ID of the Note that announces a stream's start to microblogging software.
func (a Addresses) Post(videoUUID, id string) string { return a.Video(videoUUID) + "/posts/" + id }

// Playlist returns a playlist's ID.
func (a Addresses) Playlist(uuid string) string { return a.base + "/video-playlists/" + uuid }

// PlaylistElement returns the ID of a playlist entry.
func (a Addresses) PlaylistElement(uuid, id string) string { return a.Playlist(uuid) + "/videos/" + id }

// Redundancy returns the ID of this instance's mirror of a video's HLS files.
func (a Addresses) Redundancy(uuid string) string {
	return a.base + "/redundancy/streaming-playlists/hls/" + uuid
}

// Viewer returns the ID of a local viewing session.
func (a Addresses) Viewer(uuid string) string { return a.base + "/videos/local-viewer/" + uuid }

// Activity IDs.

// FollowID returns the ID of an actor's Follow.
func FollowID(actor, id string) string { return actor + "/follows/" + id }

// AcceptID returns the ID of the Accept for the follow with the given local ID.
func (a Addresses) AcceptID(id string) string { return a.base + "/accepts/follows/" + id }

// RejectID returns the ID of the Reject for the follow with the given local ID.
func (a Addresses) RejectID(id string) string { return a.base + "/rejects/follows/" + id }

// LikeID returns the ID of an account's Like. Ratings are not served, so the ID is a URL fragment.
// If the ID had no fragment, PeerTube would refetch it every week and delete the rating when the
// fetch failed (activitypub-cleaner.ts).
func LikeID(account, id string) string { return account + "#likes/" + id }

// DislikeID returns the ID of an account's Dislike.
func DislikeID(account, id string) string { return account + "#dislikes/" + id }

// ViewID returns the ID of an instance's View. The id argument identifies the video, and the viewer
// argument makes the ID unique among that video's Views.
func ViewID(instance, id, viewer string) string {
	return instance + "/views/videos/" + id + "/" + viewer
}

// ReportID returns the ID of a Flag.
func (a Addresses) ReportID(id string) string { return a.base + "/admin/abuses/" + id }

// CreateID returns the ID of an object's Create.
func CreateID(object string) string { return object + "/activity" }

// UpdateID returns the ID of an object's Update at the given time.
func UpdateID(object string, at Time) string { return object + "/updates/" + at.String() }

// DeleteID returns the ID of an object's Delete.
func DeleteID(object string) string { return object + "/delete" }

// UndoID returns the ID of an activity's Undo.
func UndoID(activity string) string { return activity + "/undo" }

// ApproveID returns the ID of a comment's ApproveReply.
func ApproveID(comment string) string { return comment + "/approve-reply" }

// RejectReplyID returns the ID of a comment's RejectReply.
func RejectReplyID(comment string) string { return comment + "/reject-reply" }
