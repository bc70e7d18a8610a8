package netconfig

import (
	"cmp"
	"context"
	"math"
	"time"

	"shoal/internal/api"
)

// A node applies a change of its network settings by restarting. The change is then "on trial", and
// a change of the web address is undone unless an administrator confirms it in time. Below,
// store.base is the configuration without these settings, store.wanted() is the settings of this
// run including any that failed, and node.Config is the configuration that the node started with.

// Path is the route of the settings. Its "node" parameter selects a node of the cluster.
const Path = "/api/v1/shoal/network"

// State reports a node's network settings and whether each setting is working.
type State struct {
	Node       string          `json:"node" doc:"The node's ID."`
	Boot       string          `json:"boot" doc:"Changes when the node restarts."`
	Streams    int             `json:"streams" doc:"The live streams that a change would interrupt."`
	HTTPPort   int             `json:"httpPort"`
	Protocols  []ProtocolState `json:"protocols"`
	HTTPS      HTTPSState      `json:"https"`
	PublicURL  URLState        `json:"publicUrl"`
	Federation FederationState `json:"federation"`
	// ConfirmWithin is at least 1 for as long as a change awaits its confirmation.
	ConfirmWithin int     `json:"confirmWithin" doc:"Seconds until an unconfirmed change is undone, or 0 if there is none."`
	Undone        *Undone `json:"undone,omitempty"`
	Restarting    bool    `json:"restarting" doc:"The node is about to restart for a change."`

	Restored *RestoredSettings `json:"restored,omitempty" doc:"The settings in the restored backup, unless they are in use."`
}

// ProtocolState describes an optional listener.
type ProtocolState struct {
	Name     string `json:"name" enum:"srt,webrtc,icecast,rtsp,rtmps,webtransport"`
	On       bool   `json:"on"`
	Port     int    `json:"port" doc:"The port that it has or would get; 0 for any."`
	TCP      bool   `json:"tcp"`
	UDP      bool   `json:"udp"`
	LockedBy string `json:"lockedBy" doc:"The flag, variable or file line that sets it, or empty if it can be changed here."`
	Error    string `json:"error" doc:"Why it is not listening although it is on."`
}

// HTTPSState describes the HTTPS listener and its certificate.
type HTTPSState struct {
	Mode     string `json:"mode" enum:"off,local,public,files"`
	Port     int    `json:"port"`
	Email    string `json:"email"`
	LockedBy string `json:"lockedBy"`
	Ready    bool   `json:"ready" doc:"It is listening and has a certificate."`
	Failed   bool   `json:"failed" doc:"It is not listening although it is on."`
	Error    string `json:"error"`
}

// URLState describes the public URL.
type URLState struct {
	Value    string `json:"value"`
	Active   string `json:"active" doc:"The URL in use. Without a value, a node may inherit its cluster's."`
	LockedBy string `json:"lockedBy"`
}

// FederationState describes federation.
type FederationState struct {
	On       bool   `json:"on"`
	Status   string `json:"status" enum:"off,needsDomain,suspended,active"`
	Domain   string `json:"domain" doc:"The host as which the instance has federated, or empty."`
	LockedBy string `json:"lockedBy"`
}

type nodeQuery struct {
	Node string `json:"node" rule:"max=64" doc:"The ID of a node of the cluster. This node if omitted."`
}

type changeReply struct {
	Restarts bool `json:"restarts" doc:"False if the request changed nothing, or only turned on WebRTC or local HTTPS."`
}

// bootReply identifies the node's current run.
type bootReply struct {
	ID string `json:"id"`
}

