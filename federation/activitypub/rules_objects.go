package activitypub

import "math"

// Note validates a comment. PeerTube accepts only public notes that have inReplyTo.
func (r Rules) Note(o *Note) error {
	var v validation
	r.checkNote(o, &v)
	v.require(r.validURL(o.InReplyTo), "inReplyTo")
	return v.err(o)
}

// Post is like Note but does not require inReplyTo. It validates top-level posts, such as a
// channel's announcement of a live stream.
func (r Rules) Post(o *Note) error {
	var v validation
	r.checkNote(o, &v)
	v.require(r.validOptionalURL(o.InReplyTo), "inReplyTo")
	return v.err(o)
}

func (r Rules) checkNote(o *Note, v *validation) {
	v.require(o.Type == TypeNote, "type")
	v.require(r.validURL(o.ID), "id")
	v.require(lengthWithin(o.Content, 1, maxContentLength), "content")
	v.require(!o.Published.IsZero(), "published")
	v.require(r.validOptionalURL(o.URL), "url")
	v.require(r.validURL(o.AttributedTo) && SameHost(o.ID, o.AttributedTo), "attributedTo")
	v.require(containsPublic(o.To) || containsPublic(o.Cc), "to (must be public)")
}

// CacheFile validates a mirror offer. Its files must be on the same host as its ID.
func (r Rules) CacheFile(o *CacheFile) error {
	var v validation
	v.require(o.Type == TypeCacheFile, "type")
	v.require(r.validURL(o.ID), "id")
	v.require(r.validURL(o.Object), "object")
	v.require(o.URL.MediaType == MediaHLS && r.validURL(o.URL.Href) && SameHost(o.ID, o.URL.Href), "url")
	return v.err(o)
}

// WatchAction validates a viewing session.
func (r Rules) WatchAction(o *WatchAction) error {
	var v validation
	v.require(o.Type == TypeWatchAction, "type")
	v.require(r.validURL(o.ID), "id")
	v.require(r.validURL(o.Object), "object")
	v.require(isUUID(o.UUID), "uuid")
	v.require(isDuration(o.Duration), "duration")
	v.require(!o.StartTime.IsZero(), "startTime")
	v.require(!o.EndTime.IsZero(), "endTime")
	v.require(o.ActionStatus == statusCompleted, "actionStatus")
	valid := true
	for _, s := range o.WatchSections {
		valid = valid && s.Start >= 0 && s.End >= s.Start && s.End < math.MaxInt32
	}
	v.require(valid, "watchSections")
	return v.err(o)
}

// Playlist validates and normalizes a playlist. If sourceURL is not empty, the playlist must be on
// the same host as that URL.
func (r Rules) Playlist(o *Playlist, sourceURL string) error {
	var v validation
	v.require(o.Type == TypePlaylist, "type")
	v.require(r.validURL(o.ID), "id")
	v.require(sourceURL == "" || SameHost(o.ID, sourceURL), "id (host differs from the requested URL)")
	v.require(lengthWithin(o.Name, 1, 120), "name")
	v.require(isUUID(o.UUID), "uuid")
	v.require(o.TotalItems >= 0, "totalItems")
	v.require(!o.Published.IsZero(), "published")
	v.require(!o.Updated.IsZero(), "updated")
	v.require(r.validOptionalURL(o.First), "first")
	if err := v.err(o); err != nil {
		return err
	}
	o.Content = truncate(o.Content, maxSummaryLength)
	if o.Icon != nil && len(r.validImages([]Image{*o.Icon})) == 0 {
		o.Icon = nil
	}
	return nil
}

// Element validates a playlist entry.
func (r Rules) Element(o *Element) error {
	var v validation
	v.require(o.Type == TypeElement, "type")
	v.require(r.validURL(o.ID), "id")
	v.require(r.validURL(o.URL), "url")
	v.require(o.Position >= 1 && o.Position <= math.MaxInt32, "position")
	return v.err(o)
}
