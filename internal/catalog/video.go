package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/cluster/state"
)

// VideoChange is an update to a video. Nil fields are left unchanged. The "narrow" tags tell package
// narrow which edits withdraw something from the public, such as removing words from the name. A
// field whose tag starts with a rule (such as "title" or "clear") must also be in detailsOf.
type VideoChange struct {
	Name        *string    `narrow:"title,kind=video details"`
	Description *string    `narrow:"text,kind=video details"`
	Support     *string    `narrow:"text,kind=video details"`
	Category    *int64     `narrow:"none"`
	Licence     *int64     `narrow:"clear,kind=video licence"`
	Language    *string    `narrow:"none"`
	Tags        *[]string  `narrow:"fewer,kind=video details"`
	NSFW        *bool      `narrow:"prefer=true,kind=video details"`
	Privacy     *Privacy   `narrow:"kind=video"`
	Comments    *int       `narrow:"prefer=2<3,kind=video details"`
	Download    *bool      `narrow:"kind=video"`
	ChannelID   *int64     `narrow:"kind=video details"`
	Original    *time.Time `narrow:"none"`                 // original publication date; the zero time for none
	Aspect      *int64     `narrow:"none"`                 // see Video.Aspect
	Poster      *int64     `narrow:"clear,kind=thumbnail"` // thumbnail version; see Video.Poster
	// PasswordHashes replace the video's passwords. They are kept only while the privacy
	// is PasswordProtected.
	PasswordHashes *[]string `narrow:"kind=video"`
	// Reviewed confirms that Privacy may publish a video that has MayContainRefusedTalk.
	Reviewed bool `json:"-" narrow:"none"`
}

// updateVideo is the original Raft command behind UpdateVideo. updateVideoV2 extends it.
type updateVideo struct {
	UUID        string    `json:"uuid"`
	Name        *string   `json:"name,omitempty"`
	Description *string   `json:"description,omitempty"`
	Support     *string   `json:"support,omitempty"`
	Category    *int64    `json:"category,omitempty"`
	Licence     *int64    `json:"licence,omitempty"`
	Language    *string   `json:"language,omitempty"`
	Tags        *[]string `json:"tags,omitempty"`
	NSFW        *bool     `json:"nsfw,omitempty"`
	Privacy     *Privacy  `json:"privacy,omitempty"`
	Comments    *int      `json:"comments,omitempty"`
	Download    *bool     `json:"download,omitempty"`
	Channel     *int64    `json:"channel,omitempty"`
	Original    *int64    `json:"original,omitempty"` // Unix milliseconds
	Aspect      *int64    `json:"aspect,omitempty"`
	Poster      *int64    `json:"poster,omitempty"`
	Passwords   *[]string `json:"passwords,omitempty"`
}

func (updateVideo) Kind() string { return "catalog.video.update/1" }

// UpdateVideo updates a video. Making a stream less public also restricts the privacy of its next
// replay. UpdateVideo can return ErrNotFound for the video or the channel, ErrInvalid, ErrRemote,
// ErrRefusedTalk, ErrHidden, or ErrDeclared for renaming a stream from a configuration file.
func (c *Catalog) UpdateVideo(ctx context.Context, uuid string, change VideoChange) (Video, error) {
	var check checker
	check.line("name", change.Name, minVideoName, maxVideoName)
	check.text("description", change.Description, 0, maxVideoDescription)
	check.text("support text", change.Support, 0, maxSupport)
	check.number("category", change.Category)
	check.number("licence", change.Licence)
	check.language(change.Language)
	check.privacy("privacy", change.Privacy)
	check.comments(change.Comments)
	check.number("aspect ratio", change.Aspect)
	if change.Tags != nil {
		cleaned := check.tags(*change.Tags)
		change.Tags = &cleaned
	}
	if change.PasswordHashes != nil {
		check.passwords(*change.PasswordHashes)
	}
	if err := check.err(); err != nil {
		return Video{}, err
	}
	var original *int64
	if change.Original != nil {
		ms := state.Millis(*change.Original)
		original = &ms
	}
	update := updateVideo{
		UUID:        uuid,
		Name:        change.Name,
		Description: change.Description,
		Support:     change.Support,
		Category:    change.Category,
		Licence:     change.Licence,
		Language:    change.Language,
		Tags:        change.Tags,
		NSFW:        change.NSFW,
		Privacy:     change.Privacy,
		Comments:    change.Comments,
		Download:    change.Download,
		Channel:     change.ChannelID,
		Original:    original,
		Aspect:      change.Aspect,
		Poster:      change.Poster,
		Passwords:   change.PasswordHashes,
	}
	if change.Reviewed {
		return c.proposeReviewed(ctx, update)
	}
	return c.proposeVideoUpdate(ctx, update)
}

