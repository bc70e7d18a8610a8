package restream

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

// accountsSettingName names the setting with the targets of Accounts. It has no routes, so editing a
// stream's own targets leaves it alone.
const accountsSettingName = "restream-accounts"

// Accounts manages the targets that Shoal has set up on a user's remote accounts. It is safe for
// concurrent use.
type Accounts struct {
	settings *streamconfig.Store
}

// NewAccounts returns an Accounts. Its targets need Options.Privacy.
func NewAccounts(settings *streamconfig.Store) *Accounts {
	return &Accounts{settings: settings}
}

// Set adds or replaces a target. See Target for the meaning of privacy and admin.
func (a *Accounts) Set(ctx context.Context, stream media.LiveID, id, address, key string, privacy catalog.Privacy, admin bool) error {
	u, key, err := splitAddress(address, key)
	if err != nil {
		return errors.New("the server has named no valid RTMP URL")
	}
	if !strings.HasPrefix(u.Scheme, "rtmp") {
		return errors.New("the server has named no valid RTMP URL")
	}
	// KeepFrame shows the last keyframe during a break. Showing the break's message instead would
	// change the encoding, which not every server can follow.
	return a.replace(ctx, stream, id, Target{ID: id, URL: u.String(), Key: key, Admin: admin, Privacy: privacy, KeepFrame: true})
}

// Remove removes a target if it exists.
func (a *Accounts) Remove(ctx context.Context, stream media.LiveID, id string) error {
	return a.replace(ctx, stream, id)
}

// replace removes the target with the given ID, and adds the targets in with. If no target remains,
// it deletes the setting.
func (a *Accounts) replace(ctx context.Context, stream media.LiveID, id string, with ...Target) error {
	// The callback's boolean result is the setting's administrator flag, which stays false because
	// each target has its own (Target.Admin). A nil setting without an error deletes the setting.
	return streamconfig.Modify(ctx, a.settings, stream, accountsSettingName, func(setting *Setting, _ bool) (*Setting, bool, error) {
		old := cmp.Or(setting, &Setting{}).Targets
		targets := slices.DeleteFunc(slices.Clone(old), func(t Target) bool { return t.ID == id })
		targets = append(targets, with...)
		switch {
		case slices.Equal(targets, old):
			return nil, false, streamconfig.ErrUnchanged
		case len(targets) == 0:
			return nil, false, nil
		}
		return &Setting{Targets: targets}, false, nil
	})
}

// Status returns the state of a target's job, or nil if it has none.
func (*Accounts) Status(c *api.Call, stream media.LiveID, id string) *api.JobStatus {
	for _, job := range c.Server.JobStatus(c.Context(), stream, accountsSettingName) {
		if job.Part == id {
			return &job
		}
	}
	return nil
}

var errRestricted = errors.New("the stream has been restricted")

// checkPrivacy fails if a stream's audience has narrowed since a target was set up for it.
func (f *Forwarder) checkPrivacy(stream media.LiveID, agreed catalog.Privacy) error {
	hasAgreement := agreed != 0 // only the targets of Accounts record a privacy
	if hasAgreement && (f.opts.Privacy == nil || agreed.MorePublicThan(f.opts.Privacy(stream))) {
		return errRestricted
	}
	return nil
}
