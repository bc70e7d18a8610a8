package update

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"shoal/firmware/helper"
)

const (
	// bundleMagic is the first bytes of a SquashFS image. Every RAUC bundle starts with them.
	bundleMagic = "hsqs"
	// spaceReserve is the number of bytes that must stay free for the node's database, which shares
	// the partition.
	spaceReserve = 64 << 20
)

func (in *Installer) bundlePath() string { return filepath.Join(in.opts.Dir, "bundle.raucb") }

// checkTransfer reports whether a transfer would be accepted now.
func (in *Installer) checkTransfer(r checkRequest) error {
	in.mu.Lock()
	s, reserved := in.statusLocked(), in.reserved
	in.mu.Unlock()
	if reserved || s.Busy() {
		return ErrBusy
	}
	return in.checkFile(r)
}

// checkFile checks a bundle's first bytes and size, and that the disk has room for it.
func (in *Installer) checkFile(r checkRequest) error {
	if r.Size < int64(len(bundleMagic)) || string(r.Head) != bundleMagic {
		return Errorf(CodeNotBundle, "This file is not an update bundle. Choose the .raucb file, not the card image.")
	}
	if r.Size > MaxBundleSize {
		return Errorf(CodeTooLarge, "The bundle is larger than the limit of %d MiB.", MaxBundleSize>>20)
	}
	var fs syscall.Statfs_t
	if err := syscall.Statfs(in.opts.Dir, &fs); err != nil {
		return fmt.Errorf("check free space: %w", err)
	}
	freeBytes := int64(fs.Bavail) * int64(fs.Bsize)
	if old, err := os.Stat(in.bundlePath()); err == nil {
		freeBytes += old.Size() // the new bundle replaces the old one
	}
	if needBytes := r.Size + spaceReserve; freeBytes < needBytes {
		return Errorf(CodeNoSpace, "The update needs %d MiB of free space, but only %d MiB is free. Delete some videos and try again.",
			needBytes>>20, freeBytes>>20)
	}
	return nil
}

// reserve gives the caller exclusive use of the bundle file, and returns the bundle that the file
// holds, or nil if there is none. Until the caller calls release, which it must, the status shows
// no stored bundle.
func (in *Installer) reserve() (stored *Bundle, err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.reserved || in.statusLocked().Busy() {
		return nil, ErrBusy
	}
	stored, in.bundle, in.reserved = in.bundle, nil, true
	return stored, nil
}

// release ends a reservation. The argument describes the bundle that is now in the file. If it is
// nil, the file is removed.
func (in *Installer) release(b *Bundle) {
	if b == nil {
		in.removeLeftovers()
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.bundle, in.reserved = b, false
}

// discard removes the stored bundle, unless it is in use.
func (in *Installer) discard() error {
	_, err := in.reserve()
	if err == nil {
		in.release(nil)
	}
	return err
}

// receive answers callReceive. It stores and verifies the bundle in r, and writes its description
// to w.
func (in *Installer) receive(ctx context.Context, r io.Reader, w io.Writer) error {
	var size int64
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return Errorf(helper.CodeInvalid, "read bundle size: %v", err)
	}
	body := bufio.NewReader(r)
	head, _ := body.Peek(len(bundleMagic)) // checkFile refuses a short head
	stored, err := in.reserve()
	if err != nil {
		return err
	}
	if err = in.checkFile(checkRequest{size, head}); err == nil {
		in.removeLeftovers() // unlink instead of truncating: an export may be reading the old file
		stored, err = in.store(ctx, size, body)
	}
	// If the check has refused the new bundle, stored is still the old one, which is kept. If storing
	// has failed, it is nil, and release removes the incomplete file.
	in.release(stored)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(stored)
}

// store writes and verifies the bundle. The file is not synced, because a restart discards it.
func (in *Installer) store(ctx context.Context, size int64, r io.Reader) (*Bundle, error) {
	f, err := os.OpenFile(in.bundlePath(), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, fmt.Errorf("store bundle: %w", err)
	}
	sum := sha256.New()
	n, err := io.CopyN(io.MultiWriter(f, sum), r, size)
	switch err = errors.Join(err, f.Close()); {
	case errors.Is(err, syscall.ENOSPC):
		return nil, Errorf(CodeNoSpace, "The disk filled up while the bundle was stored. Delete some videos and try again.")
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return nil, Errorf(CodeTruncated, "The transfer ended after %d of %d bytes. Try again.", n, size)
	case err != nil:
		return nil, fmt.Errorf("store bundle: %w", err)
	}
	b, err := raucInfo(ctx, in.opts.Run, in.bundlePath())
	if err != nil {
		return nil, err
	}
	if b.Board != in.system.board {
		return nil, Errorf(CodeWrongBoard, "This bundle is for the board %q, but this node's board is %q.", b.Board, in.system.board)
	}
	b.Size, b.SHA256 = size, hex.EncodeToString(sum.Sum(nil))
	return &b, nil
}

// export answers callExport. It copies the stored bundle to w if the checksum read from r matches
// that bundle.
func (in *Installer) export(_ context.Context, r io.Reader, w io.Writer) error {
	// The request is the checksum in hexadecimal, with two digits per byte.
	sum, err := io.ReadAll(io.LimitReader(r, 2*sha256.Size))
	if err != nil {
		return err
	}
	if b := in.status().Bundle; b == nil || b.SHA256 != string(sum) {
		return ErrNoBundle
	}
	f, err := os.Open(in.bundlePath())
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}
