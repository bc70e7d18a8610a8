package discover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/mdns"
	"github.com/miekg/dns"

	"shoal/internal/sys/retry"
)

// rescanInterval is the interval between scans for new and removed interfaces. The Wi-Fi of a small
// computer can come up minutes after boot.
const rescanInterval = 5 * time.Second

// Node is the information that a node announces.
type Node struct {
	ID      string // a UUID
	Cluster string // "" while the node is not in a cluster
	Port    int    // port of the node's UDP socket, 1 to 65535
	// Site, if set, describes the node's instance. The function is called only to answer a query
	// for Shoal's service. The field is a pointer so that Node stays comparable.
	Site *func() Site
}

// Site describes an instance that new nodes can join. It is unrelated to members.Node.Site, which
// names a local network. The zero Site is not announced.
type Site struct {
	Name     string
	HTTPPort int
}

// maxNameSize keeps a name within a TXT string's 255 bytes.
const maxNameSize = 200

// txtRecord returns the node's TXT record.
func (n Node) txtRecord() []string {
	fields := []string{"node=" + n.ID, "cluster=" + n.Cluster}
	if n.Site != nil {
		if s := (*n.Site)(); s.HTTPPort != 0 {
			fields = append(fields, "http="+strconv.Itoa(s.HTTPPort), "name="+encodeSiteName(s.Name))
		}
	}
	return fields
}

// encodeSiteName percent-encodes a name, because the DNS library would escape backslashes and
// non-ASCII bytes. It drops characters from the end until the encoded name fits.
func encodeSiteName(name string) string {
	encoded, chars := url.PathEscape(name), []rune(name)
	for len(encoded) > maxNameSize {
		chars = chars[:len(chars)-1]
		encoded = url.PathEscape(string(chars))
	}
	return encoded
}

// validate reports why n cannot be announced.
func (n Node) validate() error {
	var errs []error
	if n.ID == "" || len(n.ID) > 63 || strings.Contains(n.ID, ".") {
		errs = append(errs, fmt.Errorf("node ID %q is not a valid DNS label", n.ID))
	}
	if len(n.Cluster) > 63 {
		errs = append(errs, fmt.Errorf("cluster ID %q is too long", n.Cluster))
	}
	if n.Port < 1 || n.Port > 65535 {
		errs = append(errs, fmt.Errorf("invalid port %d", n.Port))
	}
	return errors.Join(errs...)
}

// Announcer answers mDNS queries for a node.
type Announcer struct {
	node       func() Node
	interfaces func() ([]net.Interface, error)
	log        *slog.Logger

	servers       map[int]*responder // mDNS servers, by interface index; owned by Run
	failureLogged map[int]bool       // interfaces whose failure has been logged
	hadIPv4       map[int]bool       // whether each interface had IPv4 when its server started
}

// New returns an Announcer. It calls the node function for each response, possibly concurrently, so
// that responses change as soon as the node creates or joins a cluster. It answers on the named
// interfaces, or on all multicast interfaces if names is empty, and rescans them every 5 s.
func New(node func() Node, names []string, log *slog.Logger) *Announcer {
	return &Announcer{
		node:          node,
		interfaces:    interfaceLister(names),
		log:           log,
		servers:       map[int]*responder{},
		failureLogged: map[int]bool{},
		hadIPv4:       map[int]bool{},
	}
}

// interfaceLister returns a function that lists the named interfaces that are up, or all multicast
// interfaces if names is empty.
func interfaceLister(names []string) func() ([]net.Interface, error) {
	if len(names) == 0 {
		return interfaces
	}
	return func() ([]net.Interface, error) {
		var all []net.Interface
		for _, name := range names {
			if i, err := net.InterfaceByName(name); err == nil && i.Flags&net.FlagUp != 0 {
				all = append(all, *i)
			}
		}
		return all, nil
	}
}

// Run answers queries until ctx ends. It fails only if the initial Node is invalid. Network errors
// are retried.
func (a *Announcer) Run(ctx context.Context) error {
	if err := a.node().validate(); err != nil {
		return fmt.Errorf("announce node over mDNS: %w", err)
	}
	defer a.stop()
	for range retry.Poll(ctx, rescanInterval) {
		a.refresh()
	}
	return nil
}

// refresh starts a server on each new interface and stops the servers whose interface is gone.
func (a *Announcer) refresh() {
	ifaces, err := a.interfaces()
	if err != nil {
		a.log.Warn("failed to list network interfaces; node will not be discoverable on new interfaces", "error", err)
		return
	}
	present := map[int]bool{}
	for _, iface := range ifaces {
		present[iface.Index] = true
		a.ensureServer(iface)
	}
	for index, s := range a.servers {
		if !present[index] {
			s.stop()
			delete(a.servers, index)
		}
	}
	isGone := func(index int, _ bool) bool { return !present[index] }
	maps.DeleteFunc(a.failureLogged, isGone)
	maps.DeleteFunc(a.hadIPv4, isGone)
}

// ensureServer starts a server on an interface that has none. A server that started before DHCP gave
// the interface an address listens only on IPv6, so it is restarted when the interface gets an IPv4
// address.
func (a *Announcer) ensureServer(iface net.Interface) {
	ips, _ := addresses(iface)
	hasIPv4 := slices.ContainsFunc(ips, func(ip net.IP) bool { return ip.To4() != nil })
	if s := a.servers[iface.Index]; s != nil {
		gainedIPv4 := hasIPv4 && !a.hadIPv4[iface.Index]
		if !gainedIPv4 {
			return
		}
		s.stop()
		delete(a.servers, iface.Index)
	}
	a.hadIPv4[iface.Index] = hasIPv4
	s, err := startResponder(&zone{iface: iface, node: a.node})
	switch {
	case err == nil:
		a.servers[iface.Index] = s
		delete(a.failureLogged, iface.Index)
	case !a.failureLogged[iface.Index]:
		a.failureLogged[iface.Index] = true
		a.log.Warn("mDNS discovery unavailable on interface; joining by address still works", "interface", iface.Name, "error", err)
	}
}

// stop shuts down all servers.
func (a *Announcer) stop() {
	for index, s := range a.servers {
		s.stop()
		delete(a.servers, index)
	}
}

// zone provides the records for one interface, using its addresses at the time of the query.
type zone struct {
	iface net.Interface
	node  func() Node
}

// Records answers a question about the service, or about the node's host name, ID.local.
func (z *zone) Records(q dns.Question) []dns.RR {
	n := z.node()
	host := n.ID + "." + domain + "."
	// Stay silent for any other name, and also if the node's details are invalid.
	isOurName := isServiceName(q.Name) || strings.EqualFold(q.Name, host)
	if !isOurName || n.validate() != nil {
		return nil
	}
	ips, err := addresses(z.iface)
	if err != nil {
		return nil
	}
	if len(ips) == 0 {
		return nil
	}
	s, err := mdns.NewMDNSService(n.ID, service, domain+".", host, n.Port, ips, n.txtRecord())
	if err != nil {
		return nil
	}
	// DNS names are case-insensitive, but the library compares them exactly.
	q.Name = strings.ToLower(q.Name)
	return s.Records(q)
}
