package rest

import (
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog/auth"
)

// Endpoint describes how to publish or play a stream with one protocol. The studio, which is the
// page where an owner manages a stream, displays these settings.
type Endpoint struct {
	Protocol string
	Listener netip.AddrPort // zero for a protocol that runs over the site's HTTP server
	Fields   []Field
}

// Field is a value to copy into an encoder or player.
type Field struct {
	// Name selects the label that the UI shows; see shape.EndpointField.
	Name string
	// Value may contain {host}, {port}, {addr} (host:port), {origin} (the site's URL), {uuid} and
	// {key}. Placeholders are not expanded in the field named "passphrase".
	Value string
}

// endpoints returns the endpoints of c.Video, with their placeholders filled in. The list is empty
// if the caller may not see the stream key.
func (c *call) endpoints() []shape.Endpoint {
	all := []shape.Endpoint{}
	if c.api.Endpoints == nil || !c.CanHoldKey(&c.Video) {
		return all
	}
	for _, e := range c.api.Endpoints() {
		shown := shape.Endpoint{Protocol: e.Protocol, Fields: []shape.EndpointField{}}
		for _, f := range e.Fields {
			if (f.Name == "play" || f.Name == "listen") && auth.NeedsToken(&c.Video) {
				continue // these are playback URLs, which would not work without a token
			}
			shown.Fields = append(shown.Fields, c.endpointField(f, e.Listener))
		}
		if len(shown.Fields) > 0 {
			all = append(all, shown)
		}
	}
	return all
}

// endpointField converts a field. A passphrase is shown as it is and is always secret. Any other value
// is a template, and is secret only if it contains the stream key.
func (c *call) endpointField(f Field, listener netip.AddrPort) shape.EndpointField {
	if f.Name == "passphrase" {
		return shape.EndpointField{Name: f.Name, Value: f.Value, Secret: true}
	}
	return shape.EndpointField{Name: f.Name, Value: c.expandTemplate(f, listener), Secret: strings.Contains(f.Value, "{key}")}
}

// expandTemplate fills in the placeholders of a Field.Value for the stream in the request's path.
func (c *call) expandTemplate(f Field, listener netip.AddrPort) string {
	template, origin := f.Value, c.shareOrigin()
	host, port, key := c.Origin.Hostname(), strconv.Itoa(int(listener.Port())), c.Video.Live.Key
	// The steps below can each replace the host, and the last one that applies wins.
	//
	// Prefer the node's address on the caller's local network, which is where the encoder is. The
	// "listen" URL is an exception, because it is for radio listeners, who may be anywhere.
	if local := c.encoderOrigin(); local != c.Origin && f.Name != "listen" {
		host, origin = local.Hostname(), local
	}
	// The floating IP is the cluster's address that moves to a working node. It reaches only a
	// protocol that runs over HTTP or listens on all addresses.
	runsOverHTTP := !listener.IsValid()
	if addr, ok := c.preferredFloatingIP(); ok && (runsOverHTTP || listener.Addr().IsUnspecified()) {
		host = addr.String()
	}
	// A loopback listener is reachable at no IP address but its own. A host name is left as it is.
	if _, err := netip.ParseAddr(host); err == nil && listener.Addr().Unmap().IsLoopback() {
		host = listener.Addr().Unmap().String()
	}
	// A template with a slash is a URL or a path, so the key must be escaped.
	if strings.Contains(template, "/") {
		key = url.PathEscape(key)
	}
	return strings.NewReplacer(
		"{host}", host, "{port}", port, "{addr}", net.JoinHostPort(host, port),
		"{origin}", origin.String(), "{uuid}", c.Video.UUID, "{key}", key,
	).Replace(template)
}
