package publishing

import (
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/peertube"
	"shoal/internal/storage/publishing/remote"
)

const kindPeerTube, kindWebDAV = "peertube", "webdav"

// This file has the replicated records of publishing. A "copy" is a local video's upload on another
// server, and a "transfer" is the state of one such upload. When a copy is replaced, its record has
// two transfers: the new one, and the old one in Replaced. Many fields say what the server "may"
// have, because they are saved before a request whose reply can be lost.

// destination is a user's account on another server. It holds secrets, so it must not be logged.
type destination struct {
	ID       string `json:"id"`
	User     int64  `json:"user"`
	Kind     string `json:"kind"`
	URL      string `json:"url"`
	Username string `json:"username"`
	Admin    bool   `json:"admin"` // an administrator entered it, so it may be a private address
	// Disconnected marks what Store.Disconnect leaves. The Store treats it as absent.
	Disconnected bool `json:"disconnected,omitempty"`
	// Orphaned means that its user was deleted. User is then an administrator, who cannot publish to it.
	Orphaned bool `json:"orphaned,omitempty"`
	// Leaving means that its user has asked to remove all copies, and then to disconnect.
	Leaving bool `json:"leaving,omitempty"`

	AppPassword string          `json:"appPassword,omitempty"` // WebDAV has no tokens
	Tokens      peertube.Tokens `json:"tokens,omitzero"`
	RenewedAt   time.Time       `json:"renewedAt"`
	Expired     bool            `json:"expired,omitempty"`
	// Revision grows with the user's requests. A change makes the queue retry failed work at once.
	Revision int `json:"revision"`
	// StaleChannels means that the user has asked for Channels to be read again.
	StaleChannels bool `json:"staleChannels,omitempty"`

	Channels  []peertube.Channel `json:"channels,omitempty"`
	Channel   peertube.Channel   `json:"channel,omitzero"`
	Automatic []int64            `json:"automatic,omitempty"` // local channels whose public videos are copied
	Lives     []remoteLive       `json:"lives,omitempty"`
}

// videoCopy is what is wanted and known of one video at one destination. The zero value is a video
// that waits to be copied only because its channel is in destination.Automatic.
type videoCopy struct {
	Name string `json:"name,omitempty"` // shown once the video is deleted
	// Chosen is the video's privacy when the user chose it, or 0 if it is copied automatically.
	Chosen     catalog.Privacy `json:"chosen,omitempty"`
	Excluded   bool            `json:"excluded,omitempty"`   // the user has removed the copy, in Shoal or on the server
	Discard    bool            `json:"discard,omitempty"`    // the current transfer is to be removed
	SkipBoards bool            `json:"skipBoards,omitempty"` // the user does not wait for unreachable boards
	// Kept is the privacy of a video that was deleted only to free space. Its copy stays.
	Kept catalog.Privacy `json:"kept,omitempty"`
	// Restored is set if the record comes from a list of withdrawals, until the catalog has its video.
	Restored *restoredCopy `json:"restored,omitempty"`
	// Replaced is the old copy, which is kept until the new one works. Replaced.Confirmed means
	// that the old copy has been made private or hidden.
	Replaced transfer `json:"replaced,omitzero"`

	transfer
}

// hasBegun reports whether the server may have anything of the video.
func (c *videoCopy) hasBegun() bool { return c.transfer.hasBegun() || c.isReplacing() }

func (c *videoCopy) current() *transfer { return &c.transfer }

// restoredCopy describes a copy's video before a restore.
type restoredCopy struct {
	Session    string `json:"session"`
	Restricted bool   `json:"restricted,omitempty"` // see item.isRestricted
}

// excerpt is the part of a recording that a video shows.
type excerpt struct {
	Session string        `json:"session"`
	Start   time.Duration `json:"start,omitempty"`
	End     time.Duration `json:"end,omitempty"` // 0 for the end of the recording
}

func (e excerpt) contains(other excerpt) bool {
	endsLater := e.End == 0 || other.End != 0 && other.End <= e.End
	return e.Session == other.Session && e.Start <= other.Start && endsLater
}

