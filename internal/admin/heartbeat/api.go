package heartbeat

import (
	"context"
	"net/url"

	"shoal/internal/api"
)

// SettingName is the name of the instance-wide Setting.
const SettingName = "heartbeat"

// Setting holds the monitor's URL.
type Setting struct {
	URL string `json:"url" rule:"required,line,max=2000" doc:"Requested with GET. Only its host is returned."`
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
	setting := api.SiteSetting[Setting, Setting, shownSetting]{
		Name: SettingName, Summary: "URL that is requested every minute while all is well",
		Save: validate, Show: redact,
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

func validate(_ context.Context, in Setting, _ *Setting) (Setting, error) {
	u, err := url.Parse(in.URL)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Hostname() == "" {
		return in, api.Invalid("url", "must be an http:// or https:// URL")
	}
	return in, nil
}

func redact(s Setting) shownSetting {
	u, err := url.Parse(s.URL)
	if err != nil {
		return shownSetting{}
	}
	return shownSetting{Host: u.Host}
}

func (s *Sender) status(c *api.Call, _, _ *api.None) (heartbeatStatus, error) {
	setting, err := s.Setting(c.Context())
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
