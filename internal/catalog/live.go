package catalog

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"strings"
	"time"

	"shoal/cluster/state"
)

// maxWaitingStreams limits an account's waiting streams. It is enough to schedule a daily stream
// for most of a year.
const maxWaitingStreams = 300

// FirstProvisionalID is the lowest numeric ID of a stream that was created without quorum and is not
// committed yet (see package offline).
const FirstProvisionalID int64 = 1 << 40

// NewLive describes a live stream to create.
type NewLive struct {
	// UUID is generated if empty. If the channel already has a stream with this UUID, that stream
	// is returned unchanged.
	UUID      string
	ChannelID int64

	Name           string
	Description    string
	Support        string
	Category       int64
	Licence        int64
	Language       string
	Tags           []string
	NSFW           bool
	Privacy        Privacy
	PasswordHashes []string
	Comments       int // 0 for 1 (enabled)
	NoDownload     bool

	Key           string // generated if empty
	Permanent     bool
	SaveReplay    bool
	ReplayPrivacy Privacy // 0 for InheritPrivacy
	Latency       Latency // 0 for DefaultLatency
	Takeover      Takeover

	Event    *EventChange
	Original *time.Time // original publication date, as in VideoChange
	Poster   *int64     // thumbnail version, as in VideoChange
}

// LiveChange is an update to a stream's live settings. Nil fields are left unchanged.
type LiveChange struct {
	Permanent     *bool        `narrow:"none"`
	SaveReplay    *bool        `narrow:"kind=video"`
	ReplayPrivacy *Privacy     `narrow:"kind=video"` // may be InheritPrivacy
	Latency       *Latency     `narrow:"none"`
	Takeover      *Takeover    `narrow:"none"`
	Event         *EventChange `narrow:"kind=held stream"`
}

// newKey returns a new stream key: 128 random bits in 26 characters.
func newKey() string {
	var b [16]byte
	rand.Read(b[:]) // never fails
	return strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(b[:]))
}

// keyHash returns the hash by which a stream key is looked up, or nil for an empty key. Comparing
// hashes keeps the lookup time from revealing how much of a key was right.
func keyHash(key string) []byte {
	if key == "" {
		return nil
	}
	h := sha256.Sum256([]byte(key))
	return h[:]
}

// createLive is the Raft command that creates a stream. CreateLive proposes it as a step of
// createLiveV2.
type createLive struct {
	UUID          string   `json:"uuid"`
	Channel       int64    `json:"channel"`
	Name          string   `json:"name"`
	Description   string   `json:"description,omitempty"`
	Support       string   `json:"support,omitempty"`
	Category      int64    `json:"category,omitempty"`
	Licence       int64    `json:"licence,omitempty"`
	Language      string   `json:"language,omitempty"`
	Tags          []string `json:"tags,omitempty"`
	NSFW          bool     `json:"nsfw,omitempty"`
	Privacy       Privacy  `json:"privacy"`
	Passwords     []string `json:"passwords,omitempty"`
	Comments      int      `json:"comments"`
	Download      bool     `json:"download"`
	Key           string   `json:"key"`
	Permanent     bool     `json:"permanent,omitempty"`
	SaveReplay    bool     `json:"saveReplay,omitempty"`
	ReplayPrivacy Privacy  `json:"replayPrivacy,omitempty"`
	Latency       Latency  `json:"latency"`
	Takeover      Takeover `json:"takeover,omitempty"`
}

func (createLive) Kind() string { return "catalog.live.create/1" }

