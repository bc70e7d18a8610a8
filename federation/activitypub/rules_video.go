package activitypub

import (
	"slices"
	"strconv"
	"strings"
)

const (
	maxContentLength = 10_000
	maxTags          = 5
	maxSubtitles     = 30
	lastState        = 11 // the highest of PeerTube's video states

	minVideoNameLength, maxVideoNameLength = 3, 120
	minTagLength, maxTagLength             = 2, 30
)

// Video validates a video. If sourceURL is not empty, the video must be on the same host as that
// URL. Callers pass the URL that was fetched, or the ID of the sending actor. Video also normalizes
// o by dropping unusable links and tags, filling in defaults and truncating text.
func (r Rules) Video(o *Video, sourceURL string) error {
	var v validation
	v.require(o.Type == TypeVideo, "type")
	v.require(r.validURL(o.ID), "id")
	v.require(sourceURL == "" || SameHost(o.ID, sourceURL), "id (host differs from the requested URL)")
	v.require(lengthWithin(o.Name, minVideoNameLength, maxVideoNameLength), "name")
	v.require(isUUID(o.UUID), "uuid")
	v.require(isDuration(o.Duration), "duration")
	v.require(o.Views != nil && *o.Views >= 0, "views")
	v.require(!o.Published.IsZero(), "published")
	v.require(!o.Updated.IsZero(), "updated")
	// The "url" property must be present, but the list may be empty.
	v.require(o.URL != nil, "url")
	v.require(r.validURL(o.Likes), "likes")
	v.require(r.validURL(o.Dislikes), "dislikes")
	for field, u := range map[string]string{"shares": o.Shares, "comments": o.Comments, "hasParts": o.HasParts} {
		v.require(r.validOptionalURL(u), field)
	}
	v.require(o.Category == nil || isNumber(o.Category.ID), "category")
	v.require(o.Licence == nil || o.Licence.ID != "", "licence")
	v.require(o.Language == nil || o.Language.ID != "", "language")
	v.require(r.hasChannel(o), "attributedTo (must include a Group on the same host)")
	o.Icon = slices.DeleteFunc(r.validImages(o.Icon), func(p Image) bool { return p.Width <= 0 || p.Height <= 0 })
	// Any image type is accepted here. Local videos use JPEG, because PeerTube 6 accepts no other.
	v.require(len(o.Icon) > 0, "icon (must include an image with its dimensions)")
	if err := v.err(o); err != nil {
		return err
	}
	r.normalize(o)
	return nil
}

// hasChannel reports whether a video is attributed to a Group, or an untyped actor, on its own
// host.
func (r Rules) hasChannel(o *Video) bool {
	return slices.ContainsFunc(o.Owners(), func(owner Attribution) bool {
		return (owner.Type == TypeGroup || owner.Type == "") && r.validURL(owner.ID) && SameHost(o.ID, owner.ID)
	})
}

// normalize drops unusable links and tags, truncates text and fills in defaults, as PeerTube does
// (videos.ts, setRemoteVideoContent and related functions).
func (r Rules) normalize(o *Video) {
	o.URL = slices.DeleteFunc(o.URL, func(l Link) bool { return !r.validLink(l) })
	o.Tag = slices.DeleteFunc(o.Tag, func(t Tag) bool { return t.Type != TypeHashtag || !lengthWithin(t.Name, minTagLength, maxTagLength) })
	if len(o.Tag) > maxTags {
		o.Tag = o.Tag[:maxTags]
	}
	o.SubtitleLanguage = slices.DeleteFunc(o.SubtitleLanguage, func(s Subtitle) bool { return s.ID == "" || !r.validOptionalURL(s.URL) })
	o.SubtitleLanguage = o.SubtitleLanguage[:min(len(o.SubtitleLanguage), maxSubtitles)]
	o.Preview = slices.DeleteFunc(o.Preview, func(s Storyboard) bool { return !r.isUsableStoryboard(s) })
	// MediaType is the format of the description. Any format other than HTML is read as Markdown.
	if o.MediaType != MediaHTML {
		o.MediaType = Markdown
	}
	o.Content, o.Support = truncate(o.Content, maxContentLength), truncate(o.Support, maxSummaryLength)
	if o.State < 1 || o.State > lastState {
		o.State = StatePublished
	}
	// If the comment policy is missing or unknown, derive it from the commentsEnabled flag.
	if o.CommentsPolicy < CommentsOn || o.CommentsPolicy > CommentsApproval {
		o.CommentsPolicy = CommentsOff
		if o.CommentsEnabled != nil && *o.CommentsEnabled {
			o.CommentsPolicy = CommentsOn
		}
	}
	if o.LatencyMode != nil && (*o.LatencyMode < LatencyDefault || *o.LatencyMode > LatencySmall) {
		o.LatencyMode = nil
	}
}

// isUsableStoryboard reports whether a preview is a storyboard whose first image has a valid URL and
// tile duration.
func (r Rules) isUsableStoryboard(s Storyboard) bool {
	if !slices.Contains(s.Rel, relStoryboard) || len(s.URL) == 0 {
		return false
	}
	return r.validURL(s.URL[0].Href) && isDuration(s.URL[0].TileDuration)
}

// validLink reports whether an entry of a video's "url" property is usable. PeerTube silently drops
// unusable entries.
func (r Rules) validLink(l Link) bool {
	if l.Type != TypeLink {
		return false
	}
	switch {
	case l.MediaType == MediaHTML:
		return r.validURL(l.Href)
	case l.MediaType == MediaHLS:
		// PeerTube requires a tag list on an HLS link, even an empty list.
		return r.validURL(l.Href) && l.Tag != nil
	case l.IsFile():
		return r.validURL(l.Href) && l.Height >= 0 && l.Size >= 0
	case l.MediaType == "application/x-bittorrent":
		return r.validURL(l.Href)
	case l.MediaType == "application/x-bittorrent;x-scheme-handler/magnet":
		return strings.HasPrefix(l.Href, "magnet:") && len(l.Href) <= 2*maxURL
	case slices.Contains(l.Rel, "metadata"):
		return r.validURL(l.Href) && l.MediaType == MediaJSON
	case slices.Contains(l.Rel, relTracker):
		return r.validTrackerURL(l.Href)
	}
	return false
}

// isNumber reports whether s is a non-negative decimal number that fits in an int32.
func isNumber(s string) bool {
	_, err := strconv.ParseUint(s, 10, 31)
	return err == nil
}
