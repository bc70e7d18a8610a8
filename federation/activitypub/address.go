package activitypub

import (
	"fmt"
	"net/url"
	"strings"
)

// InstanceName is the name of the instance's own actor. PeerTube follows back only an Application of this name.
const InstanceName = "peertube"

// Public is the collection of everybody, to whom a public object is addressed.
const Public = "https://www.w3.org/ns/activitystreams#Public"

// Addresses makes the URLs of one instance, laid out as PeerTube's (its activitypub/url.ts), and knows them again. Names,
// uuids and ids are written as they are given: they must be what Place would give back.
type Addresses struct {
	base string // "https://host[:port]"
	host string // lower case
}

// NewAddresses takes an instance's base URL: http or https, a host, no path.
func NewAddresses(base string) (Addresses, error) {
	u, err := url.Parse(base)
	if err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.Host == "" || u.User != nil ||
		strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" {
		return Addresses{}, fmt.Errorf("invalid instance URL %q: expected a URL such as https://example.org", base)
	}
	host := strings.ToLower(u.Host)
	return Addresses{base: u.Scheme + "://" + host, host: host}, nil
}

// Base is the instance's URL without a slash at its end.
func (a Addresses) Base() string { return a.base }

// Host is the instance's host, with its port if it has one.
func (a Addresses) Host() string { return a.host }

// Owns says whether a URL is of this instance.
func (a Addresses) Owns(u string) bool {
	rest, is := strings.CutPrefix(u, a.base)
	return is && (rest == "" || strings.ContainsRune("/?#", rune(rest[0])))
}

// Actors.

// Instance is the instance's own actor.
func (a Addresses) Instance() string { return a.Account(InstanceName) }

// Account is the actor of an account.
func (a Addresses) Account(name string) string { return a.base + "/accounts/" + name }

// Channel is the actor of a channel.
func (a Addresses) Channel(name string) string { return a.base + "/video-channels/" + name }

// SharedInbox takes activities for all actors.
func (a Addresses) SharedInbox() string { return a.base + "/inbox" }

// Handle is an actor's name for WebFinger.
func (a Addresses) Handle(name string) string { return name + "@" + a.host }

// What hangs below an actor, ours or one that has the same layout.

// KeyID is the id of an actor's key.
func KeyID(actor string) string { return actor + "#main-key" }

// Inbox is an actor's own inbox.
func Inbox(actor string) string { return actor + "/inbox" }

// Outbox is the collection of what an actor did.
func Outbox(actor string) string { return actor + "/outbox" }

// Followers is the collection of those who follow an actor.
func Followers(actor string) string { return actor + "/followers" }

// Following is the collection of those whom an actor follows.
func Following(actor string) string { return actor + "/following" }

// Playlists is the collection of an account's playlists.
func Playlists(actor string) string { return actor + "/playlists" }

// Videos and what hangs below them.

// Video is a video's id.
func (a Addresses) Video(uuid string) string { return a.base + "/videos/watch/" + uuid }

// Announces is the collection of a video's shares.
func Announces(video string) string { return video + "/announces" }

// Likes is the collection of a video's likes.
func Likes(video string) string { return video + "/likes" }

// Dislikes is the collection of a video's dislikes.
func Dislikes(video string) string { return video + "/dislikes" }

// Comments is the collection of a video's comments.
func Comments(video string) string { return video + "/comments" }

// Chapters is a video's list of parts.
func Chapters(video string) string { return video + "/chapters" }

// Announce is the share of a video by one actor, who has id here. The same share has the same id for ever.
func (a Addresses) Announce(uuid, id string) string { return Announces(a.Video(uuid)) + "/" + id }

// Comment is a comment that an account of ours made, on whatever instance the video is.
func (a Addresses) Comment(videoUUID, id string) string {
	return Comments(a.Video(videoUUID)) + "/" + id
}

// Post is a note that tells of a live's start, for those who read posts.
func (a Addresses) Post(videoUUID, id string) string { return a.Video(videoUUID) + "/posts/" + id }

// Playlist is a playlist's id.
func (a Addresses) Playlist(uuid string) string { return a.base + "/video-playlists/" + uuid }

// PlaylistElement is one video of a playlist.
func (a Addresses) PlaylistElement(uuid, id string) string { return a.Playlist(uuid) + "/videos/" + id }

// Redundancy is a copy that this instance offers of a video's HLS files.
func (a Addresses) Redundancy(uuid string) string {
	return a.base + "/redundancy/streaming-playlists/hls/" + uuid
}

// Viewer is one viewing of a video on this instance.
func (a Addresses) Viewer(uuid string) string { return a.base + "/videos/local-viewer/" + uuid }

// Ids of activities.

// FollowID is the id of an actor's follow.
func FollowID(actor, id string) string { return actor + "/follows/" + id }

// AcceptID is the id of the answer yes to a follow that has id here.
func (a Addresses) AcceptID(id string) string { return a.base + "/accepts/follows/" + id }

// RejectID is the id of the answer no.
func (a Addresses) RejectID(id string) string { return a.base + "/rejects/follows/" + id }

// LikeID is the id of an account's like. Nobody is shown who likes what, so it is a fragment: PeerTube asks for other ids once a week, and
// deletes the ratings that it does not find (activitypub-cleaner.ts).
func LikeID(account, id string) string { return account + "#likes/" + id }

// DislikeID is the id of an account's dislike.
func DislikeID(account, id string) string { return account + "#dislikes/" + id }

// ViewID is the id of a View by an instance: id is the video's, viewer the view's own.
func ViewID(instance, id, viewer string) string {
	return instance + "/views/videos/" + id + "/" + viewer
}

// ReportID is the id of a Flag.
func (a Addresses) ReportID(id string) string { return a.base + "/admin/abuses/" + id }

// CreateID is the id of the creation of an object.
func CreateID(object string) string { return object + "/activity" }

// UpdateID is the id of a change of an object at a time.
func UpdateID(object string, at Time) string { return object + "/updates/" + at.String() }

// DeleteID is the id of an object's deletion.
func DeleteID(object string) string { return object + "/delete" }

// UndoID is the id of an activity's undoing.
func UndoID(activity string) string { return activity + "/undo" }

// ApproveID is the id of the approval of a comment, and RejectReplyID that of its refusal.
func ApproveID(comment string) string { return comment + "/approve-reply" }

// RejectReplyID is the id of the refusal of a comment.
func RejectReplyID(comment string) string { return comment + "/reject-reply" }
