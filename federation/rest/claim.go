package rest

import (
	"context"
	"errors"
	"net/http"

	"shoal/federation/rest/shape"
)

const codeLocalNetworkOnly = "local_network_only"

// ErrClaimed is returned by FirstAdmin once the administrator has a password.
var ErrClaimed = errors.New("the administrator already has a password")

// FirstAdmin lets the first local visitor of a new appliance choose the administrator's password.
type FirstAdmin interface {
	// IsLocal reports whether a request came directly from the local network.
	IsLocal(*http.Request) bool
	// Unclaimed returns nil if Claim would be accepted.
	Unclaimed(context.Context) error
	Claim(ctx context.Context, password string) error
}

func (a *API) claimCalls() []operation {
	return []operation{
		answered(operation{
			id: "checkClaim", method: "GET", path: "/appliance/claim", logsIn: true, cache: "no-store",
			summary: "Check whether this client may choose the first password of a new appliance.",
		}, a.getClaim),
		answered(operation{
			id: "claimAppliance", method: "POST", path: "/appliance/claim", logsIn: true,
			summary: "Choose the password of root on a new appliance. Works once, and only from the local network.",
		}, a.postClaim),
	}
}

func (a *API) getClaim(c *call, _ *none, _ *none) (none, error) {
	if a.FirstAdmin == nil {
		return none{}, claimFault(ErrClaimed)
	}
	if err := a.FirstAdmin.Unclaimed(c.ctx()); err != nil {
		return none{}, claimFault(err)
	}
	if !a.FirstAdmin.IsLocal(c.r) {
		return none{}, refuseAs(http.StatusForbidden, codeLocalNetworkOnly,
			"This board can only be set up from its own network, without a proxy. Open its .local name or its IP address.")
	}
	return none{}, nil
}

func (a *API) postClaim(c *call, _ *none, b *shape.Claim) (none, error) {
	if _, err := a.getClaim(c, nil, nil); err != nil {
		return none{}, err
	}
	return none{}, claimFault(a.FirstAdmin.Claim(c.ctx(), b.Password))
}

func claimFault(err error) error {
	if errors.Is(err, ErrClaimed) {
		return refuseAs(http.StatusConflict, codeAlreadySetUp, "The administrator already has a password. Log in instead.")
	}
	return err
}
