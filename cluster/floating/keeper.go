package floating

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"
)

// The floating IP is an address that moves between the nodes of a cluster. Each node regularly sends
// the others a report of its activity, and computes from all reports whether it should be the
// holder: the node that has the address on its network interface. An eligible node has no problem
// that keeps it from holding the address. To probe is to ask by ARP or NDP whether another device
// uses the address. To announce is to tell the local network that this node has it.

const (
	renewInterval = addressLifetime / 4
	// settleDelay lets a node receive the other nodes' reports before it competes for a new
	// address.
	settleDelay = reportInterval + renewInterval
	// Announcements are repeated for announcePeriod, because broadcasts can be lost.
	announcePeriod = 3 * time.Second
	// conflictInterval is how often the holder checks whether another device uses the address.
	conflictInterval = 3 * time.Second
	// failureDelay is how long a node stops competing for the address after it has failed to add
	// the address.
	failureDelay = 5 * time.Second
)

// Setting is a cluster's floating IP. The zero value means none.
type Setting struct {
	Address netip.Addr `json:"address" narrow:"none"`
	Name    string     `json:"name" narrow:"none"` // for mDNS, with ".local"
}

// Options connects a Keeper to its node. Its functions must not block.
type Options struct {
	Self string // the node's ID
	// Peers returns the other nodes that are reachable.
	Peers func() []string
	// PeersChanged returns a channel that is closed when Peers changes.
	PeersChanged func() <-chan struct{}
	Open         func(ctx context.Context, node, service string) (net.Conn, error)
	// Local returns the node's activity, and a problem if it must not hold the address.
	Local func() (Activity, Problem)
	// Acquired, if set, is called when the node has taken and announced the address.
	Acquired func()
	Log      *slog.Logger
}

// Keeper runs the election for the floating IP on one node, and holds the address while that node
// is the winner. It is safe for concurrent use.
type Keeper struct {
	opts   Options
	device device
	wakeup chan struct{}

	mu          sync.Mutex
	setting     Setting            // the latest value from Set
	received    map[string]message // the last message from each other node
	lastReports reports            // the result of the last step; immutable

	// Only the goroutine of Run uses these fields.
	election
	sent     report // the last report that was sent to the other nodes
	sentAt   time.Time
	sequence uint64 // numbers the sent reports
}

// election is the state of the election for one address.
type election struct {
	currentSetting Setting // the copy of Keeper.setting that Run is working with
	holding        bool
	problem        Problem   // result of the last attempt or probe
	attemptAfter   time.Time // earliest time of the next attempt to take the address
	probeAfter     time.Time // earliest time of the next periodic conflict probe
	announceUntil  time.Time // announcements are repeated until this time
	peers          reports   // the reports of the previous step, by node

	responder      io.Closer // answers mDNS queries for the name; may be nil
	responderIndex int       // the responder's interface index, or 0 if none was started
}

// New returns a Keeper without an address. Changing an interface's addresses needs privileges. If
// this process lacks them, the Keeper sends its requests to a privileged helper process.
func New(o Options) *Keeper {
	k := &Keeper{opts: o, device: &helperClient{socket: HelperSocket}, wakeup: make(chan struct{}, 1), received: map[string]message{}}
	if privileged() {
		k.device = new(kernelDevice)
	}
	return k
}

// Set changes the address or its name.
func (k *Keeper) Set(s Setting) {
	k.mu.Lock()
	if s.Address != k.setting.Address {
		k.lastReports = nil
	}
	k.setting = s
	k.mu.Unlock()
	k.wake()
}

func (k *Keeper) wake() {
	select {
	case k.wakeup <- struct{}{}:
	default:
	}
}

// Run takes part in the election until ctx ends, and then hands the address over.
func (k *Keeper) Run(ctx context.Context) error {
	defer k.withdraw(context.WithoutCancel(ctx))
	for {
		var tick <-chan time.Time
		var peersChanged <-chan struct{}
		s := k.Setting()
		if s.Address != k.currentSetting.Address {
			k.withdraw(ctx)
			k.attemptAfter = time.Now().Add(settleDelay)
		} else if s.Name != k.currentSetting.Name {
			k.stopResponder()
		}
		k.currentSetting = s
		if s.Address.IsValid() {
			tick, peersChanged = time.After(renewInterval), k.opts.PeersChanged()
			k.step(ctx)
		}
		select {
		case <-tick:
		case <-peersChanged:
		case <-k.wakeup:
		case <-ctx.Done():
			return nil
		}
	}
}

// step takes, renews or releases the address, and reports to the other nodes.
func (k *Keeper) step(ctx context.Context) {
	self, addr := k.opts.Self, k.currentSetting.Address
	iface, local := k.localReport()
	all := k.peerReports(addr)
	all[self] = local
	wasHolding := k.holding
	if all.shouldHold(self) {
		k.acquire()
	} else {
		k.release()
		// Forget the last attempt's problem, unless it still keeps this node out of the election.
		if local.Eligible {
			k.problem = Problem{}
		}
	}
	if k.holding {
		k.startResponder(iface)
		k.checkConflicts(all)
	}
	// Update the local report, whose Holder field names the node that this node believes to hold the
	// address. First record only whether this node is the holder, because all.holder looks for a node
	// that names itself. If this node is not the holder, then name the node that all.holder finds.
	local.Holder = ""
	if k.holding {
		local.Holder = self
	}
	all[self] = local
	if !k.holding {
		local.Holder = all.holder()
	}
	// Report the problem of the last attempt or probe, unless localReport has found one already.
	if local.Problem.Code == "" {
		local.Problem = k.problem
	}
	all[self], k.peers = local, all
	k.publish(all)
	if k.holding && !wasHolding && k.opts.Acquired != nil {
		k.opts.Acquired()
	}
	k.send(ctx, local)
}

