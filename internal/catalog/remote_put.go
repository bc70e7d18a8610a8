package catalog

import (
	"context"
	"errors"
	"hash/fnv"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"shoal/cluster/state"
)

// remoteVideoData is a remote video as encoded in the Raft log.
type remoteVideoData struct {
	URL         string          `json:"url"`
	Host        string          `json:"host"`
	UUID        string          `json:"uuid"`
	Account     remoteActorData `json:"account"`
	Channel     remoteActorData `json:"channel"`
	Name        string          `json:"name"`
	Description string          `json:"description,omitempty"`
	Support     string          `json:"support,omitempty"`
	Category    int64           `json:"category,omitempty"`
	Licence     int64           `json:"licence,omitempty"`
	Language    string          `json:"language,omitempty"`
	Tags        []string        `json:"tags,omitempty"`
	NSFW        bool            `json:"nsfw,omitempty"`
	Comments    int             `json:"comments"`
	Download    bool            `json:"download,omitempty"`
	State       VideoState      `json:"state"`
	IsLive      bool            `json:"isLive,omitempty"`
	Permanent   bool            `json:"permanent,omitempty"`
	Duration    int64           `json:"duration,omitempty"`
	Views       int64           `json:"views,omitempty"`
	Aspect      int64           `json:"aspect,omitempty"`
	Poster      int64           `json:"poster"` // thumbnail version
	Updated     int64           `json:"updated"`
	Published   int64           `json:"published"`
	Original    int64           `json:"original,omitempty"`
	Page        string          `json:"page"`
	Playlist    string          `json:"playlist,omitempty"`
	Thumbnail   string          `json:"thumbnail,omitempty"`
	Preview     string          `json:"preview,omitempty"`
	Fetched     int64           `json:"fetched"`
	Found       bool            `json:"found,omitempty"` // stored only because of a search
	Files       RemoteFiles     `json:"files,omitzero"`
}

// remoteActorData is a remote account or channel as encoded in the Raft log.
type remoteActorData struct {
	Name        string `json:"name"`
	URL         string `json:"url"`
	Display     string `json:"display"`
	Description string `json:"description,omitempty"`
	Support     string `json:"support,omitempty"`
	Avatar      string `json:"avatar,omitempty"`
	Banner      string `json:"banner,omitempty"`
}

// Sanitize makes remote text meet the rules for local text, because a remote author cannot be asked
// to correct it. It removes control characters and bidirectional controls, and truncates the text
// to the given limit, counted in UTF-16 code units. Newlines become spaces unless keepNewlines is
// set.
func Sanitize(text string, limit int, keepNewlines bool) string {
	text = strings.Map(func(r rune) rune {
		switch {
		case r == '\n' && keepNewlines:
			return r
		case r == '\n' || r == '\t':
			return ' '
		case unicode.IsControl(r) || isBidiControl(r):
			return -1
		}
		return r
	}, strings.ToValidUTF8(text, "\uFFFD"))
	return strings.TrimSpace(truncateUTF16(strings.TrimSpace(text), limit))
}

// encodeRemote sanitizes a remote video and converts it to its encoding in the Raft log.
func encodeRemote(v *Video) remoteVideoData {
	r, account := v.Remote, &v.Channel.Account
	data := remoteVideoData{
		URL:  r.URL,
		Host: r.Host,
		UUID: v.UUID,
		Account: remoteActorData{
			Name: account.Name, URL: account.URL, Display: Sanitize(account.DisplayName, maxDisplayName, false),
			Description: Sanitize(account.Description, maxDescription, true), Avatar: account.Avatar,
		},
		Channel: remoteActorData{
			Name:        v.Channel.Name,
			URL:         v.Channel.URL,
			Display:     Sanitize(v.Channel.DisplayName, maxDisplayName, false),
			Description: Sanitize(v.Channel.Description, maxDescription, true),
			Support:     Sanitize(v.Channel.Support, maxSupport, true),
			Avatar:      v.Channel.Avatar,
			Banner:      v.Channel.Banner,
		},
		Name:        Sanitize(v.Name, maxVideoName, false),
		Description: Sanitize(v.Description, maxRemoteText, true),
		Support:     Sanitize(v.Support, maxSupport, true),
		Category:    v.Category,
		Licence:     v.Licence,
		Language:    v.Language,
		NSFW:        v.NSFW,
		Comments:    v.Comments,
		Download:    v.Download,
		State:       v.State,
		IsLive:      v.IsLive,
		Permanent:   r.Permanent,
		Duration:    int64(v.Duration),
		Views:       v.Views,
		Aspect:      v.Aspect,
		Updated:     state.Millis(v.Updated),
		Published:   state.Millis(v.Published),
		Original:    state.Millis(v.Original),
		Page:        r.Page,
		Playlist:    r.Playlist,
		Thumbnail:   r.Thumbnail,
		Preview:     r.Preview,
		Fetched:     state.Millis(r.Fetched),
		Found:       r.Found,
		Files:       r.withinLimits(),
	}
	for _, t := range v.Tags {
		t = Sanitize(t, maxTag, false)
		if utf16Len(t) >= minTag && !containsFold(data.Tags, t) && len(data.Tags) < maxTags {
			data.Tags = append(data.Tags, t)
		}
	}
	// The thumbnail's version is a hash of its URLs, which change when the image does.
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(r.Thumbnail + " " + r.Preview)) // never fails
	// Add 1, because version 0 would mean no thumbnail.
	data.Poster = int64(hash.Sum32()) + 1
	return data
}

