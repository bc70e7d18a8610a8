package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"shoal/internal/catalog"
)

// Invoke runs another operation on c.Video as the given user, with that operation's own access
// checks and validation. The body is encoded as JSON, and the response is decoded into reply unless
// that is nil.
func (c *Call) Invoke(user *catalog.User, operationID string, body, reply any) error {
	s := c.Server
	i := slices.IndexFunc(s.operations, func(o Operation) bool { return o.ID == operationID })
	if i < 0 {
		return fmt.Errorf("unknown operation %s", operationID)
	}
	op := &s.operations[i]
	data, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encode %s request: %w", op.ID, err)
	}
	path := strings.Replace(op.Path, "{id}", c.Video.UUID, 1)
	r, err := http.NewRequestWithContext(c.Request.Context(), op.Method, path, bytes.NewReader(data))
	if err != nil {
		return err
	}
	r.Host, r.RemoteAddr, r.TLS = c.Request.Host, c.Request.RemoteAddr, c.Request.TLS
	r.Header.Set("Content-Type", TypeJSON)
	r.SetPathValue("id", c.Video.UUID)

	response := &bufferedResponse{header: http.Header{}}
	if err := s.serve(op, response, r, user); err != nil {
		return err
	}
	// An unexpected status without an error means that the handler forwarded the request to the node
	// that now has the stream. That fails, because the request built here carries no credentials.
	if response.status != op.Status {
		return CodeErrorf(http.StatusServiceUnavailable, CodeUnavailable, "The stream has moved to another server. Try again.")
	}
	if reply == nil {
		return nil
	}
	return json.Unmarshal(response.Bytes(), reply)
}

// bufferedResponse is an http.ResponseWriter that keeps the response in memory.
type bufferedResponse struct {
	bytes.Buffer
	header http.Header
	status int
}

func (r *bufferedResponse) Header() http.Header    { return r.header }
func (r *bufferedResponse) WriteHeader(status int) { r.status = status }
