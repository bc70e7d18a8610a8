package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
)

// removeVersions permanently deletes all versions and delete markers under a prefix. In a versioned
// bucket, a plain delete only hides an object, which still takes up space.
func (b *Bucket) removeVersions(ctx context.Context, prefix string) error {
	reqCtx := newStallContext(ctx)
	defer reqCtx.end()
	var versions []minio.ObjectInfo
	options := minio.ListObjectsOptions{Prefix: b.prefix + prefix, Recursive: true, WithVersions: true}
	for v := range b.core.ListObjectsIter(reqCtx, b.bucket, options) {
		if v.Err != nil {
			return b.versionError(reqCtx, v.Err)
		}
		reqCtx.recordProgress()
		versions = append(versions, v)
	}
	// Delete the oldest first, so that an interruption cannot make an old version current.
	for _, v := range slices.Backward(versions) {
		err := b.core.RemoveObject(reqCtx, b.bucket, v.Key, minio.RemoveObjectOptions{VersionID: v.VersionID})
		if err != nil && !errors.Is(b.translateError(reqCtx, err), ErrNotFound) {
			return b.versionError(reqCtx, err)
		}
		reqCtx.recordProgress()
	}
	return context.Cause(reqCtx)
}

// versionError classifies a failure to list or delete versions. It returns nil if the server does
// not support versioning, and an ordinary error if a retry may help. For any other failure, such as
// a missing permission or S3 Object Lock, it returns ErrVersionsKept.
func (b *Bucket) versionError(reqCtx *stallContext, err error) error {
	_, isNetworkErr := errors.AsType[net.Error](err)
	switch status := minio.ToErrorResponse(err).StatusCode; {
	case status == http.StatusNotImplemented:
		return nil
	case isNetworkErr, reqCtx.Err() != nil, errors.Is(err, io.ErrUnexpectedEOF), status >= 500, status == http.StatusTooManyRequests:
		return fmt.Errorf("delete S3 object versions: %w", b.translateError(reqCtx, err))
	}
	return fmt.Errorf("%w: %w", ErrVersionsKept, b.translateError(reqCtx, err))
}

// ListHidden calls visit for every object under a prefix that has been deleted, but whose versions
// or delete marker remain. It returns ErrVersionsKept if the server refuses to list them.
func (b *Bucket) ListHidden(ctx context.Context, prefix string, visit func(name string)) error {
	reqCtx := newStallContext(ctx)
	defer reqCtx.end()
	options := minio.ListObjectsOptions{Prefix: b.prefix + prefix, Recursive: true, WithVersions: true}
	for v := range b.core.ListObjectsIter(reqCtx, b.bucket, options) {
		if v.Err != nil {
			return b.versionError(reqCtx, v.Err)
		}
		reqCtx.recordProgress()
		if v.IsDeleteMarker && v.IsLatest {
			visit(strings.TrimPrefix(v.Key, b.prefix))
		}
	}
	return context.Cause(reqCtx)
}