// remoteVideo validates a remote video. The video has already been sanitized, so an error indicates
// a bug in the code that parsed the video.
func (c *checker) remoteVideo(data *remoteVideoData) {
	if data.Host == "" || data.URL == "" || data.UUID == "" {
		c.fail("A remote video requires an ID, a host and a UUID.")
	}
	data.UUID = c.uuid(data.UUID)
	for _, a := range []remoteActorData{data.Account, data.Channel} {
		const maxActorName = 2 * maxReason // of name@host
		name, host, _ := strings.Cut(a.Name, "@")
		if name == "" || host != data.Host || a.URL == "" || utf16Len(a.Name) > maxActorName {
			c.fail("%q is not a valid account or channel name on %s.", a.Name, data.Host)
		}
	}
	if data.State != Published && data.State != WaitingForLive && data.State != LiveEnded {
		c.fail("Unsupported state %d for a remote video.", data.State)
	}
	c.line("name", &data.Name, 1, maxVideoName)
	c.number("category", &data.Category)
	c.number("licence", &data.Licence)
	c.number("aspect ratio", &data.Aspect)
	c.language(&data.Language)
	c.comments(&data.Comments)
}

// putRemote inserts or updates remote videos.
type putRemote struct {
	Videos []remoteVideoData `json:"videos"`
}

func (putRemote) Kind() string { return "catalog.elsewhere.put/1" }

// putRemoteV2 is like putRemote, but never evicts a video on which a local user has commented.
type putRemoteV2 struct {
	Videos      []remoteVideoData `json:"videos"`
	MaxPerHost  int               `json:"maxPerHost"`
	MaxSearched int               `json:"maxSearched"`
}

func (putRemoteV2) Kind() string { return "catalog.elsewhere.put/2" }

// PutElsewhere inserts or updates remote videos, with their accounts and channels. Each video must
// have Remote set, and its actors must have URLs and names of the form name@host. A video that is
// unchanged, or older than the stored version, causes no write.
//
// It returns the ActivityPub IDs of the videos that it skipped. A video is skipped if it is
// invalid, if its UUID belongs to another video, or if a limit has been reached and every stored
// video is newer or has a local user's comment.
func (c *Catalog) PutElsewhere(ctx context.Context, videos []Video) (skipped []string, err error) {
	pending := make([]remoteVideoData, 0, len(videos))
	for i := range videos {
		data := encodeRemote(&videos[i])
		var check checker
		check.remoteVideo(&data)
		if check.err() != nil {
			skipped = append(skipped, data.URL)
			continue
		}
		pending = append(pending, data)
	}
	pending, err = state.Get(ctx, c.reader, func(q state.Querier) ([]remoteVideoData, error) {
		return remoteVideosToWrite(ctx, q, pending)
	})
	if err != nil {
		return nil, err
	}
	for batch := range slices.Chunk(pending, putBatchSize) {
		cmd := putRemoteV2{Videos: batch, MaxPerHost: maxRemoteVideos, MaxSearched: maxSearchedVideos}
		batchSkipped, err := state.Do[[]string](ctx, c.proposer, cmd)
		if errors.Is(err, state.ErrNotYet) {
			batchSkipped, err = state.Do[[]string](ctx, c.proposer, putRemote{batch})
		}
		if err != nil {
			return skipped, err
		}
		skipped = append(skipped, batchSkipped...)
	}
	return skipped, c.putRemoteSchedules(ctx, videos)
}

// remoteVideosToWrite returns the videos that need a write.
func remoteVideosToWrite(ctx context.Context, q state.Querier, videos []remoteVideoData) ([]remoteVideoData, error) {
	hasRemote, err := hasRemoteVideos(ctx, q)
	if err != nil {
		return videos, err
	}
	if !hasRemote {
		return videos, nil
	}
	var changed []remoteVideoData
	for _, data := range videos {
		needsWrite, err := data.needsWrite(ctx, q)
		if err != nil {
			return nil, err
		}
		if needsWrite {
			changed = append(changed, data)
		}
	}
	return changed, nil
}

// needsWrite reports whether a video is new or changed, or was stored because of a search and has
// now arrived through a follow.
func (d remoteVideoData) needsWrite(ctx context.Context, q state.Querier) (bool, error) {
	stored, err := remoteVideoByURL(ctx, q, d.URL)
	if isNotFound(err) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	if !d.Found {
		wasFromSearch, err := isFromSearch(ctx, q, stored.ID)
		if err != nil {
			return false, err
		}
		if wasFromSearch {
			return true, nil
		}
	}
	return !d.unchanged(&stored), nil
}

// unchanged reports whether writing d is unnecessary, because the stored video v is newer or has
// the same content.
func (d remoteVideoData) unchanged(v *Video) bool {
	stored := encodeRemote(v)
	if d.Updated < stored.Updated {
		return true // a newer version is already stored
	}
	if d.Fetched-stored.Fetched >= fetchTimeMaxAge.Milliseconds() {
		return false
	}
	// Compare everything except when and why the video was fetched.
	stored.Fetched, stored.Found = d.Fetched, d.Found
	return reflect.DeepEqual(stored, d)
}
