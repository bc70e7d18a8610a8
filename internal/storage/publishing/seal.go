package publishing

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"shoal/internal/api"
	"shoal/internal/storage/publishing/remote"
	"shoal/internal/storage/publishing/webdav"
)

// A copy on WebDAV is "withdrawn" once its video may no longer be seen there. It is normally
// erased. If it may be the video's only copy and cannot be downloaded to this node, it is "sealed"
// instead: replaced with an encrypted file (see webdav.Client.Seal).

// isSealed reports whether the copy has been replaced with an encrypted file, at Hidden.
func (t *transfer) isSealed() bool { return webdav.IsSealed(t.Hidden) }

// place returns where a copy on WebDAV is now. There, Confirmed means that it has been moved to
// Hidden.
func (t *transfer) place() remote.Ref {
	if t.Confirmed || t.isSealed() {
		return t.Hidden
	}
	return t.Ref
}

// seal replaces a copy with its encrypted version, and deletes the readable files. It continues an
// earlier call that was interrupted.
func (q *Queue) seal(ctx context.Context, it *item) error {
	folder := q.folder(it.to)
	if !it.isSealed() {
		if webdav.IsOutsideFolder(it.place()) {
			return nil // only the account's owner can see it there
		}
		// Save the folder first, so that it is deleted even if this step is interrupted.
		hidingPlace := cmp.Or(it.Hidden, folder.HidingPlace(it.Ref))
		if err := q.save(ctx, it, func(c *videoCopy) { c.Hidden = hidingPlace }); err != nil {
			return err
		}
		sealed, err := folder.Seal(ctx, it.place(), it.Hidden, uplinkPacer{q})
		if err != nil {
			return err
		}
		if err := q.save(ctx, it, func(c *videoCopy) { c.Hidden, c.Confirmed = sealed, true }); err != nil {
			return err
		}
	}
	return folder.DeleteUnsealed(ctx, it.Ref, it.Hidden, it.Languages)
}

// uplinkPacer implements webdav.Pacer.
type uplinkPacer struct{ queue *Queue }

func (u uplinkPacer) Pace(ctx context.Context, content io.Reader) io.Reader {
	return readCloser{read: func(p []byte) (int, error) {
		size, err := u.queue.pace(ctx, len(p))
		if err != nil {
			return 0, err
		}
		return content.Read(p[:size])
	}}
}

// sealedURL returns the path at which the owner downloads a sealed copy.
func (it *item) sealedURL() string {
	return fmt.Sprintf("/api/v1/shoal/publishing/%s/videos/%s/file", it.to.ID, it.uuid)
}

// downloadSealed decrypts a sealed copy for its owner.
func (q *Queue) downloadSealed(c *api.Call) error {
	d, err := q.usableDestination(c)
	if err != nil {
		return err
	}
	it, err := q.Store.item(c.Context(), d.ID, c.Request.PathValue("video"))
	if err != nil {
		return api.ConvertNotFound(err, "Copy not found")
	}
	if !it.isSealed() {
		return api.Errorf(http.StatusNotFound, "This copy is not encrypted. Download it from its server.")
	}
	folder := q.folder(d)
	size, err := folder.Size(c.Context(), it.Hidden)
	if err != nil {
		return connectError(err)
	}
	err = folder.Download(c.Context(), it.Hidden, func(content io.Reader) error {
		header := c.Writer.Header()
		header.Set("Content-Type", api.TypeMP4)
		header.Set("Content-Length", strconv.FormatInt(size, 10))
		header.Set("Content-Disposition", `attachment; filename="video.mp4"`)
		header.Set("X-Content-Type-Options", "nosniff")
		header.Set("Cache-Control", "private, no-store")
		_, _ = io.Copy(c.Writer, content) // the client notices a failure by the missing bytes
		return nil
	})
	return connectError(err)
}
