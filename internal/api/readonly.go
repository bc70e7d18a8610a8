package api

import (
	"net/http"
	"slices"

	"shoal/internal/catalog/auth"
)

// readOnlyOperations lists the operations that need a login and are open to read-only API tokens.
// Many other replies contain a secret that grants writing, such as a link, a password or a backup,
// so such tokens cannot call a new operation until it is listed here.
var readOnlyOperations = []string{
	// The account.
	"getMe", "getMyQuota", "getMyRating", "listMyVideos", "listMyComments", "listNotifications",
	"listSubscriptions", "listSubscriptionVideos", "getSubscription",
	// Streams and stations.
	"getStudio", "listStreamStatuses", "listStudioProblems", "listLiveSessions", "getLine", "getLineUse",
	"getOnAir", "listTracks", "listAudienceLimits",
	// Reports and recordings.
	"getAudience", "getSummary", "getEventReport", "exportEventReport", "listPlays", "exportPlayLog",
	"getListenerHours", "getListeners", "exportListenerHours",
	"getTranscoding", "planArchive", "downloadArchive", "downloadOwnVideo", "getTimeline", "getTimelineEdit", "listReviews",
	// Moderation.
	"listAbuses", "listComments", "listRegistrations", "listUsers", "getUser",
	// Monitoring.
	"getStatus", "getStorage", "getBoard", "getCapacity", "listNodes", "listOnlyCopies", "listProblems",
}

// checkScope rejects an operation that the caller's token does not cover. An operation that a
// read-only token may call must show secrets only if Call.CanHoldKey allows it.
func (c *Call) checkScope() error {
	if !c.readOnly {
		return nil
	}
	isOpen := c.Op.Access == Anyone || slices.Contains(readOnlyOperations, c.Op.ID)
	if c.Op.Method == http.MethodGet && isOpen {
		return nil
	}
	return CodeErrorf(http.StatusForbidden, "insufficient_scope", // RFC 6750, section 3.1
		"A read-only API token cannot make changes or read settings and secrets. Use a token with full access.")
}

// RequireLogin rejects a caller who has an API token. It guards the changes whose effect would outlast
// the token's revocation. The action completes "An API token cannot ...".
func (c *Call) RequireLogin(action string) error {
	if auth.IsAPIToken(auth.AccessTokenFromRequest(c.Request)) {
		return CodeErrorf(http.StatusForbidden, "insufficient_scope", "An API token cannot %s. Log in with your password.", action)
	}
	return nil
}
