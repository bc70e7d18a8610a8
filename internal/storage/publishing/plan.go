package publishing

import (
	"cmp"
	"time"

	"shoal/internal/catalog"
)

// This file decides the next step for a "copy", which is a local video's upload on another server.
// It compares the copy's stored record (videoCopy) with the local video (source). Its terms:
//
//   - "Freed": a storage limit deleted the local video. The copy stays, with the privacy in Kept.
//   - "Deleted": a person deleted the local video, so the copy must be removed.
//   - "Joined": an edit of a timeline moved the video's media into another. On PeerTube, the copy stays
//     as a private one, because it has comments and the edit can be undone.
//   - "Restricted": the video is less public than when the user chose to publish it (Chosen).
//   - "Outdated": the video's media has changed since the upload, for example by a trim.
//   - "Unmatched": restoring a backup has lost the local video, which may yet be recovered.
//   - "Retrieved": the copy was the only one left, and was downloaded as a private local video.

// item is a video at a destination.
type item struct {
	videoCopy
	to     *destination
	uuid   string
	source source
}

// source is the state of the local video.
type source struct {
	name      string
	privacy   catalog.Privacy // 0 if the catalog lacks the video
	deleted   bool            // the catalog records that a person has deleted it
	movedTo   string          // the UUID of another video that now has the copy's recording
	automatic bool            // its channel is in destination.Automatic
	media     string          // changes with a trim, or a split by AAC configuration
	details   string          // changes with what remote.Server.Describe sends
	mediaText string          // what media is a digest of, apart from the UUID
	length    time.Duration   // of its recordings, without any trim
	partial   bool            // a part of it is on an unreachable node
	marked    bool            // see catalog.Video.MayContainRefusedTalk
	excerpt   excerpt
	event     event

	// unconfirmed means that a restore has hidden the video. Its copy is neither withdrawn nor published.
	unconfirmed bool
	// joinedInto is the UUID of the video that has its media, if it was joined.
	joinedInto string
}

// exists reports whether the catalog has the video.
func (s *source) exists() bool { return s.privacy != 0 }

// isUploaded reports whether the upload of the current copy has finished.
func (it *item) isUploaded() bool { return it.Ref.ID != "" }

// step is a kind of work. The lower values are done first.
type step int

const (
	stepNone       step = iota
	stepAdopt           // give the record to the local video that now has the copy's recording
	stepRemove          // delete the copy, or its unfinished upload
	stepRestrict        // narrow the copy's audience
	stepHideOld         // hide the old copy during a replacement
	stepUnlist          // take the copy out of its playlist
	stepRemoveOld       // delete the old copy of a replacement
	stepRevert          // give up a replacement, and return to the old copy
	stepForget          // delete the local record, and leave the server alone
	stepRenew           // renew a login
	stepLeave           // disconnect a destination whose copies have been removed
	stepLive            // create, prepare or release a remoteLive
	stepChannels        // read the account's channels again
	stepWatchOnAir      // check that a remoteLive still exists, during a broadcast
	stepWatchIdle       // likewise, between broadcasts
	stepRetrieve        // stepRemove for a copy that must be downloaded first
	stepRename          // give a copy on WebDAV the names of its new title
	stepDescribe        // send the texts, thumbnail and captions
	stepReveal          // give the copy its intended audience
	stepList            // add the copy to its playlist
	stepCheck           // check that the copy can be played
	stepComplete        // replace a copy that lacks the end of its video
	stepCompare         // find out whether a copy lacks the end of its video
	stepWatchCopy       // check that a new copy can still be played
	stepUpload          // send the file
)

// publishes reports whether a step sends a video, or widens a copy's audience.
func (s step) publishes() bool { return s == stepUpload || s == stepReveal || s == stepList }

// removes reports whether a step ends by erasing the current copy.
func (s step) removes() bool { return s == stepRemove || s == stepRetrieve }

// transfers reports whether a step moves a whole video, and so may take hours.
func (s step) transfers() bool { return s == stepUpload || s == stepRetrieve }

