package catalog

import (
	"context"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
)

// uploadTables is schema version 4, which adds uploads and captions.
//
// The column "made" is the time at which processing finished. An upload's row is kept after
// processing, because it marks the video as exempt from the replay limits. Remote instances are
// notified of an upload only once it is playable, so this version recreates the change log's
// triggers (see changeLogTables). In them, privacy 1 is Public, and states 2 and 7 are Processing and
// ProcessingFailed.
//
// Captions are in the replicated state because they are small (about 30 KB per hour, compressed),
// are written once, and are part of the video's metadata, like its description. They are thus on
// every node and in every backup, and are deleted with their video.
const uploadTables = `
CREATE TABLE upload (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	session TEXT NOT NULL UNIQUE, -- UUID under which the recording lies in the store
	node TEXT NOT NULL, -- that has the file
	bytes INTEGER NOT NULL, -- of the file
	made INTEGER NOT NULL, -- 0 while it is in the making
	error TEXT NOT NULL
) STRICT;
CREATE INDEX upload_unmade ON upload (video_id) WHERE made = 0;

CREATE TABLE caption (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	language TEXT NOT NULL,
	updated INTEGER NOT NULL,
	body BLOB NOT NULL, -- WebVTT, packed by whoever put it
	PRIMARY KEY (video_id, language)
) STRICT;
CREATE TRIGGER news_caption AFTER INSERT ON caption BEGIN
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news) WHERE video = (SELECT uuid FROM video WHERE id = NEW.video_id) AND gone = 0;
END;
CREATE TRIGGER news_caption_gone AFTER DELETE ON caption BEGIN
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news) WHERE video = (SELECT uuid FROM video WHERE id = OLD.video_id) AND gone = 0;
END;

DROP TRIGGER news_come;
DROP TRIGGER news_changed;
CREATE TRIGGER news_come AFTER INSERT ON video WHEN NEW.privacy = 1 AND NEW.state NOT IN (2, 7)` + logChangeTrigger + `
CREATE TRIGGER news_changed AFTER UPDATE OF ` + federatedColumns + ` ON video
WHEN NEW.privacy = 1 AND NEW.state NOT IN (2, 7) AND (` + federatedOld + `) <> (` + federatedNew + `)` + logChangeTrigger + `
`

// uploadStep is the schema version that added uploadTables.
const uploadStep = 4

// Upload holds the fields that only uploaded videos have.
type Upload struct {
	Video   string // UUID
	Session string // UUID under which the recording is or will be stored
	Node    string // the node that has, or had, the uploaded file
	Error   string // why processing failed; "" if it has not
}

// NewUpload describes a video whose file a node has received.
type NewUpload struct {
	UUID    string // if this upload already exists, it is returned unchanged
	Session string // UUID for the recording
	Node    string
	Bytes   int64 // file size

	ChannelID      int64
	Name           string
	Description    string
	Support        string
	Category       int64
	Licence        int64
	Language       string
	Tags           []string
	NSFW           bool
	Privacy        Privacy // 0 for Public
	PasswordHashes []string
	Comments       int // 0 for 1 (enabled)
	NoDownload     bool
	Original       time.Time // original publication date; zero for none
	Poster         *int64    `json:"-"` // thumbnail version, as in VideoChange

	// These options are for the node that processes the file. The catalog does not store them.
	NameFromTags bool `json:",omitempty"` // the file's artist and title replace Name
	AsMP3        bool `json:",omitempty"` // an audio file is stored as MP3 instead of AAC
}

// Check normalizes the metadata and returns the first error, as CreateUpload does. It allows
// invalid metadata to be rejected before the client sends the file.
func (n *NewUpload) Check() error {
	var check checker
	n.UUID, n.Session = check.uuid(n.UUID), check.uuid(n.Session)
	check.newVideo(newVideo{
		&n.Name, &n.Description, &n.Support, &n.Category, &n.Licence, &n.Language, &n.Tags, &n.Privacy, &n.PasswordHashes, &n.Comments,
	})
	return check.err()
}

