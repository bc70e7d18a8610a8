package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"shoal/internal/simulate/viewer"
	"shoal/internal/simulate/viewer/wire"
)

// nginxConf is a basic static file setup: one worker, sendfile, keep-alive and no access log.
// Its arguments are nginx's directory, the server directives, and an optional user directive.
const nginxConf = `worker_processes 1;
worker_rlimit_nofile 8192;
daemon off;
pid %[1]s/nginx.pid;
error_log %[1]s/error.log warn;
%[3]s
events { worker_connections 4096; }
http {
  access_log off;
  sendfile on;
  tcp_nopush on;
  keepalive_timeout 600s;
  keepalive_requests 1000000000;
  default_type application/octet-stream;
  client_body_temp_path %[1]s/body;
  proxy_temp_path %[1]s/proxy;
  fastcgi_temp_path %[1]s/fastcgi;
  uwsgi_temp_path %[1]s/uwsgi;
  scgi_temp_path %[1]s/scgi;
  %[2]s
}
`

// withNginx runs f while nginx is running. The servers function returns the directives for nginx's
// http block.
func (b *bench) withNginx(ctx context.Context, servers func(dir, addr string) (string, error), f func(addr string, pid int) error) error {
	dir, err := os.MkdirTemp(b.dir, "nginx-")
	if err != nil {
		return fmt.Errorf("create nginx directory: %w", err)
	}
	// nginx cannot inherit a socket, so find a port that is free now.
	n := &node{log: filepath.Join(dir, "error.log")}
	if err := freeAddresses(&n.http); err != nil {
		return err
	}
	user := ""
	if os.Getuid() == 0 {
		user = "user root;" // the default worker user cannot read the directory
	}
	directives, err := servers(dir, n.http)
	if err != nil {
		return err
	}
	config := fmt.Sprintf(nginxConf, dir, directives, user)
	if err := b.startServer(ctx, n, []string{"nginx", "-e", n.log, "-c"}, filepath.Join(dir, "nginx.conf"), config, n.http); err != nil {
		return err
	}
	defer n.stop() //nolint:errcheck // its exit status does not affect the measurement
	return f(n.http, n.pid)
}

// replayWithNginx measures nginx serving a responseLog, with the same bytes, client count and
// request rate as the node. As with a live stream, all clients request a playlist and then its
// media at the same moment.
func (b *bench) replayWithNginx(
	ctx context.Context,
	responses *responseLog,
	clients int,
	shoal *observation,
) (result *observation, err error) {
	if len(responses.turns) == 0 {
		return nil, errors.New("no viewer fetched anything: there is nothing for nginx to serve")
	}
	// A turn is one playlist request and the media requests that follow it. Choose the interval
	// between turns so that each client makes as many requests per second as a viewer of the node
	// did.
	perTurn := float64(responses.count) / float64(len(responses.turns))
	rate := float64(shoal.counts.Requests.Load()) / shoal.server.Wall.Seconds() / float64(clients)
	interval := time.Duration(perTurn / rate * float64(time.Second))
	static := func(_, addr string) (string, error) {
		return fmt.Sprintf("server { listen %s; root %s; }", addr, responses.dir), nil
	}
	err = b.withNginx(ctx, static, func(addr string, pid int) error {
		result = &observation{counts: &viewer.Counters{}}
		clientCtx, stopClients := context.WithCancel(ctx)
		var wg sync.WaitGroup
		defer wg.Wait()
		defer stopClients()
		start := time.Now()
		for range clients {
			c, err := wire.New(clientCtx, addr)
			if err != nil {
				return err
			}
			wg.Go(func() {
				defer c.Close()
				result.counts.FetchLoop(clientCtx, c, responses.turns, start, interval)
			})
		}
		if err := sleep(ctx, warmupDelay); err != nil {
			return err
		}
		result.server, result.generator, err = b.measureWindow(ctx, pid, result.counts)
		return err
	})
	if err == nil && (result.counts.Requests.Load() == 0 || result.counts.Errors.Load() > 0) {
		err = fmt.Errorf("nginx: %d requests succeeded, %d failed: %v",
			result.counts.Requests.Load(), result.counts.Errors.Load(), result.counts.ErrorCauses())
	}
	return result, err
}
