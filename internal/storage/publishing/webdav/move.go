package webdav

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"path"
	"strings"

	"shoal/internal/storage/publishing/remote"
)

// move renames a file or a folder. Behind a proxy, a server may not recognize its public URL as its
// own, so move tries the other ways to write the destination too.
func (c *Client) move(ctx context.Context, from, to string, header http.Header) error {
	header.Set("Overwrite", "T")
	var first error
	for _, destination := range spellings(to) {
		header.Set("Destination", destination)
		reply, err := c.do(ctx, "MOVE", from, header, remote.Body{})
		if err == nil && reply.Status == http.StatusMultiStatus { // a part of a folder has stayed
			err = reply.Failure()
		}
		// Only 502 and 400 can mean that the server has not recognized the destination. Success or any
		// other failure is final.
		if status := remote.StatusOf(err); status != http.StatusBadGateway && status != http.StatusBadRequest {
			return explainMove(err)
		}
		first = cmp.Or(first, err)
	}
	return explainMove(first)
}

// spellings returns a URL, its path (RFC 4918, section 10.3), and the URL as it appears behind a proxy
// that ends TLS. Apache accepts only the last one there.
func spellings(address string) []string {
	_, rest, _ := strings.Cut(address, "://")
	_, name, _ := strings.Cut(rest, "/")
	all := []string{address, "/" + name}
	if strings.HasPrefix(address, "https:") {
		all = append(all, "http://"+rest)
	}
	return all
}

func explainMove(err error) error {
	if e, ok := errors.AsType[*remote.Error](err); ok && remote.StatusOf(err) != 0 {
		e.Detail = "The server could not rename a file (MOVE): " + e.Detail
	}
	return err
}

// HidingPlace returns a new location for a copy, to which no link leads. Its folder's name is
// random, and starts with a dot to stay out of most listings. On Nextcloud, that folder is at the
// top of the account, which cannot be shared. A leading slash in the ID marks such a location.
func (c *Client) HidingPlace(ref remote.Ref) remote.Ref {
	id := ".shoal-withdrawn-" + rand.Text() + "/" + path.Base(ref.ID)
	if _, user := c.account(); user != "" {
		id = "/" + id
	}
	return remote.Ref{ID: id, URL: c.folderOf(id) + path.Base(id)}
}

// Move moves a copy with its accompanying files, unless it is no longer at from.
func (c *Client) Move(ctx context.Context, from, to remote.Ref) error {
	// Some servers empty the destination before they notice that the source is missing.
	reply, err := c.do(ctx, "HEAD", from.URL, http.Header{}, remote.Body{}, http.StatusNotFound)
	if err != nil {
		return err
	}
	if !reply.OK() {
		return nil
	}
	return c.move(ctx, c.folderOf(from.ID), c.folderOf(to.ID), http.Header{})
}
