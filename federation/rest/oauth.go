package rest

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base32"
	"errors"
	"net/http"
	"strings"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
)

func (a *API) oauthOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "getOAuthClient",
			Method:  "GET",
			Path:    "/oauth-clients/local",
			Summary: "Get the OAuth client credentials needed to log in.",
			Cache:   "no-store",
		}, a.getOAuthClient),
		handle(api.Operation{
			ID:       "createToken",
			Method:   "POST",
			Path:     "/users/token",
			SkipAuth: true,
			Summary:  "Log in or refresh an access token.",
		}, a.postToken),
		handle(api.Operation{
			ID:      "revokeToken",
			Method:  "POST",
			Path:    "/users/revoke-token",
			Access:  api.User,
			Summary: "Log out.",
		}, a.postRevoke),
	}
}

// OAuthClient returns the instance's client credentials, and creates them on first use. As in
// PeerTube, all client applications share the same credentials, which are public.
func OAuthClient(ctx context.Context, cat *catalog.Catalog) (s shape.OAuthClient, err error) {
	if s.ClientID, err = cat.Secret(ctx, "oauth.id", randomCredential); err != nil {
		return s, err
	}
	s.ClientSecret, err = cat.Secret(ctx, "oauth.secret", randomCredential)
	return s, err
}

// randomCredential returns 32 random letters and digits, the format of PeerTube's client
// credentials.
func randomCredential() string {
	var b [20]byte
	rand.Read(b[:]) // never fails
	return strings.ToLower(base32.StdEncoding.EncodeToString(b[:]))
}

func (a *API) getOAuthClient(c *call, _ *None, _ *None) (shape.OAuthClient, error) {
	return OAuthClient(c.Context(), a.catalog)
}

// postToken issues tokens like PeerTube's server/core/lib/auth/oauth.ts (RFC 6749, sections 4.3, 5
// and 6).
func (a *API) postToken(c *call, _ *None, b *shape.TokenGrant) (shape.OAuthToken, error) {
	if b.ClientID == "" || b.ClientSecret == "" {
		return shape.OAuthToken{}, api.CodeErrorf(http.StatusBadRequest, codeInvalidClient,
			"Invalid client: cannot retrieve client credentials")
	}
	client, err := OAuthClient(c.Context(), a.catalog)
	if err != nil {
		return shape.OAuthToken{}, err
	}
	if subtle.ConstantTimeCompare([]byte(b.ClientID+" "+b.ClientSecret), []byte(client.ClientID+" "+client.ClientSecret)) != 1 {
		return shape.OAuthToken{}, api.CodeErrorf(http.StatusBadRequest, codeInvalidClient, "Invalid client: client is invalid")
	}
	tokens, err := a.grant(c, b)
	if err != nil {
		return shape.OAuthToken{}, err
	}
	return shape.OAuthToken{
		TokenType: "Bearer", AccessToken: tokens.Access, RefreshToken: tokens.Refresh,
		ExpiresIn: int64(tokens.AccessTTL / time.Second), RefreshTokenExpiresIn: int64(tokens.RefreshTTL / time.Second),
	}, nil
}

// grant verifies the password or refresh token of a request, and returns new access and refresh
// tokens.
func (a *API) grant(c *call, b *shape.TokenGrant) (auth.TokenPair, error) {
	switch b.GrantType {
	case "":
		return auth.TokenPair{}, missingGrantParameter("grant_type")
	case "password":
		return a.grantByPassword(c, b)
	case "refresh_token":
		return a.grantByRefreshToken(c, b)
	}
	return auth.TokenPair{}, api.CodeErrorf(http.StatusBadRequest, codeUnsupportedGrant, "Unsupported grant type: `grant_type` is invalid")
}

func (a *API) grantByPassword(c *call, b *shape.TokenGrant) (auth.TokenPair, error) {
	switch {
	case b.Username == "":
		return auth.TokenPair{}, missingGrantParameter("username")
	case b.Password == "":
		return auth.TokenPair{}, missingGrantParameter("password")
	}
	tokens, err := a.auth.LogIn(c.Context(), b.Username, b.Password, api.RemoteAddr(c.Request))
	switch {
	case errors.Is(err, auth.ErrInvalidCredentials):
		err = api.CodeErrorf(http.StatusBadRequest, codeInvalidGrant, "Invalid grant: user credentials are invalid")
	case errors.Is(err, auth.ErrBlocked):
		err = api.CodeErrorf(http.StatusBadRequest, codeAccessDenied, "User is blocked.")
	}
	return tokens, err
}

func (a *API) grantByRefreshToken(c *call, b *shape.TokenGrant) (auth.TokenPair, error) {
	if b.RefreshToken == "" {
		return auth.TokenPair{}, missingGrantParameter("refresh_token")
	}
	tokens, err := a.auth.Refresh(c.Context(), b.RefreshToken)
	if errors.Is(err, auth.ErrInvalidToken) || errors.Is(err, auth.ErrBlocked) {
		err = api.CodeErrorf(http.StatusBadRequest, codeInvalidGrant, "Invalid grant: refresh token is invalid")
	}
	return tokens, err
}

func missingGrantParameter(name string) error {
	return api.CodeErrorf(http.StatusBadRequest, codeInvalidRequest, "Missing parameter: `"+name+"`")
}

func (a *API) postRevoke(c *call, _ *None, _ *None) (shape.Revoked, error) {
	err := a.auth.LogOut(c.Context(), auth.AccessTokenFromRequest(c.Request))
	return shape.Revoked{Success: err == nil}, err
}
