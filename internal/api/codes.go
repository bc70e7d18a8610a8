package api

// Error codes that are not specific to a feature. Clients translate errors by code, so a released
// code never changes.
const (
	CodeAdminRequired        = "admin_required"
	CodeAlreadySetUp         = "already_set_up"
	CodeConfirmationRequired = "confirmation_required"
	CodeEditConflict         = "edit_conflict"
	CodeInvalidImage         = "invalid_image"
	CodeInvalidToken         = "invalid_token" // RFC 6750, section 3.1
	CodePasswordRequired     = "video_requires_password"
	CodePrivateAddress       = "private_address"
	CodeServerBusy           = "server_busy"
	CodeTooManyRequests      = "too_many_requests"
	CodeUnauthorized         = "unauthorized_request"
	CodeUnavailable          = "unavailable"
	CodeUnknownOutcome       = "unknown_outcome"
)

// codeNoQuorum is sent as the reason for CodeUnavailable.
const codeNoQuorum = "no_quorum"
