package apitokens

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/auth"
)

var tokenSubject = &api.Subject{Description: "API token ID."}

// Operations implements api.Routes.
func (s *Store) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "listAPITokens", Method: "GET", Path: "/api-tokens", Access: api.User,
			Summary: "List your API tokens, newest first.",
		}, s.serveList),
		api.Handle(api.Operation{
			ID: "createAPIToken", Method: "POST", Path: "/api-tokens", Access: api.User,
			Summary: "Create a bearer token that lasts until it is revoked. An API token cannot create another.",
		}, s.serveCreate),
		api.Handle(api.Operation{
			ID: "revokeAPIToken", Method: "DELETE", Path: "/api-tokens/{id}", Subject: tokenSubject, Access: api.User,
			Summary: "Revoke one of your API tokens.",
		}, s.serveRevoke),
	}
}

type tokenList struct {
	Tokens []listedToken `json:"tokens"`
}

type listedToken struct {
	ID         int64      `json:"id"`
	Name       string     `json:"name"`
	ReadOnly   bool       `json:"readOnly"`
	CreatedAt  time.Time  `json:"createdAt"`
	LastUsedAt *time.Time `json:"lastUsedAt" doc:"Null if it has never been used. It can be up to an hour too early."`
}

func (s *Store) serveList(c *api.Call, _, _ *api.None) (tokenList, error) {
	all, err := s.list(c.Context(), c.User.ID)
	reply := tokenList{Tokens: []listedToken{}}
	for _, t := range all {
		reply.Tokens = append(reply.Tokens, listedToken{
			ID:         t.id,
			Name:       t.name,
			ReadOnly:   t.readOnly,
			CreatedAt:  t.created,
			LastUsedAt: api.OptionalTime(t.lastUsed),
		})
	}
	return reply, err
}

type tokenRequest struct {
	Name     string `json:"name" rule:"required,line,max=60"`
	ReadOnly bool   `json:"readOnly" doc:"The token cannot make changes, or read settings and secrets."`
}

type createdToken struct {
	ID    int64  `json:"id"`
	Token string `json:"token" doc:"It is returned only once."`
}

func (s *Store) serveCreate(c *api.Call, _ *api.None, in *tokenRequest) (createdToken, error) {
	login := auth.AccessTokenFromRequest(c.Request)
	// Otherwise someone with a leaked token could create another, and keep access after the leaked
	// one is revoked.
	if auth.IsAPIToken(login) {
		return createdToken{}, api.Errorf(http.StatusForbidden, "An API token cannot create another. Log in with your password.")
	}
	name := strings.TrimSpace(in.Name)
	if name == "" {
		return createdToken{}, api.Invalid("name", "must not be empty")
	}
	id, secret, err := s.create(c.Context(), login, name, in.ReadOnly)
	return createdToken{ID: id, Token: secret}, err
}

func (s *Store) serveRevoke(c *api.Call, _, _ *api.None) (api.None, error) {
	// A malformed ID parses as 0, which no token has, so the reply is "not found".
	id, _ := strconv.ParseInt(c.Request.PathValue("id"), 10, 64)
	err := s.revoke(c.Context(), c.User.ID, id)
	return api.None{}, api.ConvertNotFound(err, "API token not found")
}
