package crew

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/displayname"
)

const joinTimeout = 30 * time.Second

type crewInvitation struct {
	Channel     string `json:"channel" doc:"The channel's display name."`
	CanRegister bool   `json:"canRegister" doc:"Whether the link can create an account."`
}

type crewRegistration struct {
	Token    string `json:"token" rule:"required,max=64"`
	Username string `json:"username" rule:"required,line,min=1,max=50"`
	Password string `json:"password" rule:"required,min=6,max=255"`
}

// find returns a token's link, and whether the channel's owner may create accounts now. The links of
// a blocked owner are invalid.
func (r Routes) find(c *api.Call, token string) (l link, canRegister bool, err error) {
	l, err = linksOf(r.Store, c).find(c.Context(), token)
	if err != nil {
		return l, false, err
	}
	owner, err := r.Catalog.User(c.Context(), c.Channel.Account.UserID)
	if owner.Blocked {
		return l, false, errInvalidLink
	}
	return l, auth.CanGrant(owner, catalog.RegularUser), err
}

// check describes an invitation without using it up.
func (r Routes) check(c *api.Call, _ *api.None, b *crewToken) (crewInvitation, error) {
	_, canRegister, err := r.find(c, b.Token)
	if err != nil {
		return crewInvitation{}, err
	}
	settings, err := r.Catalog.Settings(c.Context())
	return crewInvitation{Channel: displayname.Channel(c.Channel, settings.Name), CanRegister: canRegister}, err
}

// accept adds the logged-in user to the crew.
func (r Routes) accept(c *api.Call, _ *api.None, b *crewToken) (api.None, error) {
	l, _, err := r.find(c, b.Token)
	if err != nil {
		return api.None{}, err
	}
	if auth.CanStream(c.Caller(), &c.Channel) { // an owner who tries the link does not use it up
		return api.None{}, nil
	}
	return api.None{}, r.join(c, l, func(context.Context) (catalog.User, error) { return c.Caller(), nil })
}

// register creates an account and adds it to the crew.
func (r Routes) register(c *api.Call, _ *api.None, b *crewRegistration) (none api.None, err error) {
	l, canRegister, err := r.find(c, b.Token)
	if err != nil {
		return none, err
	}
	if !canRegister {
		return none, api.Errorf(http.StatusForbidden, "This invitation needs an existing account. Log in first.")
	}
	settings, err := r.Catalog.Settings(c.Context())
	if err != nil {
		return none, err
	}
	hash, err := r.Auth.Hash(c.Context(), b.Password)
	if err != nil {
		return none, err
	}
	return none, r.join(c, l, func(ctx context.Context) (catalog.User, error) {
		return r.Catalog.CreateCrewAccount(ctx, b.Username, hash, settings.Users.DailyQuota)
	})
}

// join uses up a link and adds a user to the crew. The link is removed first, so that it cannot create
// two accounts. It is restored if the account is refused, for example because its name is taken.
func (r Routes) join(c *api.Call, l link, getUser func(context.Context) (catalog.User, error)) error {
	// The steps continue if the client disconnects, so that the link is not used up for nothing.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Context()), joinTimeout)
	defer cancel()
	all := linksOf(r.Store, c)
	err := all.remove(ctx, l.ID)
	if err != nil {
		return err
	}
	user, err := getUser(ctx)
	if _, refused := errors.AsType[*state.Refusal](err); refused {
		return errors.Join(err, all.add(ctx, l))
	}
	if err != nil {
		return err
	}
	return r.addMember(ctx, c.Channel.ID, user.ID)
}

// addMember makes a user a member of a channel's crew. It accepts the user's invitation by name if
// there is one, and otherwise creates one first.
func (r Routes) addMember(ctx context.Context, channel, user int64) error {
	members, err := r.Catalog.Crew(ctx, channel)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(members, func(m catalog.CrewMember) bool { return m.Account.UserID == user })
	if i >= 0 {
		return r.Catalog.AcceptCrew(ctx, members[i].ID)
	}
	member, err := r.Catalog.InviteCrew(ctx, channel, user)
	if err != nil {
		return err
	}
	return r.Catalog.AcceptCrew(ctx, member.ID)
}
