// Package firstboot performs the initial setup of an appliance. It applies the admin password and
// the join token from the setup file on the SD card. If the card has neither, the first visitor
// from the local network may choose the password, which is called claiming the appliance. The
// admin's username is root.
package firstboot

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"shoal/cluster/state"
	"shoal/firmware/helper"
	"shoal/firmware/provision"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/network/control"
	"shoal/internal/sys/retry"
)

const (
	rootUser = "root"
	// helperWaitTimeout limits how long a claim waits to learn whether the card has set a password.
	helperWaitTimeout = 7 * time.Second
	// helperStartTimeout limits how long the readiness check waits for the helper. A node works
	// without its helper.
	helperStartTimeout = 2 * time.Minute
)

// Cluster is the node's membership of a cluster. agent.Agent implements it.
type Cluster interface {
	// Joined reports whether the node has joined a cluster that another node created.
	Joined() bool
	// Several reports whether the cluster has more than one node.
	Several() bool
	// Issued reports whether a join token was issued by the node's own cluster.
	Issued(token string) (bool, error)
	Join(ctx context.Context, j control.JoinRequest, hasData bool) error
}

// Options holds the dependencies of a Service.
type Options struct {
	Helper  *helper.Client
	Catalog *catalog.Catalog
	Auth    *auth.Auth
	Cluster Cluster
	// IsJoinRefused reports whether an error from Cluster.Join is permanent.
	IsJoinRefused func(error) bool
	// CheckClaim, if set, can reject the password of a claim. It protects the data that an earlier
	// installation has left on the recordings disk.
	CheckClaim func(ctx context.Context, password string) error
	// Restart restarts the node, which completes a join.
	Restart func()
	// Relay stores the card's settings for running as a volunteer's relay. It may be nil.
	Relay provision.RelayStore
	Log   *slog.Logger
}

// Service sets up a new appliance. It is safe for concurrent use.
type Service struct {
	opts      Options
	createdAt time.Time
	fetched   chan struct{} // closed once the card's values have been fetched from the helper
	pending   atomic.Bool   // values from the card are still being applied
	claiming  chan struct{} // held during a claim, so that only one succeeds

	passwordPending atomic.Bool // the card's password has not been applied yet
}

// New returns a Service that is not ready until Run has fetched the card's values from
// shoal-helper, the appliance's root process.
func New(o Options) *Service {
	return &Service{opts: o, createdAt: time.Now(), fetched: make(chan struct{}), claiming: make(chan struct{}, 1)}
}

// Run fetches the values of the SD card's setup file from shoal-helper, and applies them. It
// returns when they are applied or ctx ends. It restarts the node if the node has joined a cluster
// or must become a relay. Until that restart, s.pending stays true, so no visitor can claim the
// appliance.
func (s *Service) Run(ctx context.Context) {
	runner := provision.TaskRunner{Helper: s.opts.Helper, Node: s, Relay: s.opts.Relay, Log: s.opts.Log}
	tasks, err := runner.Fetch(ctx)
	if err != nil {
		// Fetch fails only if ctx has ended, so there is nothing to report.
		return
	}
	s.pending.Store(tasks.AdminPassword != "" || tasks.JoinToken != "" || tasks.Relay != nil)
	s.passwordPending.Store(tasks.AdminPassword != "")
	close(s.fetched)
	// runner.Run applies the password and the token, and reports whether the join has succeeded.
	// If Joined is already true, the join was completed earlier and needs no restart.
	// RunRelayTask reports whether the relay settings need a restart.
	isNewJoin := runner.Run(ctx, tasks) && !s.opts.Cluster.Joined()
	if isNewJoin || runner.RunRelayTask(ctx, tasks) {
		s.opts.Restart()
	} else if ctx.Err() == nil {
		s.pending.Store(false)
	}
}

// KeepReachable lets the board open its Wi-Fi without a password until the appliance is claimed, or ctx ends.
func (s *Service) KeepReachable(ctx context.Context) {
	runner := provision.TaskRunner{Helper: s.opts.Helper, Log: s.opts.Log}
	for !errors.Is(s.checkNeverUsed(ctx), auth.ErrClaimed) {
		if s.Unclaimed(ctx) == nil {
			runner.ReportAwaitsSetup(ctx)
		}
		if retry.Sleep(ctx, provision.SetupRenewalInterval) != nil {
			return
		}
	}
}

// Ready is a readiness check. It fails until the password from the card has been applied. It does
// not wait for a join, because a join can wait for its cluster indefinitely.
func (s *Service) Ready(context.Context) error {
	select {
	case <-s.fetched:
		if s.passwordPending.Load() {
			return errors.New("applying the password from the setup file")
		}
	default:
		if time.Since(s.createdAt) < helperStartTimeout {
			return errors.New("waiting for shoal-helper")
		}
	}
	return nil
}