func (u updateVideo) Apply(tx *state.Tx) (any, error) { return u.apply(tx, unreviewed) }

func (u updateVideo) apply(tx *state.Tx, review reviewState) (any, error) {
	ctx := context.Background()
	if err := u.confirmIfChosen(tx); err != nil {
		return nil, err
	}
	v, err := localVideo(tx, u.UUID)
	if err != nil {
		return nil, err
	}
	previous := v
	setIfPresent(&v.Name, u.Name)
	setIfPresent(&v.Description, u.Description)
	setIfPresent(&v.Support, u.Support)
	setIfPresent(&v.Category, u.Category)
	setIfPresent(&v.Licence, u.Licence)
	setIfPresent(&v.Language, u.Language)
	setIfPresent(&v.Tags, u.Tags)
	setIfPresent(&v.NSFW, u.NSFW)
	setIfPresent(&v.Privacy, u.Privacy)
	setIfPresent(&v.Comments, u.Comments)
	setIfPresent(&v.Download, u.Download)
	setIfPresent(&v.Aspect, u.Aspect)
	setIfPresent(&v.Poster, u.Poster)
	if u.Original != nil {
		v.Original = state.Time(*u.Original)
	}
	isPublished := previous.Privacy == Private && v.Privacy != Private
	if isPublished && v.MayContainRefusedTalk && review == unreviewed {
		return nil, ErrRefusedTalk
	}
	if err := checkNotHidden(tx, v.ID, previous.Privacy, v.Privacy); err != nil {
		return nil, err
	}
	if v.Live != nil && v.Live.Declared && v.Name != previous.Name {
		return nil, ErrDeclared
	}
	if u.Channel != nil && *u.Channel != v.Channel.ID {
		if v.Channel, err = localChannel(tx, *u.Channel); err != nil {
			return nil, err
		}
		if _, err := tx.Exec(`UPDATE recording SET account_id = ? WHERE video_id = ?`, v.Channel.Account.ID, v.ID); err != nil {
			return nil, err
		}
	}
	passwordsChanged, err := u.applyPasswords(tx, &v)
	if err != nil {
		return nil, err
	}
	// Raising the access version invalidates the video's media tokens.
	if passwordsChanged || v.Privacy != previous.Privacy {
		v.Access++
	}
	if isPublished {
		v.Published = tx.Now() // first publication (PeerTube's VideoModel.setPrivacy)
	}
	v.Updated = tx.Now()
	if err := writeVideo(tx, &v); err != nil {
		return nil, err
	}
	if isPublished {
		if err := settleReview(tx, &v, review); err != nil {
			return nil, err
		}
	}
	if u.Tags != nil {
		if err := writeTags(tx, &v); err != nil {
			return nil, err
		}
	}
	return videoByUUID(ctx, tx, u.UUID)
}

// applyPasswords applies the update to the video's passwords, and reports whether they changed.
func (u updateVideo) applyPasswords(tx *state.Tx, v *Video) (changed bool, err error) {
	previous, err := list(context.Background(), tx, "the passwords of a video", state.ScanColumn[string],
		`SELECT hash FROM video_password WHERE video_id = ? ORDER BY position`, v.ID)
	if err != nil {
		return false, err
	}
	want := previous
	setIfPresent(&want, u.Passwords)
	if v.Privacy != PasswordProtected {
		want = nil
	} else if len(want) == 0 {
		return false, invalid(noPasswordMessage)
	}
	if slices.Equal(previous, want) {
		return false, nil
	}
	return true, writePasswords(tx, v.ID, want)
}

// noPasswordMessage is the error text for a PasswordProtected video without a password.
const noPasswordMessage = "A password-protected video needs at least one password. Enter one or choose another privacy setting."