// CreateLive creates a stream in the WaitingForLive state. It can return ErrInvalid, ErrNotFound
// for an unknown channel, ErrKeyTaken, ErrUUIDTaken, ErrLimitWaiting, or ErrQuota if the stream
// saves replays and the owner's quota is used up. During a rolling upgrade, the stream may be
// created although setting its Event, Original or Poster fails. CreateLive then returns both the
// stream and the error.
func (c *Catalog) CreateLive(ctx context.Context, n NewLive) (Video, error) {
	if n.Latency == 0 {
		n.Latency = DefaultLatency
	}
	if n.Key == "" {
		n.Key = newKey()
	}
	var check checker
	n.UUID = check.uuid(n.UUID)
	check.newVideo(newVideo{
		&n.Name, &n.Description, &n.Support, &n.Category, &n.Licence, &n.Language, &n.Tags, &n.Privacy, &n.PasswordHashes, &n.Comments,
	})
	check.key(n.Key)
	if n.ReplayPrivacy != 0 {
		check.privacy("replay privacy", &n.ReplayPrivacy)
	}
	check.latency(&n.Latency)
	check.takeover(&n.Takeover)
	if err := check.err(); err != nil {
		return Video{}, err
	}
	event, err := n.Event.command(n.UUID)
	if err != nil {
		return Video{}, err
	}
	// Original and Poster are not in createLive, so a further step sets them.
	var videoUpdate *updateVideo
	if n.Original != nil || n.Poster != nil {
		videoUpdate = &updateVideo{UUID: n.UUID, Poster: n.Poster}
		if n.Original != nil {
			videoUpdate.Original = new(state.Millis(*n.Original))
		}
	}
	create := createLive{
		UUID: n.UUID, Channel: n.ChannelID, Name: n.Name, Description: n.Description, Support: n.Support, Category: n.Category,
		Licence: n.Licence, Language: n.Language, Tags: n.Tags, NSFW: n.NSFW, Privacy: n.Privacy, Passwords: n.PasswordHashes,
		Comments: n.Comments, Download: !n.NoDownload, Key: n.Key, Permanent: n.Permanent, SaveReplay: n.SaveReplay,
		ReplayPrivacy: n.ReplayPrivacy, Latency: n.Latency, Takeover: n.Takeover,
	}
	return c.proposeCompound(ctx, createLiveV2{create, event, videoUpdate})
}

func (cmd createLive) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	channel, err := localChannel(tx, cmd.Channel)
	if err != nil {
		return nil, err
	}
	existing, isRepeat, err := cmd.findExisting(tx)
	if err != nil {
		return existing, err
	}
	if isRepeat {
		return existing, nil
	}
	if err := cmd.checkAllowed(tx, &channel.Account); err != nil {
		return nil, err
	}
	v := Video{
		UUID: cmd.UUID, Name: cmd.Name, Description: cmd.Description, Support: cmd.Support, Category: cmd.Category, Licence: cmd.Licence,
		Language: cmd.Language, Tags: cmd.Tags, NSFW: cmd.NSFW, Privacy: cmd.Privacy, Comments: cmd.Comments, Download: cmd.Download,
		Channel: channel,
		Live: &Live{
			Key:            cmd.Key,
			Permanent:      cmd.Permanent,
			SaveReplay:     cmd.SaveReplay,
			ReplayPrivacy:  cmd.ReplayPrivacy,
			Latency:        cmd.Latency,
			Takeover:       cmd.Takeover,
			ReplayExplicit: cmd.ReplayPrivacy != InheritPrivacy,
		},
	}
	if err := insertLive(tx, &v); err != nil {
		return nil, err
	}
	if err := writePasswords(tx, v.ID, cmd.Passwords); err != nil {
		return nil, err
	}
	return videoByUUID(ctx, tx, cmd.UUID)
}

// checkAllowed returns ErrKeyTaken, ErrLimitWaiting or ErrQuota if the account cannot have the stream.
func (cmd createLive) checkAllowed(tx *state.Tx, owner *Account) error {
	taken, err := keyTaken(tx, cmd.Key, 0) // 0 exempts no stream from the check
	if err != nil {
		return err
	}
	if taken {
		return ErrKeyTaken
	}
	full, err := tooManyWaiting(tx, owner.ID)
	if err != nil {
		return err
	}
	if full {
		return ErrLimitWaiting
	}
	if !cmd.SaveReplay {
		return nil
	}
	return requireQuotaLeft(tx, owner.UserID)
}