// nextWork returns the item's next step or, if it has none, a step that looks after the finished copy.
// Those steps may last for days, so they do not count toward the copy's state.
func (it *item) nextWork() step {
	next := it.nextStep()
	if next != stepNone || !it.isUploaded() || it.isReplacing() || it.isUnmatched() {
		return next
	}
	hasWholeVideo := it.source.exists() && !it.source.partial
	switch {
	case hasWholeVideo && it.isShort():
		return stepComplete
	case hasWholeVideo && it.Extent.Partial:
		return stepCompare
	case it.isWatched() && it.Playable && (it.isFreed() || !it.isOutdated()):
		return stepWatchCopy
	}
	return stepNone
}

// nextStep returns what brings the copy closer to its video.
func (it *item) nextStep() step {
	next := it.nextCopyStep()
	if it.isReplacing() {
		return it.nextReplacingStep(next)
	}
	return next
}

// nextCopyStep returns the next step for the current copy, ignoring an old one that it replaces.
func (it *item) nextCopyStep() step {
	switch {
	case it.Discard:
		return stepRemove
	case it.source.movedTo != "", it.Restored != nil && it.source.exists():
		// The record must move to another video that now has the recording, or it comes from a
		// restore and its video exists again.
		return stepAdopt
	case it.isUnmatched():
		return stepNone
	case !it.isUploaded():
		return it.nextUploadStep()
	}
	return it.nextUploadedStep()
}

// nextUploadedStep returns the next step for a copy whose upload has finished. The steps that
// withdraw something come first.
func (it *item) nextUploadedStep() step {
	isPeerTube := it.to.Kind == kindPeerTube // otherwise it is a WebDAV folder, which has no privacy
	switch {
	case it.isDeleted():
		return stepRemove
	case it.isSealed(): // it was encrypted and cannot be published again, so it must make way for a new upload
		return stepRetrieve
	case !isPeerTube && (it.isRestricted() || it.hasRemovedPart()): // the folder may be shared with anyone
		if it.Retrieving { // the copy may be the only one
			return stepRetrieve
		}
		return stepRemove
	case isPeerTube && it.Privacy.MorePublicThan(it.copyPrivacy()):
		return stepRestrict
	case it.mustUnlist():
		return stepUnlist
	case it.Renamed.ID != "": // a move to a new name on WebDAV is pending
		return stepRename
	case it.Hidden.ID != "": // it was hidden on WebDAV, but is no longer withdrawn
		return stepReveal
	case !it.source.exists():
		return it.nextFreedStep()
	case it.isOutdated() && it.Retry: // the user has asked to try again
		return stepCheck
	case !it.isDescribed(), it.hasUnrecordedGap(): // the texts are old, or must say that the end may be missing
		return stepDescribe
	case it.isOutdated() && !it.staysPublished():
		// The video was trimmed or split after the upload, and what was trimmed must not be revealed.
		return stepNone
	case !isPeerTube:
		return stepNone
	case !it.Confirmed || it.Privacy != it.copyPrivacy(): // the server has yet to confirm the intended privacy
		return stepReveal
	case !it.Playable:
		return stepCheck
	case it.mustList():
		return stepList
	}
	return stepNone
}

// nextFreedStep finishes the copy of a video that a storage limit has deleted, perhaps while the server
// was still processing it. The record stays, so that the copy can still be removed.
func (it *item) nextFreedStep() step {
	switch {
	case it.to.Kind != kindPeerTube: // a copy on WebDAV needs no further step
	case !it.Confirmed:
		return stepReveal
	case !it.Playable && (it.isReplacing() || it.isWatched()):
		return stepCheck
	}
	return stepNone
}

// isDescribed reports whether the copy has the video's current details, as far as they fit it.
func (it *item) isDescribed() bool {
	return it.Details == it.source.details || it.isOutdated() && it.Details == it.source.detailsWithoutCaptions()
}

