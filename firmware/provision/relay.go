package provision

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"strings"
)

// invitationPattern is a rough check that detects when something other than an invitation was
// pasted. The node validates the invitation fully.
var invitationPattern = regexp.MustCompile(`(?i)^SHOALRELAY1-[A-Z2-7]{64,}$`)

// RelayTask makes the board a relay for another instance, changes the relay's settings, or stops
// relaying. A relay is a volunteer's machine that forwards that instance's streams to viewers.
// Invitation is the secret token that the instance's admin has issued for the relay. A field with a
// zero value leaves its setting unchanged.
type RelayTask struct {
	Invitation  string `json:"invitation,omitempty"`
	UploadLimit int64  `json:"uploadLimit,omitempty"` // bit/s
	Stop        bool   `json:"stop,omitempty"`        // the board becomes a node again
}

// RelayStore stores the relay settings, which take effect at the next start.
type RelayStore interface {
	Apply(context.Context, RelayTask) error
}

// setRelay stores the value of relay_invitation or relay_upload_limit in the relay task.
func (s *setup) setRelay(key, value string) error {
	var task RelayTask
	if s.Tasks.Relay != nil {
		task = *s.Tasks.Relay
	}
	if key == "relay_invitation" {
		if value != "" && !invitationPattern.MatchString(value) {
			return errors.New("is not a complete invitation; copy it again onto one line, starting with SHOALRELAY1-")
		}
		// The value is empty for "relay_invitation: none", which stops relaying.
		task.Invitation, task.Stop = value, value == ""
	} else {
		invalid := errors.New("must be a number of Mbit/s from 1 to 10000, such as 20")
		mbit, err := strconv.ParseFloat(strings.TrimSpace(strings.TrimSuffix(strings.ToLower(value), "mbit/s")), 64)
		if err != nil {
			return invalid
		}
		if !(mbit >= 1 && mbit <= 10_000) { // also rejects NaN
			return invalid
		}
		task.UploadLimit = int64(mbit * 1e6)
	}
	s.Tasks.Relay = &task
	return nil
}

// RunRelayTask applies the relay task, if there is one, and reports whether the node must restart.
func (r TaskRunner) RunRelayTask(ctx context.Context, tasks Tasks) (changed bool) {
	if tasks.Relay == nil || r.Relay == nil {
		return false
	}
	return r.run(ctx, taskRelay, func() error { return r.Relay.Apply(ctx, *tasks.Relay) })
}
