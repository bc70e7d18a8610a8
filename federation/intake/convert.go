package intake

import (
	"context"
	"fmt"
	"html"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
)

// maxOwners limits how many of a video's attributions are examined.
const maxOwners = 5

// owners returns a video's channel and the channel's account. Both must be on the video's host.
func (i *Intake) owners(ctx context.Context, v *activitypub.Video) (channel, account *activitypub.Actor, err error) {
	if channel, err = i.firstActor(ctx, v.ID, v.Owners(), activitypub.TypeGroup); err != nil {
		return nil, nil, err
	}
	account, err = i.firstActor(ctx, v.ID, channel.AttributedTo, activitypub.TypePerson)
	return channel, account, err
}

// firstActor returns the first attributed actor that has the given type and is on the video's host.
// Actors must be fetched, because PeerTube 8 omits the type from attributions.
func (i *Intake) firstActor(
	ctx context.Context,
	videoID string,
	attributions []activitypub.Attribution,
	actorType string,
) (*activitypub.Actor, error) {
	var fetchErr error
	for _, owner := range attributions[:min(len(attributions), maxOwners)] {
		mayHaveType := owner.Type == "" || owner.Type == actorType
		if !mayHaveType || !activitypub.SameHost(videoID, owner.ID) {
			continue
		}
		a, err := i.o.World.Get(ctx, owner.ID, allowCached)
		if err != nil {
			fetchErr = err
			continue
		}
		if a.Type == actorType && activitypub.SameHost(videoID, a.ID) {
			return a, nil
		}
	}
	if fetchErr != nil {
		return nil, fmt.Errorf("fetch %s of %.200s: %w", actorType, videoID, fetchErr)
	}
	return nil, fmt.Errorf("%w: %.200s has no %s on the same host", ErrRefused, videoID, actorType)
}

// videoStates maps the PeerTube video states that are imported to catalog states.
var videoStates = map[int]catalog.VideoState{
	activitypub.StatePublished: catalog.Published,
	activitypub.StateWaiting:   catalog.WaitingForLive,
	activitypub.StateEnded:     catalog.LiveEnded,
}

// maxDurationSeconds caps a remote video's duration.
const maxDurationSeconds = 10 * 365 * 24 * 3600

// languagePattern matches the language codes that the catalog accepts.
var languagePattern = regexp.MustCompile(`^[a-zA-Z0-9-]{1,10}$`)

// toCatalogVideo converts a validated Video object to a catalog video.
func (i *Intake) toCatalogVideo(object *activitypub.Video, channel, account *activitypub.Actor) (catalog.Video, error) {
	state, ok := videoStates[object.State]
	if !ok {
		return catalog.Video{}, fmt.Errorf("%w: %.200s is not available for playback", ErrRefused, object.ID)
	}
	host := activitypub.HostOf(object.ID)
	v := catalog.Video{
		UUID:        strings.ToLower(object.UUID),
		Name:        object.Name,
		Description: plainText(object.Content, object.MediaType),
		Support:     object.Support,
		Category:    numericID(object.Category),
		Licence:     numericID(object.Licence),
		NSFW:        object.Sensitive,
		Comments:    object.CommentsPolicy,
		Download:    object.DownloadEnabled == nil || *object.DownloadEnabled,
		State:       state,
		IsLive:      object.IsLiveBroadcast,
		Duration:    parseDuration(object.Duration),
		Views:       *object.Views,
		Updated:     earlierOf(object.Updated.Time, i.o.Now()),
		Published:   earlierOf(object.Published.Time, i.o.Now()),
		Original:    object.OriginallyPublishedAt.Time,
		Channel:     channelOf(channel, host),
		Remote: &catalog.Remote{
			URL:       object.ID,
			Host:      host,
			Permanent: object.PermanentLive != nil && *object.PermanentLive,
			Fetched:   i.o.Now(),
		},
	}
	v.Channel.Account = accountOf(account, host)
	if l := object.Language; l != nil && languagePattern.MatchString(l.ID) {
		v.Language = l.ID
	}
	for _, s := range object.Schedules {
		v.Remote.Schedules = append(v.Remote.Schedules, s.StartDate.Time)
	}
	for _, t := range object.Tag {
		v.Tags = append(v.Tags, strings.TrimPrefix(t.Name, "#"))
	}
	// Ignore a missing or implausible aspect ratio.
	if a := object.AspectRatio; a > 0.01 && a < 100 {
		v.Aspect = int64(math.Round(a * 10000)) // the catalog stores the ratio in units of 1/10,000
	}
	i.addMediaLinks(v.Remote, object)
	return v, nil
}

// addMediaLinks sets the URLs of a video's watch page, media, captions and images.
func (i *Intake) addMediaLinks(remote *catalog.Remote, object *activitypub.Video) {
	remote.Page = object.Page()
	// A watch page on another host is not trusted, so link to the video's ID instead.
	if !activitypub.SameHost(remote.Page, object.ID) {
		remote.Page = object.ID
	}
	if l := object.HLS(); l != nil && i.isSecureURL(l.Href) {
		remote.Playlist = l.Href
	} else if !object.IsLiveBroadcast {
		remote.File = i.selectFile(object.URL)
	}
	for _, s := range object.SubtitleLanguage {
		if languagePattern.MatchString(s.ID) && s.URL != "" {
			remote.Captions = append(remote.Captions, catalog.RemoteCaption{Language: s.ID, URL: s.URL})
		}
	}
	remote.Thumbnail, remote.Preview = thumbnails(object.Icon)
}

