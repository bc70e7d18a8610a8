package heartbeat

import (
	"context"
	"net/url"

	"shoal/internal/api"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/grants"
)

// SettingName is the name of the instance-wide Setting.
const SettingName = "heartbeat"

// Setting holds the monitor's URL.
type Setting struct {
	URL string `json:"url" narrow:"grant,remove" rule:"required,line,max=2000" doc:"Requested with GET. Only its host is returned."`
}

type shownSetting struct {
	Host string `json:"host"`
}

type heartbeatStatus struct {
	State string `json:"state" enum:"off,waiting,sent,withheld,failed" doc:"Withheld: there is a problem, or a node is offline."`
	Error string `json:"error" doc:"Why the request failed, in English."`
}

// Operations implements api.Routes.
func (s *Sender) Operations() []api.Operation {
	setting := api.SiteSetting[Setting, storedSetting, shownSetting]{
		Name: SettingName, Summary: "URL that is requested every minute while all is well",
		Grant: Grants.Name, Save: save, Show: redact,
	}
	return append(setting.Operations(),
		api.Handle(api.Operation{
			ID: "getHeartbeat", Method: "GET", Path: "/heartbeat", Access: api.Admin,
			Summary: "Get the result of this node's last heartbeat.",
		}, s.status),
		api.Handle(api.Operation{
			ID: "sendHeartbeat", Method: "POST", Path: "/heartbeat", Access: api.Admin,
			Summary: "Send a heartbeat now, if all is well.",
		}, s.sendNow),
	)
}

func save(ctx context.Context, in Setting, _ *storedSetting) (storedSetting, error) {
	u, err := url.Parse(in.URL)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Hostname() == "" {
		return storedSetting{}, api.Invalid("url", "must be an http:// or https:// URL")
	}
	return storedSetting{Setting: in, AddedBy: auth.UserOf(ctx)}, nil
}

func redact(s storedSetting) shownSetting { return shownSetting{Host: grants.Host(s.URL)} }

func (s *Sender) status(c *api.Call, _, _ *api.None) (heartbeatStatus, error) {
	setting, err := s.Setting(c.Context())
	// The setting is also nil if it could not be read, in which case err is set.
	if setting == nil {
		return heartbeatStatus{State: "off"}, err
	}
	last := s.last.Load()
	if last == nil || last.setting != *setting {
		return heartbeatStatus{State: "waiting"}, nil
	}
	return last.status, nil
}

func (s *Sender) sendNow(c *api.Call, _, _ *api.None) (heartbeatStatus, error) {
	s.beat(context.WithoutCancel(c.Context()))
	return s.status(c, nil, nil)
}