// detailsWithoutCaptions is the transfer.Details of an outdated copy that has got the current texts.
func (s *source) detailsWithoutCaptions() string { return digest(s.details, "without captions") }

// isFreed reports whether a storage limit has deleted the video.
func (it *item) isFreed() bool { return !it.source.exists() && it.Kept != 0 }

// isJoined reports whether the copy outlives a video that was joined into another.
func (it *item) isJoined() bool { return it.source.joinedInto != "" && it.to.Kind == kindPeerTube }

// isWanted reports whether the video should be uploaded if it has no copy.
func (it *item) isWanted() bool {
	isChosen := it.Chosen != 0 || it.source.automatic
	return isChosen && it.source.exists() && !it.Excluded && !it.isRestricted()
}

// nextUploadStep returns the next step for a video that has no finished copy. An unfinished upload
// is removed if it is unwanted or outdated. The record of an unwanted video is forgotten, unless it
// must keep the video excluded or tell the user what happened. A refused upload is not repeated.
func (it *item) nextUploadStep() step {
	isWanted := it.isWanted()
	switch {
	case it.hasUpload() && (!isWanted || it.isOutdated()):
		return stepRemove
	case it.Excluded && it.source.exists(), it.isMissed(), it.isRetrieved():
		return stepNone
	case !isWanted:
		return stepForget
	case it.Refusal != "":
		return stepNone
	}
	return stepUpload
}

// isRetrieved reports whether a private video has replaced the copy. The record stays as long as the
// original, to tell the user so.
func (it *item) isRetrieved() bool {
	isRemoved := !it.isUploaded() && !it.isWanted() && !it.Excluded
	return it.Retrieved != "" && isRemoved && it.source.exists()
}

// isMissed reports whether a storage limit has deleted the video before its upload. The record stays
// until the user removes it.
func (it *item) isMissed() bool {
	return it.isFreed() && !it.isUploaded() && !it.Excluded && it.Retrieved == ""
}

// isUnmatched reports whether a restore has lost the copy's video. Its recording may yet be recovered.
func (it *item) isUnmatched() bool {
	return it.Restored != nil && !it.source.exists() && !it.source.deleted && !it.isJoined() && it.hasBegun()
}

// isDeleted reports whether a person has deleted the video. A copy's record is made after its video, so
// without a restore in between, only a deletion or a storage limit can have removed the video.
func (it *item) isDeleted() bool {
	return it.privacy() == 0 && it.source.movedTo == "" && !it.isUnmatched()
}

// copyPrivacy returns the privacy that a copy on PeerTube should have.
func (it *item) copyPrivacy() catalog.Privacy {
	if it.hasRemovedPart() {
		return catalog.Private
	}
	return remotePrivacy(it.privacy())
}

// hasRemovedPart reports whether the copy may show something that a trim or a moved cut has removed.
func (it *item) hasRemovedPart() bool { return it.source.hasRemovedPartOf(&it.transfer) }

// hasRemovedPartOf reports whether the finished upload t shows something that the local video no
// longer does: the video exists, its media has changed, and its excerpt does not cover the uploaded
// one.
func (s *source) hasRemovedPartOf(t *transfer) bool {
	return s.exists() && t.Ref.ID != "" && t.Media != s.media && !s.excerpt.contains(t.Excerpt)
}

// privacy returns the video's last privacy, or 0 if a user has deleted it.
func (it *item) privacy() catalog.Privacy {
	if it.isJoined() {
		return catalog.Private
	}
	return cmp.Or(it.source.privacy, it.Kept)
}

// isRestricted reports whether the video's audience has narrowed since it was chosen. A private video
// can be chosen, but not one that may contain a refused talk.
func (it *item) isRestricted() bool {
	return it.source.marked && !it.isUploaded() || cmp.Or(it.Chosen, catalog.Public).MorePublicThan(it.privacy())
}

func (it *item) isOutdated() bool { return it.Media != it.source.media || it.Extent.Short }
