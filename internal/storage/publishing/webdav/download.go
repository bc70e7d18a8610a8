package webdav

import (
	"context"
	"io"
	"net/http"
	"strconv"

	"shoal/internal/storage/publishing/remote"
)

// Size returns the length of a copy's MP4 in bytes.
func (c *Client) Size(ctx context.Context, ref remote.Ref) (int64, error) {
	reply, err := c.do(ctx, "HEAD", ref.URL, http.Header{}, remote.Body{})
	if err != nil {
		return 0, err
	}
	size, err := strconv.ParseInt(reply.Header.Get("Content-Length"), 10, 64)
	if err != nil {
		return 0, &remote.Error{Reason: remote.Unexpected, Detail: "The server does not report the file's size."}
	}
	return size, nil
}

// Download passes a copy's MP4 to receive. It decrypts a sealed one.
func (c *Client) Download(ctx context.Context, ref remote.Ref, receive func(io.Reader) error) error {
	return c.HTTP.Download(ctx, ref.URL, http.Header{"Authorization": {c.authorization()}}, func(content io.Reader) error {
		if !IsSealed(ref) {
			return receive(content)
		}
		decrypted, err := crypt(ref, content)
		if err != nil {
			return err
		}
		return receive(decrypted)
	})
}
