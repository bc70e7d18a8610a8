package activitypub

import (
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"
)

// Video builds the object for a video or live stream. A stream's phase determines its state and
// whether the HLS playlist is included.
func (b Builder) Video(input VideoFacts) (*Video, error) {
	id := b.At.Video(input.UUID)
	account, channel := b.At.Account(input.Account), b.At.Channel(input.Channel)
	commentsEnabled := input.Comments != CommentsOff
	v := &Video{
		Context:               contextVideo,
		Type:                  TypeVideo,
		ID:                    id,
		Name:                  padName(input.Name),
		Duration:              Seconds(input.Seconds),
		UUID:                  input.UUID,
		Views:                 &input.Views,
		Sensitive:             input.Sensitive,
		State:                 StatePublished,
		CommentsEnabled:       &commentsEnabled,
		CommentsPolicy:        input.Comments,
		DownloadEnabled:       &input.Downloads,
		Published:             toTime(input.Published),
		OriginallyPublishedAt: toTime(input.Originally),
		Updated:               toTime(input.Updated),
		Category:              input.Category,
		Licence:               input.Licence,
		Language:              input.Language,
		Tag:                   []Tag{},
		MediaType:             Markdown,
		Content:               omitIfShort(input.Description),
		Teaser:                input.Teaser,
		Support:               omitIfShort(input.Support),
		EmbedURL:              input.Embed,
		Audience:              channel,
		SubtitleLanguage:      append([]Subtitle{}, input.Captions...),
		Icon:                  withImageType(input.Pictures),
		AspectRatio:           input.Aspect,
		Likes:                 Likes(id),
		Dislikes:              Dislikes(id),
		Shares:                Announces(id),
		Comments:              Comments(id),
		HasParts:              Chapters(id),
		AttributedTo:          []Attribution{{Type: TypePerson, ID: account}, {Type: TypeGroup, ID: channel}},
	}
	v.To, v.Cc = audience(input.Unlisted, Followers(account))
	for i := range v.Icon {
		v.Icon[i].MediaType = MediaJPEG
	}
	for _, t := range input.Tags {
		v.Tag = append(v.Tag, Tag{Type: TypeHashtag, Name: t})
	}
	if input.Storyboard != nil {
		v.Preview = []Storyboard{{Type: TypeImage, Rel: []string{relStoryboard}, URL: []TileSheet{*input.Storyboard}}}
	}
	playable := input.HLS
	if live := input.Live; live != nil {
		v.setLiveFields(live)
		if v.State != StatePublished { // a stream that is waiting or has ended has nothing to play
			playable = nil
		}
	}
	page := input.Page
	if page == "" {
		page = id
	}
	// Mastodon needs the page link to come first.
	v.URL = []Link{{Type: TypeLink, MediaType: MediaHTML, Href: page}}
	if playable != nil {
		hls, err := playable.link(input.UUID)
		if err != nil {
			return nil, fmt.Errorf("build video object %s: %w", input.UUID, err)
		}
		v.URL = append(v.URL, hls)
	}
	if input.Tracker {
		// Shoal has only a WebSocket tracker. Without this link, PeerTube would assume that there
		// is an HTTP tracker as well.
		v.URL = append(v.URL, Link{
			Type: TypeLink,
			Name: linkSocket,
			Rel:  []string{relTracker, relSocket},
			// Replacing the prefix turns http into ws, and https into wss.
			Href: "ws" + strings.TrimPrefix(b.At.Base(), "http") + "/tracker/socket",
		})
	}
	return v, nil
}

// setLiveFields makes v describe a live stream.
func (v *Video) setLiveFields(live *LiveFacts) {
	v.IsLiveBroadcast = true
	v.LiveSaveReplay = &live.SaveReplay
	v.PermanentLive = &live.Permanent
	v.LatencyMode = &live.Latency
	if live.Rewind > 0 {
		v.DVRWindow = Seconds(int64(live.Rewind / time.Second))
	}
	for _, t := range live.Schedules {
		v.Schedules = append(v.Schedules, Schedule{toTime(t)})
	}
	v.State = live.state()
}

// omitIfShort returns "" for a text so short that PeerTube would reject the whole object
// (constants.ts: DESCRIPTION and SUPPORT).
func omitIfShort(text string) string {
	if charCount(text) < 3 {
		return ""
	}
	return text
}

// padName pads name to PeerTube's minimum of three characters. PeerTube would reject a title of
// only one or two emoji, for example.
func padName(name string) string { return name + strings.Repeat("\u00A0", max(0, 3-charCount(name))) }

// state maps the phase to PeerTube's video state. A permanent stream that has ended is waiting.
func (l *LiveFacts) state() int {
	switch {
	case l.Phase == Running:
		return StatePublished
	case l.Phase == Ended && !l.Permanent:
		return StateEnded
	}
	return StateWaiting
}

// link builds the HLS entry of a video's "url" property. The entry's Tag field is never nil,
// because PeerTube drops an entry that has no tag list.
func (h *HLSFacts) link(uuid string) (Link, error) {
	l := Link{Type: TypeLink, MediaType: MediaHLS, Href: h.Playlist, Tag: []Link{}}
	for _, hash := range h.Infohashes {
		l.Tag = append(l.Tag, Link{Type: TypeInfohash, Name: hash})
	}
	if h.Hashes != "" {
		l.Tag = append(l.Tag, Link{Type: TypeLink, Name: nameSHA256, MediaType: MediaJSON, Href: h.Hashes})
	}
	for _, f := range h.Files {
		if !strings.Contains(path.Base(f.URL), uuid) {
			return l, fmt.Errorf("file name %s must contain the video UUID to be unique across instances", path.Base(f.URL))
		}
		l.Tag = append(l.Tag, Link{
			Type: TypeLink, MediaType: MediaMP4, Href: f.URL, Height: f.Height, Width: f.Width, Size: f.Size, FPS: f.FPS,
			Attachment: []Property{{Type: typeProperty, Name: "peertube_format_flag", Value: "fragmented"}},
		})
	}
	return l, nil
}

// audience returns an object's "to" and "cc" lists. For an unlisted object both are empty but not
// nil.
func audience(unlisted bool, cc ...string) (to, ccList []string) {
	if unlisted {
		return []string{}, []string{}
	}
	return []string{Public}, append([]string{}, cc...)
}

// toTime converts t to a Time, keeping the zero time zero.
func toTime(t time.Time) Time {
	if t.IsZero() {
		return Time{}
	}
	return At(t)
}

func pageURL(collection string, n int) string { return collection + "?page=" + strconv.Itoa(n) }
