package auth

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"shoal/internal/catalog"
)

const (
	// A token's expiry is rounded up to a multiple of mediaExpiryStep, so that a page that polls
	// gets the same media URLs each time.
	mediaExpiryStep = 5 * time.Minute
	maxMediaTTL     = 7 * 24 * time.Hour
	// A token consists of its expiry in Unix seconds, an optional user ID, and the first half of an
	// HMAC-SHA256 (RFC 2104, section 5). These are their sizes in bytes. With or without the user
	// ID, the total is a multiple of 3, so the Base64 encoding has no spare bits.
	expirySize, userSize, macSize = 5, 6, 16
)

// ErrMediaTokenExpired means that a token has expired but is otherwise valid. It wraps
// ErrInvalidMediaToken.
var ErrMediaTokenExpired = fmt.Errorf("%w", ErrInvalidMediaToken)

// mediaToken is a decoded token.
type mediaToken struct {
	expires int64 // Unix seconds
	userID  int64 // 0 if the token does not depend on an account
	mac     [macSize]byte
}

// MediaToken returns a token that grants access to a video's media, for a viewer who entered the
// video's password. The token is valid until the returned expiry time, or until the video's privacy
// or passwords change. A ttl of 0 selects the configured lifetime.
func (a *Auth) MediaToken(ctx context.Context, v *catalog.Video, ttl time.Duration) (token string, expires time.Time, err error) {
	if ttl <= 0 {
		ttl = a.cfg.MediaTTL
	}
	return a.issueMediaToken(ctx, v, 0, ttl)
}

// UserMediaToken is like MediaToken for a viewer who has access through an account. The token is
// valid only while that user may watch the video.
func (a *Auth) UserMediaToken(ctx context.Context, u catalog.User, v *catalog.Video) (token string, expires time.Time, err error) {
	// Nodes of an older release reject a token with a user ID, so leave it out during an upgrade.
	if a.mayBindMediaTokens != nil && !a.mayBindMediaTokens() {
		u = Anonymous
	}
	return a.issueMediaToken(ctx, v, u.ID, a.cfg.MediaTTL)
}

func (a *Auth) issueMediaToken(ctx context.Context, v *catalog.Video, userID int64, ttl time.Duration) (string, time.Time, error) {
	secret, err := a.mediaSecret(ctx)
	if err != nil {
		return "", time.Time{}, err
	}
	step := int64(mediaExpiryStep / time.Second)
	exactExpiry := a.now().Add(min(ttl, maxMediaTTL)).Unix()
	roundedUp := (exactExpiry + step - 1) / step * step
	t := mediaToken{expires: roundedUp, userID: userID}
	copy(t.mac[:], t.sign(secret, v))
	return t.encode(), time.Unix(t.expires, 0).UTC(), nil
}

// CheckMediaToken returns nil if a token grants access to a video's media, ErrInvalidMediaToken if
// it does not (wrapped in ErrMediaTokenExpired if it has expired), or an error from the catalog.
// Its lookups are cached until the replicated state changes.
func (a *Auth) CheckMediaToken(ctx context.Context, v *catalog.Video, token string) error {
	t, ok := parseMediaToken(token)
	if !ok {
		return ErrInvalidMediaToken
	}
	secret, err := a.mediaSecret(ctx)
	if err != nil {
		return err
	}
	if !hmac.Equal(t.mac[:], t.sign(secret, v)) {
		return ErrInvalidMediaToken
	}
	if t.userID != 0 {
		switch u, err := a.cat.User(ctx, t.userID); {
		case errors.Is(err, catalog.ErrNotFound):
			return ErrInvalidMediaToken // the user has been deleted
		case err != nil:
			return fmt.Errorf("look up user of media token: %w", err)
		case u.Blocked, CanWatch(u, v) != Open:
			return ErrInvalidMediaToken
		}
	}
	// A token that was issued while the clock was far ahead must become invalid once the clock is
	// corrected. The margin allows for nodes whose clocks differ.
	if now := a.now(); t.expires <= now.Unix() || t.expires > now.Add(2*maxMediaTTL).Unix() {
		return ErrMediaTokenExpired
	}
	return nil
}

