package rollout

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"shoal/firmware/helper"
	"shoal/firmware/update"
)

// Values of Transfer.Source.
const (
	FromUpload = "upload"
	FromURL    = "url"
	FromNode   = "node"
)

// Transfer describes the active transfer of a bundle to a node's helper, or the last transfer if it
// failed.
type Transfer struct {
	Source   string        `json:"source"` // FromUpload, FromURL or FromNode
	Active   bool          `json:"active"`
	Received int64         `json:"received"` // bytes
	Size     int64         `json:"size"`     // 0 until it is known
	Error    *helper.Error `json:"error,omitempty"`
}

// status returns this node's status.
func (s *Service) status(ctx context.Context) Node {
	if s.opts.Helper == nil {
		return Node{Status: NotAppliance}
	}
	// Read the transfer before the helper's status, so that a finished transfer is never reported
	// without its bundle.
	s.mu.Lock()
	n := Node{Status: Ready, Waiting: s.waitReason}
	if s.transfer != nil {
		t := *s.transfer
		n.Transfer = &t
	}
	s.mu.Unlock()
	var err error
	if n.System, err = s.helper.Status(ctx); err != nil {
		return Node{Status: HelperUnavailable}
	}
	n.URL = s.bundleURL(n.System.Board)
	n.Problem = s.problem(ctx)
	return n
}

func (s *Service) bundleURL(board string) string {
	return strings.ReplaceAll(s.opts.URL, "{board}", board)
}

// beginTransfer registers a transfer, which the caller must end with endTransfer. The returned
// context also ends when the transfer is discarded.
func (s *Service) beginTransfer(ctx context.Context, source string) (context.Context, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.transfer != nil && s.transfer.Active {
		return nil, update.ErrBusy
	}
	s.transfer = &Transfer{Source: source, Active: true}
	ctx, s.cancelTransfer = context.WithCancel(ctx)
	return ctx, nil
}

// endTransfer ends the active transfer. It keeps a failed transfer for the admin page to show,
// unless the transfer was canceled.
func (s *Service) endTransfer(ctx context.Context, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil || ctx.Err() != nil {
		s.transfer = nil
	} else {
		s.transfer.Active, s.transfer.Error = false, toError(err)
	}
	s.cancelTransfer()
}

// discard cancels the active transfer. If there is none, it forgets the last failed transfer and
// removes the bundle that the helper stores.
func (s *Service) discard(ctx context.Context) error {
	s.mu.Lock()
	active := s.transfer != nil && s.transfer.Active
	if active {
		s.cancelTransfer()
	} else {
		s.transfer = nil
	}
	s.mu.Unlock()
	if active {
		return nil
	}
	return s.helper.Discard(ctx)
}

// receive passes a bundle to the helper and counts its bytes in the active transfer.
func (s *Service) receive(ctx context.Context, size int64, r io.Reader) (update.Bundle, error) {
	s.mu.Lock()
	t := s.transfer
	t.Size = size
	s.mu.Unlock()
	return s.helper.Receive(ctx, size, readerFunc(func(p []byte) (int, error) {
		n, err := r.Read(p)
		s.mu.Lock()
		defer s.mu.Unlock()
		t.Received += int64(n)
		if err != nil && !errors.Is(err, io.EOF) {
			err = update.Errorf(update.CodeTruncated, "The transfer ended after %d of %d bytes: %v", t.Received, size, err)
		}
		return n, err
	}))
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func (s *Service) upload(ctx context.Context, size int64, r io.Reader) (b update.Bundle, err error) {
	if ctx, err = s.beginTransfer(ctx, FromUpload); err != nil {
		return b, err
	}
	b, err = s.receive(ctx, size, r)
	s.endTransfer(ctx, err)
	return b, err
}

// copyFrom copies a bundle from another node. This node's helper verifies it again.
func (s *Service) copyFrom(ctx context.Context, node string, want update.Bundle) (err error) {
	if ctx, err = s.beginTransfer(ctx, FromNode); err != nil {
		return err
	}
	defer func() { s.endTransfer(ctx, err) }()
	_, c, err := s.send(ctx, node, request{Op: opExport, SHA256: want.SHA256}, nil)
	if err != nil {
		return err
	}
	defer c.Close()
	got, err := s.receive(ctx, want.Size, c)
	if err == nil && got.SHA256 != want.SHA256 {
		return update.Errorf(update.CodeTruncated, "The bundle was damaged while it was copied from another node.")
	}
	return err
}

// startDownload queues a download of the bundle from the configured URL, and returns without
// waiting for it. Service.Run performs the download.
func (s *Service) startDownload(ctx context.Context) error {
	if s.opts.URL == "" {
		return update.Errorf(CodeNoURL, "This node has no update URL. Set appliance.update_url, or upload a bundle.")
	}
	system, err := s.helper.Status(ctx)
	if err != nil {
		return err
	}
	if ctx, err = s.beginTransfer(context.WithoutCancel(ctx), FromURL); err != nil {
		return err
	}
	s.downloads <- func(runCtx context.Context) { // never blocks, since no other transfer is active
		// The download outlives the request. It ends early if the transfer is discarded (ctx) or the
		// service stops (runCtx).
		downloadCtx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(runCtx, cancel)()
		s.endTransfer(ctx, s.download(downloadCtx, s.bundleURL(system.Board)))
	}
	return nil
}

// download fetches a bundle and passes it to the helper. It does not use package fetch, which
// buffers responses and refuses private addresses. The URL comes from the configuration and may
// well be on the local network, and the signature protects the content.
func (s *Service) download(ctx context.Context, address string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(stallTimeout, func() { cancel(fmt.Errorf("no data for %v", stallTimeout)) })
	defer stall.Stop()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	req.Close = true
	req.Header.Set("User-Agent", "Shoal")
	req.Header.Set("Accept-Encoding", "identity")
	res, err := http.DefaultClient.Do(req)
	// Every error from Do is a *url.Error, so res is valid after this check.
	if e, ok := errors.AsType[*url.Error](err); ok {
		return update.Errorf(CodeDownload,
			"The download failed (%v). Check the board's Internet connection, or upload the bundle instead.", e.Err)
	}
	defer res.Body.Close()
	switch {
	case res.StatusCode != http.StatusOK:
		return update.Errorf(CodeDownload, "The download failed: the server returned status %d.", res.StatusCode)
	case res.ContentLength < 0:
		return update.Errorf(CodeDownload, "The download failed: the server sent no Content-Length, so the URL is probably not a bundle.")
	}
	_, err = s.receive(ctx, res.ContentLength, readerFunc(func(p []byte) (int, error) {
		stall.Reset(stallTimeout)
		return res.Body.Read(p)
	}))
	if err != nil && ctx.Err() != nil {
		return update.Errorf(CodeDownload, "The download failed: %v", context.Cause(ctx))
	}
	return err
}