// writePasswords replaces a video's passwords.
func writePasswords(tx *state.Tx, videoID int64, hashes []string) error {
	if _, err := tx.Exec(`DELETE FROM video_password WHERE video_id = ?`, videoID); err != nil {
		return err
	}
	for i, h := range hashes {
		if _, err := tx.Exec(`INSERT INTO video_password (video_id, position, hash) VALUES (?, ?, ?)`, videoID, i, h); err != nil {
			return err
		}
	}
	return nil
}

// writeVideo updates a video's row. If v.ID is 0, it inserts the row and sets v.ID. It reads only
// the channel and account IDs from v.Channel.
func writeVideo(tx *state.Tx, v *Video) (err error) {
	tags, err := json.Marshal(v.Tags)
	if err != nil {
		return fmt.Errorf("encode the tags of %s: %w", v.UUID, err)
	}
	if len(v.Tags) == 0 {
		tags = []byte("[]")
	}
	fields := []any{
		v.Channel.ID, v.Channel.Account.ID, v.Privacy, v.State, v.IsLive, v.NSFW,
		state.Millis(v.Updated), state.Millis(v.Published), state.Millis(v.Original),
		int64(v.Duration), v.Views, v.Category, v.Licence, v.Language, v.Comments, v.Download,
		v.Access, v.Aspect, v.Poster, v.Alias, v.Name,
		string(tags), v.Support, v.Description, v.UUID,
	}
	if v.ID != 0 {
		_, err = tx.Exec(`UPDATE video SET channel_id = ?, account_id = ?,
			privacy = ?, state = ?, is_live = ?, nsfw = ?, updated = ?, published = ?,
			original = ?, duration = ?, views = ?, category = ?, licence = ?,
			language = ?, comments = ?, download = ?, access = ?, aspect = ?,
			poster = ?, alias = ?, name = ?, tags = ?, support = ?, description = ? WHERE uuid = ?`, fields...)
		return err
	}
	if v.Privacy != RemotePublic {
		if err := evictRemoteUUID(tx, v.UUID); err != nil {
			return err
		}
	}
	if v.ID, err = tx.NextID("video"); err != nil {
		return err
	}
	_, err = tx.Exec(`INSERT INTO video
		(channel_id, account_id, privacy, state, is_live, nsfw, updated, published, original, duration, views,
		category, licence, language, comments, download, access, aspect, poster, alias, name, tags, support, description, uuid, id, created)
		VALUES (`+placeholders(len(fields)+2)+`)`, append(fields, v.ID, state.Millis(v.Created))...)
	return err
}

// writeTags replaces a video's rows in the tag lookup table.
func writeTags(tx *state.Tx, v *Video) error {
	if _, err := tx.Exec(`DELETE FROM video_tag WHERE video_id = ?`, v.ID); err != nil {
		return err
	}
	for _, t := range v.Tags {
		if _, err := tx.Exec(`INSERT INTO video_tag (tag, video_id) VALUES (?, ?) ON CONFLICT DO NOTHING`, t, v.ID); err != nil {
			return err
		}
	}
	return nil
}

// deleteVideo is the Raft command behind DeleteVideo.
type deleteVideo struct {
	UUID string `json:"uuid"`
}

func (deleteVideo) Kind() string { return "catalog.video.delete/1" }

// DeleteVideo deletes a video or stream. It returns the session UUIDs of the video's recordings,
// and the caller must delete their files. It can return ErrNotFound, ErrLiveRunning, ErrDeclared or
// ErrRemote.
func (c *Catalog) DeleteVideo(ctx context.Context, uuid string) (recordings []string, err error) {
	v, readErr := c.Video(ctx, uuid)
	// A session that has ended may still await its replay, and the command's result omits it. During
	// a rolling upgrade, nothing else records that it was deleted, so watchAwaited looks for that.
	listDeletedSessions := c.watchAwaited(ctx)
	recordings, err = state.Do[[]string](ctx, c.proposer, deleteVideo{uuid})
	// The media of those sessions is deleted only with a one-time stream. Otherwise it is kept,
	// because the user has not seen those broadcasts.
	wasOneTimeStream := readErr == nil && v.Live != nil && !v.Live.Permanent
	if wasOneTimeStream {
		recordings = append(recordings, listDeletedSessions()...)
	}
	return recordings, err
}

