package dyndns

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// fakeDNS holds records by type and name, such as "A mill.example.". If it is empty, it is a server
// that cannot be reached.
type fakeDNS map[string]string

func (c *Client) useDNS(network, authoritative fakeDNS) {
	c.resolver = network
	c.resolverAt = func(string) resolver { return authoritative }
}

func (d fakeDNS) get(key string) (string, error) {
	if d[key] == "" {
		return "", &net.DNSError{IsNotFound: len(d) > 0, IsTimeout: len(d) == 0}
	}
	return d[key], nil
}

func (d fakeDNS) LookupCNAME(_ context.Context, name string) (string, error) {
	return d.get("CNAME " + name)
}

func (d fakeDNS) LookupNS(_ context.Context, name string) ([]*net.NS, error) {
	host, err := d.get("NS " + name)
	if err != nil {
		return nil, err
	}
	return []*net.NS{{Host: host}}, nil
}

func (d fakeDNS) LookupNetIP(_ context.Context, _, name string) ([]netip.Addr, error) {
	text, err := d.get("A " + name)
	if err != nil {
		return nil, err
	}
	return []netip.Addr{netip.MustParseAddr(text)}, nil
}

func (d fakeDNS) LookupTXT(_ context.Context, name string) ([]string, error) {
	text, err := d.get("TXT " + name)
	return []string{text}, err
}

func TestCheckName(t *testing.T) {
	const name, zone, right, old = "A live.mill.example.", "NS mill.example.", "203.0.113.2", "203.0.113.1"
	for title, tt := range map[string]struct {
		network, authoritative fakeDNS
		want                   error
	}{
		"old address in a cache": {fakeDNS{zone: "ns", name: old}, fakeDNS{name: right}, nil},
		"old address":            {fakeDNS{zone: "ns", name: right}, fakeDNS{name: old}, ErrMismatch},
		"no address":             {fakeDNS{zone: "ns"}, fakeDNS{zone: "ns"}, ErrMismatch},
		"alias": {
			fakeDNS{"CNAME live.mill.example.": "mill.dns.example.", "NS dns.example.": "ns"},
			fakeDNS{"A mill.dns.example.": right},
			nil,
		},
		"name servers blocked":        {fakeDNS{zone: "ns", name: right}, nil, nil},
		"blocked, old address":        {fakeDNS{zone: "ns", name: old}, nil, ErrMismatch},
		"blocked, the router's entry": {fakeDNS{zone: "ns", name: "192.168.0.2"}, nil, errNoAnswer},
		"no DNS":                      {nil, nil, errNoAnswer},
	} {
		c := New(Account{})
		c.useDNS(tt.network, tt.authoritative)
		if err := c.checkName(t.Context(), "live.mill.example", secondAddr); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", title, err, tt.want)
		}
	}
}

// TestUpdateWithoutEffect has a service that reports a failure with status 200, and later works.
func TestUpdateWithoutEffect(t *testing.T) {
	for title, tt := range map[string]struct {
		reply  string
		stored netip.Addr
	}{
		"XML":                     {"<interface-response><ErrCount>1</ErrCount></interface-response>", firstAddr},
		"text":                    {"ERROR: Unable to locate this record", firstAddr},
		"stored as a success too": {"ERROR", secondAddr},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				records := fakeDNS{"A mill.example.": firstAddr.String()}
				var sent []time.Duration
				c := urlClient(func(w http.ResponseWriter, r *http.Request) {
					if sent = append(sent, time.Since(start)); len(sent) > 1 {
						records["A mill.example."] = r.FormValue("myip")
					}
					_, _ = io.WriteString(w, tt.reply)
				})
				c.useDNS(records, nil)
				ctx, cancel := context.WithTimeout(t.Context(), 24*time.Hour)
				defer cancel()
				address := func(context.Context) (netip.Addr, error) { return secondAddr, nil }
				for record, err := range c.Follow(ctx, "mill.example", Record{Address: tt.stored, Updated: start}, address) {
					if len(sent) == 1 && (!errors.Is(err, ErrMismatch) || !strings.Contains(err.Error(), "points to 203.0.113.1")) {
						t.Fatalf("error %v after a failed update", err)
					}
					if len(sent) > 1 && (err != nil || record.Address != secondAddr) {
						t.Fatalf("record %v and error %v after a successful update", record, err)
					}
				}
				if len(sent) != 2 || sent[1] < resendInterval || sent[1] > resendInterval+2*checkInterval {
					t.Errorf("updates at %v, want a second one after %v", sent, resendInterval)
				}
			})
		})
	}
}

func TestSlowUpdateIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		c := urlClient(func(http.ResponseWriter, *http.Request) {})
		c.useDNS(fakeDNS{"NS mill.example.": "ns"}, nil)
		c.resolverAt = func(string) resolver {
			if time.Since(start) < 40*time.Second {
				return fakeDNS{"A mill.example.": firstAddr.String()}
			}
			return fakeDNS{"A mill.example.": secondAddr.String()}
		}
		f := follower{client: c, host: "mill.example"}
		if err := f.update(t.Context(), secondAddr); err != nil || time.Since(start) < 40*time.Second {
			t.Errorf("error %v after %v", err, time.Since(start))
		}
	})
}

// desecClient answers the question for the account's domains itself.
func desecClient(h http.HandlerFunc) *Client {
	c := New(Account{Name: "mill.dedyn.io", Token: secret})
	c.useDNS(nil, fakeDNS{"TXT proof.mill.dedyn.io.": "value"})
	c.http.Transport = handlerTransport(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("owns_qname") {
			_, _ = io.WriteString(w, `[{"name": "mill.dedyn.io", "minimum_ttl": 60}]`)
			return
		}
		h(w, r)
	})
	return c
}

// The nearest sites serve the record at once, but the others may take a minute.
func TestSetTXTWaitsForAllSites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := desecClient(func(http.ResponseWriter, *http.Request) {})
		for value, want := range map[string]time.Duration{"value": 80 * time.Second, "never served": propagationTimeout, "": 0} {
			start := time.Now()
			if err := c.SetTXT(t.Context(), "proof.mill.dedyn.io", value); err != nil || time.Since(start) != want {
				t.Errorf("%q: error %v after %v, want none after %v", value, err, time.Since(start), want)
			}
		}
	})
}

func TestRefusedAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const changeAt = 5 * time.Hour
		start := time.Now()
		var sent []string
		c := desecClient(func(w http.ResponseWriter, r *http.Request) {
			if sent = append(sent, r.FormValue("myipv4")); r.FormValue("myipv4") == firstAddr.String() {
				http.Error(w, "- non_field_errors:\n  - IP address 203.0.113.1 not allowed.\n- {}", http.StatusBadRequest)
			}
		})
		address := func(context.Context) (netip.Addr, error) {
			if time.Since(start) < changeAt {
				return firstAddr, nil
			}
			return secondAddr, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), changeAt+2*checkInterval)
		defer cancel()
		for _, err := range c.Follow(ctx, "mill.dedyn.io", Record{}, address) {
			hasReason := errors.Is(err, ErrRefused) && strings.Contains(err.Error(), "IP address 203.0.113.1 not allowed.")
			if hasReason != (time.Since(start) < changeAt) {
				t.Fatalf("error %v after %v", err, time.Since(start))
			}
		}
		if want := []string{firstAddr.String(), secondAddr.String()}; !slices.Equal(sent, want) {
			t.Errorf("sent %v, want %v", sent, want)
		}
	})
}

func TestRefusalHidesCredentials(t *testing.T) {
	c := urlClient(func(w http.ResponseWriter, r *http.Request) { http.Error(w, r.URL.String(), http.StatusBadRequest) })
	if err := c.Publish(t.Context(), "mill.example", firstAddr); !errors.Is(err, ErrRefused) || strings.Contains(err.Error(), secret) {
		t.Errorf("error %v, want a refusal without the token", err)
	}
}
