package objects

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
)

const (
	// partSize is the part size of multipart uploads, in bytes. Larger parts are used if an object
	// would otherwise need more than maxParts parts. An interruption loses at most one part.
	partSize = 16 << 20
	// maxParts is below S3's limit of 10,000.
	maxParts = 9000
)

// contentType is used for all objects, so that browsers do not render them.
const contentType = "application/octet-stream"

// Put uploads size bytes from the start of source, and returns once the server has confirmed them.
// A large object is sent in parts. If an earlier upload of the same bytes was interrupted, even in
// another process, Put skips the parts that the server already has. If throttle is not nil, Put
// calls it after reading each block of at most 64 KiB. An error from throttle aborts the transfer.
func (b *Bucket) Put(
	ctx context.Context,
	name string,
	source io.ReaderAt,
	size int64,
	throttle func(ctx context.Context, n int) error,
) error {
	u := &upload{Bucket: b, key: b.prefix + name, source: source, size: size, throttle: throttle}
	u.request = newStallContext(ctx)
	defer u.request.end()
	tag, err := u.send()
	if err == nil {
		err = u.verify(tag)
	}
	if u.sourceErr != nil {
		return fmt.Errorf("upload to S3: %w", u.sourceErr)
	}
	if err != nil {
		return fmt.Errorf("upload to S3: %w", u.translateError(u.request, err))
	}
	return nil
}

// PutBytes uploads a small object.
func (b *Bucket) PutBytes(ctx context.Context, name string, data []byte) error {
	return b.Put(ctx, name, bytes.NewReader(data), int64(len(data)), nil)
}

// upload is an upload in progress.
type upload struct {
	*Bucket
	request   *stallContext
	key       string
	source    io.ReaderAt
	size      int64
	throttle  func(context.Context, int) error
	sourceErr error // error from source or throttle, which the client library would obscure
}

// send uploads the data that the server lacks, and returns the object's expected entity tag. The
// tag is empty for a multipart upload, because servers compute such tags in different ways. In that
// case the server checks each part against its Content-MD5 header instead.
func (u *upload) send() (tag string, err error) {
	// For a very large object, use the smallest whole number of MiB that stays within maxParts.
	const mebibyte = 1 << 20
	partBytes := max(u.partSize, (u.size/maxParts/mebibyte+1)*mebibyte)
	if u.size <= partBytes {
		sum, err := u.digest(0, u.size)
		if err != nil {
			return "", err
		}
		// The empty string omits the SHA-256 checksum. TLS already protects the body, so over HTTPS
		// the library need not compute one either.
		_, err = u.core.PutObject(u.request, u.bucket, u.key, u.body(0, u.size), u.size, base64.StdEncoding.EncodeToString(sum), "",
			minio.PutObjectOptions{ContentType: contentType, DisableContentSha256: u.secure})
		return hex.EncodeToString(sum), err
	}
	uploadID, uploaded, err := u.findInterrupted()
	if err == nil && uploadID == "" {
		uploadID, err = u.core.NewMultipartUpload(u.request, u.bucket, u.key, minio.PutObjectOptions{ContentType: contentType})
	}
	if err != nil {
		return "", err
	}
	var parts []minio.CompletePart
	for offset := int64(0); offset < u.size; offset += partBytes {
		length := min(partBytes, u.size-offset)
		sum, err := u.digest(offset, length)
		if err != nil {
			return "", err
		}
		number := len(parts) + 1
		existing, ok := uploaded[number]
		isUploaded := ok && existing.Size == length && strings.EqualFold(strings.Trim(existing.ETag, `"`), hex.EncodeToString(sum))
		if !isUploaded {
			body := u.body(offset, length)
			existing, err = u.core.PutObjectPart(u.request, u.bucket, u.key, uploadID, number, body, length, minio.PutObjectPartOptions{
				Md5Base64: base64.StdEncoding.EncodeToString(sum), DisableContentSha256: u.secure,
			})
			if err != nil {
				return "", err
			}
		}
		parts = append(parts, minio.CompletePart{PartNumber: number, ETag: existing.ETag})
	}
	u.request.stallTimer.Reset(10 * headerTimeout) // assembling the parts can be slow
	_, err = u.core.CompleteMultipartUpload(u.request, u.bucket, u.key, uploadID, parts, minio.PutObjectOptions{})
	return "", err
}

// digest returns the MD5 checksum of a range of the source. The server uses the checksum to verify
// the upload.
func (u *upload) digest(offset, size int64) ([]byte, error) {
	h := md5.New()
	n, err := io.Copy(h, &progressReader{Reader: io.NewSectionReader(u.source, offset, size), request: u.request})
	if err == nil && n != size {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, fmt.Errorf("read upload source: %w", err)
	}
	return h.Sum(nil), nil
}