// createUpload is the Raft command that creates an uploaded video. CreateUpload proposes it as a
// step of createUploadV2.
type createUpload struct {
	UUID        string   `json:"uuid"`
	Session     string   `json:"session"`
	Node        string   `json:"node"`
	Bytes       int64    `json:"bytes"`
	Channel     int64    `json:"channel"`
	Name        string   `json:"name"`
	Description string   `json:"description,omitempty"`
	Support     string   `json:"support,omitempty"`
	Category    int64    `json:"category,omitempty"`
	Licence     int64    `json:"licence,omitempty"`
	Language    string   `json:"language,omitempty"`
	Tags        []string `json:"tags,omitempty"`
	NSFW        bool     `json:"nsfw,omitempty"`
	Privacy     Privacy  `json:"privacy"`
	Passwords   []string `json:"passwords,omitempty"`
	Comments    int      `json:"comments"`
	Download    bool     `json:"download"`
	Original    int64    `json:"original,omitempty"`
}

func (createUpload) Kind() string { return "catalog.upload.create/1" }

// CreateUpload creates a video in the Processing state. It can return ErrInvalid, ErrNotFound for
// an unknown channel, ErrUUIDTaken, or ErrQuota if the file exceeds the owner's quota.
func (c *Catalog) CreateUpload(ctx context.Context, n NewUpload) (Video, error) {
	if err := n.Check(); err != nil {
		return Video{}, err
	}
	var video *updateVideo
	if n.Poster != nil {
		video = &updateVideo{UUID: n.UUID, Poster: n.Poster}
	}
	create := createUpload{
		UUID: n.UUID, Session: n.Session, Node: n.Node, Bytes: n.Bytes, Channel: n.ChannelID, Name: n.Name, Description: n.Description,
		Support: n.Support, Category: n.Category, Licence: n.Licence, Language: n.Language, Tags: n.Tags, NSFW: n.NSFW, Privacy: n.Privacy,
		Passwords: n.PasswordHashes, Comments: n.Comments, Download: !n.NoDownload, Original: state.Millis(n.Original),
	}
	v, err := c.proposeCompound(ctx, createUploadV2{create, video})
	wasCreated := v.UUID != ""
	if wasCreated {
		// Any error comes from the second step, which only sets the thumbnail. Ignore it, because
		// it would make the caller discard the file.
		return v, nil
	}
	return v, err
}

