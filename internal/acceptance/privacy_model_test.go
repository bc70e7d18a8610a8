//go:build linux

package acceptance

import "slices"

// privacyLevel is a privacy setting, numbered as in the API.
type privacyLevel int

const (
	followsStream privacyLevel = iota // replay setting only
	privacyPublic
	privacyUnlisted
	privacyPrivate
	privacyInternal
	privacyPassword
)

func (p privacyLevel) String() string {
	return [...]string{"same as stream", "public", "unlisted", "private", "internal", "password"}[p]
}

// audiences defines each level by the viewers it reaches, independently of the server's ordering.
var audiences = map[privacyLevel][]string{
	privacyPublic:   {"browsing", "link", "login", "password"},
	privacyUnlisted: {"link", "login", "password"},
	privacyInternal: {"login"},
	privacyPassword: {"password"},
}

func (p privacyLevel) reaches(viewer string) bool { return slices.Contains(audiences[p], viewer) }

// exceeds reports whether p reaches a viewer that other does not.
func (p privacyLevel) exceeds(other privacyLevel) bool {
	return slices.ContainsFunc(audiences[p], func(viewer string) bool { return !other.reaches(viewer) })
}

// modelVideo is the expected state of a stream or a replay.
type modelVideo struct {
	uuid, title string
	privacy     privacyLevel
	broadcasts  []*modelBroadcast // all broadcasts of the stream so far

	key                 string // empty once the video cannot be published to
	permanent, noReplay bool
	rehearsal           bool
	replayPrivacy       privacyLevel
	lastReplay          *modelVideo
	languageStreams     []string // the stream IDs that its language has had

	running  *modelBroadcast
	draining *modelBroadcast // ended, but its viewers may still play the last seconds
	recorded *modelBroadcast // set if the video is a replay

	controlKey, presenterKey string // the last ones that the crew member saw
}

// modelBroadcast is one broadcast. Every frame of it is watermarked with id.
type modelBroadcast struct {
	id        uint32
	startedAt int64    // Unix milliseconds
	wasPublic bool     // at some time while it ran
	epochs    []string // that appear in its file names
	files     []string // a sample of its parts and segments

	hasAllEpochs bool // its stream has no other broadcast to tell it from

	interpreted bool // its language is running too

	node       int // that receives it
	disconnect func(abruptly bool)
}

// mayServe reports whether an anonymous client may get media of b through v's URLs.
func (v *modelVideo) mayServe(b *modelBroadcast) bool {
	return v.privacy.reaches("link") && (b == v.running || b == v.draining || b == v.recorded)
}

func (v *modelVideo) setPrivacy(p privacyLevel) {
	if p.exceeds(v.privacy) {
		v.draining = nil
	}
	if v.privacy.exceeds(p) && v.replayPrivacy.exceeds(p) {
		switch {
		case v.replayPrivacy == privacyPublic:
			v.replayPrivacy = followsStream
		case p.exceeds(v.replayPrivacy):
			v.replayPrivacy = privacyPrivate
		default:
			v.replayPrivacy = p
		}
	}
	v.privacy = p
	if v.running != nil && p == privacyPublic {
		v.running.wasPublic = true
	}
}

// nextReplayPrivacy returns the privacy that the replay gets if the broadcast ends now.
func (v *modelVideo) nextReplayPrivacy() privacyLevel {
	switch {
	case v.replayPrivacy == followsStream:
		return v.privacy
	case v.replayPrivacy == privacyPassword && v.privacy != privacyPassword:
		return privacyPrivate // there is no password to inherit
	}
	return v.replayPrivacy
}