// localReport returns the interface for the address and the node's report before the step.
func (k *Keeper) localReport() (iface *net.Interface, local report) {
	local.Address = k.currentSetting.Address
	local.Activity, local.Problem = k.opts.Local()
	if local.Problem.Code == "" {
		var err error
		if iface, err = findInterface(local.Address); err == nil {
			err = k.device.do(opCheck, local.Address)
		}
		local.Problem = problemOf(err)
	}
	// After a local failure, the node stays ineligible until attemptAfter, so that another node can
	// try. An address conflict (InUse) is exempt, because it would affect every other node too.
	failedRecently := k.problem.Code != "" && k.problem.Code != InUse && time.Now().Before(k.attemptAfter)
	local.Eligible = local.Problem.Code == "" && !failedRecently
	if k.holding {
		local.Holder = k.opts.Self
	}
	return iface, local
}

// acquire adds the address or renews it. After a failure other than a conflict, it makes no attempt
// for failureDelay.
func (k *Keeper) acquire() {
	if !k.holding && time.Now().Before(k.attemptAfter) {
		return
	}
	problem := problemOf(k.device.do(opHold, k.currentSetting.Address))
	switch {
	case problem.Code != "":
		k.release()
		// After an address conflict (InUse), the next step may try again at once.
		k.problem, k.attemptAfter = problem, time.Time{}
		if problem.Code != InUse {
			k.attemptAfter = time.Now().Add(failureDelay)
		}
	case !k.holding:
		k.holding, k.problem = true, Problem{}
		k.announceUntil, k.probeAfter = time.Now().Add(announcePeriod), time.Now().Add(conflictInterval)
		k.opts.Log.Info("floating IP acquired", "address", k.currentSetting.Address)
	}
}

// checkConflicts probes for another device that uses the address. If there is none, it repeats the
// ARP or NDP announcement until announceUntil. The announcements bring back clients that used
// another holder during a partition.
//
// It sends nothing while another node also holds the address, because an announcement would
// disconnect that node's encoders. After a partition, the probe detects such a holder even before
// the transport has reconnected.
func (k *Keeper) checkConflicts(all reports) {
	now, contested := time.Now(), all.hasOtherHolder(k.opts.Self)
	// Extend the announcements if a node has appeared since the previous step, or while another node
	// holds the address (contested).
	for id := range all {
		if _, known := k.peers[id]; !known || contested {
			k.announceUntil = now.Add(announcePeriod)
		}
	}
	nothingDue := now.After(k.announceUntil) && now.Before(k.probeAfter)
	if contested || nothingDue {
		return
	}
	k.problem = problemOf(k.device.do(opProbe, k.currentSetting.Address))
	k.probeAfter = now.Add(conflictInterval)
	local := all[k.opts.Self]
	isIdle := local.Streams == 0 && !local.Viewers
	switch {
	case k.problem.Code == InUse && isIdle:
		// An idle holder gives up the address.
		k.release()
	case k.problem.Code == InUse:
		// A busy holder keeps the address, and announces it once the conflict has ended.
		k.announceUntil = now.Add(announcePeriod)
	case now.Before(k.announceUntil):
		// The error is ignored, because the next renewal reports a broken interface.
		_ = k.device.do(opAnnounce, k.currentSetting.Address)
	}
}

func (k *Keeper) release() {
	if !k.holding {
		return
	}
	k.stopResponder()
	_ = k.device.do(opRelease, k.currentSetting.Address) // on failure, the address expires anyway
	k.holding = false
	k.opts.Log.Info("floating IP released", "address", k.currentSetting.Address)
}

// withdraw releases the address and lets the next node take it at once.
func (k *Keeper) withdraw(ctx context.Context) {
	if k.currentSetting.Address.IsValid() {
		k.release()
		k.device.close()
		// An empty report tells the other nodes that this node neither holds nor wants the address.
		k.send(ctx, report{})
	}
	k.election = election{}
}

// startResponder starts answering mDNS queries for the address's name on iface, unless a responder
// was already started on that interface.
func (k *Keeper) startResponder(iface *net.Interface) {
	if k.responderIndex == iface.Index {
		return
	}
	k.stopResponder()
	k.responderIndex = iface.Index
	var err error
	if k.responder, err = serveName(iface, k.currentSetting); err != nil {
		k.opts.Log.Warn("failed to publish the floating IP's mDNS name", "name", k.currentSetting.Name, "error", err)
	}
}

func (k *Keeper) stopResponder() {
	if k.responder != nil {
		_ = k.responder.Close()
	}
	k.responder, k.responderIndex = nil, 0
}