func (cmd createUpload) Apply(tx *state.Tx) (any, error) {
	if err := requireStep(tx, uploadStep); err != nil {
		return nil, err
	}
	ctx := context.Background()
	channel, err := localChannel(tx, cmd.Channel)
	if err != nil {
		return nil, err
	}
	// If a local video already has the UUID, succeed only if it is this same upload. A remote video
	// with the UUID does not count, because writeVideo evicts it.
	switch v, err := videoByUUID(ctx, tx, cmd.UUID); {
	case err == nil && v.Privacy != RemotePublic:
		u, err := uploadOf(ctx, tx, v.UUID)
		if err != nil {
			return nil, ErrUUIDTaken
		}
		if u.Session != cmd.Session || v.Channel.ID != cmd.Channel {
			return nil, ErrUUIDTaken
		}
		return v, nil // the command is a repeat
	case err != nil && !isNotFound(err):
		return nil, err
	}
	full, err := exceedsQuota(ctx, tx, channel.Account.UserID, cmd.Bytes, tx.Now())
	if err != nil {
		return nil, err
	}
	if full {
		return nil, ErrQuota
	}
	v := Video{
		UUID: cmd.UUID, Name: cmd.Name, Description: cmd.Description, Support: cmd.Support, Category: cmd.Category, Licence: cmd.Licence,
		Language: cmd.Language, Tags: cmd.Tags, NSFW: cmd.NSFW, Privacy: cmd.Privacy, Comments: cmd.Comments, Download: cmd.Download,
		Channel: channel, State: Processing, Created: tx.Now(), Updated: tx.Now(), Published: tx.Now(), Original: state.Time(cmd.Original),
	}
	if err := writeVideo(tx, &v); err != nil {
		return nil, err
	}
	if err := writeTags(tx, &v); err != nil {
		return nil, err
	}
	if err := writePasswords(tx, v.ID, cmd.Passwords); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO upload (video_id, session, node, bytes, made, error) VALUES (?, ?, ?, ?, 0, '')`,
		v.ID, cmd.Session, cmd.Node, cmd.Bytes); err != nil {
		return nil, err
	}
	return videoByUUID(ctx, tx, cmd.UUID)
}

// exceedsQuota reports whether storing a file of the given size would exceed a user's quota.
// Uploads that are still being processed count towards the quota.
func exceedsQuota(ctx context.Context, q state.Querier, userID, bytes int64, now time.Time) (bool, error) {
	if userID == 0 { // the instance's own account has no user, and no quota
		return false, nil
	}
	u, err := userByID(ctx, q, userID)
	if err != nil {
		return false, err
	}
	if u.Quota == Unlimited && u.DailyQuota == Unlimited {
		return false, nil
	}
	if ok, err := state.HasTable(ctx, q, "upload"); err != nil {
		return false, err
	} else if ok {
		processingBytes, err := queryOne(ctx, q, "uploads being processed", state.ScanColumn[int64],
			`SELECT COALESCE(SUM(u.bytes), 0) FROM upload u JOIN video v ON v.id = u.video_id
			JOIN account a ON a.id = v.account_id WHERE u.made = 0 AND u.error = '' AND a.user_id = ?`, userID)
		if err != nil {
			return false, err
		}
		bytes += processingBytes
	}
	total, today, err := usedBytes(ctx, q, userID, now)
	exceedsTotal := u.Quota != Unlimited && total+bytes > u.Quota
	exceedsDaily := u.DailyQuota != Unlimited && today+bytes > u.DailyQuota
	return exceedsTotal || exceedsDaily, err
}

// CheckQuota returns ErrQuota if a file of the given size would exceed a user's quota.
func (c *Catalog) CheckQuota(ctx context.Context, user, bytes int64, now time.Time) error {
	full, err := state.Get(ctx, c.reader, func(q state.Querier) (bool, error) { return exceedsQuota(ctx, q, user, bytes, now) })
	return refuseIf(full, ErrQuota, err)
}

// finishUpload publishes an uploaded video.
type finishUpload struct {
	UUID      string        `json:"uuid"`
	Session   string        `json:"session,omitempty"`
	Recording recordingData `json:"recording"`
}

func (finishUpload) Kind() string { return "catalog.upload.finish/1" }

// FinishUpload records that an upload's recording is ready, and publishes the video. A video that
// is already published is left unchanged. It returns ErrNotFound if the upload does not exist, or
// if another node has taken it over under a different session.
func (c *Catalog) FinishUpload(ctx context.Context, uuid string, r Recording) (Video, error) {
	return state.Do[Video](ctx, c.proposer, finishUpload{UUID: uuid, Session: r.Session, Recording: r.data()})
}

func (cmd finishUpload) Apply(tx *state.Tx) (any, error) {
	if err := requireStep(tx, uploadStep); err != nil {
		return nil, err
	}
	ctx := context.Background()
	u, err := uploadOf(ctx, tx, cmd.UUID)
	if err == nil && cmd.Session != "" && cmd.Session != u.Session {
		err = ErrNotFound // another node has taken the upload over
	}
	if err != nil {
		return nil, err
	}
	v, err := videoByUUID(ctx, tx, cmd.UUID)
	if err != nil {
		return v, err
	}
	if v.State == Published {
		return v, nil
	}
	r, now := cmd.Recording, tx.Now()
	v.State, v.Duration, v.Published, v.Updated = Published, time.Duration(r.Duration), now, now
	// Aspect is width / height times 10,000, rounded.
	if r.Height > 0 {
		v.Aspect = (int64(r.Width)*10000 + int64(r.Height)/2) / int64(r.Height)
	}
	if err := writeVideo(tx, &v); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO recording
		(session, video_id, account_id, position, made, duration, bytes, width, height, rate, has_video, has_audio)
		VALUES (?, ?, ?, 0, ?, ?, ?, ?, ?, ?, ?, ?)`,
		u.Session, v.ID, v.Channel.Account.ID, now.UnixMilli(),
		r.Duration, r.Bytes, r.Width, r.Height, r.Rate, r.Video, r.Audio); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`UPDATE upload SET made = ?, error = '' WHERE video_id = ?`, now.UnixMilli(), v.ID); err != nil {
		return nil, err
	}
	return videoByUUID(ctx, tx, cmd.UUID)
}

// failUpload marks an upload as failed or, if Reason is empty, as being processed again.
type failUpload struct {
	UUID    string `json:"uuid"`
	Session string `json:"session,omitempty"`
	Reason  string `json:"reason"`
}

func (failUpload) Kind() string { return "catalog.upload.fail/1" }

// FailUpload records why processing an upload failed. The session argument is the Upload.Session of
// the attempt that failed. It does nothing if the video is already published, was deleted or was
// taken over by another node.
func (c *Catalog) FailUpload(ctx context.Context, uuid, session, reason string) error {
	_, err := c.proposer.Propose(ctx, failUpload{uuid, session, truncateUTF16(singleLine(reason), maxLongText)})
	return err
}

