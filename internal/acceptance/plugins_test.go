//go:build linux

package acceptance

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

func TestPluginReachesNewNodesAndBackups(t *testing.T) {
	parallel(t, 5*time.Second)
	first := node.Start(t, node.Options{Lives: []string{"hall"}})
	root, data := first.Root(waitContext(t)), "/api/v1/shoal/videos/"+first.ID("hall")+"/plugins"
	_, archive, err := first.Get(waitContext(t), first.URL("/plugins/annotations.zip"))
	assert.NoError(t, err)
	assert.NoError(t, root.Call(waitContext(t), http.MethodPost, "/api/v1/shoal/plugins", archive, nil))
	assert.NoError(t,
		root.Call(waitContext(t), http.MethodPut, "/api/v1/shoal/plugins/annotations/settings", map[string]any{"seconds": 7}, nil))
	assert.NoError(t, root.Call(waitContext(t), http.MethodPut, data+"/annotations", "note", nil))
	if err := root.Call(waitContext(t), http.MethodPut, data+"/annotations", strings.Repeat("x", 64<<10), nil); err == nil || !strings.Contains(err.Error(), "status 413") {
		t.Errorf("oversized data: %v", err)
	}

	backup, restored := filepath.Join(t.TempDir(), "backup"), node.NeverStarted(t)
	_, err = first.Shoal(waitContext(t), "backup", backup)
	assert.NoError(t, err)
	_, err = restored.Shoal(waitContext(t), "restore", backup)
	assert.NoError(t, err)
	joined := node.Start(t, node.Options{})
	joined.Join(waitContext(t), first, "media")

	restored = node.Start(t, node.Options{Data: restored.Data, Lives: []string{"hall"}})
	logInAsRoot(t, restored).confirmGrants()

	for _, n := range []*node.Node{joined, restored} {
		assert.NoError(t, assert.Await(waitContext(t), "the node serves the plugin", func() error {
			var reply struct {
				Plugins []struct {
					URL, Data string
					Settings  struct{ Seconds int }
				}
			}
			if err := n.Anonymous().Call(t.Context(), http.MethodGet, data, nil, &reply); err != nil || len(reply.Plugins) != 1 {
				return fmt.Errorf("%+v, %w", reply, err)
			}
			p := reply.Plugins[0]
			_, source, err := n.Get(t.Context(), n.URL(p.URL))
			if p.Data != "note" || p.Settings.Seconds != 7 || !strings.Contains(string(source), "as default") {
				return fmt.Errorf("%+v, %.40q, %w", p, source, err)
			}
			return nil
		}))
	}
}

// TestWebhooksInCluster kills the leader while a delivery waits for its retry.
func TestWebhooksInCluster(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	var (
		mu       sync.Mutex
		verifier *standardwebhooks.Webhook
		accepted = map[string]int{}
	)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		body, _ := io.ReadAll(r.Body)
		var event struct{ Type string }
		if verifier == nil || verifier.Verify(body, r.Header) != nil || json.Unmarshal(body, &event) != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		t.Logf("received %s", body)
		accepted[event.Type]++
	}))
	defer receiver.Close()
	c := startCluster(t, 3, node.Options{})
	leader := c.leader()
	h := logInAsRoot(t, c.nodes[c.other(leader)])
	var hook struct{ Secret string }
	h.mustCall(http.MethodPost, "/api/v1/shoal/webhooks", map[string]any{
		"name": "All", "url": receiver.URL + "/url-token",
		"events": []string{"stream.started", "stream.ended", "replay.ready", "stream.dead_air", "node.lost"},
	}, &hook)
	awaitDeliveries := func(state string, want int) {
		t.Helper()
		c.await(c.within(2*time.Minute), "deliveries are "+state, func() error {
			var list struct {
				Webhooks []struct {
					Deliveries []struct {
						Event, State string
						Attempts     int
					}
				}
			}
			if err := h.Call(t.Context(), http.MethodGet, "/api/v1/shoal/webhooks", nil, &list); err != nil {
				return err
			}
			count := 0
			for _, d := range list.Webhooks[0].Deliveries {
				if d.State == state && d.Attempts > 0 {
					count++
				}
			}
			if count != want {
				return fmt.Errorf("%+v", list)
			}
			return nil
		})
	}

	v, endpoint := h.createLive("Concert", map[string]any{"permanentLive": true})
	encoder := h.startEncoder(v, endpoint, "25 small", 0)
	awaitDeliveries("pending", 1)
	c.kill(leader)
	w, err := standardwebhooks.NewWebhook(hook.Secret)
	assert.NoError(t, err)
	mu.Lock()
	verifier = w
	mu.Unlock()
	awaitDeliveries("delivered", 2)
	h.stopEncoder(encoder)
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/deadair", map[string]any{"seconds": 5, "always": true}, nil)
	awaitDeliveries("delivered", 5)
	c.restart(leader)
	c.awaitConverged()

	mu.Lock()
	defer mu.Unlock()
	if got, want := fmt.Sprint(accepted), "map[node.lost:1 replay.ready:1 stream.dead_air:1 stream.ended:1 stream.started:1]"; got != want {
		t.Errorf("accepted %s, want %s", got, want)
	}
	for _, n := range c.nodes {
		if log := n.Log(); strings.Contains(log, "url-token") || strings.Contains(log, hook.Secret) {
			t.Errorf("a secret was logged: %s", log)
		}
	}
}
