package objects

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"regexp"

	"github.com/minio/minio-go/v7"
)

// Errors of a Bucket.
var (
	// ErrNotFound means that the object does not exist. It wraps fs.ErrNotExist.
	ErrNotFound = fmt.Errorf("S3 object not found: %w", fs.ErrNotExist)
	// ErrNoBucket means that the configured bucket does not exist.
	ErrNoBucket = errors.New("S3 bucket not found: create it or correct s3.bucket")
	// ErrDenied means that the keys are wrong or lack a permission.
	ErrDenied = errors.New("S3 access denied: check s3.access_key, s3.secret_key, s3.region and the key's permissions on the bucket")
	// ErrFull means that the server is out of space or a quota is exceeded.
	ErrFull = errors.New("S3 storage is full: free up space or raise the bucket's quota")
	// ErrRedirected means that the server redirected the request.
	ErrRedirected = errors.New("S3 server returned a redirect, which is not followed: " +
		"set s3.endpoint and s3.region to the bucket's location")
	// ErrStalled means that a transfer stopped making progress.
	ErrStalled = errors.New("S3 request stalled")
	// ErrDamaged means that the stored object differs from what was uploaded.
	ErrDamaged = errors.New("S3 object does not match the uploaded data")
	// ErrVersionsKept means that objects were deleted, but the server refused to list or delete
	// their versions.
	ErrVersionsKept = errors.New("cannot delete S3 object versions: if the bucket is versioned, " +
		"allow s3:ListBucketVersions and s3:DeleteObjectVersion or add a lifecycle rule")
)

// translateError translates an error of the client library into one of the errors above, if any
// applies, and adds the server's message.
func (b *Bucket) translateError(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if cause := context.Cause(ctx); errors.Is(cause, ErrStalled) {
		return cause
	}
	var response minio.ErrorResponse
	if !errors.As(err, &response) {
		return err
	}
	// Some servers quote the access key in their message.
	message := sanitizeMessage(b.redactor.Replace(response.Message))
	detail := fmt.Sprintf("%s (%s, status %d)", message, sanitizeMessage(response.Code), response.StatusCode)
	if kind := classify(response); kind != nil {
		return fmt.Errorf("%w; server response: %s", kind, detail)
	}
	return fmt.Errorf("S3 error: %s", detail)
}

// quotaMessage recognizes a full bucket on Garage and Backblaze, which report that condition with
// the code AccessDenied.
var quotaMessage = regexp.MustCompile(`(?i)quota is reached|storage cap exceeded`)

// classify returns the error that matches a response, or nil.
func classify(response minio.ErrorResponse) error {
	if quotaMessage.MatchString(response.Message) {
		return ErrFull
	}
	switch response.Code {
	case minio.NoSuchKey, minio.NoSuchUpload, minio.NoSuchVersion:
		return ErrNotFound
	case minio.NoSuchBucket:
		return ErrNoBucket
	case minio.AccessDenied, "InvalidAccessKeyId", "SignatureDoesNotMatch",
		"AuthorizationHeaderMalformed", "InvalidRegion", "AllAccessDisabled",
		"XAdminUserNotFound": // Versity's code for an unknown access key
		return ErrDenied
	case "QuotaExceeded", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded", "EntityTooLarge":
		return ErrFull
	case "PermanentRedirect", "TemporaryRedirect":
		return ErrRedirected
	case minio.BadDigest, "XAmzContentSHA256Mismatch", "XAmzContentChecksumMismatch":
		return ErrDamaged
	}
	switch response.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden:
		return ErrDenied
	case http.StatusInsufficientStorage:
		return ErrFull
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return ErrRedirected
	}
	return nil
}

// sanitizeMessage truncates a server's message and replaces all but printable ASCII.
func sanitizeMessage(s string) string {
	b := make([]byte, 0, min(len(s), 300))
	for _, c := range []byte(s[:min(len(s), 300)]) {
		if c < ' ' || c > '~' {
			c = '.'
		}
		b = append(b, c)
	}
	return string(b)
}