// findExisting returns the stream that an earlier attempt of this command created, if any. It
// returns ErrUUIDTaken if a different local video has the UUID.
func (cmd createLive) findExisting(tx *state.Tx) (v Video, ok bool, err error) {
	v, err = videoByUUID(context.Background(), tx, cmd.UUID)
	switch {
	// A remote video with the same UUID does not count, because a new local video replaces it.
	case isNotFound(err) || err == nil && v.Privacy == RemotePublic:
		return Video{}, false, nil
	case err != nil:
		return Video{}, false, err
	case v.Channel.ID != cmd.Channel || v.Live == nil:
		return Video{}, false, ErrUUIDTaken
	}
	return v, true, nil
}

// insertLive inserts a new stream in the WaitingForLive state.
func insertLive(tx *state.Tx, v *Video) error {
	v.State, v.IsLive = WaitingForLive, true
	v.Created, v.Updated, v.Published = tx.Now(), tx.Now(), tx.Now()
	if err := writeVideo(tx, v); err != nil {
		return err
	}
	if err := writeTags(tx, v); err != nil {
		return err
	}
	l := v.Live
	_, err := tx.Exec(`INSERT INTO live (video_id, key, key_hash, permanent, save_replay, replay_privacy, latency, takeover, declared)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, '')`,
		v.ID, l.Key, keyHash(l.Key), l.Permanent, l.SaveReplay, l.ReplayPrivacy, l.Latency, l.Takeover)
	return err
}

