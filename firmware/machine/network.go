package machine

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"shoal/firmware/helper"
	"shoal/firmware/provision"
	"shoal/internal/api/appliance"
	"shoal/internal/api/schema"
	"shoal/internal/catalog"
)

// networkFields maps field names of package provision to the API's field names. It lists only the
// names that differ.
var networkFields = map[string]string{
	"wifi.name": "wifiName", "wifi.password": "wifiPassword", "wifi.country": "wifiCountry",
	"accessPoint.mode": "accessPointMode", "accessPoint.name": "accessPointName", "accessPoint.password": "accessPointPassword",
}

// Network returns the network settings and their state.
func (m Machine) Network(ctx context.Context) (appliance.Network, error) {
	var status provision.NetworkStatus
	err := m.Helper.Call(ctx, provision.CallNetworkGet, nil, &status)
	return networkReply(status), err
}

// SetNetwork validates and applies network settings.
func (m Machine) SetNetwork(ctx context.Context, req appliance.NetworkChange) (appliance.Network, error) {
	change := provision.NetworkChange{
		Network: provision.Network{
			Name: req.Name, Address: req.Address, Gateway: req.Gateway, DNS: req.DNS,
			WiFi:        provision.WiFi{Name: req.WiFiName, Country: req.WiFiCountry},
			AccessPoint: provision.AccessPoint{Mode: req.AccessPointMode, Name: req.AccessPointName},
		},
		KeepWiFiPassword:        req.WiFiPassword == nil && req.WiFiName != "",
		KeepAccessPointPassword: req.AccessPointPassword == nil,
	}
	if req.WiFiPassword != nil {
		change.Network.WiFi.Password = *req.WiFiPassword
	}
	if req.AccessPointPassword != nil {
		change.Network.AccessPoint.Password = *req.AccessPointPassword
	}
	// The helper validates again, but its error does not list the fields.
	var invalid schema.FieldErrors
	for _, e := range change.Network.FieldErrors() {
		invalid = append(invalid, schema.FieldError{Field: cmp.Or(networkFields[e.Field], e.Field), Text: e.Problem})
	}
	if len(invalid) > 0 {
		return appliance.Network{}, invalid
	}
	var status provision.NetworkStatus
	err := m.Helper.Call(ctx, provision.CallNetworkSet, change, &status)
	if e, ok := errors.AsType[*helper.Error](err); ok && e.Code == provision.CodeInvalid {
		err = schema.FieldErrors{{Text: e.Message}}
	}
	return networkReply(status), err
}

// networkReply converts the helper's status for the API. It copies lists into non-nil slices, so
// that an empty list is encoded as [] instead of null.
func networkReply(s provision.NetworkStatus) appliance.Network {
	n := s.Network
	reply := appliance.Network{
		NetworkSettings: appliance.NetworkSettings{
			Name: n.Name, WiFiName: n.WiFi.Name, WiFiCountry: n.WiFi.Country,
			Address: n.Address, Gateway: n.Gateway, DNS: append([]string{}, n.DNS...),
			AccessPointMode: n.AccessPoint.Mode, AccessPointName: n.AccessPoint.Name,
		},
		HasWiFiPassword: s.HasWiFiPassword, HasAccessPointPassword: s.HasAccessPointPassword,
		WiFiState: string(s.WiFiState), Interfaces: []appliance.NetworkInterface{},
	}
	for _, i := range s.Interfaces {
		i.Addresses = append([]string{}, i.Addresses...)
		reply.Interfaces = append(reply.Interfaces, appliance.NetworkInterface(i))
	}
	return reply
}

// PortalPage returns a function that picks the captive portal's landing page. If exactly one public
// stream is live, that is the stream's watch page. Otherwise it is the front page, which leads to
// the setup page on a new board.
func PortalPage(c *catalog.Catalog) func(*http.Request) string {
	return func(r *http.Request) string {
		// Two results are enough to tell one live stream from several.
		liveVideos, _, err := c.Videos(r.Context(), catalog.VideoFilter{IsLive: new(true), Count: 2})
		if err != nil {
			return "/"
		}
		if len(liveVideos) != 1 {
			return "/"
		}
		return "/w/" + liveVideos[0].UUID
	}
}
