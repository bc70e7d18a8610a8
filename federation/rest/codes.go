package rest

// Error codes specific to Shoal. Clients translate errors by code, so a released code never changes.
const (
	codeAdminRequired       = "admin_required"
	codeAlreadySetUp        = "already_set_up"
	codeBlockLocalUser      = "block_local_user"
	codeBlockOwnInstance    = "block_own_instance"
	codeBlockSelf           = "block_self"
	codeClusterDisabled     = "cluster_disabled"
	codeCommentNotRepliable = "comment_not_repliable"
	codeCommentsDisabled    = "comments_disabled"
	codeDeleteSelf          = "delete_self"
	codeFederationDisabled  = "federation_disabled"
	codeInstanceBlocked     = "instance_blocked"
	codeInstancePending     = "instance_pending"
	codeInstanceUnreachable = "instance_unreachable"
	codeInvalidImage        = "invalid_image"
	codeModerationLogFailed = "moderation_log_failed"
	codeMuteSelf            = "mute_self"
	codePurgeForbidden      = "purge_forbidden"
	codeRemoveOwnNode       = "remove_own_node"
	codeReporterRemote      = "reporter_remote"
	codeServerBusy          = "server_busy"
	codeUnavailable         = "unavailable"
	codeUnknownOutcome      = "unknown_outcome"
	codeUploadsDisabled     = "uploads_disabled"
)

// codeNoQuorum is sent as the reason for codeUnavailable.
const codeNoQuorum = "no_quorum"
