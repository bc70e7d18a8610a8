package rest

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"shoal/federation/moderation"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/network/listen"
)

func (a *API) registrationOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "register",
			Method:  "POST",
			Path:    "/users/register",
			Summary: "Register an account when registration is open.",
		}, a.postRegister),
		handle(api.Operation{
			ID:      "requestRegistration",
			Method:  "POST",
			Path:    "/users/registrations/request",
			Summary: "Request an account when registration requires approval.",
		}, a.postRequest),
		handle(api.Operation{
			ID:      "listRegistrations",
			Method:  "GET",
			Path:    "/users/registrations",
			Access:  api.Moderator,
			Summary: "List registration requests.",
		}, a.getRegistrations),
		handle(api.Operation{
			ID:      "acceptRegistration",
			Method:  "POST",
			Path:    "/users/registrations/{id}/accept",
			Subject: registrationSubject,
			Access:  api.Moderator,
			Summary: "Accept a registration request and create the account.",
		}, a.acceptRegistration),
		handle(api.Operation{
			ID:      "rejectRegistration",
			Method:  "POST",
			Path:    "/users/registrations/{id}/reject",
			Subject: registrationSubject,
			Access:  api.Moderator,
			Summary: "Reject a registration request.",
		}, a.rejectRegistration),
		handle(api.Operation{
			ID:      "deleteRegistration",
			Method:  "DELETE",
			Path:    "/users/registrations/{id}",
			Subject: registrationSubject,
			Access:  api.Moderator,
			Summary: "Delete a registration request.",
		}, a.deleteRegistration),
	}
}

// codeSignupClosed is PeerTube's error code for closed registration.
const codeSignupClosed = "signup_not_allowed"

// checkCanRegister returns an error unless the instance's registration mode is the one that the
// route needs (Open or Approval), and the instance has room for another user.
func (c *call) checkCanRegister(needed moderation.Registration) error {
	rules, err := c.api.Moderator.Moderation.Rules(c.Context())
	if err != nil {
		return err
	}
	atUserLimit, err := c.userLimitReached(&rules)
	switch {
	case err != nil:
		return err
	case rules.Registration == moderation.Closed || atUserLimit:
		return api.CodeErrorf(http.StatusForbidden, codeSignupClosed, "Registration is closed on this instance.")
	case rules.Registration != needed && needed == moderation.Open:
		return api.CodeErrorf(http.StatusForbidden, codeSignupClosed,
			"Registration requires approval. Submit a registration request instead.")
	case rules.Registration != needed:
		return api.CodeErrorf(http.StatusForbidden, codeSignupClosed, "Registration does not require approval. Register directly instead.")
	}
	return nil
}

// userLimitReached reports whether the user limit for registration has been reached.
func (c *call) userLimitReached(r *moderation.Rules) (bool, error) {
	stats, err := c.api.catalog.Stats(c.Context())
	return stats.Users >= r.MostUsers, err
}

// validateSignup validates a registration and hashes its password. Hashing is expensive, so
// registrations are rate-limited per IP address.
func (c *call) validateSignup(b *shape.Register) (user catalog.NewUser, err error) {
	if auth.CheckPassword(b.Password) != nil {
		return user, api.Invalid("password", "must have 6 to 255 characters")
	}
	settings, err := c.api.catalog.Settings(c.Context())
	if err != nil {
		return user, err
	}
	user = catalog.NewUser{
		Name:       b.Username,
		Email:      b.Email,
		Display:    b.DisplayName,
		Role:       catalog.RegularUser,
		Quota:      settings.Users.Quota,
		DailyQuota: settings.Users.DailyQuota,
	}
	if err := user.Check(); err != nil {
		return user, err
	}
	// A new user also gets a channel named USERNAME_channel.
	err = errors.Join(c.checkNameAvailable(user.Name), c.checkNameNotDeleted(user.Name), c.checkNameNotDeleted(user.Name+"_channel"))
	if err != nil {
		return user, err
	}
	if !c.api.signupLimiter.allow(api.RemoteAddr(c.Request), c.Now) {
		return user, &api.Error{
			Status:     http.StatusTooManyRequests,
			Code:       api.CodeTooManyRequests,
			RetryAfter: signupWindow,
			Detail:     "Too many registrations from this IP address. Try again in an hour.",
		}
	}
	user.PasswordHash, err = c.api.auth.Hash(c.Context(), b.Password)
	return user, err
}

// checkNameAvailable rejects a name that an account or channel already has.
func (c *call) checkNameAvailable(name string) error {
	_, err := c.api.catalog.Account(c.Context(), name)
	if errors.Is(err, catalog.ErrNotFound) {
		_, err = c.api.catalog.Channel(c.Context(), name)
	}
	if err == nil {
		return catalog.ErrNameTaken
	}
	return catalog.IgnoreNotFound(err)
}

// checkNameNotDeleted rejects the name of a deleted account or channel.
func (c *call) checkNameNotDeleted(name string) error {
	deleted, err := c.api.catalog.HasDeparted(c.Context(), name)
	if err == nil && deleted {
		err = catalog.ErrNameRetired
	}
	return err
}

func (a *API) postRegister(c *call, _ *None, b *shape.Register) (None, error) {
	if err := c.checkCanRegister(moderation.Open); err != nil {
		return None{}, err
	}
	n, err := c.validateSignup(b)
	if err == nil {
		_, err = a.catalog.CreateUser(c.Context(), n)
	}
	return None{}, err
}

