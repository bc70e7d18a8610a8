package auth

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/netip"
	"strings"

	"shoal/internal/catalog"
)

// accessKeyLength is the length of macSize bytes in base64.
const accessKeyLength = 22

// Unlock checks a video's password or access key (see AccessKey). It returns nil, ErrVideoPassword
// or *ThrottledError.
func (a *Auth) Unlock(ctx context.Context, v *catalog.Video, password string, clientAddr netip.Addr) error {
	hashes, err := a.cat.PasswordHashes(ctx, v.UUID)
	if err != nil {
		return a.recordResult("video", fmt.Errorf("load video passwords: %w", err))
	}
	// A key cannot be guessed, so it also works from an address that is throttled.
	if len(password) == accessKeyLength {
		if key, err := a.accessKey(ctx, hashes); err == nil && hmac.Equal([]byte(key), []byte(password)) {
			return a.recordResult("video", nil)
		}
	}
	// Attempts wait for their turn in verifier.check, where a password that is known to be right
	// waits less. Reject a throttled client before that, or the wait would reveal whether its guess
	// was right.
	if wait := a.unlocks.delay(v.UUID, clientAddr, a.now()); wait > 0 {
		return a.recordResult("video", &ThrottledError{wait})
	}
	// The verifier calls throttledAttempt when it is this attempt's turn. The verify function that it
	// passes answers from a cache if possible, and otherwise calls verifySlowly.
	throttledAttempt := func(verify func() (bool, error)) error {
		attempt, wait := a.unlocks.begin(v.UUID, clientAddr, a.now())
		if wait > 0 {
			return &ThrottledError{wait}
		}
		correct, err := verify()
		switch {
		case err != nil:
			attempt.cancel()
		case correct:
			attempt.forgiveOne()
		default:
			err = ErrVideoPassword
		}
		return err
	}
	verifySlowly := func() (bool, error) { return a.Verify(ctx, password, hashes...) }
	err = a.verifiers.get(hashes).check(ctx, password, throttledAttempt, verifySlowly)
	return a.recordResult("video", err)
}

// AccessKey returns a key that Unlock accepts in place of v's passwords until they are changed. The
// key also works for replays that inherit those passwords. AccessKey returns "" if v has no
// password.
func (a *Auth) AccessKey(ctx context.Context, v *catalog.Video) (string, error) {
	hashes, err := a.cat.PasswordHashes(ctx, v.UUID)
	if err != nil {
		return "", fmt.Errorf("load video passwords: %w", err)
	}
	return a.accessKey(ctx, hashes)
}

// accessKey derives the key from a video's password hashes. The hashes get a new salt whenever a
// password is set, so the key changes too.
func (a *Auth) accessKey(ctx context.Context, hashes []string) (string, error) {
	if len(hashes) == 0 {
		return "", nil
	}
	secret, err := a.mediaSecret(ctx)
	if err != nil {
		return "", err
	}
	h := hmac.New(sha256.New, secret)
	h.Write([]byte("access key\n" + strings.Join(hashes, "\n")))
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:macSize]), nil
}