// keyTaken reports whether a stream other than exceptID has the key.
func keyTaken(tx *state.Tx, key string, exceptID int64) (taken bool, err error) {
	err = tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM live WHERE key_hash = ? AND video_id <> ?)`, keyHash(key), exceptID).Scan(&taken)
	if err != nil {
		return false, fmt.Errorf("check stream key: %w", err)
	}
	return taken, nil
}

// tooManyWaiting reports whether an account has reached maxWaitingStreams.
func tooManyWaiting(tx *state.Tx, account int64) (full bool, err error) {
	// The table tally counts videos by class, and class / 4 % 64 is their state (see tables).
	err = tx.QueryRow(`SELECT COALESCE(SUM(n), 0) >= ? FROM tally WHERE kind = ? AND of = ? AND class / 4 % 64 = ?`,
		maxWaitingStreams, tallyAccount, account, WaitingForLive).Scan(&full)
	if err != nil {
		return false, fmt.Errorf("count waiting streams: %w", err)
	}
	return full, nil
}

// requireQuotaLeft returns ErrQuota if a user's total or daily quota is used up.
func requireQuotaLeft(tx *state.Tx, userID int64) error {
	full, err := quotaExhausted(tx, userID)
	if err != nil {
		return err
	}
	if full {
		return ErrQuota
	}
	return nil
}

// quotaExhausted reports whether a user's total or daily quota is used up.
func quotaExhausted(tx *state.Tx, userID int64) (bool, error) {
	if userID == 0 { // the instance's own account has no user, and no quota
		return false, nil
	}
	ctx := context.Background()
	u, err := userByID(ctx, tx, userID)
	if err != nil {
		return false, err
	}
	if u.Quota == Unlimited && u.DailyQuota == Unlimited {
		return false, nil // skip the costly sum over the user's recordings
	}
	total, today, err := usedBytes(ctx, tx, userID, tx.Now())
	isTotalUsedUp := u.Quota != Unlimited && total >= u.Quota
	isDailyUsedUp := u.DailyQuota != Unlimited && today >= u.DailyQuota
	return isTotalUsedUp || isDailyUsedUp, err
}

// updateLive is the Raft command that changes a stream's live settings. UpdateLive proposes it as a
// step of updateLiveV2.
type updateLive struct {
	UUID          string    `json:"uuid"`
	Permanent     *bool     `json:"permanent,omitempty"`
	SaveReplay    *bool     `json:"saveReplay,omitempty"`
	ReplayPrivacy *Privacy  `json:"replayPrivacy,omitempty"`
	Latency       *Latency  `json:"latency,omitempty"`
	Takeover      *Takeover `json:"takeover,omitempty"`
}

func (updateLive) Kind() string { return "catalog.live.update/1" }

// UpdateLive updates a stream's live settings. Permanent and SaveReplay cannot change during a
// broadcast (ErrLiveRunning) or for a stream from a configuration file (ErrDeclared). The replay's
// privacy can change at any time. UpdateLive can also return ErrNotFound, ErrInvalid, or ErrQuota
// as CreateLive does.
func (c *Catalog) UpdateLive(ctx context.Context, uuid string, change LiveChange) (Video, error) {
	var check checker
	if change.ReplayPrivacy != nil && *change.ReplayPrivacy != InheritPrivacy {
		check.privacy("replay privacy", change.ReplayPrivacy)
	}
	check.latency(change.Latency)
	check.takeover(change.Takeover)
	if err := check.err(); err != nil {
		return Video{}, err
	}
	event, err := change.Event.command(uuid)
	if err != nil {
		return Video{}, err
	}
	update := updateLive{
		UUID:          uuid,
		Permanent:     change.Permanent,
		SaveReplay:    change.SaveReplay,
		ReplayPrivacy: change.ReplayPrivacy,
		Latency:       change.Latency,
		Takeover:      change.Takeover,
	}
	return c.proposeCompound(ctx, updateLiveV2{update, event})
}

func (u updateLive) Apply(tx *state.Tx) (any, error) {
	v, err := liveByUUID(tx, u.UUID)
	if err != nil {
		return nil, err
	}
	l := *v.Live
	setIfPresent(&l.Permanent, u.Permanent)
	setIfPresent(&l.SaveReplay, u.SaveReplay)
	setIfPresent(&l.Latency, u.Latency)
	setIfPresent(&l.Takeover, u.Takeover)
	if l.Permanent != v.Live.Permanent || l.SaveReplay != v.Live.SaveReplay {
		if l.Declared { // the stream comes from a configuration file
			return nil, ErrDeclared
		}
		running, err := isRunning(tx, v.ID)
		if err != nil {
			return nil, err
		}
		if running {
			return nil, ErrLiveRunning
		}
	}
	if l.SaveReplay && !v.Live.SaveReplay {
		if err := requireQuotaLeft(tx, v.Channel.Account.UserID); err != nil {
			return nil, err
		}
	}
	if _, err := tx.Exec(`UPDATE live SET permanent = ?, save_replay = ?,
		replay_privacy = COALESCE(?, replay_privacy), latency = ?, takeover = ?
		WHERE video_id = ?`, l.Permanent, l.SaveReplay, u.ReplayPrivacy, l.Latency, l.Takeover, v.ID); err != nil {
		return nil, err
	}
	// A running broadcast (end_at = 0) has its own copy of the replay privacy.
	if u.ReplayPrivacy != nil {
		if _, err := tx.Exec(`UPDATE session SET replay_privacy = ? WHERE video_id = ? AND end_at = 0`,
			*u.ReplayPrivacy, v.ID); err != nil {
			return nil, err
		}
	}
	return touchVideo(tx, &v)
}

// liveByUUID reads a local live stream. It returns ErrNotFound for any other video.
func liveByUUID(tx *state.Tx, uuid string) (Video, error) {
	v, err := videoByUUID(context.Background(), tx, uuid)
	if err == nil && v.Live == nil {
		err = ErrNotFound
	}
	return v, err
}

// touchVideo sets a video's update time and returns the updated video.
func touchVideo(tx *state.Tx, v *Video) (any, error) {
	if _, err := tx.Exec(`UPDATE video SET updated = ? WHERE id = ?`, tx.Now().UnixMilli(), v.ID); err != nil {
		return nil, err
	}
	return videoByUUID(context.Background(), tx, v.UUID)
}
