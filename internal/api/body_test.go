package api

import (
	"bytes"
	"context"
	"errors"
	"mime/multipart"
	"net/url"
	"testing"

	"shoal/internal/api/schema"
	"shoal/internal/network/httpd"
	"shoal/internal/testkit/assert"
)

// FuzzMultipart parses arbitrary forms.
func FuzzMultipart(f *testing.F) {
	const head = "--b\r\nContent-Disposition: form-data; name=\"name\"\r\n\r\nA concert\r\n"
	f.Add([]byte(head+"--b--\r\n"), true)
	f.Add([]byte(head+"--b\r\nContent-Disposition: form-data; name=\"thumbnailfile\"; filename=\"a.jpg\"\r\n\r\n\xff\xd8\xff\r\n--b--\r\n"), true)
	f.Add([]byte("--b\r\nContent-Disposition: form-data; name=\"tags[0]\"\r\n\r\naa\r\n--b\r\nContent-Disposition: form-data; name=\"tags[]\"\r\n\r\nbb\r\n--b--"), false)
	f.Add([]byte("--b\r\n\r\n\r\n--b--"), false)
	f.Fuzz(func(t *testing.T, data []byte, images bool) {
		tree, err := readMultipart(multipart.NewReader(bytes.NewReader(data), "b"), MaxTextBytes, images)
		if err != nil {
			if s := new(ErrorMap).Convert(ConvertDecodeError(err, "body")).Status; s < 400 || s > 499 {
				t.Errorf("%q: %v is not a client error", data, err)
			}
			return
		}
		var b struct {
			Name      *string      `json:"name"`
			Tags      []string     `json:"tags"`
			Thumbnail *schema.File `json:"thumbnailfile"`
			Preview   *schema.File `json:"previewfile"`
		}
		if err := schema.Decode(tree, &b, schema.Mode{Lenient: true, Form: true}); err == nil && !images && (b.Thumbnail != nil || b.Preview != nil) {
			t.Errorf("%q: an unexpected file was accepted", data)
		}
	})
}

// FuzzHost checks that an accepted host cannot alter the rest of a URL.
func FuzzHost(f *testing.F) {
	for _, seed := range []string{"live.example:8080", "[::1]:80", "user@host", "a/b", "a?b", "", "-"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, host string) {
		if !httpd.IsHost(host) {
			return
		}
		u, err := url.Parse(Origin{Scheme: "https", Host: host}.String() + "/videos/watch/x")
		if err == nil && (u.Host != host || u.User != nil || u.Path != "/videos/watch/x") {
			t.Errorf("%q leads to %v", host, u)
		}
	})
}

// TestImageSlotCancellation checks that a canceled request stops waiting, and that a slot remains
// for another user.
func TestImageSlotCancellation(t *testing.T) {
	t.Parallel()
	s := NewSlots(maxImageBodies, "full")
	done, err := s.Acquire(t.Context(), 7)
	assert.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Acquire(ctx, 7); !errors.Is(err, context.Canceled) {
		t.Errorf("a user's second body: %v", err)
	}
	other, err := s.Acquire(t.Context(), 8)
	assert.NoError(t, err)
	done()
	other()
	if len(s.heldByUser) != 0 {
		t.Errorf("slots still held: %v", s.heldByUser)
	}
}
