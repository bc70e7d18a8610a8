package catalog

import (
	"context"
	"fmt"
	"strings"
	"time"

	bcp47 "golang.org/x/text/language"

	"shoal/cluster/state"
)

// Caption limits.
const (
	// MaxCaptionBytes is the maximum size of a compressed caption file, in bytes. Every node stores
	// it, and it must pass through the Raft log, in base64. It holds over two days of speech.
	MaxCaptionBytes = 2 << 20
	// maxCaptions limits the caption languages per video.
	maxCaptions = 30
	// maxCaptionBytes limits all of an account's captions together, whereas MaxCaptionBytes limits
	// one file. It is enough for 500 hours.
	maxCaptionBytes = 16 << 20
)

// Caption describes a video's captions in one language.
type Caption struct {
	Language string
	Updated  time.Time
}

// storedCaptionLanguage returns the language code under which a video's captions are stored.
// Earlier releases stored codes as typed, so a video may have both fr and FR. An exact match is
// preferred to another spelling. If the video has no captions in the language, the result is the
// canonical code.
func (c *Catalog) storedCaptionLanguage(ctx context.Context, uuid, code string) (string, error) {
	tracks, err := c.Captions(ctx, uuid)
	canonical := canonicalLanguage(code)
	found := canonical
	for _, t := range tracks {
		if t.Language == code {
			return code, nil
		}
		if canonicalLanguage(t.Language) == canonical {
			found = t.Language
		}
	}
	return found, err
}

// canonicalLanguage returns the standard spelling of a language tag, such as pt-BR for PT-br.
func canonicalLanguage(code string) string {
	if tag, err := bcp47.Raw.Parse(code); err == nil && languagePattern.MatchString(tag.String()) {
		return tag.String()
	}
	return strings.ToLower(code)
}

// putCaption is the Raft command behind PutCaption.
type putCaption struct {
	UUID     string `json:"uuid"`
	Language string `json:"language"`
	Body     []byte `json:"body"`
}

func (putCaption) Kind() string { return "catalog.caption.put/1" }

// PutCaption stores a video's captions in a language, replacing any that exist. The body is stored
// unchanged. PutCaption returns ErrInvalid if a size or count limit is exceeded. It can also return
// ErrNotFound or ErrRemote.
func (c *Catalog) PutCaption(ctx context.Context, uuid, language string, body []byte) error {
	put, err := c.newPutCaption(ctx, uuid, language, body)
	if err != nil {
		return err
	}
	_, err = c.proposer.Propose(ctx, put)
	return err
}

// newPutCaption validates captions, and returns the command that stores them.
func (c *Catalog) newPutCaption(ctx context.Context, uuid, language string, body []byte) (putCaption, error) {
	var check checker
	check.language(&language)
	if language == "" {
		check.fail("Select a language for the captions.")
	}
	if len(body) > MaxCaptionBytes {
		check.fail("The caption file is too large. Upload a smaller one.")
	}
	if err := check.err(); err != nil {
		return putCaption{}, err
	}
	language, err := c.storedCaptionLanguage(ctx, uuid, language)
	return putCaption{UUID: uuid, Language: language, Body: body}, err
}

