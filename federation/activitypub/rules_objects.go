package activitypub

import "math"

// Note validates a comment. PeerTube accepts only public notes that have inReplyTo.
func (r Rules) Note(o *Note) error {
	var v verdict
	r.note(o, &v)
	v.must(r.url(o.InReplyTo), "inReplyTo")
	return v.err(o)
}

// Post is like Note but does not require inReplyTo, as for a channel's post to Mastodon.
func (r Rules) Post(o *Note) error {
	var v verdict
	r.note(o, &v)
	v.must(r.optional(o.InReplyTo), "inReplyTo")
	return v.err(o)
}

func (r Rules) note(o *Note, v *verdict) {
	v.must(o.Type == TypeNote, "type")
	v.must(r.url(o.ID), "id")
	v.must(within(o.Content, 1, maxContent), "content")
	v.must(!o.Published.IsZero(), "published")
	v.must(r.optional(o.URL), "url")
	v.must(r.url(o.AttributedTo) && SameHost(o.ID, o.AttributedTo), "attributedTo")
	v.must(public(o.To) || public(o.Cc), "to (must be public)")
}

// CacheFile validates a mirror offer. Its files must be on the same host as its ID.
func (r Rules) CacheFile(o *CacheFile) error {
	var v verdict
	v.must(o.Type == TypeCacheFile, "type")
	v.must(r.url(o.ID), "id")
	v.must(r.url(o.Object), "object")
	v.must(o.URL.MediaType == MediaHLS && r.url(o.URL.Href) && SameHost(o.ID, o.URL.Href), "url")
	return v.err(o)
}

// WatchAction validates a viewing session.
func (r Rules) WatchAction(o *WatchAction) error {
	var v verdict
	v.must(o.Type == TypeWatchAction, "type")
	v.must(r.url(o.ID), "id")
	v.must(r.url(o.Object), "object")
	v.must(isUUID(o.UUID), "uuid")
	v.must(isDuration(o.Duration), "duration")
	v.must(!o.StartTime.IsZero(), "startTime")
	v.must(!o.EndTime.IsZero(), "endTime")
	v.must(o.ActionStatus == completed, "actionStatus")
	sound := true
	for _, s := range o.WatchSections {
		sound = sound && s.Start >= 0 && s.End >= s.Start && s.End < math.MaxInt32
	}
	v.must(sound, "watchSections")
	return v.err(o)
}

// Playlist validates and normalizes a playlist. Unless host is "", it is a URL on the host that the
// playlist must belong to.
func (r Rules) Playlist(o *Playlist, host string) error {
	var v verdict
	v.must(o.Type == TypePlaylist, "type")
	v.must(r.url(o.ID), "id")
	v.must(host == "" || SameHost(o.ID, host), "id (host differs from the requested URL)")
	v.must(within(o.Name, 1, 120), "name")
	v.must(isUUID(o.UUID), "uuid")
	v.must(o.TotalItems >= 0, "totalItems")
	v.must(!o.Published.IsZero(), "published")
	v.must(!o.Updated.IsZero(), "updated")
	v.must(r.optional(o.First), "first")
	if err := v.err(o); err != nil {
		return err
	}
	o.Content = cut(o.Content, maxSummary)
	if o.Icon != nil && len(r.pictures([]Image{*o.Icon})) == 0 {
		o.Icon = nil
	}
	return nil
}

// Element validates a playlist entry.
func (r Rules) Element(o *Element) error {
	var v verdict
	v.must(o.Type == TypeElement, "type")
	v.must(r.url(o.ID), "id")
	v.must(r.url(o.URL), "url")
	v.must(o.Position >= 1 && o.Position <= math.MaxInt32, "position")
	return v.err(o)
}
