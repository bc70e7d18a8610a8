// Package webdav copies videos to a WebDAV folder (RFC 4918). Each video gets a subfolder with its
// MP4, description, thumbnail and captions.
package webdav

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"shoal/internal/storage/publishing/remote"
)

// Client writes to one folder. It implements remote.Server. The ID of a copy is the escaped path of
// its MP4 within the folder.
type Client struct {
	HTTP               *remote.Client
	URL                string // ends with a slash
	Username, Password string
}

func (c *Client) authorization() string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(c.Username+":"+c.Password))
}

// do sends a request, which fails unless its status is 2xx or one of those accepted.
func (c *Client) do(
	ctx context.Context,
	method, address string,
	header http.Header,
	body remote.Body,
	accepted ...int,
) (*remote.Reply, error) {
	header.Set("Authorization", c.authorization())
	reply, err := c.HTTP.Do(ctx, method, address, header, body)
	if err != nil {
		return reply, err
	}
	if reply.OK() || slices.Contains(accepted, reply.Status) {
		return reply, nil
	}
	failure := reply.Failure()
	if reply.Status == http.StatusUnauthorized {
		failure.Reason = remote.LoginNeeded
	}
	return nil, failure
}

func (c *Client) createFolder(ctx context.Context, address string, header http.Header) error {
	const exists = http.StatusMethodNotAllowed // RFC 4918, section 9.3.1
	_, err := c.do(ctx, "MKCOL", address, header, remote.Body{}, exists)
	return err
}

func (c *Client) put(ctx context.Context, name string, body remote.Body) error {
	_, err := c.do(ctx, "PUT", c.URL+name, http.Header{}, body)
	return err
}

func (c *Client) delete(ctx context.Context, address string) error {
	_, err := c.do(ctx, "DELETE", address, http.Header{}, remote.Body{}, http.StatusNotFound)
	return err
}

// size returns the length of a file, or -1 if it does not exist.
func (c *Client) size(ctx context.Context, name string) (int64, error) {
	reply, err := c.do(ctx, "HEAD", c.URL+name, http.Header{}, remote.Body{}, http.StatusNotFound)
	if err != nil {
		return -1, err
	}
	if !reply.OK() {
		return -1, nil
	}
	size, _ := strconv.ParseInt(reply.Header.Get("Content-Length"), 10, 64) // 0 if the header is missing or invalid
	return size, nil
}

// Check creates the folder if necessary, and tests that a file can be stored and renamed in it.
func (c *Client) Check(ctx context.Context) error {
	// Servers refuse in various ways to create a folder that exists, so ignore most errors here. The
	// test file below shows whether the folder works.
	err := c.createFolder(ctx, c.URL, http.Header{})
	if reason := remote.ReasonOf(err); reason == remote.Unreachable || reason == remote.LoginNeeded {
		return err
	}
	name := "shoal-test-" + rand.Text()
	// Statuses 409 and 405 are accepted here, so that they get the clearer message below.
	body := remote.Bytes("text/plain", []byte(name))
	reply, err := c.do(ctx, "PUT", c.URL+name, http.Header{}, body, http.StatusConflict, http.StatusMethodNotAllowed)
	if err != nil {
		return err
	}
	if reply.Status != http.StatusCreated {
		return &remote.Error{Reason: remote.Unexpected, Detail: "The URL is not that of a WebDAV folder."}
	}
	if err := c.move(ctx, c.URL+name, c.URL+name+"-moved", http.Header{}); err != nil {
		_ = c.delete(ctx, c.URL+name) // the first error is the one to report
		return err
	}
	return c.delete(ctx, c.URL+name+"-moved")
}

// Begin implements remote.Server. It sends no request. The upload's Name is the ID that the copy
// will have, and the upload's own ID only names its chunkFolder on Nextcloud.
func (c *Client) Begin(_ context.Context, v *remote.Video, f remote.File) (remote.Upload, error) {
	id := copyID(v.Date.UTC().Format(time.DateOnly), fileName(v.Name), v.Key)
	return remote.Upload{ID: "shoal-" + rand.Text(), Name: id, Size: f.Size}, nil
}

// copyID returns the escaped path of a copy's MP4.
func copyID(date, name, key string) string {
	folder := fmt.Sprintf("%s %s %.8s", date, name, key)
	return url.PathEscape(folder) + "/" + url.PathEscape(name) + ".mp4"
}

