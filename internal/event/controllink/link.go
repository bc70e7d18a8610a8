// Package controllink lets hardware buttons and scripts run one stream through a secret link.
//
// Each action invokes the studio's own operation as the stream's owner, so it follows the same
// rules, with or without quorum.
package controllink

import (
	"net/http"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/event/secretlink"
)

// SettingName names the per-stream setting that holds the link.
const SettingName = "control"

var errBadLink = api.CodeErrorf(http.StatusForbidden, "invalid_control_link",
	"The control link is invalid or has been revoked. Copy the current one from the stream's studio.")

type linkRequest struct{ secretlink.Request }

type link struct {
	Key string `json:"key" doc:"The secret in /api/v1/shoal/control/KEY."`
}

// storedLink is the stored setting.
type storedLink struct{ secretlink.Secret }

// Link is the control link.
var Link = secretlink.New(secretlink.Spec[linkRequest, storedLink, link]{
	Name:    SettingName,
	Summary: "control link",
	Since:   state.CommandSet050, // an older node would not replace the link when a crew member leaves
	Show:    func(s storedLink) link { return link{Key: s.Key} },

	KindName: "control link",
	AdviceIfKept: grants.Advice{
		Item: "control",
		Text: "Replace the streams' control links. Until then, the thief can start and end broadcasts.",
	},
})

// linkSubject sets Call.Video to the link's stream, and Call.TargetUser to its owner.
var linkSubject = &api.Subject{Description: "The key of a stream's control link.", Load: loadLink}

func loadLink(c *api.Call, key string) error {
	ctx := c.Context()
	found, stream, err := secretlink.Find(ctx, Link, c.Server.Settings, key)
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
