package catalog

import (
	"context"
	"errors"
	"hash/fnv"
	"reflect"
	"slices"
	"strings"
	"time"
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
	// Keep only the videos that need a write: new videos, changed videos, and videos that were
	// stored because of a search and have now arrived through a follow.
	pending, err = state.Get(ctx, c.reader, func(q state.Querier) (changed []remoteVideoData, err error) {
		hasRemote, err := hasRemoteVideos(ctx, q)
		if err != nil {
			return pending, err
		}
		if !hasRemote {
			return pending, nil
		}
		for _, data := range pending {
			v, err := remoteVideoByURL(ctx, q, data.URL)
			if err != nil && !isNotFound(err) {
				return nil, err
			}
			wasFromSearch := false
			if err == nil && !data.Found {
				if wasFromSearch, err = isFromSearch(ctx, q, v.ID); err != nil {
					return nil, err
				}
			}
			if isNotFound(err) || wasFromSearch || !data.unchanged(&v) {
				changed = append(changed, data)
			}
		}
		return changed, nil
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

func (p putRemote) Apply(tx *state.Tx) (any, error) {
	return putRemoteVideos(tx, p.Videos, remoteLimits{perHost: maxRemoteVideos, searched: maxSearchedVideos})
}

func (p putRemoteV2) Apply(tx *state.Tx) (any, error) {
	hasComments, err := state.HasTable(context.Background(), tx, "remark")
	if err != nil {
		return nil, err
	}
	return putRemoteVideos(tx, p.Videos, remoteLimits{perHost: p.MaxPerHost, searched: p.MaxSearched, keepCommented: hasComments})
}

// putRemoteVideos returns the URLs of the videos that it has skipped.
func putRemoteVideos(tx *state.Tx, videos []remoteVideoData, limits remoteLimits) (any, error) {
	if err := requireStep(tx, remoteStep); err != nil {
		return nil, err
	}
	skipped := []string{}
	for _, e := range videos {
		ok, err := e.put(tx, limits)
		if err != nil {
			return nil, err
		}
		if !ok {
			skipped = append(skipped, e.URL)
		}
	}
	return skipped, nil
}

// put inserts or updates one video. It returns false if the video was skipped (see PutElsewhere).
func (d remoteVideoData) put(tx *state.Tx, limits remoteLimits) (ok bool, err error) {
	ctx := context.Background()
	stored, err := remoteVideoByURL(ctx, tx, d.URL)
	if err != nil && !isNotFound(err) {
		return false, err
	}
	if stored.ID != 0 && d.Updated < state.Millis(stored.Updated) {
		return true, nil // a newer version is already stored
	}
	// The video is new, or its instance now reports a different UUID for the same URL.
	if stored.UUID != d.UUID {
		// Skip the video if its UUID belongs to another video. In that case, err is nil.
		if _, err := videoByUUID(ctx, tx, d.UUID); !isNotFound(err) {
			return false, err
		}
		if stored.ID != 0 {
			if err := removeRemote(tx, stored.ID); err != nil {
				return false, err
			}
			stored = Video{}
		}
	}
	// From here on, a stored.ID of 0 means that the video is new.
	if stored.ID == 0 {
		hasRoom, err := d.makeRoom(tx, limits)
		if err != nil {
			return false, err
		}
		if !hasRoom {
			return false, nil
		}
	}
	v := Video{
		ID: stored.ID, UUID: d.UUID, Name: d.Name, Description: d.Description, Support: d.Support, Category: d.Category, Licence: d.Licence,
		Language: d.Language, Tags: d.Tags, NSFW: d.NSFW, Privacy: RemotePublic, Comments: d.Comments, Download: d.Download, State: d.State,
		IsLive: d.IsLive, Duration: time.Duration(d.Duration), Views: d.Views, Aspect: d.Aspect, Poster: d.Poster,
		Created: tx.Now(), Updated: state.Time(d.Updated), Published: state.Time(d.Published), Original: state.Time(d.Original),
	}
	if v.Channel.Account.ID, err = d.Account.put(tx, 0); err != nil {
		return false, err
	}
	if v.Channel.ID, err = d.Channel.put(tx, v.Channel.Account.ID); err != nil {
		return false, err
	}
	if err := writeVideo(tx, &v); err != nil {
		return false, err
	}
	if err := writeTags(tx, &v); err != nil {
		return false, err
	}
	if _, err := tx.Exec(`INSERT INTO elsewhere_video
		(video_id, url, host, published, fetched, permanent, page, playlist, thumbnail, preview)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
		ON CONFLICT (video_id) DO UPDATE SET published = excluded.published, fetched = excluded.fetched,
		permanent = excluded.permanent, page = excluded.page, playlist = excluded.playlist,
		thumbnail = excluded.thumbnail, preview = excluded.preview`,
		v.ID, d.URL, d.Host, d.Published, d.Fetched, d.Permanent, d.Page, d.Playlist, d.Thumbnail, d.Preview); err != nil {
		return false, err
	}
	if err := writeFiles(tx, v.ID, d.Files); err != nil {
		return false, err
	}
	if err := d.markSearchOrigin(tx, v.ID, stored.ID == 0); err != nil {
		return false, err
	}
	// A new search result may exceed the limit. If it is evicted itself, it counts as skipped.
	if stored.ID == 0 && d.Found {
		evicted, err := limits.evictSearched(tx)
		return !slices.Contains(evicted, v.ID), err
	}
	// A new video, or one that has kept its channel and account, leaves nothing to clean up.
	if stored.ID == 0 || stored.Channel.ID == v.Channel.ID && stored.Channel.Account.ID == v.Channel.Account.ID {
		return true, nil
	}
	// The video has moved, so its previous channel and account may have no videos left.
	return true, deleteUnusedActors(tx, stored.Channel.ID, stored.Channel.Account.ID)
}

// put inserts or updates an actor and returns its ID. If accountID is 0, the actor is an account.
// Otherwise it is a channel of the account with that ID.
func (a remoteActorData) put(tx *state.Tx, accountID int64) (id int64, err error) {
	// The SQL condition tests whether the stored row already has these values. An account has no
	// support text or parent, but its condition still uses ?3 and ?4, so that both queries take the
	// same arguments.
	table, unchangedSQL := "account", `display = ?1 AND description = ?2 AND ?3 = '' AND ?4 = 0`
	if accountID != 0 {
		table, unchangedSQL = "channel", `display = ?1 AND description = ?2 AND support = ?3 AND account_id = ?4`
	}
	now := tx.Now().UnixMilli()
	var unchanged bool
	storedID, err := queryOne(context.Background(), tx, "the "+table, func(s scanner) (id int64, err error) {
		err = s.Scan(&id, &unchanged)
		return id, err
	}, `SELECT id, `+unchangedSQL+` FROM `+table+` WHERE name = ?5`, a.Display, a.Description, a.Support, accountID, a.Name)
	switch {
	case isNotFound(err):
		if id, err = tx.NextID(table); err != nil {
			return 0, err
		}
		if accountID == 0 {
			_, err = tx.Exec(`INSERT INTO account (id, name, display, description, user_id, created, updated)
				VALUES (?, ?, ?, ?, NULL, ?, ?)`,
				id, a.Name, a.Display, a.Description, now, now)
		} else {
			_, err = tx.Exec(`INSERT INTO channel (id, name, display, description, support, account_id, created, updated)
				VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
				id, a.Name, a.Display, a.Description, a.Support, accountID, now, now)
		}
	case err != nil:
		return 0, err
	case unchanged:
		id = storedID
	case accountID == 0:
		id = storedID
		_, err = tx.Exec(`UPDATE account SET display = ?, description = ?, updated = ? WHERE id = ?`, a.Display, a.Description, now, id)
	default:
		id = storedID
		if _, err = tx.Exec(`UPDATE channel SET display = ?, description = ?, support = ?, account_id = ?, updated = ? WHERE id = ?`,
			a.Display, a.Description, a.Support, accountID, now, id); err == nil {
			_, err = tx.Exec(`UPDATE video SET account_id = ?1 WHERE channel_id = ?2 AND account_id <> ?1`, accountID, id)
		}
	}
	if err != nil {
		return 0, err
	}
	_, err = tx.Exec(`INSERT INTO elsewhere_`+table+` (`+table+`_id, url, avatar, banner) VALUES (?, ?, ?, ?)
		ON CONFLICT DO UPDATE SET url = excluded.url, avatar = excluded.avatar, banner = excluded.banner
			WHERE (url, avatar, banner) <> (excluded.url, excluded.avatar, excluded.banner)`, id, a.URL, a.Avatar, a.Banner)
	return id, err
}