// fileName converts a title to a name that all common file systems accept.
func fileName(title string) string {
	words := strings.FieldsFunc(fmt.Sprintf("%.50s", title), func(r rune) bool {
		return !unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit) && r != '-'
	})
	return cmp.Or(strings.Join(words, " "), "Video")
}

// folderOf returns the URL of a file's folder. A name that starts with a slash is relative to the
// top of a Nextcloud account.
func (c *Client) folderOf(name string) string {
	if strings.HasPrefix(name, "/") {
		return c.accountFolder() + path.Dir(name) + "/"
	}
	return c.URL + path.Dir(name) + "/"
}

// Send implements remote.Server. The file gets its name only when it is complete.
func (c *Client) Send(ctx context.Context, u remote.Upload, f remote.File) (remote.Ref, error) {
	ref := remote.Ref{ID: u.Name, URL: c.URL + u.Name}
	size, err := c.size(ctx, u.Name)
	if err != nil {
		return ref, err
	}
	if size == u.Size {
		return ref, nil // an earlier attempt has completed the file
	}
	if err := c.createFolder(ctx, c.folderOf(u.Name), http.Header{}); err != nil {
		return ref, err
	}
	if c.chunkFolder(u) != "" { // only Nextcloud accepts chunks
		err = c.sendInChunks(ctx, u, f)
	} else {
		err = c.sendWhole(ctx, u, f)
	}
	if err != nil {
		return ref, err
	}
	size, err = c.size(ctx, u.Name)
	if err == nil && size != u.Size {
		err = &remote.Error{Reason: remote.Refused, Detail: fmt.Sprintf("The server has stored %d of %d bytes.", max(size, 0), u.Size)}
	}
	return ref, err
}

// sendWhole is for servers that cannot resume. If only the renaming has failed, it sends nothing again.
func (c *Client) sendWhole(ctx context.Context, u remote.Upload, f remote.File) error {
	temporary := u.Name + ".uploading"
	size, err := c.size(ctx, temporary)
	// A server may refuse a HEAD request for this extension. The size is then -1, so the file is sent.
	if err != nil && remote.ReasonOf(err) != remote.Refused {
		return err
	}
	if size != u.Size {
		if err := c.put(ctx, temporary, f.Range(0, f.Size)); err != nil {
			return err
		}
	}
	return c.move(ctx, c.URL+temporary, c.URL+u.Name, http.Header{})
}

// Cancel implements remote.Server.
func (c *Client) Cancel(ctx context.Context, u remote.Upload) error {
	if chunks := c.chunkFolder(u); chunks != "" {
		if err := c.delete(ctx, chunks); err != nil {
			return err
		}
	}
	return c.delete(ctx, c.folderOf(u.Name))
}

// sidecar returns the name of a file that accompanies a copy.
func sidecar(ref remote.Ref, extension string) string {
	return strings.TrimSuffix(ref.ID, "mp4") + extension
}

// Describe implements remote.Server.
func (c *Client) Describe(ctx context.Context, ref remote.Ref, v *remote.Video) error {
	size, err := c.size(ctx, ref.ID)
	if err != nil {
		return err
	}
	if size < 0 {
		return remote.Unusable(remote.Refused, "The file is no longer in its folder.")
	}
	text := fmt.Appendf(nil, "%s\n%s\n\n%s\n", v.Name, v.Date.UTC().Format(time.RFC3339), v.Description)
	if err := c.put(ctx, sidecar(ref, "txt"), remote.Bytes("text/plain", text)); err != nil {
		return err
	}
	for _, language := range v.Languages {
		caption, err := v.Caption(language)
		if err != nil {
			return err
		}
		if err := c.put(ctx, sidecar(ref, language+".vtt"), remote.Bytes("text/vtt", caption)); err != nil {
			return err
		}
	}
	if len(v.Thumbnail) == 0 {
		return nil
	}
	return c.put(ctx, sidecar(ref, "jpg"), remote.Bytes("image/jpeg", v.Thumbnail))
}

// DeleteCaption implements remote.Server.
func (c *Client) DeleteCaption(ctx context.Context, ref remote.Ref, language string) error {
	return c.delete(ctx, c.URL+sidecar(ref, language+".vtt"))
}

// Delete implements remote.Server.
func (c *Client) Delete(ctx context.Context, ref remote.Ref) error {
	return c.delete(ctx, c.folderOf(ref.ID))
}