// transfer is the part of a videoCopy that starts anew with each upload.
type transfer struct {
	Media       string        `json:"media,omitempty"`  // source.media at the upload's start
	Excerpt     excerpt       `json:"excerpt,omitzero"` // likewise; Shoal 0.5.0 did not record it
	Fingerprint string        `json:"fingerprint,omitempty"`
	Upload      remote.Upload `json:"upload,omitzero"` // until Ref is known
	Ref         remote.Ref    `json:"ref,omitzero"`
	Extent      extent        `json:"extent,omitzero"` // Shoal 0.6.0 did not record it
	// Refusal is the server's reason for rejecting the upload. Once Ref is known, the upload has
	// succeeded, and the refusal concerns only a detail of the copy.
	Refusal string `json:"refusal,omitempty"`
	// Retry means that the user has asked to try again, so an unusable copy is replaced.
	Retry bool `json:"retry,omitempty"`

	Details   string   `json:"details,omitempty"`   // source.details when they were last sent
	Languages []string `json:"languages,omitempty"` // of the captions that the copy may have
	// Privacy is the widest audience that the copy may have on the server. Confirmed means that the
	// server has confirmed exactly that privacy.
	Privacy   catalog.Privacy `json:"privacy,omitempty"`
	Confirmed bool            `json:"confirmed,omitempty"`
	Playable  bool            `json:"playable,omitempty"`
	// WatchedSince is when a copy on PeerTube was last changed, until watchPeriod has passed.
	WatchedSince time.Time `json:"watchedSince,omitzero"`
	// RemovedPart is item.hasRemovedPart for an old copy, as of when videoCopy.Kept was set.
	RemovedPart bool `json:"removedPart,omitempty"`
	// Renamed is where a copy on WebDAV is being moved from Ref, because its title has changed.
	Renamed remote.Ref `json:"renamed,omitzero"`
	// Hidden is the secret location to which a copy on WebDAV may have been moved from Ref. On
	// WebDAV, Confirmed means that this move is complete. If the copy is sealed, Hidden holds its key.
	Hidden remote.Ref `json:"hidden,omitzero"`
	// Retrieving means that a withdrawn copy on WebDAV may be the only one. Retrieved is the UUID of the
	// private video that is made from it, and stays after the copy is erased.
	Retrieving bool   `json:"retrieving,omitempty"`
	Retrieved  string `json:"retrieved,omitempty"`

	// Playlist is the ID of the remote playlist for Event, and may contain the copy. Listed means
	// that the copy has been added and sorted into place. Shoal 0.5.0 set only Listed, and did so
	// for every public video.
	Event    event  `json:"event,omitzero"`
	Playlist string `json:"playlist,omitempty"`
	Listed   bool   `json:"listed,omitempty"`
}

func (t *transfer) hasUpload() bool { return t.Upload != remote.Upload{} }

// arrived returns the transfer of an upload that has finished. Every copy starts out private, and a
// later step gives it its audience.
func (t *transfer) arrived(ref remote.Ref) transfer {
	return transfer{Media: t.Media, Excerpt: t.Excerpt, Extent: t.Extent, Ref: ref, Privacy: catalog.Private}
}

// hasBegun reports whether the server may have some or all of the file.
func (t *transfer) hasBegun() bool { return t.hasUpload() || t.Ref.ID != "" }

// remoteLive is a permanent live stream on a PeerTube account. An account may have only a few, so one
// that is off is reused for the next stream.
type remoteLive struct {
	ID     string `json:"id"`
	Stream string `json:"stream"` // UUID of the local stream
	// Chosen is the stream's privacy when the user turned the switch on, or 0 while it is off.
	Chosen catalog.Privacy `json:"chosen,omitempty"`
	Ref    remote.Ref      `json:"ref,omitzero"`
	// UsedBy is the local stream whose viewers know the remote live's link. InUse means that the
	// remote live may be visible to viewers, and must be made private when it is released.
	UsedBy  string `json:"usedBy,omitempty"`
	InUse   bool   `json:"inUse,omitempty"`
	Details string `json:"details,omitempty"` // see liveDetails; "" until the restream is set up
}

// remotePrivacy returns the privacy of a video's copy. Another server knows neither this one's users
// nor its passwords.
func remotePrivacy(p catalog.Privacy) catalog.Privacy {
	if p == catalog.Public || p == catalog.Unlisted {
		return p
	}
	return catalog.Private
}
