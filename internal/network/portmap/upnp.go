package portmap

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strconv"
	"strings"

	"github.com/huin/goupnp"
	"github.com/huin/goupnp/httpu"
	"github.com/huin/goupnp/soap"
	"github.com/huin/goupnp/ssdp"

	"shoal/internal/network/listen"
)

const (
	// Error codes of AddPortMapping in the WANIPConnection service.
	codeInvalidArguments = 402
	codeConflict         = 718
	codeOnlyPermanent    = 725

	maxAttempts    = 8
	maxServices    = 8
	maxReplyLength = 256 << 10
)

// refusalError is the router's negative answer to AddPortMapping.
type refusalError struct{ error }

type upnpRouter struct {
	protocol
	gateway netip.Addr
	service *goupnp.Service // the service that granted the port, or nil
}

// add requests or renews a mapping. It uses the service that it has used before, or else searches
// for the router's services and tries each until one grants the port.
func (r *upnpRouter) add(ctx context.Context, internal, external uint16) (granted netip.AddrPort, err error) {
	services := []*goupnp.Service{r.service}
	if r.service == nil {
		if services, err = r.discover(ctx); err != nil {
			return granted, err
		}
	}
	// This error remains if the search has found no service.
	err = errors.New("the router does not offer it")
	// The loop sets r.service, which selects the service that the calls go to. After a success it
	// stays set for renewals.
	for _, r.service = range services[:min(len(services), maxServices)] {
		// A router may list a service for each kind of Internet connection, such as DSL and
		// Ethernet, and only the active one has an external address. Skip the others. If there is
		// only one service, try it even without an address.
		var addr netip.Addr
		addr, err = r.externalAddress(ctx)
		if len(services) > 1 && !addr.IsGlobalUnicast() {
			err = errors.Join(errors.New("the router has no external address"), err)
			continue
		}
		var port uint16
		port, err = r.addMapping(ctx, internal, external)
		if err == nil {
			return netip.AddrPortFrom(addr, port), nil
		}
	}
	return granted, err
}

// externalAddress returns the zero Addr if the service reports none.
func (r *upnpRouter) externalAddress(ctx context.Context) (netip.Addr, error) {
	var reply struct{ NewExternalIPAddress string }
	err := r.call(ctx, "GetExternalIPAddress", nil, &reply)
	addr, _ := netip.ParseAddr(reply.NewExternalIPAddress)
	return addr, err
}

// addMapping forwards a port, and returns the external port that it got. It tries the next port if
// one is taken, unless r.exact is set.
func (r *upnpRouter) addMapping(ctx context.Context, internal, external uint16) (_ uint16, err error) {
	lease := leaseSeconds
	for range maxAttempts {
		err = r.requestMapping(ctx, internal, external, lease)
		fault, ok := errors.AsType[*soap.SOAPFaultError](err)
		if !ok {
			break // success, or a failure other than a refusal by the router
		}
		detail := fault.Detail.UPnPError
		err = refusalError{fmt.Errorf("error %d (%s)", detail.Errorcode, detail.ErrorDescription)}
		switch detail.Errorcode {
		case codeConflict:
			if r.exact {
				return 0, err
			}
			external = max(external+1, 1024) // skips the privileged ports, also after 65535
		case codeOnlyPermanent, codeInvalidArguments: // some routers call a timed lease invalid
			if lease == 0 {
				return 0, err
			}
			lease = 0 // asks for a permanent mapping
		default:
			return 0, err
		}
	}
	return external, err
}

// requestMapping calls AddPortMapping once. The lease is in seconds, and 0 means permanent.
func (r *upnpRouter) requestMapping(ctx context.Context, internal, external uint16, lease int) error {
	request := struct {
		NewRemoteHost, NewExternalPort, NewProtocol, NewInternalPort, NewInternalClient string
		NewEnabled, NewPortMappingDescription, NewLeaseDuration                         string
	}{
		NewRemoteHost:             "",
		NewExternalPort:           strconv.Itoa(int(external)),
		NewProtocol:               strings.ToUpper(r.network),
		NewInternalPort:           strconv.Itoa(int(internal)),
		NewInternalClient:         listen.SourceFor(r.gateway).String(),
		NewEnabled:                "1",
		NewPortMappingDescription: r.description,
		NewLeaseDuration:          strconv.Itoa(lease),
	}
	return r.call(ctx, "AddPortMapping", &request, nil)
}

func (r *upnpRouter) remove(ctx context.Context, _, external uint16) {
	request := struct{ NewRemoteHost, NewExternalPort, NewProtocol string }{
		NewRemoteHost:   "",
		NewExternalPort: strconv.Itoa(int(external)),
		NewProtocol:     strings.ToUpper(r.network),
	}
	_ = r.call(ctx, "DeletePortMapping", &request, nil) // if this fails, the lease expires
}

func (r *upnpRouter) call(ctx context.Context, action string, in, out any) error {
	client := r.service.NewSOAPClient()
	client.HTTPClient = *r.client()
	return client.PerformActionCtx(ctx, r.service.ServiceType, action, in, out)
}

// discover returns the gateway's services that can forward a port.
func (r *upnpRouter) discover(ctx context.Context) (services []*goupnp.Service, err error) {
	socket, err := httpu.NewHTTPUClientAddr(listen.SourceFor(r.gateway).String())
	if err != nil {
		return nil, err
	}
	defer socket.Close()
	searchCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	const searchPackets = 2 // UDP packets can be lost
	answers, err := ssdp.RawSearch(searchCtx, socket, ssdp.UPNPRootDevice, searchPackets)
	for _, answer := range answers {
		root, err := r.describe(ctx, answer.Header.Get("Location"))
		if err != nil {
			continue
		}
		root.Device.VisitServices(func(s *goupnp.Service) {
			if strings.Contains(s.ServiceType, ":WANIPConnection:") || strings.Contains(s.ServiceType, ":WANPPPConnection:") {
				services = append(services, s)
			}
		})
	}
	return services, err
}

// describe replaces goupnp.DeviceByURL, which would fetch any URL without a size limit.
func (r *upnpRouter) describe(ctx context.Context, location string) (*goupnp.RootDevice, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, location, nil)
	if err != nil {
		return nil, err
	}
	res, err := r.client().Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	var root goupnp.RootDevice
	if err := xml.NewDecoder(res.Body).Decode(&root); err != nil {
		return nil, err
	}
	base, err := req.URL.Parse(strings.TrimSpace(root.URLBaseStr))
	if err == nil {
		root.SetURLBase(base)
	}
	return &root, err
}

func (r *upnpRouter) client() *http.Client {
	return &http.Client{Transport: r, Timeout: requestTimeout}
}

// RoundTrip refuses other hosts than the gateway, because any device can answer a search.
func (r *upnpRouter) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Hostname() != r.gateway.String() {
		return nil, errors.New("the device is not this network's router")
	}
	res, err := (&http.Transport{DisableKeepAlives: true, MaxResponseHeaderBytes: maxReplyLength}).RoundTrip(req)
	if err == nil {
		res.Body = http.MaxBytesReader(nil, res.Body, maxReplyLength)
	}
	return res, err
}
