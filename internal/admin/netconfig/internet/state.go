package internet

import (
	"errors"
	"time"

	"shoal/internal/network/dyndns"
)

// State reports the settings and whether they work. It contains no credentials.
type State struct {
	Line         *Line       `json:"line,omitempty" doc:"Missing until the router has been asked."`
	Provider     string      `json:"provider" enum:"none,desec,url"`
	Public       NameState   `json:"public"`
	Hall         NameState   `json:"hall"`
	HallBlocked  bool        `json:"hallBlocked" doc:"The network's resolver does not return the node's address for the hall's name."`
	Port         string      `json:"port" enum:"unused,closed,asking,mapped,manual" doc:"manual means that the router did not grant port 443."`
	PortError    string      `json:"portError"`
	LocalAddress string      `json:"localAddress"`
	Reached      *time.Time  `json:"reached,omitempty" doc:"When a client on the Internet first connected to the current address."`
	WebRTC       WebRTCState `json:"webrtc"`
}

// WebRTCState describes the way in for presenters, interpreters and viewers who share.
type WebRTCState struct {
	Port         string     `json:"port" enum:"closed,off,unasked,asking,mapped,manual" doc:"The state of the UDP port. off means that the node has no WebRTC, and unasked that it was opened without this port."`
	PortError    string     `json:"portError"`
	ExternalPort int        `json:"externalPort" doc:"The UDP port on the router's outer side; 0 without WebRTC."`
	Forwarded    bool       `json:"forwarded" doc:"The router has granted the UDP port, or a manual rule has worked. Viewers on the Internet need that to share."`
	Reached      *time.Time `json:"reached,omitempty" doc:"When a client first connected through the router at the current address, by UDP or by TCP port 443."`
	STUNReached  *time.Time `json:"stunReached,omitempty" doc:"When a client on the Internet first reached the UDP port at the current address."`
}

// NameState describes a name's address and certificate.
type NameState struct {
	Name             string     `json:"name"`
	On               bool       `json:"on"`
	Address          string     `json:"address" doc:"The last published address."`
	AddressError     string     `json:"addressError"`
	Rejected         bool       `json:"rejected" doc:"The DNS service rejects the credentials."`
	Refused          bool       `json:"refused" doc:"The DNS service refuses the address."`
	Mismatch         bool       `json:"mismatch" doc:"The name does not have the address that was sent."`
	Valid            bool       `json:"valid" doc:"The name has an unexpired certificate."`
	Expires          *time.Time `json:"expires,omitempty"`
	CertificateError string     `json:"certificateError"`
}

func (s *Service) state() State {
	current := s.settings.Load()
	st := State{
		Line:         s.line.Load(),
		Provider:     "none",
		Public:       s.public.state(current.Account.Name, s.IsOpen(), current.PublicRecord),
		Hall:         s.hall.state(current.hallName(), current.Hall && s.node.HTTPS.Get() != nil, current.HallRecord),
		HallBlocked:  s.hallBlocked.Load(),
		LocalAddress: addrText(localAddress()),
		Reached:      optionalTime(current.Reached),
		WebRTC:       s.webRTCState(current),
	}
	if current.Account.Token != "" {
		st.Provider = "desec"
	} else if current.Account.UpdateURL != "" {
		st.Provider = "url"
	}
	switch mapping := s.mapping.Load(); {
	case s.access() == "":
		st.Port = "unused"
	case !st.Public.On:
		st.Port = "closed"
	case mapping == nil:
		st.Port = "asking"
	case mapping.Err == nil:
		st.Port = "mapped"
	default:
		st.Port, st.PortError = "manual", mapping.Err.Error()
	}
	return st
}

func (s *Service) webRTCState(current *settings) WebRTCState {
	st := WebRTCState{
		ExternalPort: int(s.externalUDPPort()),
		Forwarded:    s.STUN().Forwarded,
		Reached:      optionalTime(current.WebRTCReached),
		STUNReached:  optionalTime(current.STUNReached),
	}
	switch mapping := s.udpMapping.Load(); {
	case !s.IsOpen():
		st.Port = "closed"
	case !s.node.WebRTC.IsOn():
		st.Port = "off"
	case !current.WebRTC:
		st.Port = "unasked"
	case mapping == nil:
		st.Port = "asking"
	case mapping.Err == nil:
		st.Port = "mapped"
	default:
		st.Port, st.PortError = "manual", mapping.Err.Error()
	}
	return st
}

func (n *managedName) state(host string, on bool, record dyndns.Record) NameState {
	st := NameState{Name: host, On: on, Address: addrText(record.Address)}
	if err := n.addressError(); err != nil {
		st.AddressError, st.Rejected = err.Error(), errors.Is(err, dyndns.ErrRejected)
		st.Refused, st.Mismatch = errors.Is(err, dyndns.ErrRefused), errors.Is(err, dyndns.ErrMismatch)
	}
	if m := n.manager.Load(); m != nil && on {
		st.Valid, st.Expires = m.HasCertificate(host), optionalTime(m.Expiry(host))
	}
	if err := n.certificateError(host); err != nil && on {
		st.CertificateError = err.Error()
	}
	return st
}

func optionalTime(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}
