package app

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"shoal/cluster/agent"
	"shoal/cluster/ca"
	"shoal/cluster/join"
	"shoal/cluster/state"
	"shoal/federation/rest"
	setup "shoal/firmware/provision"
	"shoal/internal/catalog"
	"shoal/internal/network/control"
)

const (
	rootUser = "root"
	// helperWaitTimeout limits how long a claim waits to learn whether the card has set a password.
	helperWaitTimeout = 7 * time.Second
	// helperStartTimeout limits how long readiness waits for the same. A node works without its helper.
	helperStartTimeout = 2 * time.Minute
)

// firstBoot applies the admin password and the join token from an appliance's card. If there are
// none, it lets the first local visitor choose the password.
type firstBoot struct {
	node     *Node
	attached time.Time
	fetched  chan struct{} // closed once pending is known
	pending  atomic.Bool   // values from the card are still being applied
	claiming chan struct{} // held during a claim, so that only one succeeds

	passwordPending atomic.Bool // the card's password does not work yet
}

func attachFirstBoot(n *Node) error {
	if n.helper == nil {
		return nil
	}
	n.firstBoot = &firstBoot{node: n, attached: time.Now(), fetched: make(chan struct{}), claiming: make(chan struct{}, 1)}
	n.health.Ready("setup", n.firstBoot.ready)
	n.serve(untilCanceled("first boot", func(ctx context.Context) error {
		n.firstBoot.runTasks(ctx)
		<-ctx.Done()
		return nil
	}))
	return nil
}

func (f *firstBoot) runTasks(ctx context.Context) {
	runner := setup.TaskRunner{Helper: f.node.helper, Node: f, Log: f.node.log}
	tasks, err := runner.Fetch(ctx)
	if err != nil {
		return
	}
	f.pending.Store(tasks.AdminPassword != "" || tasks.JoinToken != "")
	f.passwordPending.Store(tasks.AdminPassword != "")
	close(f.fetched)
	if runner.Run(ctx, tasks) && !f.node.agent.Credentials().Joined {
		f.node.requestRestart()
	} else if ctx.Err() == nil {
		f.pending.Store(false)
	}
}

// ready fails until the password from the card works. It ignores a join, which can wait for its
// cluster indefinitely.
func (f *firstBoot) ready(context.Context) error {
	select {
	case <-f.fetched:
		if f.passwordPending.Load() {
			return errors.New("applying the password from the setup file")
		}
	default:
		if time.Since(f.attached) < helperStartTimeout {
			return errors.New("waiting for shoal-helper")
		}
	}
	return nil
}

// SetAdminPassword implements provision.Node.
func (f *firstBoot) SetAdminPassword(ctx context.Context, password string) error {
	_, err := f.node.auth.Reset(ctx, rootUser, password)
	if err == nil || errors.Is(err, catalog.ErrNotFound) {
		f.passwordPending.Store(false)
		return err
	}
	return fmt.Errorf("%w (%w)", err, setup.ErrRetry)
}

// Join implements provision.Node.
func (f *firstBoot) Join(ctx context.Context, token string, addresses []string) error {
	n := f.node
	parsed, err := ca.ParseToken(token)
	if err != nil {
		return err
	}
	if creds := n.agent.Credentials(); creds.Joined || n.agent.Several() {
		// After a power cut, the helper may not have learned that this token was used.
		if authority, err := x509.ParseCertificate(creds.Authority); err == nil && ca.Digest(authority) == parsed.Digest {
			return nil
		}
		return errors.New(`this board belongs to another cluster; enter the token again with "factory_reset: yes"`)
	}
	// Recordings without a video, such as those on a USB disk after a reset, are kept by a join.
	untouched, err := n.catalog.Untouched(ctx)
	if err == nil && !untouched {
		return errors.New(`this board has its own videos or users; to erase them, enter the token again with "factory_reset: yes"`)
	}
	if err == nil {
		err = n.agent.Join(ctx, control.Join{Token: token, Addresses: addresses}, false)
	}
	// A refusal crosses the network as text. The temporary ones ask the client to try again.
	refusal, refused := errors.AsType[*join.RefusedError](err)
	if err == nil || errors.Is(err, agent.ErrStandalone) || errors.Is(err, join.ErrOtherCluster) ||
		refused && !strings.Contains(strings.ToLower(refusal.Text), "try again") {
		return err
	}
	return fmt.Errorf("%w (%w)", err, setup.ErrRetry)
}

// IsLocal implements rest.FirstAdmin.
func (f *firstBoot) IsLocal(r *http.Request) bool {
	own, _ := net.InterfaceAddrs() // without them, only private addresses are accepted
	return setup.IsLocalRequest(r, own)
}

// Unclaimed implements rest.FirstAdmin.
func (f *firstBoot) Unclaimed(ctx context.Context) error {
	if err := f.neverUsed(ctx); err != nil {
		return err
	}
	select {
	case <-f.fetched:
		if f.pending.Load() {
			return rest.ErrClaimed
		}
		return f.neverUsed(ctx)
	case <-time.After(helperWaitTimeout):
		return state.ErrUnavailable
	case <-ctx.Done():
		return ctx.Err()
	}
}

// neverUsed returns rest.ErrClaimed unless root still has the password generated at the first start
// and the instance holds nothing. A later temporary password therefore does not reopen the page.
func (f *firstBoot) neverUsed(ctx context.Context) error {
	n := f.node
	root, _, err := n.catalog.UserByName(ctx, rootUser)
	if errors.Is(err, catalog.ErrNotFound) || err == nil && !root.MustChange || n.agent.Credentials().Joined || n.agent.Several() {
		return rest.ErrClaimed
	}
	settings, settingsErr := n.catalog.Settings(ctx)
	untouched, untouchedErr := n.catalog.Untouched(ctx)
	if err := errors.Join(err, settingsErr, untouchedErr); err != nil {
		return err
	}
	if settings.SetUp || !untouched {
		return rest.ErrClaimed
	}
	return nil
}

// Claim implements rest.FirstAdmin.
func (f *firstBoot) Claim(ctx context.Context, password string) error {
	select {
	case f.claiming <- struct{}{}:
		defer func() { <-f.claiming }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := f.Unclaimed(ctx); err != nil {
		return err
	}
	// If the client disconnects, the change must still finish before the next claim is checked.
	_, err := f.node.auth.Reset(context.WithoutCancel(ctx), rootUser, password)
	return err
}

// redirectToWelcome sends visitors of an unclaimed appliance to the page that asks for a password.
func (n *Node) redirectToWelcome(pages http.Handler) http.Handler {
	if n.firstBoot == nil {
		return pages
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if (r.URL.Path == "/" || r.URL.Path == "/login") && n.firstBoot.Unclaimed(r.Context()) == nil {
			w.Header().Set("Cache-Control", "no-store")
			http.Redirect(w, r, "/welcome", http.StatusFound)
			return
		}
		pages.ServeHTTP(w, r)
	})
}