// isSecureURL reports whether a page served over HTTPS can play media from url.
func (i *Intake) isSecureURL(url string) bool {
	return i.o.Rules.Local || strings.HasPrefix(strings.ToLower(url), "https:")
}

// selectFile selects the file to play for a video without HLS, as on instances that do not
// transcode. A single file cannot adapt to the viewer's bandwidth, so 720p is preferred.
func (i *Intake) selectFile(candidates []activitypub.Link) catalog.RemoteFile {
	files := slices.DeleteFunc(slices.Clone(candidates), func(l activitypub.Link) bool { return !l.IsFile() || !i.isSecureURL(l.Href) })
	l := bestFit(files, 720, func(l activitypub.Link) int { return l.Height })
	return catalog.RemoteFile{URL: l.Href, MediaType: l.MediaType, Width: l.Width, Height: l.Height, Bytes: l.Size}
}

// bestFit returns the smallest element whose size is at least minSize. If no element is that large,
// it returns the largest element. It returns the zero value for an empty slice.
func bestFit[T any](all []T, minSize int, size func(T) int) (best T) {
	for n, c := range all {
		candidateSize, bestSize := size(c), size(best)
		improvesTooSmall := bestSize < minSize && candidateSize > bestSize
		fitsTighter := candidateSize >= minSize && candidateSize < bestSize
		if n == 0 || improvesTooSmall || fitsTighter {
			best = c
		}
	}
	return best
}

// The preferred widths of remote images, in pixels.
const (
	avatarWidth    = 120
	bannerWidth    = 1200
	thumbnailWidth = 280
	previewWidth   = 850
)

// channelOf converts a remote actor to a channel, without its account.
func channelOf(a *activitypub.Actor, host string) catalog.Channel {
	return catalog.Channel{
		Name:        a.PreferredUsername + "@" + host,
		DisplayName: a.Name,
		URL:         a.ID,
		Description: plainText(a.Summary, activitypub.Markdown),
		Support:     a.Support,
		Avatar:      imageURL(a.Icon, avatarWidth),
		Banner:      imageURL(a.Image, bannerWidth),
	}
}

// accountOf converts a remote actor to an account.
func accountOf(a *activitypub.Actor, host string) catalog.Account {
	return catalog.Account{
		Name:        a.PreferredUsername + "@" + host,
		DisplayName: a.Name,
		URL:         a.ID,
		Description: plainText(a.Summary, activitypub.Markdown),
		Avatar:      imageURL(a.Icon, avatarWidth),
	}
}

// imageURL returns the URL of the image that best fits width. Many images declare no width.
func imageURL(images []activitypub.Image, width int) string {
	// Skip GIFs, which package federation/assets does not proxy.
	usable := slices.DeleteFunc(slices.Clone(images), func(image activitypub.Image) bool { return image.MediaType == "image/gif" })
	return bestFit(usable, width, func(image activitypub.Image) int { return image.Width }).URL
}

// earlierOf returns the earlier of two times. It clamps future dates, which would otherwise keep a
// video at the top of lists.
func earlierOf(a, b time.Time) time.Time {
	if a.After(b) {
		return b
	}
	return a
}

// thumbnails selects a video's thumbnail for lists and its preview for the player.
func thumbnails(images []activitypub.Image) (thumbnail, preview string) {
	return imageURL(images, thumbnailWidth), imageURL(images, previewWidth)
}

// numericID returns PeerTube's numeric ID of a category or licence, or 0.
func numericID(id *activitypub.Identifier) int64 {
	if id == nil {
		return 0
	}
	n, err := strconv.ParseUint(id.ID, 10, 16)
	if err != nil {
		return 0
	}
	return int64(n)
}

// parseDuration parses a PTxS duration that Rules has validated.
func parseDuration(s string) time.Duration {
	n, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimPrefix(s, "PT"), "S"), 10, 64)
	if err != nil {
		return 0
	}
	return time.Duration(min(n, maxDurationSeconds)) * time.Second
}

var (
	hiddenPattern    = regexp.MustCompile(`(?is)<!--.*?-->|<(script|style)\b.*?</(script|style)\s*>`)
	lineBreakPattern = regexp.MustCompile(`(?i)<br\s*/?>`)
	blockEndPattern  = regexp.MustCompile(`(?i)</(p|div|li|h[1-6]|blockquote)\s*>`)
	tagPattern       = regexp.MustCompile(`</?[a-zA-Z][^>]*>`)
)

// plainText converts s to plain text if it is HTML. Pages always render the result as text.
func plainText(s, mediaType string) string {
	if mediaType != activitypub.MediaHTML {
		return s
	}
	s = hiddenPattern.ReplaceAllString(s, "")
	s = lineBreakPattern.ReplaceAllString(s, "\n")
	s = blockEndPattern.ReplaceAllString(s, "\n\n")
	return strings.TrimSpace(html.UnescapeString(tagPattern.ReplaceAllString(s, "")))
}