// Operations implements api.Routes.
func (s *Service) Operations() []api.Operation {
	op := func(id, method, path, summary string) api.Operation {
		return api.Operation{ID: id, Method: method, Path: "/network" + path, Summary: summary, Access: api.Admin}
	}
	return []api.Operation{
		api.Handle(op("getNetworkSettings", "GET", "", "Get a node's protocols, HTTPS, public URL and federation."),
			func(c *api.Call, _ *nodeQuery, _ *api.None) (State, error) { return s.State(c.Context()) }),
		api.Handle(
			op("changeNetworkSettings", "PUT", "",
				"Change network settings and restart the node if needed. A change of HTTPS or the public URL must then be confirmed."),
			func(_ *api.Call, _ *nodeQuery, c *Change) (r changeReply, err error) {
				r.Restarts, err = s.Change(*c)
				return r, err
			}),
		api.Handle(op("confirmNetworkSettings", "POST", "/confirm", "Keep the network settings with which the node runs."),
			func(c *api.Call, _ *nodeQuery, _ *api.None) (api.None, error) {
				err := s.Confirm()
				if err == nil {
					s.node.OnConfirmed(context.WithoutCancel(c.Context()))
				}
				return api.None{}, err
			}),
		api.Handle(op("checkPublicUrl", "GET", "/check", "Check from the node whether the public URL leads to this instance."),
			func(c *api.Call, _ *nodeQuery, _ *api.None) (Reachability, error) { return s.CheckURL(c.Context()) }),
		api.Handle(api.Operation{
			ID: "getBoot", Method: "GET", Path: "/boot", SkipAuth: true, Cache: "no-store",
			Summary: "Get an ID that changes when the node restarts.",
		}, func(*api.Call, *api.None, *api.None) (bootReply, error) { return bootReply{s.node.BootID}, nil }),
	}
}

// State returns the settings with which the node runs.
func (s *Service) State(ctx context.Context) (State, error) {
	domain, domainErr := s.node.Domain(ctx) // returned at the end, with the rest of the state
	defer s.lock()()
	cfg, wanted := s.node.Config, s.store.wanted()
	st := State{
		Node: s.node.ID, Boot: s.node.BootID, Streams: s.node.Streams(), HTTPPort: int(s.node.Port("http")), HTTPS: s.httpsState(),
		PublicURL: URLState{
			Value:    cmp.Or(s.store.base.PublicURL, wanted.PublicURL),
			Active:   cfg.PublicURL,
			LockedBy: s.lockedBy("public_url"),
		},
		Federation: FederationState{
			On:       cfg.Federation.Enabled,
			Status:   "active",
			Domain:   domain,
			LockedBy: s.lockedBy("federation.enabled"),
		},
	}
	for _, l := range protocols {
		st.Protocols = append(st.Protocols, s.listenerState(l))
	}
	switch {
	case !cfg.Federation.Enabled:
		st.Federation.Status = "off"
	case cfg.FederationURL() == "":
		st.Federation.Status = "needsDomain"
	case s.node.FederationSuspended:
		st.Federation.Status = "suspended"
	}
	st.Restored, st.Restarting = s.store.restored(), s.restarting
	if s.needsConfirmation() {
		st.ConfirmWithin = max(1, int(math.Ceil(time.Until(s.deadline).Seconds())))
	}
	// While a change is on trial, the file already calls it undone, in case the node crashes. So
	// report an undone change only if there is no trial.
	if s.store.trial == nil {
		st.Undone = s.store.saved.Undone
	}
	return st, domainErr
}

// listenerState reports the state of an optional listener. A listener that failed to open counts as
// on.
func (s *Service) listenerState(l listener) ProtocolState {
	p := ProtocolState{
		Name:     l.name,
		Port:     int(s.node.Port(l.name)),
		TCP:      l.tcp,
		UDP:      l.udpPortCount > 0,
		LockedBy: s.lockedBy(l.name),
		Error:    s.store.failed[l.name],
	}
	p.On = p.Port != 0 || p.Error != ""
	p.Port = cmp.Or(p.Port, s.store.wanted().Ports[l.name], l.defaultPort(s.store.base))
	return p
}

func (s *Service) httpsState() HTTPSState {
	l, tls, wanted := s.listenerState(https), s.node.Config.TLS, s.store.wanted()
	h := HTTPSState{Mode: httpsOff, Port: l.Port, Email: cmp.Or(tls.Email, wanted.Email), LockedBy: l.LockedBy, Error: l.Error}
	switch {
	case l.Error != "":
		h.Mode, h.Failed = wanted.Certificate, true
	// A listener without a configured certificate was turned on after the start, in local mode.
	case tls.LocalCA, l.On && !tls.Enabled():
		h.Mode, h.Ready = httpsLocal, true
	case tls.ACME:
		err := s.node.Certificate()
		h.Mode, h.Ready = httpsPublic, err == nil
		if err != nil {
			h.Error = err.Error()
		}
	case l.On:
		h.Mode, h.Ready = httpsFiles, true
	}
	return h
}
