package publishing

import (
	"cmp"

	"shoal/internal/catalog"
)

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
	privacy   catalog.Privacy // 0 if it has been deleted
	automatic bool            // its channel is in destination.Automatic
	media     string          // changes with a trim, or a split by AAC configuration
	details   string          // changes with what remote.Server.Describe sends
}

// step is a kind of work. The lower values are done first.
type step int

const (
	stepNone step = iota
	stepRemove
	stepRestrict
	stepForget
	stepRenew // of a login
	stepLive  // of a remoteLive
	stepDescribe
	stepReveal
	stepList
	stepCheck
	stepUpload
)

// nextStep returns what brings the copy closer to its video.
func (it *item) nextStep() step {
	if it.Ref.ID == "" {
		return it.nextUploadStep()
	}
	hasPrivacy := it.to.Kind == kindPeerTube
	switch {
	case it.Discard, it.privacy() == 0:
		return stepRemove
	case !hasPrivacy && it.isRestricted(): // the folder may be shared with anyone
		return stepRemove
	case hasPrivacy && it.Privacy.MorePublicThan(remotePrivacy(it.privacy())):
		return stepRestrict
	case it.source.privacy == 0:
		return stepForget
	case it.isOutdated(): // its captions would not fit, and what was trimmed must not be revealed
		return stepNone
	case it.Details != it.source.details:
		return stepDescribe
	case !hasPrivacy:
		return stepNone
	case !it.Confirmed || it.Privacy != remotePrivacy(it.privacy()):
		return stepReveal
	case !it.Playable:
		return stepCheck
	case !it.Listed && it.Privacy == catalog.Public:
		return stepList
	}
	return stepNone
}

func (it *item) nextUploadStep() step {
	isChosen := it.Chosen != 0 || it.source.automatic
	isWanted := isChosen && it.source.privacy != 0 && !it.Excluded && !it.isRestricted()
	switch {
	case it.Discard, it.hasUpload() && (!isWanted || it.isOutdated()):
		return stepRemove
	case it.Excluded && it.source.privacy != 0, it.isMissed():
		return stepNone
	case !isWanted:
		return stepForget
	case it.Refusal != "":
		return stepNone
	}
	return stepUpload
}

// isMissed reports whether a storage limit has deleted the video before its upload. The record stays
// until the user removes it.
func (it *item) isMissed() bool {
	isFreed := it.source.privacy == 0 && it.Kept != 0
	return isFreed && it.Ref.ID == "" && !it.Excluded
}

// privacy returns the video's last privacy, or 0 if a user has deleted it.
func (it *item) privacy() catalog.Privacy { return cmp.Or(it.source.privacy, it.Kept) }

// isRestricted reports whether the video's audience has narrowed since it was chosen.
func (it *item) isRestricted() bool {
	return cmp.Or(it.Chosen, catalog.Public).MorePublicThan(it.privacy())
}

func (it *item) isOutdated() bool { return it.Media != it.source.media }
