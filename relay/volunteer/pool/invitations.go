package pool

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/siteconfig"
	"shoal/relay/volunteer/link"
)

const (
	settingName = "relays"
	// maxRelays stays below the transport's limit on connections from non-members.
	maxRelays = 256
)

var (
	errStandalone = api.CodeErrorf(http.StatusConflict, "relays_unavailable",
		"Relays connect to the cluster port, which is off. Set cluster.listen and restart the server.")
	errTooMany  = api.CodeErrorf(http.StatusConflict, "relays_full", "An instance can have %d relays. Revoke one first.", maxRelays)
	errNotFound = api.Errorf(http.StatusNotFound, "Relay not found.")
)

// setting is the replicated list of relays. It holds the relays' IDs but not their secrets.
type setting struct {
	Secret link.Secret    `json:"secret" narrow:"none"` // seed of the key that nodes show to relays
	Relays []invitedRelay `json:"relays" narrow:"grant,fewer"`
}

// Declaration declares which of two values of the setting grants less access: the one with fewer
// relays. The "narrow" struct tags express that rule; see package narrow.
var Declaration = siteconfig.Declare[setting](settingName)

type invitedRelay struct {
	ID      string    `json:"id" narrow:"id"`
	Name    string    `json:"name" narrow:"none"`
	Created time.Time `json:"created" narrow:"none"`
	AddedBy int64     `json:"addedBy,omitempty" narrow:"none"` // ID of the user who created the invitation
}

func (s *setting) has(id string) bool {
	return s != nil && slices.ContainsFunc(s.Relays, func(r invitedRelay) bool { return r.ID == id })
}

// HasRelays reports whether any relay has been invited and not revoked.
//
// Deprecated: Use [Grants].
func HasRelays(ctx context.Context, settings *siteconfig.Store) (bool, error) {
	s, err := siteconfig.Get[setting](ctx, settings, settingName)
	return s != nil && len(s.Relays) > 0, err
}

// Invite creates an invitation for a new relay. The name identifies the relay to administrators.
// The host is an additional host name that the relay can use to reach this node, and may be "".
func (p *Pool) Invite(ctx context.Context, name, host string, now time.Time) (link.Invitation, error) {
	if p.opts.Port == 0 {
		return link.Invitation{}, errStandalone
	}
	secret := link.NewSecret()
	stored, err := siteconfig.Update(ctx, p.opts.Settings, settingName, func(old *setting) (setting, error) {
		// The first invitation creates a new cluster key. An administrator can therefore replace a
		// compromised key by revoking every relay.
		if old == nil || len(old.Relays) == 0 {
			old = &setting{Secret: link.NewSecret()}
		}
		if len(old.Relays) >= maxRelays {
			return *old, errTooMany
		}
		old.Relays = append(old.Relays, invitedRelay{
			ID:      secret.ID(),
			Name:    name,
			Created: now.UTC().Truncate(time.Second),
			AddedBy: auth.UserOf(ctx),
		})
		return *old, nil
	})
	if err != nil {
		return link.Invitation{}, err
	}
	return link.Invitation{Secret: secret, Cluster: stored.Secret.ID(), Addresses: p.addresses(host)}, nil
}

// addresses returns the addresses for an invitation. Public addresses come first, because this node
// may be behind NAT.
func (p *Pool) addresses(host string) []string {
	var public, private []string
	for _, n := range p.opts.Nodes() {
		for _, a := range n.Addresses {
			h, _, _ := net.SplitHostPort(a)
			if ip := net.ParseIP(h); ip.IsPrivate() || ip.IsLoopback() {
				private = append(private, a)
			} else {
				public = append(public, a)
			}
		}
	}
	return link.Addresses(slices.Concat([]string{net.JoinHostPort(host, strconv.Itoa(p.opts.Port))}, public, private))
}

// Revoke withdraws an invitation. Each node disconnects the relay once it has applied the change.
func (p *Pool) Revoke(ctx context.Context, id string) error {
	return Revoke(ctx, p.opts.Settings, id)
}

// Revoke is like Pool.Revoke, and needs no running pool.
func Revoke(ctx context.Context, settings *siteconfig.Store, id string) error {
	_, err := siteconfig.Update(ctx, settings, settingName, func(old *setting) (setting, error) {
		if !old.has(id) {
			return setting{}, errNotFound
		}
		old.Relays = slices.DeleteFunc(old.Relays, func(r invitedRelay) bool { return r.ID == id })
		return *old, nil
	})
	return err
}

// RevokeAll withdraws every invitation, so that the next one replaces the cluster's key. Until then,
// nodes use the old key only to tell relays that they are revoked.
//
// Deprecated: Use [Grants].
func RevokeAll(ctx context.Context, settings *siteconfig.Store) error {
	s, err := siteconfig.Get[setting](ctx, settings, settingName)
	if err != nil {
		return err
	}
	if s == nil {
		return nil
	}
	return settings.Set(ctx, settingName, setting{Secret: s.Secret})
}
