package app

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"shoal/federation/rest/shape"
	"shoal/firmware/helper"
	"shoal/firmware/portal"
	netconfig "shoal/firmware/provision"
	"shoal/internal/api/schema"
	"shoal/internal/catalog"
)

// networkFields maps the field names of package provision to those of the API, where they differ.
var networkFields = map[string]string{
	"wifi.name": "wifiName", "wifi.password": "wifiPassword", "wifi.country": "wifiCountry",
	"accessPoint.mode": "accessPointMode", "accessPoint.name": "accessPointName", "accessPoint.password": "accessPointPassword",
}

func (m machine) Network(ctx context.Context) (shape.Network, error) {
	var status netconfig.NetworkStatus
	err := m.helper.Call(ctx, netconfig.CallNetworkGet, nil, &status)
	return networkReply(status), err
}

func (m machine) SetNetwork(ctx context.Context, c shape.NetworkChange) (shape.Network, error) {
	change := netconfig.NetworkChange{
		Network: netconfig.Network{
			Name: c.Name, Address: c.Address, Gateway: c.Gateway, DNS: c.DNS,
			WiFi:        netconfig.WiFi{Name: c.WiFiName, Country: c.WiFiCountry},
			AccessPoint: netconfig.AccessPoint{Mode: c.AccessPointMode, Name: c.AccessPointName},
		},
		KeepWiFiPassword:        c.WiFiPassword == nil && c.WiFiName != "",
		KeepAccessPointPassword: c.AccessPointPassword == nil,
	}
	if c.WiFiPassword != nil {
		change.Network.WiFi.Password = *c.WiFiPassword
	}
	if c.AccessPointPassword != nil {
		change.Network.AccessPoint.Password = *c.AccessPointPassword
	}
	// The helper validates again, but its error does not list the fields.
	var mistakes schema.FieldErrors
	for _, e := range change.Network.FieldErrors() {
		mistakes = append(mistakes, schema.FieldError{Field: cmp.Or(networkFields[e.Field], e.Field), Text: e.Problem})
	}
	if len(mistakes) > 0 {
		return shape.Network{}, mistakes
	}
	var status netconfig.NetworkStatus
	err := m.helper.Call(ctx, netconfig.CallNetworkSet, change, &status)
	if e, ok := errors.AsType[*helper.Error](err); ok && e.Code == netconfig.CodeInvalid {
		err = schema.FieldErrors{{Text: e.Message}}
	}
	return networkReply(status), err
}

func networkReply(s netconfig.NetworkStatus) shape.Network {
	n := s.Network
	reply := shape.Network{
		NetworkSettings: shape.NetworkSettings{
			Name: n.Name, WiFiName: n.WiFi.Name, WiFiCountry: n.WiFi.Country,
			Address: n.Address, Gateway: n.Gateway, DNS: append([]string{}, n.DNS...),
			AccessPointMode: n.AccessPoint.Mode, AccessPointName: n.AccessPoint.Name,
		},
		HasWiFiPassword: s.HasWiFiPassword, HasAccessPointPassword: s.HasAccessPointPassword,
		WiFiState: string(s.WiFiState), Interfaces: []shape.NetworkInterface{},
	}
	for _, i := range s.Interfaces {
		i.Addresses = append([]string{}, i.Addresses...)
		reply.Interfaces = append(reply.Interfaces, shape.NetworkInterface(i))
	}
	return reply
}

// captivePortal redirects the connectivity probes on an appliance's access point.
func (n *Node) captivePortal(next http.Handler) http.Handler {
	if n.helper == nil {
		return next
	}
	return portal.Redirect(n.cfg.PublicURL, n.portalPage, next)
}

// portalPage returns the watch page of the only public stream that is live. Otherwise it returns the
// front page, which leads to the setup page on a new board.
func (n *Node) portalPage(r *http.Request) string {
	live, _, err := n.catalog.Videos(r.Context(), catalog.VideoFilter{IsLive: new(true), Count: 2})
	if err != nil || len(live) != 1 {
		return "/"
	}
	return "/w/" + live[0].UUID
}
