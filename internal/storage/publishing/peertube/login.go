package peertube

import (
	"context"
	"net/http"
	"net/url"

	"shoal/internal/storage/publishing/remote"
)

const maxTokenBytes, maxChannels = 2000, 100

// Tokens is a login. It has the account's full rights.
type Tokens struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

// Channel is one of the account's channels.
type Channel struct {
	ID          int64  `json:"id"`
	Name        string `json:"name"`
	DisplayName string `json:"displayName"`
}

// LogIn exchanges a password for tokens, which the client then uses. The code is the second factor,
// or "".
func (c *Client) LogIn(ctx context.Context, username, password, code string) (Tokens, error) {
	header := http.Header{}
	if code != "" {
		header.Set("X-Peertube-Otp", code)
	}
	c.secrets = []string{password}
	tokens, err := c.grant(ctx, header, url.Values{"grant_type": {"password"}, "username": {username}, "password": {password}})
	if remote.ReasonOf(err) == remote.LoginNeeded && c.offersSingleSignOn(ctx) {
		return Tokens{}, &remote.Error{Reason: remote.SingleSignOn}
	}
	return tokens, err
}

// offersSingleSignOn reports whether some accounts log in through another site. The server answers
// them as if their password were wrong.
func (c *Client) offersSingleSignOn(ctx context.Context) bool {
	var config struct {
		Plugin struct{ RegisteredExternalAuths []struct{} }
	}
	err := c.get(ctx, "config", &config)
	return err == nil && len(config.Plugin.RegisteredExternalAuths) > 0
}

// Refresh returns new tokens. The server revokes the old ones at once, even if its reply is lost.
func (c *Client) Refresh(ctx context.Context, old Tokens) (Tokens, error) {
	c.secrets = []string{old.Refresh}
	return c.grant(ctx, http.Header{}, url.Values{"grant_type": {"refresh_token"}, "refresh_token": {old.Refresh}})
}

func (c *Client) grant(ctx context.Context, header http.Header, form url.Values) (Tokens, error) {
	var client struct {
		ID     string `json:"client_id"`
		Secret string `json:"client_secret"`
	}
	// A 404 leaves the result empty, here and below. It is then reported as errUnexpected.
	if err := ignoreGone(c.get(ctx, "oauth-clients/local", &client)); err != nil {
		return Tokens{}, err
	}
	if client.ID == "" { // the password must not go to some other website
		return Tokens{}, errUnexpected
	}
	form.Set("client_id", client.ID)
	form.Set("client_secret", client.Secret)
	reply, err := c.do(ctx, "POST", "users/token", header, remote.Form(form))
	if err != nil {
		return Tokens{}, err
	}
	var tokens Tokens
	if err := ignoreGone(c.decode(reply, &tokens)); err != nil {
		return Tokens{}, err
	}
	if tokens.Access == "" || len(tokens.Access)+len(tokens.Refresh) > maxTokenBytes {
		return Tokens{}, errUnexpected
	}
	c.Token = tokens.Access
	return tokens, nil
}

// LogOut revokes the client's tokens.
func (c *Client) LogOut(ctx context.Context) error {
	return c.call(ctx, "POST", "users/revoke-token", remote.Body{}, nil)
}

// Account returns the account's username and its channels, of which there is at least one.
func (c *Client) Account(ctx context.Context) (username string, channels []Channel, err error) {
	var me struct {
		Username      string
		VideoChannels []Channel
	}
	if err := ignoreGone(c.get(ctx, "users/me", &me)); err != nil {
		return "", nil, err
	}
	if len(me.VideoChannels) == 0 {
		return "", nil, &remote.Error{Reason: remote.Refused, Detail: "The account has no channel."}
	}
	for _, ch := range me.VideoChannels[:min(len(me.VideoChannels), maxChannels)] {
		channels = append(channels, Channel{ID: ch.ID, Name: truncate(ch.Name, 120), DisplayName: truncate(ch.DisplayName, 120)})
	}
	return truncate(me.Username, 120), channels, nil
}
