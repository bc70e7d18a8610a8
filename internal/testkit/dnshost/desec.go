//go:build linux

package dnshost

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// Domain and Token belong to the only account.
const (
	Domain = "mill.dedyn.io"
	Token  = "the-token-of-the-mill"
)

// minimumTTL is the lowest TTL, in seconds, that this imitation of the DNS provider deSEC accepts.
const minimumTTL = 3600

// serviceNames are the host names that resolve to the Services themselves.
var serviceNames = []string{"desec.io", "update.dedyn.io", "checkipv4.dedyn.io", "ns1.desec.io", "ns2.desec.org", "acme.example"}

type recordKey struct{ name, kind string }

// Record returns the value of a name's record of a type such as "A", or "".
func (s *Services) Record(name, kind string) string {
	if kind == "A" && slices.Contains(serviceNames, name) {
		return s.Host.Addr.String()
	}
	value, _ := s.records.Load(recordKey{name, kind})
	text, _ := value.(string)
	return text
}

// SetAddress sets a name's A record.
func (s *Services) SetAddress(name, address string) { s.records.Store(recordKey{name, "A"}, address) }

// ServeDNS implements dns.Handler.
func (s *Services) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	reply, q := new(dns.Msg).SetReply(query), query.Question[0]
	reply.Authoritative, reply.RecursionAvailable = true, true
	kind := dns.TypeToString[q.Qtype]
	if value := s.Record(strings.ToLower(strings.TrimSuffix(q.Name, ".")), kind); value != "" {
		// This is a line of a zone file, with a TTL of one second.
		if record, err := dns.NewRR(q.Name + " 1 " + kind + " " + value); err == nil {
			reply.Answer = append(reply.Answer, record)
		}
	}
	_ = w.WriteMsg(reply)
}

func (s *Services) api() http.Handler {
	mux := http.NewServeMux()
	withToken := func(pattern string, h http.HandlerFunc) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "Token "+Token && r.FormValue("password") != Token {
				http.Error(w, "Invalid token.", http.StatusUnauthorized)
				return
			}
			h(w, r)
		})
	}
	mux.HandleFunc("GET checkipv4.dedyn.io/{$}", func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		fmt.Fprint(w, host)
	})
	withToken("GET update.dedyn.io/", s.updateAddress)
	withToken("GET desec.io/api/v1/domains/{$}", listDomains)
	withToken("PUT desec.io/api/v1/domains/"+Domain+"/rrsets/{$}", s.putRecords)
	return mux
}

func owns(name string) bool { return strings.HasSuffix("."+name, "."+Domain) }

func listDomains(w http.ResponseWriter, r *http.Request) {
	if owns(r.FormValue("owns_qname")) {
		fmt.Fprintf(w, `[{"name":%q,"minimum_ttl":%d}]`, Domain, minimumTTL)
	} else {
		fmt.Fprint(w, "[]")
	}
}

func (s *Services) updateAddress(w http.ResponseWriter, r *http.Request) {
	switch name := r.FormValue("hostname"); {
	case s.Throttled.Load():
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
	case !owns(name):
		http.Error(w, "nohost", http.StatusNotFound)
	default:
		s.Updates.Add(1)
		s.SetAddress(name, r.FormValue("myipv4"))
		fmt.Fprint(w, "good")
	}
}

func (s *Services) putRecords(w http.ResponseWriter, r *http.Request) {
	var sets []struct {
		Subname, Type string
		TTL           int
		Records       []string
	}
	if err := json.NewDecoder(r.Body).Decode(&sets); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	for _, set := range sets {
		value := strings.Join(set.Records, " ")
		isQuoted := value == "" || strings.HasPrefix(value, `"`)
		if set.TTL < minimumTTL || set.Records == nil || !isQuoted {
			http.Error(w, "invalid RRset", http.StatusBadRequest)
			return
		}
		s.records.Store(recordKey{set.Subname + "." + Domain, set.Type}, value)
	}
}
