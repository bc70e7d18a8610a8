package webdav

import (
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"path"
	"strings"

	"shoal/internal/storage/publishing/remote"
)

// The limits of Nextcloud's chunked uploads, version 2. See
// https://docs.nextcloud.com/server/30/developer_manual/client_apis/WebDAV/chunking.html.
const minChunkBytes, maxChunks = 5 << 20, 10_000

// chunkFolder returns the URL at which Nextcloud collects an upload's chunks, or "" for other servers.
func (c *Client) chunkFolder(u remote.Upload) string {
	server, rest, isNextcloud := strings.Cut(c.URL, "/remote.php/dav/files/")
	if !isNextcloud {
		return ""
	}
	user, _, _ := strings.Cut(rest, "/")
	return server + "/remote.php/dav/uploads/" + user + "/" + u.ID + "/"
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
		name := fmt.Sprintf("%05d", offset/chunkBytes+1)
		length := min(chunkBytes, f.Size-offset)
		if stored[name] == fmt.Sprint(length) {
			continue
		}
		if _, err := c.do(ctx, "PUT", folder+name, header, f.Range(offset, length)); err != nil {
			return err
		}
	}
	return nil
}

// listSizes returns the decimal sizes of a folder's files, by name.
func (c *Client) listSizes(ctx context.Context, folder string) (map[string]string, error) {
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
	sizes := map[string]string{}
	for _, file := range list.Files {
		sizes[path.Base(file.Href)] = file.Size
	}
	return sizes, nil
}
