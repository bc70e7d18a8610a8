// Package crew invites people to a channel's crew by link. A link works once, and can create the
// account if the channel's owner may create accounts.
package crew

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/siteconfig"
)

const (
	linkLifetime = 7 * 24 * time.Hour
	maxLinks     = 20 // unused ones, per channel

	settingPrefix = "crew-links/"
	settingFormat = settingPrefix + "%d/%d/%s" // the account's ID, and the channel's ID and name
)

var (
	errInvalidLink = api.Errorf(http.StatusGone, "This invitation has been used, was withdrawn or has expired. Ask for a new link.")
	errTooMany     = api.Errorf(http.StatusUnprocessableEntity, "A channel can have %d unused invitations. Withdraw one first.", maxLinks)
)

// link is a stored invitation.
type link struct {
	ID      string    `json:"id" narrow:"grant,remove"` // the token's checksum; the token itself is not stored
	Expires time.Time `json:"expiresAt" narrow:"none"`
}

// Declaration declares the settings that hold the invitations. Each is a list of links.
var Declaration = siteconfig.Declare[link](settingPrefix)

// links holds one channel's unused invitations.
type links struct {
	store   *siteconfig.Store
	setting string
	now     time.Time
}

// linksOf returns the links of the request's channel. The setting's name includes the account's ID
// and the channel's name, so that a new channel that reuses the ID of a deleted one does not inherit
// its links.
func linksOf(store *siteconfig.Store, c *api.Call) links {
	setting := fmt.Sprintf(settingFormat, c.Channel.Account.ID, c.Channel.ID, c.Channel.Name)
	return links{store: store, setting: setting, now: c.Now}
}

func idOf(token string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(token))) }

func indexOf(all []link, id string) int {
	return slices.IndexFunc(all, func(l link) bool { return l.ID == id })
}

func (ls links) unexpired(stored *[]link) []link {
	if stored == nil {
		return nil
	}
	return slices.DeleteFunc(*stored, func(l link) bool { return !ls.now.Before(l.Expires) })
}

func (ls links) list(ctx context.Context) ([]link, error) {
	stored, err := siteconfig.Get[[]link](ctx, ls.store, ls.setting)
	return ls.unexpired(stored), err
}

// find returns the link that has a token, or errInvalidLink.
func (ls links) find(ctx context.Context, token string) (link, error) {
	all, err := ls.list(ctx)
	if err != nil {
		return link{}, err
	}
	i := indexOf(all, idOf(token))
	if i < 0 {
		return link{}, errInvalidLink
	}
	return all[i], nil
}

func (ls links) create(ctx context.Context) (token string, err error) {
	token = rand.Text()
	return token, ls.add(ctx, link{ID: idOf(token), Expires: ls.now.Add(linkLifetime)})
}

func (ls links) add(ctx context.Context, l link) error {
	_, err := siteconfig.Update(ctx, ls.store, ls.setting, func(stored *[]link) ([]link, error) {
		all := ls.unexpired(stored)
		if len(all) >= maxLinks {
			return nil, errTooMany
		}
		return append(all, l), nil
	})
	return err
}

// remove deletes a link. Of several concurrent calls, all but one return errInvalidLink.
func (ls links) remove(ctx context.Context, id string) error {
	_, err := siteconfig.Update(ctx, ls.store, ls.setting, func(stored *[]link) ([]link, error) {
		all := ls.unexpired(stored)
		i := indexOf(all, id)
		if i < 0 {
			return nil, errInvalidLink
		}
		return slices.Delete(all, i, i+1), nil
	})
	return err
}
