package demo

import (
	"crypto/subtle"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"

	"shoal/internal/api/cluster"
	"shoal/internal/app"
	"shoal/internal/catalog/auth"
	"shoal/internal/network/httpd"
)

var (
	errWrongSecret     = &httpd.Error{Status: http.StatusForbidden, Message: "the link is not the one that this demo printed"}
	errPasswordChanged = &httpd.Error{Status: http.StatusForbidden, Message: "the password has changed: log in with it"}
	errNoNode          = &httpd.Error{Status: http.StatusNotFound, Message: "node not found"}
	errNoMajority      = &httpd.Error{Status: http.StatusConflict, Message: "a majority of the nodes must keep running"}
)

// handler returns the routes of the tour, which every node serves. Changes need the secret, and
// never use cookies.
func (d *demo) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET "+app.DemoPrefix+"nodes", httpd.HandlerFunc(d.listNodes))
	mux.Handle("POST "+app.DemoPrefix+"session", d.withSecret(d.logIn))
	mux.Handle("POST "+app.DemoPrefix+"nodes/{number}/stop", d.withSecret(d.stopNode))
	mux.Handle("POST "+app.DemoPrefix+"nodes/{number}/start", d.withSecret(d.startNode))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		mux.ServeHTTP(w, r)
	})
}

// withSecret refuses a request unless its body is the demo's secret.
func (d *demo) withSecret(next httpd.HandlerFunc) httpd.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		body, err := io.ReadAll(io.LimitReader(r.Body, int64(len(d.secret))+1))
		if err != nil {
			return errWrongSecret
		}
		if subtle.ConstantTimeCompare(body, []byte(d.secret)) != 1 {
			return errWrongSecret
		}
		return next(w, r)
	}
}

func (d *demo) logIn(w http.ResponseWriter, r *http.Request) error {
	n, err := d.anyNode()
	if err != nil {
		return err
	}
	tokens, err := n.LogInRoot(r.Context(), d.password)
	if errors.Is(err, auth.ErrInvalidCredentials) {
		return errPasswordChanged
	}
	if err != nil {
		return err
	}
	auth.SetCookies(w, r, tokens)
	return nil
}

// nodeStatus is what a node reports about itself. A stopped node has only a port.
type nodeStatus struct {
	Port    int32                `json:"port"` // HTTP
	Running bool                 `json:"running"`
	Leader  bool                 `json:"leader"`
	Encoder bool                 `json:"encoder"` // the main stage's encoder is connected to it
	ID      string               `json:"id"`
	Viewers int                  `json:"viewers"`
	Traffic *cluster.NodeTraffic `json:"traffic,omitempty"`
}

func (d *demo) status(n *node) nodeStatus {
	running := n.current.Load()
	if running == nil {
		return nodeStatus{Port: n.httpPort.Load()}
	}
	id, own := running.OwnStatus()
	stage := d.stageSource.Load()
	return nodeStatus{
		Port:    n.httpPort.Load(),
		Running: true,
		Leader:  running.IsLeader(),
		Encoder: stage != nil && stage.receiver.Load() == running.Node,
		ID:      id,
		Viewers: own.Viewers,
		Traffic: cluster.TrafficOf(own),
	}
}

func (d *demo) listNodes(w http.ResponseWriter, _ *http.Request) error {
	var all []nodeStatus
	for _, n := range d.nodes {
		all = append(all, d.status(n))
	}
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(all)
}

func (d *demo) requestedNode(r *http.Request) (*node, error) {
	number, err := strconv.Atoi(r.PathValue("number"))
	if err != nil {
		return nil, errNoNode
	}
	if number < 1 || number > len(d.nodes) {
		return nil, errNoNode
	}
	return d.nodes[number-1], nil
}

func (d *demo) stopNode(_ http.ResponseWriter, r *http.Request) error {
	target, err := d.requestedNode(r)
	if err != nil {
		return err
	}
	d.stopMu.Lock()
	defer d.stopMu.Unlock()
	remaining := 0
	for _, n := range d.nodes {
		if n != target && n.current.Load() != nil {
			remaining++
		}
	}
	// Without a majority of its nodes, the cluster would lose its quorum and accept no changes.
	if remaining <= len(d.nodes)/2 {
		return errNoMajority
	}
	target.stop()
	return nil
}

func (d *demo) startNode(_ http.ResponseWriter, r *http.Request) error {
	target, err := d.requestedNode(r)
	if err != nil {
		return err
	}
	target.start()
	return nil
}
