package app_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/network/control"
	"shoal/internal/testkit/assert"
)

// A standby with a damaged database waits until its voter returns, or until it is promoted.
func TestWaitingPage(t *testing.T) {
	t.Parallel()
	for _, promote := range []bool{false, true} {
		t.Run(fmt.Sprint("promote ", promote), func(t *testing.T) {
			client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 30 * time.Second}
			voter, standby := startRolloutNode(t, client, "voter", nil), startRolloutNode(t, client, "standby", nil)
			standby.join(voter)
			awaitStatus := func(path string, want int) {
				eventually.NoError(standby.t, fmt.Sprint(path, " has status ", want), func() error {
					res, err := client.Get(standby.url(path))
					if err != nil {
						return err
					}
					if res.Body.Close(); res.StatusCode != want {
						return fmt.Errorf("status %d", res.StatusCode)
					}
					return nil
				})
			}
			eventually.NoError(standby.t, "the peers are saved", func() error {
				_, err := os.Stat(filepath.Join(standby.cfg.Data, "cluster", "peers.json"))
				return err
			})
			for _, n := range []*rolloutNode{standby, voter} {
				n.cfg.HTTP, n.cfg.Cluster.Listen = n.node.Addr("http").String(), n.node.Addr("cluster").String()
				n.stop()
			}
			assert.NoError(standby.t, os.WriteFile(filepath.Join(standby.cfg.Data, "cluster", "state.db"), []byte("damaged"), 0o600))
			var running sync.WaitGroup
			t.Cleanup(running.Wait)
			running.Go(func() {
				n, err := app.New(t.Context(), standby.cfg, app.Options{Version: "test", Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
				if err == nil {
					err = n.Run(t.Context())
				}
				if err != nil {
					t.Error(err)
				}
			})
			awaitStatus("/api/v1/shoal/recovery", http.StatusOK)
			for _, path := range []string{"/", "/readyz", "/api/v1/videos"} {
				awaitStatus(path, http.StatusServiceUnavailable)
			}
			if promote {
				assert.NoError(standby.t, control.Dial(standby.cfg.Data).PromoteAlone(t.Context()))
			} else {
				voter.start()
			}
			awaitStatus("/api/v1/videos", http.StatusOK)
			awaitStatus("/api/v1/shoal/recovery", http.StatusNotFound)
		})
	}
}
