package replica

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"

	"shoal/internal/api"
	"shoal/internal/network/forward"
)

// maxHeldBytes limits the body of a request, or of a refusal, that Pass keeps in memory.
const maxHeldBytes = 1 << 20

// Pass proxies a request to the nodes that have the sessions' recordings, until one serves it. If
// they all refuse, it sends the first refusal. It returns false if no node answers, or if the request
// was itself proxied from another node. In that case nothing has been written to w.
func (m *Manager) Pass(w http.ResponseWriter, r *http.Request, sessions []string) bool {
	holders := m.Holders(sessions)
	if m.forwarder == nil || len(holders) == 0 || forward.IsForwarded(r) {
		return false
	}
	rewind, canRewind := holdBody(r)
	var refusal *holderResponse
	for _, node := range holders {
		response := &holderResponse{client: w, method: r.Method, header: http.Header{}}
		if err := m.forwarder.Pass(response, r, node); err != nil {
			// Do not rewind the body, because the node may have made the change.
			m.log.Debug("failed to forward request", "node", node, "error", err)
			continue
		}
		if !response.isHeld {
			return true
		}
		if refusal == nil || !response.allowsRetry() {
			refusal = response
		}
		if !canRewind || !response.allowsRetry() {
			break
		}
		rewind()
	}
	if refusal == nil {
		return false
	}
	refusal.sendHeader()
	_, _ = w.Write(refusal.body.Bytes()) // the client may have disconnected
	return true
}

// holdBody lets a small request be sent again. The rewind function restores its body.
func holdBody(r *http.Request) (rewind func(), ok bool) {
	if r.ContentLength == 0 {
		return func() {}, true
	}
	if r.ContentLength < 0 || r.ContentLength > maxHeldBytes {
		return nil, false
	}
	var sent bytes.Buffer
	body := r.Body
	rewind = func() {
		r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(sent.Bytes()), io.TeeReader(body, &sent)))
	}
	rewind()
	return rewind, true
}

// holderResponse passes a holder's response to the client, but holds back one that says that the
// holder lacks the media.
type holderResponse struct {
	client http.ResponseWriter
	method string
	header http.Header
	status int
	isHeld bool
	body   bytes.Buffer // of a held response
}

func (h *holderResponse) Header() http.Header { return h.header }

func (h *holderResponse) WriteHeader(status int) {
	isRead := h.method == http.MethodGet || h.method == http.MethodHead
	h.status = status
	h.isHeld = status == http.StatusServiceUnavailable || status == http.StatusNotFound && isRead
	if !h.isHeld {
		h.sendHeader()
	}
}

func (h *holderResponse) sendHeader() {
	maps.Copy(h.client.Header(), h.header)
	h.client.WriteHeader(h.status)
}

func (h *holderResponse) Write(b []byte) (int, error) {
	if !h.isHeld {
		return h.client.Write(b)
	}
	if h.body.Len()+len(b) > maxHeldBytes {
		return 0, io.ErrShortWrite
	}
	return h.body.Write(b)
}

// FlushError is called by http.ResponseController.
func (h *holderResponse) FlushError() error {
	if h.isHeld {
		return nil
	}
	return http.NewResponseController(h.client).Flush()
}

// allowsRetry reports whether the holder has certainly changed nothing.
func (h *holderResponse) allowsRetry() bool {
	var problem api.Problem
	_ = json.Unmarshal(h.body.Bytes(), &problem) // only the API's errors are JSON
	return problem.Code != api.CodeUnknownOutcome
}
