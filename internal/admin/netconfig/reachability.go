package netconfig

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"shoal/internal/network/fetch"
)

const (
	checkTimeout = 6 * time.Second
	maxCheckBody = 4 << 10 // bytes
)

// Reachability is the result of a request from the node to its own public URL. It does not show
// whether a firewall blocks outside clients. Behind a router without NAT loopback, the request can
// fail even though outside clients can connect.
type Reachability struct {
	Result string `json:"result" enum:"none,ok,outside,dns,connection,certificate,elsewhere" doc:"outside means that the request failed, but the Internet has reached the URL through the opened line."`
	Detail string `json:"detail,omitempty"`
}

// CheckURL finds out whether the public URL leads to this instance.
func (s *Service) CheckURL(ctx context.Context) (Reachability, error) {
	r, err := s.requestPublicURL(ctx)
	// A router without NAT loopback refuses the request, or answers with its own login page.
	mayBeRouter := r.Result == "connection" || r.Result == "certificate"
	if mayBeRouter && s.node.WasReached != nil && s.node.WasReached(s.node.Config.PublicURL) {
		r.Result = "outside"
	}
	return r, err
}

// requestPublicURL fetches the OAuth client ID through the public URL. The ID is unique to an
// instance, so a match shows that the URL leads here.
func (s *Service) requestPublicURL(ctx context.Context) (Reachability, error) {
	cfg := s.node.Config
	if cfg.PublicURL == "" {
		return Reachability{Result: "none"}, nil
	}
	ownClientID, err := s.node.ClientID(ctx)
	roots, rootsErr := cfg.Federation.CertPool()
	if err := errors.Join(err, rootsErr); err != nil {
		return Reachability{}, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, cfg.PublicURL, nil)
	if err != nil {
		return Reachability{}, err
	}
	req.URL.Path = "/api/v1/oauth-clients/local"
	client := http.Client{
		// An administrator chose the URL, and it may well be on the local network.
		Transport: &http.Transport{
			DialContext:       fetch.Dialer(true).DialContext,
			TLSClientConfig:   &tls.Config{RootCAs: roots},
			DisableKeepAlives: true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       checkTimeout,
	}
	res, err := client.Do(req)
	if err != nil {
		// A failed request is a result, and not an error. Unwrap removes the method and URL from
		// the text.
		return Reachability{Result: failureResult(err), Detail: errors.Unwrap(err).Error()}, nil
	}
	defer res.Body.Close()
	var reply struct {
		ClientID string `json:"client_id"`
	}
	if json.NewDecoder(io.LimitReader(res.Body, maxCheckBody)).Decode(&reply) != nil || reply.ClientID != ownClientID {
		return Reachability{Result: "elsewhere"}, nil
	}
	return Reachability{Result: "ok"}, nil
}

// failureResult returns the Reachability.Result for a failed request.
func failureResult(err error) string {
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return "dns"
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "certificate"
	}
	return "connection"
}