// MediaTokenExpiry returns the expiry that a token claims, and false if it is malformed.
func MediaTokenExpiry(token string) (time.Time, bool) {
	t, ok := parseMediaToken(token)
	if !ok {
		return time.Time{}, false
	}
	return time.Unix(t.expires, 0).UTC(), true
}

// encode returns the token in Base64. Only the low bytes of the expiry and the user ID are included.
func (t *mediaToken) encode() string {
	b := binary.BigEndian.AppendUint64(nil, uint64(t.expires))[8-expirySize:]
	if t.userID != 0 {
		b = append(b, binary.BigEndian.AppendUint64(nil, uint64(t.userID))[8-userSize:]...)
	}
	return base64.RawURLEncoding.EncodeToString(append(b, t.mac[:]...))
}

// parseMediaToken decodes a token without verifying it. It accepts only the exact encoding that
// encode produces.
func parseMediaToken(token string) (t mediaToken, ok bool) {
	var b [expirySize + userSize + macSize]byte
	size := base64.RawURLEncoding.DecodedLen(len(token))
	// Accept only whole groups of four Base64 characters, and only the two sizes of a token: with
	// and without a user ID.
	hasUserID, lacksUserID := size == len(b), size == len(b)-userSize
	if len(token)%4 != 0 || !hasUserID && !lacksUserID {
		return t, false
	}
	// The decoder skips line breaks. Checking the decoded length rejects a token that contains any.
	n, err := base64.RawURLEncoding.Decode(b[:], []byte(token))
	if err != nil {
		return t, false
	}
	if n != size {
		return t, false
	}
	t.expires, t.userID = bigEndian(b[:expirySize]), bigEndian(b[expirySize:size-macSize])
	copy(t.mac[:], b[size-macSize:])
	// Reject an explicit user ID of 0, which encode would have omitted.
	return t, t.userID != 0 || lacksUserID
}

func bigEndian(b []byte) (n int64) {
	for _, c := range b {
		n = n<<8 | int64(c)
	}
	return n
}

// sign returns the token's MAC for a video with its current privacy and passwords.
func (t *mediaToken) sign(secret []byte, v *catalog.Video) []byte {
	h := hmac.New(sha256.New, secret)
	b := make([]byte, 0, 80)
	b = append(b, v.UUID...) // always 36 bytes
	b = binary.BigEndian.AppendUint64(b, uint64(v.Access))
	b = binary.BigEndian.AppendUint64(b, uint64(t.expires))
	if v.Privacy == catalog.RemotePublic {
		// The remote instance chose the UUID, so it could equal the ID of a local rehearsal. This
		// suffix keeps a token for the remote video from opening that rehearsal.
		b = append(b, "remote"...)
	}
	if t.userID != 0 {
		b = binary.BigEndian.AppendUint64(append(b, "user"...), uint64(t.userID))
	}
	h.Write(b)
	return h.Sum(nil)[:macSize]
}

// cachedSecret is a secret as of an index of the replicated state.
type cachedSecret struct {
	index uint64
	value []byte
}

// mediaSecret returns the signing key, which all nodes share. An administrator can replace it.
func (a *Auth) mediaSecret(ctx context.Context) ([]byte, error) {
	index := a.cat.Index() // get the index first, so the query sees at least this state
	if s := a.mediaKey.Load(); s != nil && s.index == index {
		return s.value, nil
	}
	text, err := a.cat.Secret(ctx, "media.token", newToken)
	if err != nil {
		return nil, fmt.Errorf("load media token secret: %w", err)
	}
	secret := []byte(text)
	a.mediaKey.Store(&cachedSecret{index, secret})
	return secret, nil
}
