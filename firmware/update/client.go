package update

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"shoal/firmware/helper"
)

// Names of the helper's calls.
const (
	callStatus  = "update/status"
	callCheck   = "update/check"
	callReceive = "update/receive" // the bundle's size as a big-endian int64, then the bundle
	callExport  = "update/export"
	callDiscard = "update/discard"
	callInstall = "update/install"
	callReboot  = "update/reboot"
	callCancel  = "update/cancel"
	callHealth  = "update/health"
)

type checkRequest struct {
	Size int64  `json:"size"`
	Head []byte `json:"head"`
}

type installRequest struct {
	ID     string `json:"id"`
	SHA256 string `json:"sha256"`
}

// Client calls the Installer. Its errors wrap a *helper.Error if the cause is known.
type Client struct{ Helper *helper.Client }

// Status returns the board's status.
func (c Client) Status(ctx context.Context) (s Status, err error) {
	err = c.Helper.Call(ctx, callStatus, nil, &s)
	return s, err
}

// Receive stores and verifies a bundle of size bytes, replacing any stored bundle.
func (c Client) Receive(ctx context.Context, size int64, r io.Reader) (b Bundle, err error) {
	// Ask the helper first. If it rejected the upload midway, the connection would be reset and its
	// error message could be lost.
	body := bufio.NewReader(r)
	head, err := body.Peek(len(bundleMagic))
	if err != nil && !errors.Is(err, io.EOF) {
		return b, fmt.Errorf("read bundle: %w", err)
	}
	if err := c.Helper.Call(ctx, callCheck, checkRequest{size, head}, nil); err != nil {
		return b, err
	}
	prefix := bytes.NewReader(binary.BigEndian.AppendUint64(nil, uint64(size)))
	reply, err := c.Helper.Stream(ctx, callReceive, io.MultiReader(prefix, io.LimitReader(body, size)))
	if err != nil {
		return b, err
	}
	defer reply.Close()
	err = json.NewDecoder(reply).Decode(&b)
	return b, err
}

// Export returns the content of the stored bundle if it has the given checksum.
func (c Client) Export(ctx context.Context, sha256 string) (io.ReadCloser, error) {
	return c.Helper.Stream(ctx, callExport, strings.NewReader(sha256))
}

// Discard removes the stored bundle, if there is one.
func (c Client) Discard(ctx context.Context) error { return c.Helper.Call(ctx, callDiscard, nil, nil) }

// Install starts to write the stored bundle to the inactive slot. Status reports the progress.
func (c Client) Install(ctx context.Context, id, sha256 string) error {
	return c.Helper.Call(ctx, callInstall, installRequest{id, sha256}, nil)
}

// Reboot restarts the board into the newly installed slot.
func (c Client) Reboot(ctx context.Context) error { return c.Helper.Call(ctx, callReboot, nil, nil) }

// Cancel disables the slot that has been installed, so that the next boot does not start it.
func (c Client) Cancel(ctx context.Context) error { return c.Helper.Call(ctx, callCancel, nil, nil) }

// Report sends the node's health. During a trial the node must call it every few seconds.
func (c Client) Report(ctx context.Context, h Health) error {
	return c.Helper.Call(ctx, callHealth, h, nil)
}
