package dyndns

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/network/fetch"
	"shoal/internal/sys/retry"
)

const (
	desecDomainsURL = "https://desec.io/api/v1/domains/"
	desecUpdateURL  = "https://update.dedyn.io/"
	desecEchoURL    = "https://checkipv4.dedyn.io/"

	propagationTimeout  = 2 * time.Minute
	propagationInterval = 2 * time.Second
)

var desecNameServers = []string{"ns1.desec.io:53", "ns2.desec.org:53"}

// ObservedAddress returns the address from which the Internet sees this machine. It needs no
// deSEC account.
func (c *Client) ObservedAddress(ctx context.Context) (netip.Addr, error) {
	reply, err := c.send(ctx, http.MethodGet, desecEchoURL, "", nil)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("find the public address: %v", err) // never ErrRejected
	}
	addr, _ := netip.ParseAddr(strings.TrimSpace(string(reply)))
	if !addr.Is4() {
		return netip.Addr{}, errors.New("find the public address: the reply is not an IPv4 address")
	}
	return addr, nil
}

// Verify checks that a deSEC token belongs to the name's owner, and changes nothing. An update URL
// cannot be checked that way, and always passes.
func (c *Client) Verify(ctx context.Context) error {
	if c.account.Token == "" {
		return nil
	}
	_, err := c.findZone(ctx)
	return err
}

type zone struct {
	Name       string `json:"name"`
	MinimumTTL int    `json:"minimum_ttl"`
}

func (c *Client) findZone(ctx context.Context) (zone, error) {
	reply, err := c.send(ctx, http.MethodGet, desecDomainsURL+"?owns_qname="+url.QueryEscape(c.account.Name), c.account.Token, nil)
	if err != nil {
		return zone{}, err
	}
	var zones []zone
	if err := json.Unmarshal(reply, &zones); err != nil {
		return zone{}, fmt.Errorf("read deSEC's domains: %w", err)
	}
	if len(zones) == 0 {
		return zone{}, fmt.Errorf("%w (the account has no such domain)", ErrRejected)
	}
	return zones[0], nil
}

// SetTXT sets the TXT record of a subdomain at deSEC, and waits until it is served. An empty value
// deletes the record.
func (c *Client) SetTXT(ctx context.Context, name, value string) error {
	z, err := c.findZone(ctx)
	if err != nil {
		return err
	}
	records := []string{}
	if value != "" {
		records = append(records, strconv.Quote(value))
	}
	body, err := json.Marshal([]map[string]any{{
		"subname": strings.TrimSuffix(name, "."+z.Name),
		"type":    "TXT",
		"ttl":     z.MinimumTTL,
		"records": records,
	}})
	if err != nil {
		return err
	}
	_, err = c.send(ctx, http.MethodPut, desecDomainsURL+url.PathEscape(z.Name)+"/rrsets/", c.account.Token, body)
	if err == nil && value != "" {
		awaitRecord(ctx, (*net.Resolver).LookupTXT, name, value)
	}
	return err
}

// AwaitAddress waits until deSEC serves a published address. With an update URL it returns at once.
func (c *Client) AwaitAddress(ctx context.Context, host string, addr netip.Addr) {
	if c.account.Token != "" {
		awaitRecord(ctx, (*net.Resolver).LookupHost, host, addr.String())
	}
}

// awaitRecord asks deSEC's servers directly, because a resolver would cache a negative answer. It
// gives up silently, because some networks block such queries.
func awaitRecord(ctx context.Context, lookup func(*net.Resolver, context.Context, string) ([]string, error), name, want string) {
	ctx, cancel := context.WithTimeout(ctx, propagationTimeout)
	defer cancel()
	for _, server := range desecNameServers {
		resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return fetch.Dialer(false).DialContext(ctx, network+"4", server)
		}}
		for range retry.Poll(ctx, propagationInterval) {
			// The resolver observes only deadlines, so this one also bounds a cancellation.
			queryCtx, cancel := context.WithTimeout(ctx, propagationInterval)
			values, _ := lookup(resolver, queryCtx, name+".")
			cancel()
			if slices.Contains(values, want) {
				break
			}
		}
	}
}
