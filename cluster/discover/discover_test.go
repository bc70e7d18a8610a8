package discover

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/miekg/dns"
	"go.uber.org/goleak"

	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// loopback returns the loopback interface, which carries multicast locally.
func loopback(t *testing.T) net.Interface {
	t.Helper()
	all, err := net.Interfaces()
	assert.NoError(t, err)
	for _, i := range all {
		if i.Flags&net.FlagLoopback != 0 {
			return i
		}
	}
	t.Fatal("there is no loopback interface")
	return net.Interface{}
}

// announce runs an announcer on loopback until the test stops it.
func announce(t *testing.T, node func() Node) (stop func()) {
	t.Helper()
	a := New(node, []string{loopback(t).Name}, slog.New(slog.DiscardHandler))
	a.refresh() // open the sockets before returning; Run reuses them
	if len(a.servers) != 1 {
		t.Fatalf("%d servers", len(a.servers))
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- a.Run(ctx) }()
	return func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// filterByID keeps only the given nodes, because other tests may be announcing too.
func filterByID(all []Result, ids ...string) []Result {
	return slices.DeleteFunc(all, func(f Result) bool { return !slices.Contains(ids, f.Node) })
}

func TestTwoNodesAreFound(t *testing.T) {
	one, two := uuid.NewString(), uuid.NewString()
	var cluster atomic.Value
	cluster.Store("")
	stopOne := announce(t, func() Node { return Node{ID: one, Cluster: cluster.Load().(string), Port: 4433} })
	stopTwo := announce(t, func() Node { return Node{ID: two, Cluster: "c2", Port: 4434} })
	all, err := Find(t.Context(), loopback(t).Name)
	assert.NoError(t, err)
	want := func(name string, f Result) {
		t.Helper()
		if !slices.Contains(all, f) {
			t.Errorf("%s: %+v is not in %+v", name, f, all)
		}
	}
	want("in no cluster", Result{"127.0.0.1:4433", "", one, Site{}})
	want("in a cluster", Result{"127.0.0.1:4434", "c2", two, Site{}})
	if mine := filterByID(slices.Clone(all), one, two); len(mine) < 2 || mine[0].Node != one || !slices.IsSortedFunc(mine, compareFound) {
		t.Errorf("results are not sorted: %+v", mine)
	}
	// The node joins a cluster, and the other one stops.
	cluster.Store("c1")
	stopTwo()
	all, err = Find(t.Context(), loopback(t).Name)
	assert.NoError(t, err)
	want("in a cluster now", Result{"127.0.0.1:4433", "c1", one, Site{}})
	if gone := filterByID(slices.Clone(all), two); len(gone) > 0 {
		t.Errorf("a node that has stopped is found: %+v", gone)
	}
	stopOne()
}

func TestNoNodesFound(t *testing.T) {
	all, err := find(t.Context(), []net.Interface{loopback(t)}, 50*time.Millisecond)
	if err != nil || slices.ContainsFunc(all, func(f Result) bool { return f.Node == "" }) {
		t.Errorf("%v, %v", all, err)
	}
	if _, err := Find(t.Context(), "no-such-interface"); !errors.Is(err, errNoNetwork) {
		t.Errorf("without a network: %v", err)
	}
	if _, err := find(t.Context(), []net.Interface{{Index: 1 << 20, Name: "none"}}, 50*time.Millisecond); err == nil || !strings.Contains(err.Error(), "none") {
		t.Errorf("missing interface: %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := find(ended, []net.Interface{loopback(t)}, time.Hour); len(got) == 0 && !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled context: %v, %v", got, err)
	}
}

// TestInterfaceChanges adds and removes interfaces while an announcer runs.
func TestInterfaceChanges(t *testing.T) {
	a := New(func() Node { return Node{ID: uuid.NewString(), Port: 1} }, nil, slog.New(slog.DiscardHandler))
	defer a.stop()
	var ifaces []net.Interface
	var failure error
	a.interfaces = func() ([]net.Interface, error) { return ifaces, failure }
	a.refresh()
	if len(a.servers) != 0 {
		t.Errorf("%d servers without a network", len(a.servers))
	}
	ifaces = []net.Interface{loopback(t)}
	a.refresh()
	s := a.servers[ifaces[0].Index]
	if s == nil {
		t.Fatal("no server on the new interface")
	}
	a.refresh()
	if a.servers[ifaces[0].Index] != s {
		t.Error("the server was restarted")
	}
	failure = errors.New("the list is not there")
	a.refresh()
	if len(a.servers) != 1 {
		t.Error("a failure to list interfaces stopped the server")
	}
	ifaces, failure = []net.Interface{{Index: 1 << 20, Name: "none"}}, nil
	a.refresh()
	if len(a.servers) != 0 || !a.failureLogged[1<<20] {
		t.Errorf("%d servers; %v were refused", len(a.servers), a.failureLogged)
	}
	ifaces = nil
	a.refresh()
	if len(a.failureLogged) != 0 {
		t.Errorf("%v are still refused", a.failureLogged)
	}
}

func TestUnusableNodes(t *testing.T) {
	for name, n := range map[string]Node{
		"no ID": {Port: 1}, "a dot": {ID: "a.b", Port: 1}, "too long": {ID: strings.Repeat("x", 64), Port: 1},
		"cluster": {ID: "a", Cluster: strings.Repeat("x", 64), Port: 1}, "no port": {ID: "a"}, "port": {ID: "a", Port: 65536},
	} {
		if err := New(func() Node { return n }, nil, slog.New(slog.DiscardHandler)).Run(t.Context()); err == nil {
			t.Errorf("%s: the node was announced", name)
		}
		z := &zone{loopback(t), func() Node { return n }}
		if r := z.Records(dns.Question{Name: service + ".local.", Qtype: dns.TypePTR}); r != nil {
			t.Errorf("%s: got records %v", name, r)
		}
	}
}

func TestSite(t *testing.T) {
	for _, c := range []struct{ announced, want Site }{
		{Site{`Théâtre "a\b" 100%`, 8080}, Site{`Théâtre "a\b" 100%`, 8080}},
		{Site{strings.Repeat("é", 50), 80}, Site{strings.Repeat("é", 33), 80}},
		{Site{"not set up", 0}, Site{}},
	} {
		z := &zone{loopback(t), func() Node { return Node{ID: "n", Port: 4433, Site: new(func() Site { return c.announced })} }}
		m := dns.Msg{MsgHdr: dns.MsgHdr{Id: 1, Response: true}, Answer: z.Records(dns.Question{Name: service + ".local.", Qtype: dns.TypePTR})}
		packet, err := m.Pack()
		if found := parseResponse(packet, 1, ""); err != nil || len(found) == 0 || found[0].Site != c.want {
			t.Errorf("announced %+v: found %+v, error %v", c.announced, found, err)
		}
	}
}

func TestQueries(t *testing.T) {
	z := &zone{loopback(t), func() Node { return Node{ID: "n1", Cluster: "c", Port: 4433} }}
	for _, c := range []struct {
		name  string
		kind  uint16
		known bool
	}{
		{"_shoal._tcp.local.", dns.TypePTR, true},
		{"_SHOAL._tcp.Local.", dns.TypePTR, true},
		{"n1._shoal._tcp.local.", dns.TypeSRV, true},
		{"n1._shoal._tcp.local.", dns.TypeTXT, true},
		{"N1.local.", dns.TypeA, true},
		{"_services._dns-sd._udp.local.", dns.TypePTR, true},
		{"n2._shoal._tcp.local.", dns.TypeSRV, false},
		{"x_shoal._tcp.local.", dns.TypePTR, false},
		{"_ipp._tcp.local.", dns.TypePTR, false},
		{"", dns.TypePTR, false},
	} {
		if r := z.Records(dns.Question{Name: c.name, Qtype: c.kind}); (len(r) > 0) != c.known {
			t.Errorf("%s %d: %v", c.name, c.kind, r)
		}
	}
}

// answer builds a response packet from records in zone file syntax.
func answer(t testing.TB, id uint16, records ...string) []byte {
	t.Helper()
	m := &dns.Msg{MsgHdr: dns.MsgHdr{Id: id, Response: true}}
	for _, text := range records {
		r, err := dns.NewRR(text)
		assert.NoError(t, err)
		m.Answer = append(m.Answer, r)
	}
	b, err := m.Pack()
	assert.NoError(t, err)
	return b
}

const (
	srv = "n._shoal._tcp.local. 120 IN SRV 10 1 4433 h.local."
	txt = `n._shoal._tcp.local. 120 IN TXT "node=n" "cluster=c"`
	a4  = "h.local. 120 IN A 192.0.2.1"
)

func TestRead(t *testing.T) {
	valid := []Result{{"192.0.2.1:4433", "c", "n", Site{}}}
	for name, c := range map[string]struct {
		records []string
		want    []Result
	}{
		"valid":                 {[]string{srv, txt, a4}, valid},
		"in another order":      {[]string{a4, txt, srv}, valid},
		"case-insensitive keys": {[]string{srv, `N._Shoal._tcp.local. 120 IN TXT "NODE=n" "Cluster=c"`, a4}, valid},
		"both families": {
			[]string{srv, txt, a4, "h.local. 120 IN AAAA fe80::1", "h.local. 120 IN AAAA 2001:db8::1", "h.local. 120 IN A 192.0.2.2"},
			[]Result{{"192.0.2.1:4433", "c", "n", Site{}}, {"[fe80::1%eth0]:4433", "c", "n", Site{}}, {"[2001:db8::1]:4433", "c", "n", Site{}}, {"192.0.2.2:4433", "c", "n", Site{}}},
		},
		"no cluster":          {[]string{srv, `n._shoal._tcp.local. 120 IN TXT "node=n"`, a4}, []Result{{"192.0.2.1:4433", "", "n", Site{}}}},
		"another service":     {[]string{"n._ipp._tcp.local. 120 IN SRV 10 1 4433 h.local.", `n._ipp._tcp.local. 120 IN TXT "node=n"`, a4}, nil},
		"another host":        {[]string{srv, txt, "g.local. 120 IN A 192.0.2.1"}, nil},
		"TXT of another node": {[]string{srv, `m._shoal._tcp.local. 120 IN TXT "node=n"`, a4}, nil},
		"no TXT":              {[]string{srv, a4}, nil},
		"no node":             {[]string{srv, `n._shoal._tcp.local. 120 IN TXT "cluster=c"`, a4}, nil},
		"control characters":  {[]string{srv, `n._shoal._tcp.local. 120 IN TXT "node=\027[2J"`, a4}, nil},
		"a long cluster":      {[]string{srv, `n._shoal._tcp.local. 120 IN TXT "node=n" "cluster=` + strings.Repeat("x", 64) + `"`, a4}, nil},
		"no port":             {[]string{"n._shoal._tcp.local. 120 IN SRV 10 1 0 h.local.", txt, a4}, nil},
		"nowhere":             {[]string{srv, txt, "h.local. 120 IN A 0.0.0.0"}, nil},
		"multicast":           {[]string{srv, txt, "h.local. 120 IN A 224.0.0.1"}, nil},
		"too many records":    {slices.Repeat([]string{srv, txt, a4}, 100), nil},
	} {
		if got := parseResponse(answer(t, 7, c.records...), 7, "eth0"); !slices.Equal(got, c.want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
	good := answer(t, 7, srv, txt, a4)
	if got := parseResponse(good, 8, ""); got != nil {
		t.Errorf("accepted a response to another query: %v", got)
	}
	if got := parseResponse(good[:len(good)-1], 7, ""); got != nil {
		t.Errorf("accepted a truncated packet: %v", got)
	}
	if got := parseResponse(answer(t, 7, srv, txt, "h.local. 120 IN AAAA fe80::1"), 7, ""); got != nil {
		t.Errorf("link-local without an interface: %v", got)
	}
	query := new(dns.Msg).SetQuestion("_shoal._tcp.local.", dns.TypePTR)
	if b, err := query.Pack(); err != nil || parseResponse(b, query.Id, "") != nil {
		t.Errorf("accepted a query as a response (%v)", err)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(answer(f, 7, srv, txt, a4), "eth0")
	f.Add(answer(f, 7, srv, txt, "h.local. 120 IN AAAA fe80::1"), "")
	f.Add([]byte{0, 7, 0x80}, "x")
	f.Fuzz(func(t *testing.T, packet []byte, zone string) {
		all := parseResponse(packet, 7, zone)
		if len(all) > maxResponses {
			t.Errorf("%d answers", len(all))
		}
		for _, got := range all {
			if host, port, err := net.SplitHostPort(got.Address); err != nil && !strings.ContainsAny(zone, "[]") || host == "" && err == nil || port == "0" || !isPrintableID(got.Node) || !isPrintableID(got.Cluster) {
				t.Errorf("%+v (%v)", got, err)
			}
		}
	})
}

func TestReach(t *testing.T) {
	for _, tc := range []struct {
		bound net.IP
		ok    bool
	}{
		{nil, true},
		{net.IPv4zero, true},
		{net.IPv6unspecified, true},
		{net.IPv4(127, 0, 0, 1), false},
		{net.IPv6loopback, false},
		{net.IPv4(198, 51, 100, 1), false},
	} {
		if names, ok := Reach(tc.bound); ok != tc.ok || names != nil {
			t.Errorf("%v: %v, %v", tc.bound, names, ok)
		}
	}
	all, err := interfaces()
	assert.NoError(t, err)
	for _, i := range all {
		here, err := addresses(i)
		assert.NoError(t, err)
		for _, a := range here {
			if names, ok := Reach(a); !ok || len(names) != 1 {
				t.Errorf("%v of %s: %v, %v", a, i.Name, names, ok)
			}
		}
	}
}
