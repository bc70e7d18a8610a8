package portmap

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"testing"

	"github.com/huin/goupnp"

	"shoal/internal/testkit/assert"
)

// routerWithoutLeases returns a router that refuses every timed lease with the given error code.
func routerWithoutLeases(t *testing.T, code int) *upnpRouter {
	const envelope = `<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/"><s:Body>%s</s:Body></s:Envelope>`
	const fault = `<s:Fault><detail><UPnPError><errorCode>%d</errorCode></UPnPError></detail></s:Fault>`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request struct {
			Lease int `xml:"Body>AddPortMapping>NewLeaseDuration"`
		}
		if err := xml.NewDecoder(r.Body).Decode(&request); err != nil {
			t.Error(err)
		}
		if request.Lease == 0 {
			fmt.Fprintf(w, envelope, "<AddPortMappingResponse/>")
			return
		}
		w.WriteHeader(http.StatusInternalServerError)
		fmt.Fprintf(w, envelope, fmt.Sprintf(fault, code))
	}))
	t.Cleanup(server.Close)
	control, err := url.Parse(server.URL)
	assert.NoError(t, err)
	return &upnpRouter{
		gateway: netip.MustParseAddr(control.Hostname()),
		service: &goupnp.Service{
			ServiceType: "urn:schemas-upnp-org:service:WANIPConnection:1",
			ControlURL:  goupnp.URLField{URL: *control, Ok: true},
		},
	}
}

func TestPermanentLease(t *testing.T) {
	const codeActionFailed = 501
	for code, want := range map[int]bool{codeOnlyPermanent: true, codeInvalidArguments: true, codeActionFailed: false} {
		_, err := routerWithoutLeases(t, code).addMapping(t.Context(), 8443, 443)
		if granted := err == nil; granted != want {
			t.Errorf("after error %d: got %v; want a permanent mapping: %t", code, err, want)
		}
	}
}
