// Package moqclient is a moq-lite subscriber for tests. It shares no code with the server.
package moqclient

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/quic-go/quic-go/quicvarint"
)

// StatusError reports a refused session.
type StatusError struct{ Status int }

// Error returns the status.
func (e *StatusError) Error() string { return fmt.Sprint("HTTP ", e.Status) }

// Client records everything that the server sends on unidirectional streams.
type Client struct {
	// Request opens a stream and sends raw bytes on it.
	Request func([]byte)
	// Close disconnects.
	Close func()
	// The client stops reading while Pause is locked.
	Pause sync.RWMutex

	mu      sync.Mutex
	streams map[uint64][]byte
	tracks  []string // by subscription ID
	reason  string
}

// Dial connects to a ws URL, or over WebTransport to an https URL, and subscribes to the catalog.
func Dial(ctx context.Context, url string) (*Client, error) {
	c := &Client{streams: map[uint64][]byte{}}
	dial := c.dialWebTransport
	if strings.HasPrefix(url, "ws") {
		dial = c.dialWebSocket
	}
	res, err := dial(ctx, url)
	if res != nil && res.StatusCode >= http.StatusBadRequest {
		return nil, &StatusError{res.StatusCode}
	}
	if err != nil {
		return nil, err
	}
	c.Subscribe("catalog.json")
	return c, nil
}

// Subscribe requests a track whose name is shorter than 40 bytes.
func (c *Client) Subscribe(track string) {
	c.mu.Lock()
	// A SUBSCRIBE message has the subscription ID, the broadcast's name and the track's name, each
	// name with its length, and five options that are left at zero. Numbers below 64 are one-byte
	// varints.
	body := fmt.Sprintf("%c\x09live.hang%c%s\x00\x00\x00\x00\x00", len(c.tracks), len(track), track)
	c.tracks = append(c.tracks, track)
	c.mu.Unlock()
	// The message follows the stream type 2 (subscribe) and its own length.
	c.Request(fmt.Appendf(nil, "\x02%c%s", len(body), body))
}

// Groups returns the complete frames received for a track, by group.
func (c *Client) Groups(track string) (groups [][][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(c.streams)) {
		r := bytes.NewBuffer(c.streams[id])
		// A stream starts with its type (0 for a group), the header's length, the subscription ID
		// and the group's number. Each frame then starts with a timestamp and a size.
		kind := readVarint(r)
		readVarint(r) // the header's length
		subscription := readVarint(r)
		readVarint(r) // the group's number
		if kind != 0 || c.tracks[subscription] != track {
			continue
		}
		var frames [][]byte
		for {
			readVarint(r) // the timestamp
			size := int(readVarint(r))
			if size == 0 || size > r.Len() {
				break
			}
			frames = append(frames, r.Next(size))
		}
		if frames != nil {
			groups = append(groups, frames)
		}
	}
	return groups
}

// Frames returns the complete frames received for a track.
func (c *Client) Frames(track string) [][]byte { return slices.Concat(c.Groups(track)...) }

// Tracks returns the names and init segments of the "video" or "audio" tracks in the
// latest catalog.
func (c *Client) Tracks(kind string) map[string][]byte {
	var catalog map[string]struct {
		Renditions map[string]struct{ Container struct{ Init []byte } }
	}
	if all := c.Frames("catalog.json"); len(all) == 0 || json.Unmarshal(all[len(all)-1], &catalog) != nil {
		return nil
	}
	tracks := map[string][]byte{}
	for name, r := range catalog[kind].Renditions {
		tracks[name] = r.Container.Init
	}
	return tracks
}

// CloseReason returns why the session was closed, or "" while it is open.
func (c *Client) CloseReason() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.reason
}

func (c *Client) setCloseReason(reason error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reason = reason.Error()
}

func (c *Client) record(stream uint64, data []byte) {
	c.Pause.RLock()
	defer c.Pause.RUnlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams[stream] = append(c.streams[stream], data...)
}

// readVarint reads a QUIC variable-length integer. It returns 0 at the end of the input.
func readVarint(r io.ByteReader) uint64 {
	n, _ := quicvarint.Read(r)
	return n
}