func (p putCaption) Apply(tx *state.Tx) (any, error) {
	if err := requireStep(tx, uploadStep); err != nil {
		return nil, err
	}
	v, err := localVideo(tx, p.UUID)
	if err != nil {
		return nil, err
	}
	// Count the video's other caption languages, and the size of the account's captions. Both
	// figures exclude the captions that this command replaces.
	var otherLanguages, otherBytes int
	if err := tx.QueryRow(`SELECT count(*) FILTER (WHERE p.video_id = ?1), COALESCE(SUM(length(p.body)), 0)
		FROM video v JOIN caption p ON p.video_id = v.id WHERE v.account_id = ?2 AND (p.video_id <> ?1 OR p.language <> ?3)`,
		v.ID, v.Channel.Account.ID, p.Language).Scan(&otherLanguages, &otherBytes); err != nil {
		return nil, fmt.Errorf("check caption usage: %w", err)
	}
	switch {
	case otherLanguages >= maxCaptions:
		return nil, invalid("A video can have captions in at most %d languages. Delete one first.", maxCaptions)
	case otherBytes+len(p.Body) > maxCaptionBytes:
		return nil, invalid("You have reached your storage limit for captions. Delete some captions first.")
	}
	if _, err := tx.Exec(`DELETE FROM caption WHERE video_id = ? AND language = ?`, v.ID, p.Language); err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO caption (video_id, language, updated, body) VALUES (?, ?, ?, ?)`,
		v.ID, p.Language, tx.Now().UnixMilli(), p.Body)
	return nil, err
}

// RegisterReplayCaptions adds the command for PutReplayCaption.
func RegisterReplayCaptions(reg *state.Registry) {
	reg.AddSince(state.CommandSet050, putReplayCaption{})
}

// putReplayCaption is the Raft command behind PutReplayCaption.
type putReplayCaption struct {
	putCaption
	Session string `json:"session"`
}

func (putReplayCaption) Kind() string { return "catalog.caption.put/2" }

// PutReplayCaption is like PutCaption, for the replay of a session. Reopen may meanwhile have
// turned the video with the given UUID back into a stream, and moved the replay to a new video. The
// captions then go to that new video, because the stream may have a wider audience than the replay.
func (c *Catalog) PutReplayCaption(ctx context.Context, uuid, session, language string, body []byte) error {
	put, err := c.newPutCaption(ctx, uuid, language, body)
	if err != nil {
		return err
	}
	// During a rolling upgrade, Newest falls back to the plain putCaption.
	_, err = state.Newest(ctx, c.proposer, putReplayCaption{putCaption: put, Session: session}, put)
	return err
}

func (p putReplayCaption) Apply(tx *state.Tx) (any, error) {
	// Look for the replay by its recording and then by its session, because either row can be
	// missing. A recording that was recovered from disk may have no session row. If a user has
	// moved the boundary between two replays, the replay has a new recording under another session
	// UUID.
	replay, err := state.Value[string](context.Background(), tx, "the replay", `SELECT coalesce(
		(SELECT v.uuid FROM recording r JOIN video v ON v.id = r.video_id WHERE r.session = ?1),
		(SELECT replay FROM session WHERE uuid = ?1), '')`, p.Session)
	if err != nil {
		return nil, err
	}
	if replay == "" {
		return nil, ErrNotFound
	}
	p.UUID = replay
	return p.putCaption.Apply(tx)
}

// dropCaption is the Raft command behind DropCaption.
type dropCaption struct {
	UUID     string `json:"uuid"`
	Language string `json:"language"`
}

func (dropCaption) Kind() string { return "catalog.caption.drop/1" }

// DropCaption deletes a video's captions in a language. It returns ErrNotFound if there are none,
// and ErrRemote for a remote video.
func (c *Catalog) DropCaption(ctx context.Context, uuid, language string) error {
	language, err := c.storedCaptionLanguage(ctx, uuid, language)
	if err != nil {
		return err
	}
	_, err = c.proposer.Propose(ctx, dropCaption{uuid, language})
	return err
}

func (cmd dropCaption) Apply(tx *state.Tx) (any, error) {
	if err := requireStep(tx, uploadStep); err != nil {
		return nil, err
	}
	v, err := localVideo(tx, cmd.UUID)
	if err != nil {
		return nil, err
	}
	deletedRows, err := tx.Exec(`DELETE FROM caption WHERE video_id = ? AND language = ?`, v.ID, cmd.Language)
	return nil, refuseIf(deletedRows == 0, ErrNotFound, err)
}

// Captions lists a video's captions, ordered by language.
func (c *Catalog) Captions(ctx context.Context, uuid string) ([]Caption, error) {
	return state.Get(ctx, state.TableReader(c.reader, "caption"), func(q state.Querier) ([]Caption, error) {
		return list(ctx, q, "captions", func(s scanner) (caption Caption, err error) {
			var updated int64
			err = s.Scan(&caption.Language, &updated)
			caption.Updated = state.Time(updated)
			return caption, err
		}, `SELECT p.language, p.updated FROM caption p JOIN video v ON v.id = p.video_id WHERE v.uuid = ? ORDER BY p.language`, uuid)
	})
}

// Caption returns the body that PutCaption stored, or ErrNotFound.
func (c *Catalog) Caption(ctx context.Context, uuid, language string) ([]byte, error) {
	return state.Find(ctx, state.TableReader(c.reader, "caption"), ErrNotFound, func(q state.Querier) ([]byte, error) {
		return queryOne(ctx, q, "captions", state.ScanColumn[[]byte],
			`SELECT p.body FROM caption p JOIN video v ON v.id = p.video_id WHERE v.uuid = ? AND p.language = ?`, uuid, language)
	})
}

// CaptionToReplace returns the body that PutCaption would replace, or nil.
func (c *Catalog) CaptionToReplace(ctx context.Context, uuid, language string) ([]byte, error) {
	language, err := c.storedCaptionLanguage(ctx, uuid, language)
	if err != nil {
		return nil, err
	}
	body, err := c.Caption(ctx, uuid, language)
	return body, IgnoreNotFound(err)
}
