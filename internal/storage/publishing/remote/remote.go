// Package remote holds what the publishing queue and its protocol clients share: the interface of a
// destination, its errors, and an HTTP client for untrusted servers.
package remote

import (
	"context"
	"errors"
	"io"
	"time"

	"shoal/internal/catalog"
)

// Server stores copies of videos. Every method may be repeated after a lost reply.
type Server interface {
	// Begin prepares an upload, and sends no media. The caller stores the result before Send.
	Begin(context.Context, *Video, File) (Upload, error)
	// Send continues an upload to its end. It returns ErrGone if the upload must begin again.
	Send(context.Context, Upload, File) (Ref, error)
	// Cancel removes an upload, or its result if it has finished unnoticed.
	Cancel(context.Context, Upload) error
	// Describe sends a video's texts, thumbnail and captions.
	Describe(context.Context, Ref, *Video) error
	// DeleteCaption removes the captions in one language.
	DeleteCaption(ctx context.Context, ref Ref, language string) error
	// Delete removes a copy if it exists.
	Delete(context.Context, Ref) error
}

// ErrGone means that the server no longer has an upload or a copy.
var ErrGone = errors.New("no longer exists on the server")

// Video is what accompanies a file.
type Video struct {
	catalog.Video
	// Key is hexadecimal, and differs between videos and between trims of one video.
	Key       string
	Date      time.Time
	Thumbnail []byte   // JPEG; may be empty
	Languages []string // of the captions
	// Caption returns WebVTT.
	Caption func(language string) ([]byte, error)
}

// File is a video's MP4 download.
type File struct {
	Size        int64
	Fingerprint string // changes with the bytes
	// Open reads a range of the file.
	Open func(offset, length int64) (io.ReadCloser, error)
	// SHA256 returns the digest of a range. Unlike reading from Open, that does not count as sending.
	SHA256 func(offset, length int64) ([]byte, error)
}

// Upload identifies an unfinished upload across restarts.
type Upload struct {
	ID   string `json:"id"`
	Name string `json:"name"` // of the file
	Size int64  `json:"size"`
	// After is a video ID on the server that is lower than that of the upload's result.
	After int64 `json:"after,omitempty"`
	// Overwrites is the ID of the copy whose file the upload replaces, or "" if it makes a new copy.
	Overwrites string `json:"overwrites,omitempty"`
}

// Ref identifies a copy.
type Ref struct {
	ID  string `json:"id"`
	URL string `json:"url"` // for people
}
