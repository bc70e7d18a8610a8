package dyndns

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/sys/retry"
)

const (
	desecAPIHost    = "desec.io"
	desecUpdateHost = "update.dedyn.io"
	desecDomainsURL = "https://" + desecAPIHost + "/api/v1/domains/"
	desecUpdateURL  = "https://" + desecUpdateHost + "/"
	desecEchoURL    = "https://checkipv4.dedyn.io/"

	propagationTimeout  = 2 * time.Minute
	propagationInterval = 2 * time.Second
	// replicationDelay is how long a record may take to reach all of deSEC's sites. A node can ask
	// only the nearest ones, but a certificate authority asks from several regions. A site that has
	// missed a change catches up within a minute.
	replicationDelay = 80 * time.Second
)

var desecNameServers = []string{"ns1.desec.io", "ns2.desec.org"}

// ObservedAddress returns the address from which the Internet sees this machine. It needs no
// deSEC account.
func (c *Client) ObservedAddress(ctx context.Context) (netip.Addr, error) {
	reply, err := c.send(ctx, http.MethodGet, desecEchoURL, "", nil)
	if err != nil {
		// The error is not wrapped. This request has no credentials, so its failure must not count
		// as ErrRejected.
		return netip.Addr{}, fmt.Errorf("find the public address: %v", err)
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

// SetTXT sets the TXT record of a subdomain at deSEC, and waits until it is served everywhere. An
// empty value deletes the record.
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
	if err != nil {
		return err
	}
	if value == "" {
		return nil
	}
	// Wait until deSEC's nearest name servers have the record. Then wait for the rest of
	// replicationDelay, because its other sites cannot be asked from here.
	replicated := time.Now().Add(replicationDelay)
	c.awaitRecord(ctx, func(ctx context.Context, r resolver) bool {
		values, _ := r.LookupTXT(ctx, name+".")
		return slices.Contains(values, value)
	})
	return retry.Sleep(ctx, time.Until(replicated))
}

// AwaitAddress waits until deSEC serves a published address. For an account with an update URL, it
// returns at once, because Client.Follow looks the name up after each update.
func (c *Client) AwaitAddress(ctx context.Context, host string, addr netip.Addr) {
	if c.account.Token == "" {
		return
	}
	c.awaitRecord(ctx, func(ctx context.Context, r resolver) bool {
		found, _ := addressesAt(ctx, r, host+".")
		return slices.Contains(found, addr)
	})
}

// awaitRecord asks deSEC's servers directly, because a resolver would cache a negative answer. It
// gives up silently, because some networks block such queries.
func (c *Client) awaitRecord(ctx context.Context, isServed func(context.Context, resolver) bool) {
	ctx, cancel := context.WithTimeout(ctx, propagationTimeout)
	defer cancel()
	for _, server := range desecNameServers {
		for range retry.Poll(ctx, propagationInterval) {
			// The resolver obeys a context's deadline, but not its cancellation. This short
			// deadline therefore also limits how long a canceled call continues.
			queryCtx, cancel := context.WithTimeout(ctx, propagationInterval)
			served := isServed(queryCtx, c.resolverAt(server))
			cancel()
			if served {
				break
			}
		}
	}
}

// refusalReason returns the explanation in a reply with status 400 if it is from deSEC. Another
// service might repeat the credentials in it.
func refusalReason(target *url.URL, body io.Reader) string {
	const maxReasonLength = 200
	var reason []byte
	if target.Host == desecAPIHost || target.Host == desecUpdateHost {
		reason, _ = io.ReadAll(io.LimitReader(body, maxReasonLength))
	}
	words := strings.Fields(strings.ToValidUTF8(string(reason), ""))
	return cmp.Or(strings.Join(words, " "), "status 400")
}
