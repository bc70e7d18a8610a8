package updatecheck

import (
	"context"
	"slices"
	"time"

	"shoal/firmware/update"
	"shoal/firmware/update/rollout"
	"shoal/internal/api"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/sys/recurrence"
)

// SettingName is the name of the instance-wide Setting.
const SettingName = "updates"

const modeInstall = "install"

// Setting is an administrator's consent. Without it, nothing is requested.
type Setting struct {
	Mode     string `json:"mode" narrow:"grant,remove" rule:"required" enum:"notify,install" doc:"With install, idle appliances also update themselves at night."`
	TimeZone string `json:"timeZone" narrow:"none" rule:"required,line,max=64" doc:"Defines the night. An IANA name such as Europe/Paris."`
}

// Declaration registers the setting. Its "narrow" tags say which value of each field publishes
// less, and so wins in a merge or a restore; see package narrow.
var Declaration = siteconfig.Declare[Setting](SettingName)

type updateCheck struct {
	State   string        `json:"state" enum:"unavailable,off,review,on" doc:"Unavailable: the node has no update URL or no key. Review: the setting comes from a restored backup."`
	Host    string        `json:"host" doc:"The server that a check contacts."`
	Checked time.Time     `json:"checked,omitzero" doc:"The time of this node's last check."`
	Error   string        `json:"error" doc:"Why that check failed, in English."`
	Release *newerRelease `json:"release" doc:"Null unless it is newer than this node or one of the cluster's appliances."`
}

type newerRelease struct {
	Version   string `json:"version"`
	Changelog string `json:"changelog" doc:"Plain text, in English."`
	Failed    bool   `json:"failed" doc:"An appliance has failed to install it, so it is not installed automatically."`
}

// Operations implements api.Routes.
func (s *Service) Operations() []api.Operation {
	setting := api.SiteSetting[Setting, Setting, Setting]{
		Name: SettingName, Summary: "consent to check for updates every day", Grant: Grants.Name, Save: save,
	}
	return append(setting.Operations(),
		api.Handle(api.Operation{
			ID: "getUpdateCheck", Method: "GET", Path: "/update-check", Access: api.Admin,
			Summary: "Get the result of this node's last check for updates.",
		}, s.status),
		api.Handle(api.Operation{
			ID: "checkForUpdate", Method: "POST", Path: "/update-check", Access: api.Admin,
			Summary: "Check for updates now, if the check is on.",
		}, s.checkNow),
	)
}

func save(_ context.Context, in Setting, _ *Setting) (Setting, error) {
	if _, err := recurrence.Zone(in.TimeZone); err != nil {
		return in, api.Invalid("timeZone", "must be the name of a time zone, such as Europe/Paris")
	}
	return in, nil
}

func (s *Service) checkNow(c *api.Call, _, _ *api.None) (updateCheck, error) {
	if s.consent(c.Context()) != nil {
		s.readSystem(c.Context())
		s.check(c.Context())
	}
	return s.status(c, nil, nil)
}

func (s *Service) status(c *api.Call, _, _ *api.None) (updateCheck, error) {
	ctx := c.Context()
	setting, err := s.opts.Setting(ctx)
	switch {
	case !s.IsAvailable():
		return updateCheck{State: "unavailable"}, nil
	case setting == nil:
		return updateCheck{State: "off", Host: s.opts.Host}, err // err is set if the setting is unreadable
	case s.waitsForReview(ctx):
		return updateCheck{State: "review", Host: s.opts.Host}, nil
	}
	s.readSystem(ctx)
	last, _ := s.snapshot()
	reply := updateCheck{State: "on", Host: s.opts.Host, Checked: last.at}
	if err := last.failures.Err; err != nil {
		reply.Error = err.Error()
	}
	if last.manifest != nil {
		reply.Release, err = s.describe(ctx, last.manifest)
	}
	return reply, err
}

// describe returns the release in a manifest, and whether an appliance has failed to install it. It
// returns nil unless the release is newer than this node or one of the cluster's appliances.
func (s *Service) describe(ctx context.Context, m *Manifest) (*newerRelease, error) {
	_, self := s.snapshot()
	systems := []update.Status{self}
	if s.opts.Rollouts != nil {
		overview, err := s.opts.Rollouts.Overview(ctx)
		if err != nil {
			return nil, err
		}
		for _, n := range overview.Nodes {
			if n.Status == rollout.Ready {
				systems = append(systems, n.System)
			}
		}
	}
	isOutdated := func(system update.Status) bool { return update.IsNewer(m.Version, system.Version) }
	if !slices.ContainsFunc(systems, isOutdated) {
		return nil, nil
	}
	failed := slices.ContainsFunc(systems, func(system update.Status) bool { return hasFailed(system, m.Version) })
	var versions []string
	for _, system := range systems {
		versions = append(versions, system.Version)
	}
	return &newerRelease{Version: m.Version, Changelog: changesSince(m.Changelog, versions), Failed: failed}, nil
}