// SetAdminPassword sets root's password to the one from the card. It implements provision.Node.
func (s *Service) SetAdminPassword(ctx context.Context, password string) error {
	_, err := s.opts.Auth.ResetPassword(ctx, rootUser, password)
	// The task ends after a success, and also if the name root is taken, because a retry cannot help
	// then. Any other error is marked as temporary.
	if err == nil || errors.Is(err, catalog.ErrNameTaken) {
		s.passwordPending.Store(false)
		return err
	}
	return fmt.Errorf("%w (%w)", err, provision.ErrRetry)
}

// Join joins the cluster that issued the card's token, unless the node has its own data or already
// belongs to another cluster. It implements provision.Node.
func (s *Service) Join(ctx context.Context, token string, addresses []string) error {
	isOwnCluster, err := s.opts.Cluster.Issued(token)
	if err != nil {
		return err
	}
	if s.inCluster() {
		if isOwnCluster {
			// The join has already succeeded. The helper offers the token again if a power cut kept
			// it from learning that.
			return nil
		}
		return errors.New(`this board belongs to another cluster; enter the token again with "factory_reset: yes"`)
	}
	// A board that has its own videos or users must not join. A pristine catalog has neither.
	pristine, err := s.opts.Catalog.IsPristine(ctx)
	if err == nil && !pristine {
		return errors.New(`this board has its own videos or users; to erase them, enter the token again with "factory_reset: yes"`)
	}
	if err == nil {
		// Recording files that belong to no video, such as those on a USB disk after a factory
		// reset, do not count as data, because a join keeps them.
		const hasData = false
		err = s.opts.Cluster.Join(ctx, control.JoinRequest{Token: token, Addresses: addresses}, hasData)
	}
	// A success or a permanent refusal ends the task. Any other error is marked as temporary.
	if err == nil || s.opts.IsJoinRefused(err) {
		return err
	}
	return fmt.Errorf("%w (%w)", err, provision.ErrRetry)
}

func (s *Service) inCluster() bool { return s.opts.Cluster.Joined() || s.opts.Cluster.Several() }

// IsLocal reports whether a request came directly from the local network.
func (s *Service) IsLocal(r *http.Request) bool {
	ownAddrs, _ := net.InterfaceAddrs() // on failure, only private addresses are accepted
	return provision.IsLocalRequest(r, ownAddrs)
}

// Unclaimed returns nil if a visitor may still choose root's password, and auth.ErrClaimed
// otherwise. It waits briefly to learn whether the card sets a password.
func (s *Service) Unclaimed(ctx context.Context) error {
	if err := s.checkNeverUsed(ctx); err != nil {
		return err
	}
	select {
	case <-s.fetched:
		if s.pending.Load() {
			return auth.ErrClaimed
		}
		// Check again, because the card's password may have been applied since the first check.
		return s.checkNeverUsed(ctx)
	case <-time.After(helperWaitTimeout):
		return state.ErrUnavailable
	case <-ctx.Done():
		return ctx.Err()
	}
}

// checkNeverUsed returns auth.ErrClaimed unless root still has the password generated at the first
// start and the instance has no data. Resetting root to a temporary password later therefore does
// not reopen the welcome page.
func (s *Service) checkNeverUsed(ctx context.Context) error {
	root, _, rootErr := s.opts.Catalog.UserByName(ctx, rootUser)
	isRootMissing := errors.Is(rootErr, catalog.ErrNotFound)
	hasChosenPassword := rootErr == nil && !root.MustChange
	if isRootMissing || hasChosenPassword || s.inCluster() {
		return auth.ErrClaimed
	}
	settings, settingsErr := s.opts.Catalog.Settings(ctx)
	pristine, pristineErr := s.opts.Catalog.IsPristine(ctx)
	if err := errors.Join(rootErr, settingsErr, pristineErr); err != nil {
		return err
	}
	if settings.SetUp || !pristine {
		return auth.ErrClaimed
	}
	return nil
}

// Claim sets root's first password. Only the first call succeeds.
func (s *Service) Claim(ctx context.Context, password string) error {
	select {
	case s.claiming <- struct{}{}:
		defer func() { <-s.claiming }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := s.Unclaimed(ctx); err != nil {
		return err
	}
	if s.opts.CheckClaim != nil {
		if err := s.opts.CheckClaim(ctx, password); err != nil {
			return err
		}
	}
	// If the client disconnects, the change must still finish before the next claim is checked.
	_, err := s.opts.Auth.ResetPassword(context.WithoutCancel(ctx), rootUser, password)
	return err
}

// RedirectToWelcome sends visitors of an unclaimed appliance to the page that asks for a password.
func (s *Service) RedirectToWelcome(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if (r.URL.Path == "/" || r.URL.Path == "/login") && s.Unclaimed(r.Context()) == nil {
			w.Header().Set("Cache-Control", "no-store")
			http.Redirect(w, r, "/welcome", http.StatusFound)
			return
		}
		pages.ServeHTTP(w, r)
	})
}