func (cmd deleteVideo) Apply(tx *state.Tx) (any, error) {
	v, err := localVideo(tx, cmd.UUID)
	if err != nil {
		return nil, err
	}
	if v.Live != nil && v.Live.Declared {
		return nil, ErrDeclared
	}
	running, err := isRunning(tx, v.ID)
	if err != nil {
		return nil, err
	}
	if running {
		return nil, ErrLiveRunning
	}
	recordings := make([]string, 0, len(v.Recordings))
	for _, r := range v.Recordings {
		recordings = append(recordings, r.Session)
	}
	return recordings, removeVideo(tx, &v, "")
}

// isRunning reports whether a stream has an open session.
func isRunning(tx *state.Tx, videoID int64) (running bool, err error) {
	err = tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM session WHERE video_id = ? AND end_at = 0)`, videoID).Scan(&running)
	if err != nil {
		return false, fmt.Errorf("check whether stream is live: %w", err)
	}
	return running, nil
}

// removeVideo deletes a video, and clears the replay column of the sessions that refer to the
// video. A non-empty reason becomes the error text of those sessions.
func removeVideo(tx *state.Tx, v *Video, reason string) error {
	if _, err := tx.Exec(`UPDATE session SET replay = '', error = CASE WHEN ?1 <> '' THEN ?1 ELSE error END
		WHERE replay = ?2 AND replay <> ''`,
		reason, v.UUID); err != nil {
		return err
	}
	_, err := tx.Exec(`DELETE FROM video WHERE id = ?`, v.ID)
	return err
}

// dropRecording deletes a replay to free space.
type dropRecording struct {
	UUID   string `json:"uuid"`
	Reason string `json:"reason,omitempty"`
}

func (dropRecording) Kind() string { return "catalog.recording.drop/1" }

// DropRecording deletes a replay to free space, and records reason as the error of its session. It
// does nothing if the video does not exist, or is a live stream or remote.
func (c *Catalog) DropRecording(ctx context.Context, videoUUID, reason string) error {
	drop := dropRecording{videoUUID, truncateUTF16(singleLine(reason), maxLongText)}
	// dropRecordingV2 also records that the replay was deleted only for space. During a rolling
	// upgrade, fall back to the older command.
	_, err := state.TableProposer(c.proposer, c.reader, "freed_recording").Propose(ctx, dropRecordingV2{drop})
	if errors.Is(err, state.ErrNotYet) {
		_, err = c.proposer.Propose(ctx, drop)
	}
	return err
}

func (cmd dropRecording) Apply(tx *state.Tx) (any, error) {
	v, err := videoByUUID(context.Background(), tx, cmd.UUID)
	if isNotFound(err) || v.IsLive || v.Privacy == RemotePublic {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return nil, removeVideo(tx, &v, cmd.Reason)
}

// addViews is the Raft command behind AddViews.
type addViews struct {
	Views []videoViews `json:"views"`
}

// videoViews is the number of new views of one video.
type videoViews struct {
	UUID string `json:"uuid"`
	N    int64  `json:"n"`
}

func (addViews) Kind() string { return "catalog.video.views/1" }

// viewsBatchSize limits the videos per command.
const viewsBatchSize = 250

// AddViews adds to the view counts of videos, given by UUID. It skips deleted videos. It also skips
// remote videos, because their origin instances count their views.
func (c *Catalog) AddViews(ctx context.Context, views map[string]int64) error {
	all := make([]videoViews, 0, len(views))
	for u, n := range views {
		if n > 0 {
			all = append(all, videoViews{u, n})
		}
	}
	slices.SortFunc(all, func(a, b videoViews) int { return cmp.Compare(a.UUID, b.UUID) })
	for batch := range slices.Chunk(all, viewsBatchSize) {
		if _, err := c.proposer.Propose(ctx, addViews{batch}); err != nil {
			return err
		}
	}
	return nil
}

func (a addViews) Apply(tx *state.Tx) (any, error) {
	for _, v := range a.Views {
		if _, err := tx.Exec(`UPDATE video SET views = views + ? WHERE uuid = ? AND privacy <> ?`, v.N, v.UUID, RemotePublic); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