func (a *API) postRequest(c *call, _ *None, b *shape.Register) (shape.Registration, error) {
	if err := c.checkCanRegister(moderation.Approval); err != nil {
		return shape.Registration{}, err
	}
	n, err := c.validateSignup(b)
	if err != nil {
		return shape.Registration{}, err
	}
	r, err := a.Moderator.Moderation.Request(c.Context(), moderation.Request{
		Name: n.Name, Display: n.Display, Email: n.Email, Password: n.PasswordHash, Text: b.RegistrationReason,
	})
	return registrationOf(&r), err
}

func registrationOf(r *moderation.Request) shape.Registration {
	return shape.Registration{
		ID: r.ID, State: shape.Named(shape.Moderated, int64(r.State)), RegistrationReason: r.Text, ModerationResponse: shape.Text(r.Answer),
		Username: r.Name, Email: r.Email, AccountDisplayName: r.Display, CreatedAt: r.Created, UpdatedAt: r.Updated,
	}
}

// registrationsQuery is PeerTube's query for listing registration requests.
type registrationsQuery struct {
	page
	Sort   string `json:"sort" rule:"line,max=40" doc:"Ignored. Results are always sorted newest first."`
	Search string `json:"search" rule:"line,max=255"`
	State  int64  `json:"state" rule:"min=0,max=3" default:"0" doc:"1 pending, 2 rejected, 3 accepted."`
}

func (a *API) getRegistrations(c *call, q *registrationsQuery, _ *None) (shape.Page[shape.Registration], error) {
	f := moderation.RequestFilter{State: moderation.State(q.State), Search: q.Search}
	f.Start, f.Count = q.bounds()
	all, total, err := a.Moderator.Moderation.Requests(c.Context(), f)
	return pageReply(&q.page, withTotal, total, all, registrationOf), err
}

func (a *API) acceptRegistration(c *call, _ *None, b *shape.Decision) (None, error) {
	request := &c.registration
	if request.State != moderation.Pending {
		return None{}, moderation.ErrNotFound
	}
	settings, err := a.catalog.Settings(c.Context())
	if err != nil {
		return None{}, err
	}
	ctx, cancel := c.detachedContext()
	defer cancel()
	if !a.isCreatedFrom(ctx, request) {
		if _, err := a.catalog.CreateUser(ctx, catalog.NewUser{
			Name: request.Name, Email: request.Email, Display: request.Display, PasswordHash: request.Password, Role: catalog.RegularUser,
			Quota: settings.Users.Quota, DailyQuota: settings.Users.DailyQuota,
		}); err != nil {
			return None{}, err
		}
	}
	_, err = a.Moderator.Moderation.Decide(ctx, request.ID, moderation.Accepted, b.ModerationResponse)
	return None{}, err
}

// isCreatedFrom reports whether an earlier attempt to accept the request created its user and then
// failed. Such a user has the request's salted password hash, and must not be created again.
func (a *API) isCreatedFrom(ctx context.Context, request *moderation.Request) bool {
	_, hash, err := a.catalog.UserByName(ctx, request.Name)
	if err != nil {
		return false // CreateUser refuses the name if the user exists
	}
	return hash == request.Password
}

func (a *API) rejectRegistration(c *call, _ *None, b *shape.Decision) (None, error) {
	_, err := a.Moderator.Moderation.Decide(c.Context(), c.registration.ID, moderation.Rejected, b.ModerationResponse)
	return None{}, err
}

func (a *API) deleteRegistration(c *call, _ *None, _ *None) (None, error) {
	return None{}, a.Moderator.Moderation.DropRequest(c.Context(), c.registration.ID)
}

const (
	// signupsPerAddress limits the registrations from one address per signupWindow. That allows for
	// a household, or a school class that registers in several groups.
	signupsPerAddress, signupWindow = 10, time.Hour
	// signupsPerSite is the limit for an IPv6 /48. One ISP customer may own a whole /48, and its
	// 65,536 networks could otherwise fill the addressLimiter's table.
	signupsPerSite = 30
	// maxSignupAddresses limits the number of tracked addresses.
	maxSignupAddresses = 4096
)

// addressLimiter is a fixed-window rate limiter for registrations, by address. The zero value is
// ready to use. It is safe for concurrent use.
type addressLimiter struct {
	mu     sync.Mutex
	since  time.Time
	counts map[netip.Prefix]int
}

// allow reports whether an address may register now, and if so counts the registration.
func (l *addressLimiter) allow(from netip.Addr, now time.Time) bool {
	// For IPv6, network is the sender's own network, and site is the /48 that contains it. For
	// IPv4, both are the address itself, which is then counted only once.
	network, site := listen.ClientPrefix(from, listen.MachineBits), listen.ClientPrefix(from, listen.SiteBits)
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.since) > signupWindow || l.counts == nil {
		l.since, l.counts = now, map[netip.Prefix]int{}
	}
	if l.counts[network] >= signupsPerAddress || l.counts[site] >= signupsPerSite || len(l.counts) >= maxSignupAddresses {
		return false
	}
	l.counts[network]++
	if site != network {
		l.counts[site]++
	}
	return true
}
