package netconfig

import (
	"context"
	"net/http"
	"time"

	"shoal/internal/api"
	"shoal/internal/config"
	"shoal/internal/sys/retry"
)

// A node applies a change of its network settings by restarting. In the next run, the change is "on
// trial": the stored file still holds the earlier, "confirmed" settings, so another restart undoes
// the change unless it has been confirmed. store.wanted() returns the settings of this run.

// confirmTimeout is how long an administrator has to reach the node after a change of its web
// address. It allows for a certificate to be issued, a browser's warning and a login.
const confirmTimeout = 3 * time.Minute

// Node describes the running node to a Service.
type Node struct {
	ID     string
	BootID string         // differs after each restart
	Config *config.Config // the configuration at the start
	// LockedBy, if not empty, locks all settings. Its text is shown as the source of the lock.
	LockedBy string
	// Port returns the port of a listener, or 0 if it is off.
	Port func(listener string) uint16
	// Streams counts the live streams that a restart would interrupt.
	Streams func() int
	Restart func()
	// Open opens the listener "https" or "webrtc" in the running node, as cfg describes it.
	Open func(listener string, cfg *config.Config) error
	// Certificate returns an error while an ACME certificate is missing. It is nil without ACME.
	Certificate func() error
	// Domain returns the host by which remote instances know this one, or "".
	Domain func(context.Context) (string, error)
	// FederationSuspended means that federation is paused, because followers know the instance by
	// another domain.
	FederationSuspended bool
	// OnConfirmed is called after an administrator has confirmed the settings.
	OnConfirmed func(context.Context)
	// WasReached, if set, reports whether the Internet is known to reach the node at a URL.
	WasReached func(url string) bool
	// ClientID returns the instance's public OAuth client ID, which distinguishes this instance
	// from other servers.
	ClientID func(context.Context) (string, error)
}

// Service changes the settings of a running node. It is safe for concurrent use.
type Service struct {
	node       Node
	trialBegun chan struct{} // wakes Run

	// sem locks the fields below. It is not a mutex, because it is held during disk writes.
	sem        chan struct{}
	store      *Store
	restarting bool
	deadline   time.Time // for confirming the change on trial
}

// NewService returns the Service of a node that has started with store's configuration.
func NewService(store *Store, node Node) *Service {
	return &Service{
		node:       node,
		trialBegun: make(chan struct{}, 1),
		sem:        make(chan struct{}, 1),
		store:      store,
		deadline:   time.Now().Add(confirmTimeout),
	}
}

func (s *Service) lock() (unlock func()) {
	s.sem <- struct{}{}
	return func() { <-s.sem }
}

// Run keeps or undoes each change on trial, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	for ctx.Err() == nil {
		s.awaitTrial(ctx)
		select {
		case <-s.trialBegun:
		case <-ctx.Done():
		}
	}
}

// awaitTrial keeps or undoes the change on trial, and returns when that is done or ctx ends. A change
// that does not affect the web address cannot lock anyone out, so it is kept at once. Any other
// change is undone unless it is confirmed in time.
func (s *Service) awaitTrial(ctx context.Context) {
	for range retry.Poll(ctx, time.Second) {
		if s.resolveTrial() {
			return
		}
	}
}

// resolveTrial keeps or undoes the change on trial. It returns false if the decision must wait.
func (s *Service) resolveTrial() (done bool) {
	defer s.lock()()
	t := s.store.trial
	switch {
	case t == nil || s.restarting: // nothing to decide
	case !s.needsConfirmation():
		if err := s.confirmSettings(); err != nil {
			s.store.log.Error("the network change will last only until the next start", "error", err)
		}
	case time.Now().Before(s.deadline), !t.Interrupt && s.node.Streams() > 0:
		// Undoing needs a restart, which waits for live streams unless they may be interrupted.
		return false
	default:
		s.store.log.Warn("network change was not confirmed; undoing it")
		s.restart() // the next start uses the confirmed settings
	}
	return true
}

func (s *Service) needsConfirmation() bool {
	return s.store.trial != nil && !s.store.trial.sameWebAddress(s.store.saved.Settings)
}

// confirmed returns the settings to return to if a new change is undone. A change on trial that needs
// no confirmation counts as confirmed, although Run may not have stored that yet.
func (s *Service) confirmed() settings {
	if s.needsConfirmation() {
		return s.store.saved.Settings
	}
	return s.store.wanted()
}

// confirmSettings stores this run's settings as the confirmed ones.
func (s *Service) confirmSettings() error {
	if err := s.store.save(settingsFile{Settings: s.store.wanted()}); err != nil {
		return err
	}
	s.store.trial = nil
	return nil
}

func (s *Service) restart() {
	s.restarting = true
	s.node.Restart()
}

var errRestarting = api.CodeErrorf(http.StatusServiceUnavailable, api.CodeServerBusy, "The node is restarting. Try again in a moment.")

// Confirm keeps the change on trial. If no change is on trial, it dismisses the report of an undone
// change.
func (s *Service) Confirm() error {
	defer s.lock()()
	if s.restarting {
		return errRestarting
	}
	return s.confirmSettings()
}

// Change validates c and restarts the node to apply it. The node does not restart if c changes
// nothing, or only turns on listeners that it can open while it runs.
func (s *Service) Change(c Change) (restarts bool, err error) {
	defer s.lock()()
	if s.restarting {
		return false, errRestarting
	}
	next, err := s.merge(c)
	if err != nil {
		return false, err
	}
	// Unchanged settings still cause a restart if some failed to start, so that those are retried.
	if next.equal(s.store.wanted()) && len(s.store.failed) == 0 {
		return false, nil
	}
	if err := s.check(next); err != nil {
		return false, err
	}
	// If the change needs no restart, open its listeners in the running node.
	if toOpen := s.listenersToOpen(c, next); len(toOpen) > 0 {
		return false, s.open(toOpen, next)
	}
	if s.node.Streams() > 0 && !c.Interrupt {
		return false, api.CodeErrorf(http.StatusConflict, "restart_interrupts",
			"This change restarts the node, which interrupts its live streams. Wait until they end, or set interrupt.")
	}
	if err := s.store.save(settingsFile{Settings: s.confirmed(), Trial: &trial{next, c.Interrupt}}); err != nil {
		return false, err
	}
	s.restart()
	return true, nil
}
