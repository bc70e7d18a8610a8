package startup

import (
	"errors"
	"io"
	"log/slog"
	"net/http"

	"shoal/internal/network/carrier"
	"shoal/internal/network/httpd"
	"shoal/internal/web"
)

// ErrAwaitingRepair is the reply to requests while NeedsRepair is true.
var ErrAwaitingRepair = errors.New("this node's database was damaged, and the node is waiting for the other nodes to restore it")

// NeedsRepair reports whether the node's database has lost changes to damage, so that it must catch
// up with the other members before it serves anything. After a forced promotion, the node's own
// state is the one that counts, so there is nothing to catch up with.
func (s *State) NeedsRepair() bool { return s.Agent.Node().Status().Stale && !s.Agent.Promoted() }

// WaitingHandler serves the recovery page, which offers no actions while the node is waiting. Other
// nodes connect through peers, and alive answers the liveness check.
func WaitingHandler(peers http.Handler, alive http.HandlerFunc, log *slog.Logger) (http.Handler, error) {
	mux, err := waitingMux(ErrAwaitingRepair, `{"waiting":true}`, alive, log)
	if err != nil {
		return nil, err
	}
	mux.Handle(carrier.Path, peers)
	return mux, nil
}

// waitingMux serves the recovery page, which reads the JSON in status. Other clients get the reason.
func waitingMux(reason error, status string, alive http.HandlerFunc, log *slog.Logger) (*http.ServeMux, error) {
	pages, err := web.NewRecovery(log)
	if err != nil {
		return nil, err
	}
	unavailable := httpd.HandlerFunc(func(http.ResponseWriter, *http.Request) error {
		return &httpd.Error{Status: http.StatusServiceUnavailable, Message: reason.Error()}
	})
	mux := http.NewServeMux()
	mux.Handle("/", pages)
	mux.Handle("/api/", unavailable)
	mux.Handle("/readyz", unavailable)
	mux.HandleFunc("/healthz", alive)
	mux.HandleFunc("GET /api/v1/shoal/recovery", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = io.WriteString(w, status)
	})
	return mux, nil
}
