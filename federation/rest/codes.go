package rest

import (
	"net/http"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/comments"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/plugins"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/storage/uploads"
)

// Error codes specific to Shoal. Clients translate errors by code, so released codes never change.
const (
	codeBlockLocalUser      = "block_local_user"
	codeBlockOwnInstance    = "block_own_instance"
	codeBlockSelf           = "block_self"
	codeCommentNotRepliable = "comment_not_repliable"
	codeCommentsDisabled    = "comments_disabled"
	codeDeleteSelf          = "delete_self"
	codeEndNotSaved         = "end_not_saved"
	codeInstanceBlocked     = "instance_blocked"
	codeInstancePending     = "instance_pending"
	codeInstanceUnreachable = "instance_unreachable"
	codeModerationLogFailed = "moderation_log_failed"
	codeMuteSelf            = "mute_self"
	codePurgeForbidden      = "purge_forbidden"
	codeReporterRemote      = "reporter_remote"
	codeUploadsDisabled     = "uploads_disabled"
)

// Error codes from PeerTube (packages/models/src/server/server-error-code.enum.ts) and OAuth (RFC
// 6749, section 5.2).
const (
	codeInvalidClient    = "invalid_client"
	codeInvalidGrant     = "invalid_grant"
	codeInvalidRequest   = "invalid_request"
	codeUnsupportedGrant = "unsupported_grant_type"
	codeAccessDenied     = "access_denied"
	codeCrewAccount      = "crew_account"
	codeLiveDisabled     = "live_not_enabled"
	codeReplaysDisabled  = "live_not_allowing_replay"
	codeInstanceLives    = "max_instance_lives_limit_reached"
	codeUserLives        = "max_user_lives_limit_reached"
	codeQuota            = "quota_reached"
)

// unreachableRetryAfter is the Retry-After value for a request that failed because a remote
// instance did not respond.
const unreachableRetryAfter = 2 * time.Minute

// errorMap tells package api how to respond to a refusal, which is an error with a code and a
// message for the user (see state.Refusal).
var errorMap = api.ErrorMap{Statuses: refusalStatuses, Codes: peertubeCodes}

// refusalStatuses maps refusal codes to HTTP statuses. The default is 400.
var refusalStatuses = map[string]int{
	catalog.ErrNotFound.Code:              http.StatusNotFound,
	"member_unknown":                      http.StatusNotFound,
	"last_media_node":                     http.StatusConflict,
	"node_draining":                       http.StatusConflict,
	"vote_not_moved":                      http.StatusConflict,
	"only_copies":                         http.StatusConflict,
	"token_unknown":                       http.StatusNotFound,
	catalog.ErrAlreadyCrew.Code:           http.StatusConflict,
	catalog.ErrLimitCrew.Code:             http.StatusBadRequest,
	catalog.ErrCannotReopen.Code:          http.StatusConflict,
	catalog.ErrRefusedTalk.Code:           http.StatusConflict,
	catalog.ErrHidden.Code:                http.StatusConflict,
	catalog.ErrReviewChanged.Code:         http.StatusConflict,
	catalog.ErrNameTaken.Code:             http.StatusConflict,
	catalog.ErrNameRetired.Code:           http.StatusConflict,
	catalog.ErrEmailTaken.Code:            http.StatusConflict,
	catalog.ErrUUIDTaken.Code:             http.StatusConflict,
	catalog.ErrKeyTaken.Code:              http.StatusConflict,
	catalog.ErrDeclared.Code:              http.StatusConflict,
	catalog.ErrLastChannel.Code:           http.StatusConflict,
	catalog.ErrLimitChannels.Code:         http.StatusBadRequest,
	catalog.ErrBlocked.Code:               http.StatusForbidden,
	catalog.ErrLimitLives.Code:            http.StatusForbidden,
	catalog.ErrLimitUserLives.Code:        http.StatusForbidden,
	catalog.ErrLimitWaiting.Code:          http.StatusForbidden,
	catalog.ErrQuota.Code:                 http.StatusForbidden,
	comments.ErrNotFound.Code:             http.StatusNotFound,
	comments.ErrVideoNotFound.Code:        http.StatusNotFound,
	comments.ErrFull.Code:                 http.StatusForbidden,
	avatars.ErrNotFound.Code:              http.StatusNotFound,
	playlists.ErrNotFound.Code:            http.StatusNotFound,
	plugins.ErrTooLarge.Code:              http.StatusRequestEntityTooLarge,
	playlists.ErrFull.Code:                http.StatusForbidden,
	playlists.ErrWatchLater.Code:          http.StatusForbidden,
	playlists.ErrChannelRequired.Code:     http.StatusBadRequest,
	codeInstanceUnreachable:               http.StatusServiceUnavailable,
	subscriptions.ErrChannelNotFound.Code: http.StatusNotFound,
	subscriptions.ErrFull.Code:            http.StatusForbidden,
	subscriptions.ErrInstanceFull.Code:    http.StatusForbidden,
	auth.ErrInvalidCredentials.Code:       http.StatusUnauthorized,
	auth.ErrInvalidToken.Code:             http.StatusUnauthorized,
	auth.ErrInvalidMediaToken.Code:        http.StatusForbidden,
	auth.ErrVideoPassword.Code:            http.StatusForbidden,
}

// peertubeCodes maps refusal codes to PeerTube's error codes.
var peertubeCodes = map[string]string{
	catalog.ErrLimitLives.Code:     codeInstanceLives,
	catalog.ErrLimitUserLives.Code: codeUserLives,
	catalog.ErrLimitWaiting.Code:   codeUserLives,
	catalog.ErrQuota.Code:          codeQuota,
	uploads.ErrProcessing.Code:     "video_already_being_transcoded",
}
