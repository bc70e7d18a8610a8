package rest

import (
	"context"
	"errors"
	"net/http"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog/auth"
)

const codeLocalNetworkOnly = "local_network_only"

// ErrClaimed is returned by FirstAdmin once the administrator has a password.
var ErrClaimed = auth.ErrClaimed

// FirstAdmin lets the first local visitor of a new appliance choose the administrator's password.
type FirstAdmin interface {
	// IsLocal reports whether a request came directly from the local network.
	IsLocal(*http.Request) bool
	// Unclaimed returns nil if Claim would be accepted.
	Unclaimed(context.Context) error
	Claim(ctx context.Context, password string) error
}

func (a *API) claimCalls() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID: "checkClaim", Method: "GET", Path: "/appliance/claim", SkipAuth: true, Cache: "no-store",
			Summary: "Check whether this client may choose the first password of a new appliance.",
		}, a.getClaim),
		handle(api.Operation{
			ID: "claimAppliance", Method: "POST", Path: "/appliance/claim", SkipAuth: true,
			Summary: "Choose the password of root on a new appliance. Works once, and only from the local network.",
		}, a.postClaim),
	}
}

func (a *API) getClaim(c *call, _ *None, _ *None) (None, error) {
	if a.FirstAdmin == nil {
		return None{}, claimFault(ErrClaimed)
	}
	if err := a.FirstAdmin.Unclaimed(c.Context()); err != nil {
		return None{}, claimFault(err)
	}
	if !a.FirstAdmin.IsLocal(c.Request) {
		return None{}, api.CodeErrorf(http.StatusForbidden, codeLocalNetworkOnly,
			"This board can only be set up from its own network, without a proxy. Open its .local name or its IP address.")
	}
	return None{}, nil
}

func (a *API) postClaim(c *call, _ *None, b *shape.Claim) (None, error) {
	if _, err := a.getClaim(c, nil, nil); err != nil {
		return None{}, err
	}
	return None{}, claimFault(a.FirstAdmin.Claim(c.Context(), b.Password))
}

func claimFault(err error) error {
	if errors.Is(err, ErrClaimed) {
		return api.CodeErrorf(http.StatusConflict, codeAlreadySetUp, "The administrator already has a password. Log in instead.")
	}
	return err
}