func (u *upload) body(offset, size int64) io.Reader {
	return &uploadBody{upload: u, src: io.NewSectionReader(u.source, offset, size)}
}

// uploadBody is a rate-limited request body. It is deliberately not seekable, because the library
// would otherwise retry on its own.
type uploadBody struct {
	upload *upload
	src    *io.SectionReader
}

func (b *uploadBody) Read(buf []byte) (int, error) {
	n, err := b.src.Read(buf[:min(len(buf), 64<<10)])
	if n > 0 && b.upload.throttle != nil {
		if throttleErr := b.upload.throttle(b.upload.request, n); throttleErr != nil {
			b.upload.sourceErr = throttleErr
			return 0, throttleErr
		}
	}
	if err != nil && !errors.Is(err, io.EOF) {
		b.upload.sourceErr = err
	}
	b.upload.request.recordProgress()
	b.upload.sent.Add(float64(n))
	if errors.Is(err, io.EOF) {
		b.upload.request.stallTimer.Reset(dialTimeout + headerTimeout) // now wait for the response
	}
	return n, err
}

// findInterrupted returns the ID and parts of the object's latest interrupted upload, if there is
// one.
func (u *upload) findInterrupted() (id string, uploaded map[int]minio.ObjectPart, err error) {
	all, err := u.listMultipartUploads(u.request, u.key)
	if err != nil {
		return "", nil, err
	}
	all = slices.DeleteFunc(all, func(info minio.ObjectMultipartInfo) bool { return info.Key != u.key })
	if len(all) == 0 {
		return "", nil, nil
	}
	last := slices.MaxFunc(all, func(a, b minio.ObjectMultipartInfo) int { return a.Initiated.Compare(b.Initiated) })
	uploaded = map[int]minio.ObjectPart{}
	for marker := 0; ; {
		page, err := u.core.ListObjectParts(u.request, u.bucket, u.key, last.UploadID, marker, 1000)
		if errors.Is(u.translateError(u.request, err), ErrNotFound) {
			return "", nil, nil // the interrupted upload has just been aborted
		}
		if err != nil {
			return "", nil, err
		}
		for _, part := range page.ObjectParts {
			uploaded[part.PartNumber] = part
		}
		if !page.IsTruncated || page.NextPartNumberMarker <= marker {
			return last.UploadID, uploaded, nil
		}
		marker = page.NextPartNumberMarker
	}
}

// listMultipartUploads lists the incomplete multipart uploads whose keys start with prefix.
func (b *Bucket) listMultipartUploads(reqCtx *stallContext, prefix string) (all []minio.ObjectMultipartInfo, err error) {
	for key, id := "", ""; ; {
		// Request pages of 1,000 uploads, without a delimiter. Stop as well if the markers do not
		// advance, because the loop would otherwise never end.
		page, err := b.core.ListMultipartUploads(reqCtx, b.bucket, prefix, key, id, "", 1000)
		if err != nil {
			return nil, err
		}
		all = append(all, page.Uploads...)
		if !page.IsTruncated || page.NextKeyMarker == key && page.NextUploadIDMarker == id {
			return all, nil
		}
		key, id = page.NextKeyMarker, page.NextUploadIDMarker
	}
}

// verify checks the stored object's size and, if its entity tag is an MD5, its checksum. With
// SSE-KMS or SSE-C, the tag looks like an MD5 but is not one.
func (u *upload) verify(wantETag string) error {
	info, err := u.core.StatObject(u.request, u.bucket, u.key, minio.StatObjectOptions{})
	if err != nil {
		return err
	}
	if info.Size != u.size {
		return fmt.Errorf("%w: size is %d, expected %d", ErrDamaged, info.Size, u.size)
	}
	encrypted := strings.HasPrefix(info.Metadata.Get("X-Amz-Server-Side-Encryption"), "aws:kms") ||
		info.Metadata.Get("X-Amz-Server-Side-Encryption-Customer-Algorithm") != ""
	// wantETag is empty after a multipart upload, which has no checksum to compare.
	if wantETag != "" && isMD5(info.ETag) && !strings.EqualFold(info.ETag, wantETag) && !encrypted {
		return fmt.Errorf("%w: checksum mismatch", ErrDamaged)
	}
	return nil
}

// isMD5 reports whether an entity tag has the form of an MD5 checksum.
func isMD5(tag string) bool {
	sum, err := hex.DecodeString(tag)
	return err == nil && len(sum) == md5.Size
}
