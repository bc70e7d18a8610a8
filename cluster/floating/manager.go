package floating

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/cluster/agent"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/live/audience"
	"shoal/internal/live/broadcast"
	"shoal/internal/network/listen"
	"shoal/internal/sys/retry"
)

const (
	settingName    = "floating"
	sampleInterval = 500 * time.Millisecond
	syncInterval   = 2 * time.Second
)

// storedSetting is the replicated setting.
type storedSetting struct {
	Setting
	// Node is the ID of the node whose configuration file defines the floating IP. It is "" if an
	// administrator set the floating IP in the browser.
	Node string `json:"node,omitempty" narrow:"none"`
}

// Declaration registers the setting with siteconfig, whose restore of an older backup keeps a
// setting's newer value if that value publishes less (is "narrower").
var Declaration = siteconfig.Declare[storedSetting](settingName)

// Manager connects a node's Keeper to the cluster. The Keeper elects the node that holds the floating
// IP, an address that moves to another node if its holder fails. The Manager gives the Keeper that
// address from the replicated setting, and keeps it informed of this node's activity.
type Manager struct {
	*Keeper
	configured Setting // from this node's configuration file; zero if not set there
	loadStored func(context.Context) (*storedSetting, error)
	agent      *agent.Agent
	settings   *siteconfig.Store
	acquired   chan struct{} // signaled when the node has taken the address
	// sample is a periodically updated copy of the node's activity. The Keeper reads this copy,
	// because renewing the address must not wait for a lock or a disk.
	sample atomic.Pointer[nodeSample]
}

// nodeSample is a recent copy of what Options.Local returns.
type nodeSample struct {
	activity Activity
	problem  Problem
}

// Node holds the parts of a node whose activity decides the election.
type Node struct {
	Listeners map[string]*listen.TCP // by name, with at least "http" and "rtmp"
	Lives     *broadcast.Lives       // the node's live streams
	Audience  *audience.Audience
	// LocalSources names the source protocols that do not connect to the node, such as camera
	// pulls.
	LocalSources []string
	// HTTPS, if set, returns the HTTPS listener in place of Listeners, or nil while HTTPS is off.
	HTTPS func() *listen.TCP
}

// NewManager returns a Manager that receives the other nodes' reports. The address and name
// parameters come from the node's validated configuration, and may be empty.
func NewManager(ctx context.Context, a *agent.Agent, settings *siteconfig.Store, address, name string, log *slog.Logger) (*Manager, error) {
	m := &Manager{
		loadStored: siteconfig.Cached[storedSetting](settings, settingName),
		agent:      a,
		settings:   settings,
		acquired:   make(chan struct{}, 1),
	}
	if address != "" {
		m.configured.Address, _ = listen.ParseFloatingIP(address)
		m.configured.Name, _ = listen.ParseLocalName(name)
	}
	m.sample.Store(&nodeSample{})
	m.Keeper = New(Options{
		Self: a.ID(), Peers: a.Reachable, PeersChanged: a.Transport().Changed, Open: a.Open, Log: log,
		Local: func() (Activity, Problem) {
			s := m.sample.Load()
			return s.activity, s.problem
		},
		Acquired: func() {
			select {
			case m.acquired <- struct{}{}:
			default:
			}
		},
	})
	a.Handle(Service, m.Serve)
	stored, err := m.loadStored(ctx)
	m.apply(stored)
	return m, err
}

// apply passes the replicated setting to the Keeper. It uses this node's configuration instead if
// nothing is replicated yet, or if the setting came from that configuration.
func (m *Manager) apply(stored *storedSetting) {
	if stored == nil || stored.Node == m.agent.ID() {
		m.Set(m.configured)
	} else {
		m.Set(stored.Setting)
	}
}

// Run is like Keeper.Run. It also follows the setting and resets stale encoder connections.
func (m *Manager) Run(ctx context.Context, n Node) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	settingChanged := make(chan struct{}, 1)
	wg.Go(func() {
		siteconfig.Watch(ctx, m.settings, settingName, func(stored *storedSetting) {
			m.apply(stored)
			retry.Wake(settingChanged)
		})
	})
	wg.Go(func() {
		hasAddress := func() bool { return m.Setting().Address.IsValid() }
		m.sampleNode(n)
		for range retry.WhileBusy(ctx, sampleInterval, hasAddress, settingChanged) {
			m.sampleNode(n)
		}
	})
	wg.Go(func() {
		for range retry.Poll(ctx, syncInterval) {
			m.replicateConfig(ctx)
		}
	})
	wg.Go(func() { (&encoderResetter{manager: m, node: n}).run(ctx) })
	return m.Keeper.Run(ctx)
}

