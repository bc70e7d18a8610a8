package webdav

import (
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"

	"shoal/internal/storage/publishing/remote"
)

// The limits of Nextcloud's chunked uploads, version 2. See
// https://docs.nextcloud.com/server/30/developer_manual/client_apis/WebDAV/chunking.html.
const minChunkBytes, maxChunks = 5 << 20, 10_000

const filesPath = "/remote.php/dav/files/"

// account returns the server and the user of a Nextcloud folder. The user is "" for other servers.
func (c *Client) account() (server, user string) {
	server, rest, _ := strings.Cut(c.URL, filesPath)
	user, _, _ = strings.Cut(rest, "/")
	return server, user
}

// accountFolder returns the URL of the top of a Nextcloud account, without a final slash.
func (c *Client) accountFolder() string {
	server, user := c.account()
	return server + filesPath + user
}

// chunkFolder returns the URL at which Nextcloud collects an upload's chunks, or "" for other servers.
func (c *Client) chunkFolder(u remote.Upload) string {
	server, user := c.account()
	if user == "" {
		return ""
	}
	return server + "/remote.php/dav/uploads/" + user + "/" + u.ID + "/"
}

// sendInChunks sends a file to Nextcloud. It returns remote.ErrGone if the server has forgotten the
// upload, which one with S3 storage does after a day.
func (c *Client) sendInChunks(ctx context.Context, u remote.Upload, f remote.File) error {
	folder, target := c.chunkFolder(u), c.URL+u.Name
	header := http.Header{"Destination": {target}}
	header.Set("OC-Total-Length", strconv.FormatInt(u.Size, 10))
	err := c.sendChunks(ctx, folder, header, f)
	if err == nil {
		err = c.move(ctx, folder+".file", target, header) // makes the server join the chunks
	}
	// Status 412 means that the server has forgotten the upload. Any other result is returned as it
	// is.
	if remote.StatusOf(err) != http.StatusPreconditionFailed {
		return err
	}
	_ = c.Cancel(ctx, u) // the server also removes old chunks by itself
	return remote.ErrGone
}

// sendChunks sends the chunks that the server does not have in full.
func (c *Client) sendChunks(ctx context.Context, folder string, header http.Header, f remote.File) error {
	if err := c.createFolder(ctx, folder, header); err != nil {
		return err
	}
	stored, err := c.listSizes(ctx, folder)
	if err != nil {
		return err
	}
	chunkBytes := max(minChunkBytes, f.Size/maxChunks+1)
	for offset := int64(0); offset < f.Size; offset += chunkBytes {
		number := offset/chunkBytes + 1
		length := min(chunkBytes, f.Size-offset)
		if stored[number] == fmt.Sprint(length) {
			continue
		}
		if _, err := c.do(ctx, "PUT", fmt.Sprintf("%s%05d", folder, number), header, f.Range(offset, length)); err != nil {
			return err
		}
	}
	return nil
}

// listSizes returns the decimal sizes of a folder's chunks, by number. A server with S3 storage lists
// their names without the leading zeros.
func (c *Client) listSizes(ctx context.Context, folder string) (map[int64]string, error) {
	const query = `<?xml version="1.0"?><propfind xmlns="DAV:"><prop><getcontentlength/></prop></propfind>`
	reply, err := c.do(ctx, "PROPFIND", folder, http.Header{"Depth": {"1"}}, remote.Bytes("application/xml", []byte(query)))
	if err != nil {
		return nil, err
	}
	var list struct {
		Files []struct {
			Href string `xml:"href"`
			Size string `xml:"propstat>prop>getcontentlength"`
		} `xml:"response"`
	}
	if xml.Unmarshal(reply.Body, &list) != nil {
		return nil, &remote.Error{Reason: remote.Unexpected, Detail: "The list of uploaded chunks is unreadable."}
	}
	sizes := map[int64]string{}
	for _, file := range list.Files {
		if number, err := strconv.ParseInt(path.Base(file.Href), 10, 64); err == nil {
			sizes[number] = file.Size
		}
	}
	return sizes, nil
}
