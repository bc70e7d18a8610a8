package catalog

import (
	"errors"
	"fmt"

	"shoal/cluster/state"
)

// Errors returned by commands and queries. errors.Is compares only their codes, so an error with
// the same code and a more specific text still matches.
var (
	ErrNotFound = &state.Refusal{Code: "not_found", Text: "The requested item was not found."}
	ErrInvalid  = &state.Refusal{Code: "invalid", Text: "Invalid value."}
	// ErrNameRetired rejects the name of a deleted account or channel, because remote instances
	// would mistake the name's new owner for its previous owner.
	ErrNameRetired = &state.Refusal{
		Code: "name_used",
		Text: "This name belonged to a deleted account or channel. Choose another name or ask an administrator.",
	}
	ErrNameTaken   = &state.Refusal{Code: "name_taken", Text: "An account or channel with this name already exists. Choose another name."}
	ErrEmailTaken  = &state.Refusal{Code: "email_taken", Text: "This email address is already in use. Enter another one or leave it empty."}
	ErrUUIDTaken   = &state.Refusal{Code: "uuid_taken", Text: "A video with this UUID already exists. Omit the UUID to generate one."}
	ErrKeyTaken    = &state.Refusal{Code: "key_taken", Text: "This stream key is already used by another stream. Choose another key."}
	ErrLiveRunning = &state.Refusal{Code: "live_running", Text: "The stream is live. End it and try again."}
	ErrLiveEnded   = &state.Refusal{
		Code: "live_ended",
		Text: "This stream has ended. Create a new stream, or a permanent one to reuse its stream key.",
	}
	ErrDeclared = &state.Refusal{
		Code: "declared",
		Text: "This stream is defined in a node's configuration file. Change it there and restart that node.",
	}
	ErrLastChannel = &state.Refusal{
		Code: "last_channel",
		Text: "You cannot delete an account's only channel. Create another channel first.",
	}
	ErrLastAdmin = &state.Refusal{
		Code: "last_admin",
		Text: "The instance needs at least one administrator. Make another user an administrator first.",
	}
	ErrRemote  = &state.Refusal{Code: "elsewhere", Text: "This item belongs to a remote instance and can only be changed there."}
	ErrBlocked = &state.Refusal{Code: "blocked", Text: "This account is blocked. Contact an administrator."}
	ErrQuota   = &state.Refusal{
		Code: "quota",
		Text: "Video quota exceeded. Delete some videos, turn off replays, or ask an administrator for a larger quota.",
	}
	// ErrLimitLives and the other ErrLimit errors report which instance limit has been reached.
	ErrLimitLives = &state.Refusal{
		Code: "limit_lives",
		Text: "This instance has reached its limit of simultaneous live streams. Wait for one to end or contact an administrator.",
	}
	ErrLimitUserLives = &state.Refusal{
		Code: "limit_user_lives",
		Text: "You have reached your limit of simultaneous live streams. End one or contact an administrator.",
	}
	ErrLimitWaiting  = &state.Refusal{Code: "limit_waiting", Text: "You have reached the limit of 300 waiting streams. Delete one first."}
	ErrLimitChannels = &state.Refusal{Code: "limit_channels", Text: "You have reached the limit of 20 channels. Delete one first."}
)

// invalid returns an ErrInvalid with its own text, which should say what is wrong and how to fix
// it.
func invalid(format string, args ...any) *state.Refusal {
	return &state.Refusal{Code: ErrInvalid.Code, Text: fmt.Sprintf(format, args...)}
}

func isNotFound(err error) bool { return errors.Is(err, ErrNotFound) }

// IgnoreNotFound returns err, or nil if it is ErrNotFound.
func IgnoreNotFound(err error) error {
	if isNotFound(err) {
		return nil
	}
	return err
}