// RetryUpload returns a failed upload to the Processing state.
func (c *Catalog) RetryUpload(ctx context.Context, uuid string) error {
	_, err := c.proposer.Propose(ctx, failUpload{UUID: uuid})
	return err
}

func (cmd failUpload) Apply(tx *state.Tx) (any, error) {
	if err := requireStep(tx, uploadStep); err != nil {
		return nil, err
	}
	v, err := videoByUUID(context.Background(), tx, cmd.UUID)
	// Do nothing if the video has been deleted or is already published.
	if isNotFound(err) || err == nil && v.State != Processing && v.State != ProcessingFailed {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	u, err := uploadOf(context.Background(), tx, cmd.UUID)
	if err != nil {
		return nil, err
	}
	if cmd.Session != "" && cmd.Session != u.Session {
		return nil, nil // another node has taken the upload over
	}
	if _, err := tx.Exec(`UPDATE upload SET error = ? WHERE video_id = ?`, cmd.Reason, v.ID); err != nil {
		return nil, err
	}
	newState := ProcessingFailed
	if cmd.Reason == "" {
		newState = Processing
	}
	_, err = tx.Exec(`UPDATE video SET state = ?, updated = ? WHERE id = ?`, newState, tx.Now().UnixMilli(), v.ID)
	return nil, err
}

// takeOverUpload reassigns an upload's processing to a node that has a replica of the file. From is
// the ID of the lost node, and By is the ID of the node that takes over.
type takeOverUpload struct {
	UUID    string `json:"uuid"`
	From    string `json:"from"`
	By      string `json:"by"`
	Session string `json:"session"`
}

func (takeOverUpload) Kind() string { return "catalog.upload.take/1" }

// TakeOverUpload reassigns an upload from lostNode to newNode. The upload gets a new session,
// because it is unknown what the lost node has written. TakeOverUpload returns ErrNotFound if
// lostNode no longer has the upload or processing has finished.
func (c *Catalog) TakeOverUpload(ctx context.Context, video, lostNode, newNode string) (Upload, error) {
	return state.Do[Upload](ctx, c.proposer, takeOverUpload{video, lostNode, newNode, uuid.NewString()})
}

func (t takeOverUpload) Apply(tx *state.Tx) (any, error) {
	if err := requireStep(tx, uploadStep); err != nil {
		return nil, err
	}
	u, err := uploadOf(context.Background(), tx, t.UUID)
	if err != nil {
		return u, err
	}
	if u.Node == t.By {
		return u, nil // the command is a repeat
	}
	v, err := videoByUUID(context.Background(), tx, t.UUID)
	if err != nil {
		return nil, err
	}
	if u.Node != t.From || v.State != Processing && v.State != ProcessingFailed {
		return nil, ErrNotFound
	}
	if _, err := tx.Exec(`UPDATE upload SET node = ?, session = ?, error = '' WHERE video_id = ?`, t.By, t.Session, v.ID); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`UPDATE video SET state = ?, updated = ? WHERE id = ?`, Processing, tx.Now().UnixMilli(), v.ID); err != nil {
		return nil, err
	}
	return uploadOf(context.Background(), tx, t.UUID)
}

const uploadColumns = `SELECT v.uuid, u.session, u.node, u.error FROM upload u JOIN video v ON v.id = u.video_id`

func scanUpload(s scanner) (u Upload, err error) {
	err = s.Scan(&u.Video, &u.Session, &u.Node, &u.Error)
	return u, err
}

func uploadOf(ctx context.Context, q state.Querier, uuid string) (Upload, error) {
	return queryOne(ctx, q, "an upload", scanUpload, uploadColumns+` WHERE v.uuid = ?`, uuid)
}

// Upload returns an uploaded video's details, or ErrNotFound for any other video.
func (c *Catalog) Upload(ctx context.Context, uuid string) (Upload, error) {
	return state.Find(ctx, state.TableReader(c.reader, "upload"), ErrNotFound, func(q state.Querier) (Upload, error) {
		return uploadOf(ctx, q, uuid)
	})
}

// UnfinishedUploads lists the uploads that are being processed or have failed.
func (c *Catalog) UnfinishedUploads(ctx context.Context) ([]Upload, error) {
	return state.Get(ctx, state.TableReader(c.reader, "upload"), func(q state.Querier) ([]Upload, error) {
		return list(ctx, q, "the uploads", scanUpload, uploadColumns+` WHERE u.made = 0 ORDER BY u.video_id`)
	})
}
