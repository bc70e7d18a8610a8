package api

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/catalog/auth"
	"shoal/internal/sys/effect/loss"
)

// This file refuses a change that destroys more than the request names, until the client has confirmed
// the list of its losses.

// HeaderConfirm holds the Problem.Confirm of the losses that the client accepts. Any other value,
// such as "ask", accepts none. A DELETE needs a confirmation only if it has the header.
const HeaderConfirm = "Shoal-Confirm"

// MaxLossNames limits the names of one kind in a reply, because a limit can delete thousands of replays.
const MaxLossNames = 100

// Loss lists what a change would destroy of one kind.
type Loss struct {
	Kind  string   `json:"kind" enum:"video,stream,channel,playlist,captions,publication,playout,future_replays,grant,only_copy"`
	Type  string   `json:"type,omitempty" doc:"The kind of a grant, as in /api/v1/shoal/access."`
	Count int      `json:"count"`
	Names []string `json:"names" doc:"Up to 100, without those that the caller may not see."`
}

// requireConfirmation makes the request's commands fail if they have unconfirmed losses, until release is called.
func (c *Call) requireConfirmation() (release func()) {
	header := c.Request.Header.Get(HeaderConfirm)
	force, _ := strconv.ParseBool(c.Request.URL.Query().Get("force"))
	guard := &loss.Guard{Token: header, Force: force, IsNamed: c.names}
	isPlainDelete := c.Request.Method == http.MethodDelete && header == ""
	if !force && !isPlainDelete {
		guard.Inventories = c.Server.Inventories
	}
	ctx, release := loss.Require(c.Request.Context(), guard)
	c.Request = c.Request.WithContext(ctx)
	return release
}

// names reports whether the request is a DELETE of the item, about which a page has asked already.
func (c *Call) names(item loss.Item) bool {
	if c.Request.Method != http.MethodDelete {
		return false
	}
	switch item.Kind {
	case loss.Video, loss.Stream:
		return item.ID == c.Video.UUID
	case loss.Channel:
		return item.ID == c.Channel.Name
	case loss.Playlist:
		return strings.HasPrefix(c.Op.Path, "/api/v1/video-playlists/")
	}
	return false
}

// describeLosses returns the reply to a request whose losses are not confirmed.
func (c *Call) describeLosses(unconfirmed *loss.Error) *Error {
	losses := []Loss{}
	for _, item := range unconfirmed.Items {
		i := slices.IndexFunc(losses, func(l Loss) bool { return l.Kind == string(item.Kind) && l.Type == item.Type })
		if i < 0 {
			i, losses = len(losses), append(losses, Loss{Kind: string(item.Kind), Type: item.Type, Names: []string{}})
		}
		l := &losses[i]
		l.Count++
		if item.Name != "" && len(l.Names) < MaxLossNames && c.maySee(item) {
			l.Names = append(l.Names, item.Name)
		}
	}
	e := CodeErrorf(http.StatusConflict, CodeConfirmationRequired,
		"Nothing was changed, because this needs a confirmation%s. Repeat the request with the header %s set to the value of "+
			"\"confirm\", or with force=true in the query.", summarizeLosses(losses), HeaderConfirm)
	if unconfirmed.Refusal != nil {
		e.Code, e.Detail = unconfirmed.Refusal.Code, unconfirmed.Refusal.Text
	}
	e.Losses, e.Confirm = losses, loss.Token(unconfirmed.Items)
	return e
}

func (c *Call) maySee(item loss.Item) bool {
	isRestricted := item.Channel != 0
	return !isRestricted || auth.CanAdminister(*c.User) || item.Owner == c.User.ID || c.User.Crew.Contains(item.Channel)
}

// summarizeLosses returns the counts, for a client that shows only an error's text.
func summarizeLosses(losses []Loss) string {
	if len(losses) == 0 {
		return ""
	}
	var counts []string
	for _, l := range losses {
		counts = append(counts, fmt.Sprintf("%s: %d", cmp.Or(l.Type, l.Kind), l.Count))
	}
	return " of what would be lost (" + strings.Join(counts, ", ") + ")"
}
