package appliance

import (
	"context"
	"errors"
	"net/http"

	"shoal/internal/api"
	"shoal/internal/catalog/auth"
)

// Claim is the request that sets the first password of an appliance's administrator.
type Claim struct {
	Password string `json:"password" rule:"required,min=8,max=255"`
}

// FirstAdmin lets the first local visitor of a new appliance choose the administrator's password.
type FirstAdmin interface {
	// IsLocal reports whether a request came directly from the local network.
	IsLocal(*http.Request) bool
	// Unclaimed returns nil if Claim would be accepted, and auth.ErrClaimed once a password is set.
	Unclaimed(context.Context) error
	// Claim sets the administrator's first password.
	Claim(ctx context.Context, password string) error
}

// ClaimRoutes describes the routes that set the first password. FirstAdmin is nil unless the node
// is an appliance.
type ClaimRoutes struct{ FirstAdmin FirstAdmin }

// Operations implements api.Routes.
func (r ClaimRoutes) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "checkClaim", Method: "GET", Path: "/appliance/claim", SkipAuth: true, Cache: "no-store",
			Summary: "Check whether this client may choose the first password of a new appliance.",
		}, r.getClaim),
		api.Handle(api.Operation{
			ID: "claimAppliance", Method: "POST", Path: "/appliance/claim", SkipAuth: true,
			Summary: "Choose the password of root on a new appliance. Works once, and only from the local network.",
		}, r.postClaim),
	}
}

func (r ClaimRoutes) getClaim(c *api.Call, _ *api.None, _ *api.None) (api.None, error) {
	// A node that is not an appliance gets its password at the first start, so it counts as claimed.
	if r.FirstAdmin == nil {
		return api.None{}, claimError(auth.ErrClaimed)
	}
	if err := r.FirstAdmin.Unclaimed(c.Context()); err != nil {
		return api.None{}, claimError(err)
	}
	if !r.FirstAdmin.IsLocal(c.Request) {
		return api.None{}, api.CodeErrorf(http.StatusForbidden, "local_network_only",
			"This board can only be set up from its own network, without a proxy. Open its .local name or its IP address.")
	}
	return api.None{}, nil
}

func (r ClaimRoutes) postClaim(c *api.Call, _ *api.None, b *Claim) (api.None, error) {
	// Apply the same checks as GET: the board is unclaimed and the client is local.
	if _, err := r.getClaim(c, nil, nil); err != nil {
		return api.None{}, err
	}
	return api.None{}, claimError(r.FirstAdmin.Claim(c.Context(), b.Password))
}

// claimError converts auth.ErrClaimed to a 409 error, and returns other errors unchanged.
func claimError(err error) error {
	if errors.Is(err, auth.ErrClaimed) {
		return api.CodeErrorf(http.StatusConflict, api.CodeAlreadySetUp, "The administrator already has a password. Log in instead.")
	}
	return err
}