// replicateConfig copies cluster.virtual_ip from this node's configuration file to the replicated
// setting, so that it applies to all nodes. It deletes the setting once that key is removed from the
// file. If several nodes set the key, the first node to store its value wins.
func (m *Manager) replicateConfig(ctx context.Context) {
	stored, err := m.loadStored(ctx)
	if err != nil {
		return
	}
	if !m.agent.Node().Quorum() {
		return
	}
	want := storedSetting{m.configured, m.agent.ID()}
	isConfigured := want.Address.IsValid()
	isOurs := stored != nil && stored.Node == want.Node
	switch {
	case !isConfigured && isOurs: // the key was removed from this node's configuration
		err = m.settings.Delete(ctx, settingName)
	case isConfigured && isOurs && *stored != want, // this node's value has changed
		isConfigured && !m.isFromConfigFile(stored): // no member's file defines the setting yet
		err = m.settings.Set(ctx, settingName, want)
	}
	if err != nil { // this also happens while any node runs an older version
		m.opts.Log.Debug("failed to replicate cluster.virtual_ip; retrying", "error", err)
	}
}

// isFromConfigFile reports whether the setting belongs to the configuration of a current member.
func (m *Manager) isFromConfigFile(stored *storedSetting) bool {
	return stored != nil && (stored.Node == m.agent.ID() || m.agent.IsMember(stored.Node))
}

// sampleNode stores the node's current activity and problem for the Keeper.
func (m *Manager) sampleNode(n Node) {
	if !m.Setting().Address.IsValid() {
		return
	}
	nodeStatus := m.agent.Node().Status()
	sample := nodeSample{activity: Activity{
		Healthy: !m.agent.RefusesEncoders() && nodeStatus.Err == nil && !nodeStatus.Stalled && !nodeStatus.DiskFull,
		Viewers: n.Audience.Total(time.Now()) > 0,
		Ports:   fmt.Sprint(n.port("http"), n.port("https"), n.port("rtmp")),
		Streams: n.connectedSources(),
	}}
	switch {
	case nodeStatus.Removed || m.agent.Rejected():
		sample.problem.Code = Removed
	case !m.agent.Carries(): // the node carries no media
		sample.problem.Code = Witness
	// A listener that is bound to one address would not accept connections to the floating IP.
	case n.isBoundToOneAddress("http") || n.isBoundToOneAddress("rtmp"):
		sample.problem.Code = Listener
	}
	m.sample.Store(&sample)
}

// port returns the port of the named listener, or 0 if that listener is off.
func (n Node) port(listener string) uint16 {
	l := n.Listeners[listener]
	if listener == "https" && n.HTTPS != nil {
		l = n.HTTPS()
	}
	if l == nil {
		return 0
	}
	return l.Addr().(*net.TCPAddr).AddrPort().Port()
}

func (n Node) isBoundToOneAddress(listener string) bool {
	return !listen.HostOf(n.Listeners[listener].Addr()).IsUnspecified()
}

// connectedSources counts the running streams whose source has connected to this node.
func (n Node) connectedSources() int {
	count := 0
	for _, l := range n.Lives.Running() {
		if n.Lives.HasSource(l.ID) && !slices.Contains(n.LocalSources, l.Protocol) {
			count++
		}
	}
	return count
}

// Held returns the floating IP if a reachable node holds it, and the zero Addr otherwise. The
// receiver may be nil.
func (m *Manager) Held() netip.Addr {
	if m != nil {
		if s := m.Status(); s.Holder != "" {
			return s.Address
		}
	}
	return netip.Addr{}
}

// Aliases returns the floating IP and its name. The node's HTTPS certificate from the local CA must
// cover both, even before the node holds the address. The receiver may be nil.
func (m *Manager) Aliases() []string {
	if m != nil {
		if s := m.Setting(); s.Address.IsValid() {
			return []string{s.Address.String(), s.Name}
		}
	}
	return nil
}
