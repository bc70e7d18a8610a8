package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"shoal/internal/sys/retry"
)

const (
	// stepTimeout limits each step of the start. It allows for a slow board.
	stepTimeout  = time.Minute
	pollInterval = 25 * time.Millisecond
)

// httpClient ignores the environment's proxy, and holds no connection to a node that may stop.
var httpClient = &http.Client{Timeout: stepTimeout, Transport: &http.Transport{DisableKeepAlives: true}}

// object is a JSON object.
type object = map[string]any

// file is a request body that is not JSON.
type file struct {
	contentType string
	data        []byte
}

// client sends requests to a node.
type client struct {
	base  string
	token string // optional
}

// call sends a body, which is nil, a file or a JSON value. It decodes the response into reply,
// unless that is nil.
func (c client) call(ctx context.Context, method, path string, body, reply any) error {
	content, isFile := body.(file)
	if !isFile && body != nil {
		data, err := json.Marshal(body)
		if err != nil {
			return err
		}
		content = file{contentType: "application/json", data: data}
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(content.data))
	if err != nil {
		return err
	}
	if body != nil {
		req.Header.Set("Content-Type", content.contentType)
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	res, err := httpClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode >= http.StatusMultipleChoices {
		detail, _ := io.ReadAll(io.LimitReader(res.Body, 1024))
		return fmt.Errorf("%s %s: %s: %s", method, req.URL.Path, res.Status, detail)
	}
	if reply == nil {
		return nil
	}
	return json.NewDecoder(res.Body).Decode(reply)
}

// change is a PUT request.
type change struct {
	path string
	body any
}

// put makes changes in order, and stops at the first error.
func (c client) put(ctx context.Context, changes ...change) error {
	for _, ch := range changes {
		if err := c.call(ctx, http.MethodPut, ch.path, ch.body, nil); err != nil {
			return err
		}
	}
	return nil
}

// await calls check until it succeeds. After stepTimeout it returns the last error.
func await(ctx context.Context, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for {
		err := check()
		if err == nil || retry.Sleep(ctx, pollInterval) != nil {
			return err
		}
	}
}
