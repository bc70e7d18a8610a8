package app

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"net/http"
	"os"

	"shoal/cluster/backup"
	setupfile "shoal/firmware/provision"
	"shoal/internal/admin/bucketconfig"
	"shoal/internal/admin/netconfig"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/admin/recovery"
	"shoal/internal/catalog/auth"
	"shoal/internal/config"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
	"shoal/internal/sys/damage"
	"shoal/internal/web"
)

// maxRecoveryConnections limits each listener of the recovery page.
const maxRecoveryConnections = 512

// Recovery serves the recovery page. It runs instead of a Node whose state cannot be repaired.
type Recovery struct {
	*core
	// Code proves ownership on the page. It must be shown only to the machine's operator.
	Code string
}

// NewRecovery opens the node's HTTP ports after New has failed with the given cause. The caller
// must call Run or Close.
func NewRecovery(ctx context.Context, cfg *config.Config, o Options, cause *damage.Error) (_ *Recovery, err error) {
	unlock, err := lockData(cfg.Data)
	if err != nil {
		return nil, err
	}
	n := &Recovery{core: newCore(netconfig.ConfirmedConfig(cfg), o, networkState{}), Code: rand.Text()}
	n.onClose(unlock)
	defer func() {
		if err != nil {
			n.Close()
		}
	}()
	handler, err := n.newHandler(cause)
	if err != nil {
		return nil, err
	}
	if err := n.serveWithoutState(ctx, handler); err != nil {
		return nil, err
	}
	n.attachSupervision()
	return n, nil
}

// serveWithoutState opens the HTTP ports for a page that runs instead of a node.
func (n *core) serveWithoutState(ctx context.Context, handler http.Handler) error {
	server := httpd.New(httpd.Options{
		Handler:       handler,
		Log:           n.log,
		Metrics:       n.metrics,
		IsLongRequest: backup.IsUpload,
		Proxies:       n.cfg.Listen.TrustedProxies,
	})
	plain, err := n.listenTCP(ctx, "http", n.cfg.HTTP, maxRecoveryConnections)
	if err != nil {
		return err
	}
	// One client may keep at most half of the connections idle.
	plain.EvictIdle(maxRecoveryConnections / 2)
	n.serve(actor{name: "http", run: func() error { return server.Serve(plain) }, stop: server.Shutdown})
	if err := n.serveHTTPSWithoutState(ctx, server); err != nil {
		n.log.Warn("serving the recovery page without HTTPS", "error", err)
	}
	return nil
}

// newHandler returns the handler for the page, its API and the health checks.
func (n *Recovery) newHandler(cause *damage.Error) (http.Handler, error) {
	bucketconfig.ApplyCopy(n.cfg)
	store, err := n.openBackups()
	if err != nil {
		return nil, err
	}
	o := recovery.Options{
		Auth:  auth.New(auth.Options{Config: n.cfg.Auth, Log: n.log, Metrics: n.metrics}),
		Cause: cause, Store: store, Code: n.Code, BootID: n.bootID, Restart: n.requestRestart,
	}
	if n.helper != nil {
		// This only reads the setup file's task. The task stays pending, so the recovered node
		// gives the same password to root.
		o.SetupPassword = func(ctx context.Context) string {
			tasks, _ := setupfile.TaskRunner{Helper: n.helper, Log: n.log}.Fetch(ctx)
			return tasks.AdminPassword
		}
	}
	routes, err := recovery.NewHandler(o)
	if err != nil {
		return nil, err
	}
	pages, err := web.NewRecovery(n.log)
	if err != nil {
		return nil, err
	}
	n.health.Ready("state", func(context.Context) error { return errors.New("the node's data is damaged; open the recovery page") })
	return n.withPortal(n.statelessMux(pages, routes)), nil
}

// serveHTTPSWithoutState serves the page over HTTPS, if that is configured.
func (n *core) serveHTTPSWithoutState(ctx context.Context, server *httpd.Server) error {
	if n.cfg.HTTPS == "" {
		return nil
	}
	certificates, err := n.tlsWithoutState()
	if err != nil {
		return err
	}
	secure, err := n.listenTCP(ctx, "https", n.cfg.HTTPS, maxRecoveryConnections)
	if err != nil {
		return err
	}
	internet.Shield(n.cfg, secure)
	secure.EvictIdle(maxRecoveryConnections / 2)
	n.serve(actor{
		name: "https",
		run:  func() error { return server.ServeTLS(secure, certificates) },
		stop: server.Shutdown,
	})
	return nil
}

// tlsWithoutState returns the TLS configuration of a node whose state is damaged. The keys of ACME
// and the local CA are in that state, so a temporary CA replaces them.
func (n *core) tlsWithoutState() (*tls.Config, error) {
	source := n.cfg.TLS
	if source.Cert == "" {
		source = listen.TLSConfig{LocalCA: true, Hosts: source.Hosts}
	}
	dir, err := os.MkdirTemp("", "shoal-recovery")
	if err != nil {
		return nil, err
	}
	n.onClose(func() { _ = os.RemoveAll(dir) })
	// There is no state in which to share the CA's secret, so use the one that was just generated.
	keepGenerated := func(_, generated string) (string, error) { return generated, nil }
	return source.ServerTLS(dir, keepGenerated, n.log)
}

// Run serves until ctx ends. It returns ErrRestart once the owner has replaced the damaged state.
func (n *Recovery) Run(ctx context.Context) error { return n.runServers(ctx) }
