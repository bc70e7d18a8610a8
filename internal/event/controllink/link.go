// Package controllink lets hardware buttons and scripts run one stream through a secret link.
//
// Each action invokes the studio's own operation as the stream's owner, so it follows the same
// rules, with or without quorum.
package controllink

import (
	"context"
	"net/http"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/secretlink"
)

// SettingName names the per-stream setting that holds the link.
const SettingName = "control"

var errBadLink = api.CodeErrorf(http.StatusForbidden, "invalid_control_link",
	"The control link is invalid or has been revoked. Copy the current one from the stream's studio.")

type linkRequest struct {
	Renew bool `json:"renew" doc:"Replace the key, which revokes the current link."`
}

type link struct {
	Key string `json:"key" doc:"The secret in /api/v1/shoal/control/KEY."`
}

// storedLink is the stored setting.
type storedLink struct {
	link
	secretlink.Authorship
}

// Grants declares the control links.
var Grants = &grants.Kind{
	Name:           "control link",
	StoredAs:       "link",
	IsStreamSecret: true,
	List:           secretlink.List(SettingName),
	Revoke:         secretlink.Replace,

	CrewLeft:  grants.Revoke,
	AdminLeft: grants.RevokeOwnAskOthers,
	Theft:     grants.Revoke,
	Restore:   grants.Revoke,

	AdviceIfRevoked: grants.NewLinks,
	AdviceIfKept: grants.Advice{
		Item: "control",
		Text: "Replace the streams' control links. Until then, the thief can start and end broadcasts.",
	},
}

// Secret implements secretlink.Link.
func (l link) Secret() string { return l.Key }

// Withdrawals implements streamconfig.Withdrawer.
func (l link) Withdrawals(stored streamconfig.Entry) ([]streamconfig.Withdrawal, error) {
	return secretlink.Withdrawals(stored, l)
}

func saveLink(_ context.Context, request api.SettingRequest, in linkRequest, old *storedLink) (next storedLink, err error) {
	if old != nil && !in.Renew {
		return *old, nil
	}
	next.Key = secretlink.NewKey(request.Video.LiveID())
	next.AddedBy = request.User.ID
	return next, nil
}

// linkSubject sets Call.Video to the link's stream, and Call.TargetUser to its owner.
var linkSubject = &api.Subject{Description: "The key of a stream's control link.", Load: loadLink}

func loadLink(c *api.Call, key string) error {
	ctx := c.Context()
	found, stream, err := secretlink.Find[link](ctx, c.Server.Settings, SettingName, key)
	if err != nil {
		return err
	}
	if found == nil {
		return errBadLink
	}
	c.Video, err = c.Server.Catalog.Video(ctx, string(stream))
	if err != nil {
		return err
	}
	c.TargetUser, err = c.Server.Catalog.User(ctx, c.Video.Channel.Account.UserID)
	if err == nil && c.TargetUser.Blocked {
		return catalog.ErrBlocked
	}
	return err
}

// invoke runs an operation on the link's stream as its owner.
func invoke(c *api.Call, operationID string, body, reply any) error {
	return c.Invoke(&c.TargetUser, operationID, body, reply)
}
