package auth

import (
	"context"
	"encoding/base32"
	"errors"
	"fmt"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// rootName is the name of the first user, as on PeerTube.
const rootName = "root"

// EnsureRoot creates the administrator root if there are no users. It uses the given password
// (SHOAL_ROOT_PASSWORD). If that is empty, it generates a random password that must be changed at
// the first login.
//
// EnsureRoot returns the password if it generated one. The caller must print that password, because
// it cannot be recovered. The caller must also print it if the error is state.ErrUnknownOutcome,
// because the user may have been created.
func (a *Auth) EnsureRoot(ctx context.Context, password string) (generated string, err error) {
	_, total, err := a.cat.Users(ctx, catalog.UserFilter{Count: 1})
	if err != nil {
		return "", fmt.Errorf("count users: %w", err)
	}
	if total > 0 {
		if password != "" {
			a.log.Warn(`root_password ignored because users already exist; run "shoal password root" to reset the password`)
		}
		return "", nil
	}
	if password == "" {
		generated = NewPassword()
		password = generated
	} else if err := CheckPassword(password); err != nil {
		return "", fmt.Errorf("SHOAL_ROOT_PASSWORD: %w", err)
	}
	hash, err := a.Hash(ctx, password)
	if err != nil {
		return "", err
	}
	switch err := createRoot(ctx, a.cat, hash, generated != ""); {
	case errors.Is(err, catalog.ErrNameTaken):
		return "", nil // another node created it first
	case errors.Is(err, state.ErrUnknownOutcome):
		return generated, fmt.Errorf("create root user: %w", err)
	case err != nil:
		return "", fmt.Errorf("create root user: %w", err)
	}
	a.log.Info("root user created", "password_printed", generated != "")
	return generated, nil
}

func createRoot(ctx context.Context, c Catalog, hash string, mustChange bool) error {
	_, err := c.CreateUser(ctx, catalog.NewUser{
		Name: rootName, PasswordHash: hash, Role: catalog.Admin,
		Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited, MustChange: mustChange,
	})
	return err
}

// ResetPassword sets a user's password on behalf of the machine's operator, and ends all of the
// user's logins. If password is empty, ResetPassword generates and returns one, which must be
// changed at the next login. It can return catalog.ErrNotFound or ErrPasswordLength.
//
// The operator regains control through root, so a root user that was deleted, blocked or demoted
// becomes an administrator again. The error is catalog.ErrNameTaken if a channel has its name.
func (a *Auth) ResetPassword(ctx context.Context, name, password string) (generated string, err error) {
	u, _, err := a.cat.UserByName(ctx, name)
	missing := errors.Is(err, catalog.ErrNotFound)
	if missing && name != rootName {
		return "", &state.Refusal{Code: catalog.ErrNotFound.Code, Text: fmt.Sprintf("user %q not found", name)}
	}
	if err != nil && !missing {
		return "", fmt.Errorf("look up user: %w", err)
	}
	if password == "" {
		generated = NewPassword()
		password = generated
	} else if err := CheckPassword(password); err != nil {
		return "", err
	}
	hash, err := a.Hash(ctx, password)
	if err != nil {
		return "", err
	}
	mustChange := generated != ""
	if name == rootName {
		err = ResetRoot(ctx, a.cat, hash, mustChange)
	} else {
		_, err = a.cat.UpdateUser(ctx, u.ID, catalog.UserChange{PasswordHash: &hash, MustChange: &mustChange})
	}
	if err != nil {
		return "", fmt.Errorf("set password: %w", err)
	}
	return generated, nil
}

// ResetRoot is like Auth.ResetPassword for root, with a password that is already hashed.
func ResetRoot(ctx context.Context, c Catalog, hash string, mustChange bool) error {
	u, _, err := c.UserByName(ctx, rootName)
	if errors.Is(err, catalog.ErrNotFound) {
		return createRoot(ctx, c, hash, mustChange)
	} else if err != nil {
		return err
	}
	_, err = c.UpdateUser(ctx, u.ID, catalog.UserChange{
		PasswordHash: &hash,
		MustChange:   &mustChange,
		Role:         new(catalog.Admin),
		Blocked:      new(false),
	})
	return err
}

// NewPassword returns a password that is easy to type: 20 letters and digits in four groups. It
// contains 100 random bits.
func NewPassword() string {
	s := strings.ToLower(base32.StdEncoding.EncodeToString(randomBytes(15)))[:20]
	return s[:5] + "-" + s[5:10] + "-" + s[10:15] + "-" + s[15:]
}
