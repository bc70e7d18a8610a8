package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

const (
	// dialTimeout is the timeout for connecting, and headerTimeout is the timeout for the response
	// header.
	dialTimeout   = 10 * time.Second
	headerTimeout = time.Minute
	// stallTimeout is how long a transfer may make no progress.
	stallTimeout = 30 * time.Second
)

// Bucket is an S3 bucket, or the objects under a prefix in a bucket. It is safe for concurrent use.
type Bucket struct {
	core           *minio.Core
	bucket, prefix string
	secure         bool
	partSize       int64 // part size for multipart uploads
	transport      *http.Transport
	redactor       *strings.Replacer // removes the access and secret keys from server messages
	sent, received prometheus.Counter
}

// Open returns a Bucket and registers its metrics with reg. It makes no request; see Check.
func Open(cfg Config, reg prometheus.Registerer) (*Bucket, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("open S3 bucket: s3.%w", err) // err starts with an s3 section key
	}
	endpoint, err := url.Parse(cfg.Endpoint)
	if err != nil {
		return nil, errors.New("open S3 bucket: s3.endpoint is not a valid URL")
	}
	b := &Bucket{bucket: cfg.Bucket, prefix: cfg.Prefix, secure: endpoint.Scheme == "https", partSize: partSize}
	b.redactor = strings.NewReplacer(cfg.SecretKey, "[secret key]", cfg.AccessKey, "[access key]")
	b.transport = &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: dialTimeout, KeepAlive: 15 * time.Second}).DialContext,
		TLSHandshakeTimeout: dialTimeout, ResponseHeaderTimeout: headerTimeout, ExpectContinueTimeout: time.Second,
		MaxIdleConnsPerHost: 8, IdleConnTimeout: time.Minute,
		DisableCompression: true, // ranges must refer to the stored bytes
	}
	lookup := minio.BucketLookupDNS
	if cfg.PathStyle {
		lookup = minio.BucketLookupPath
	}
	b.core, err = minio.NewCore(endpoint.Host, &minio.Options{
		Creds: credentials.NewStaticV4(cfg.AccessKey, cfg.SecretKey, ""), Secure: b.secure, Region: cfg.Region, BucketLookup: lookup,
		Transport: hostGuard{b.transport, endpoint.Hostname()}, MaxRetries: 1, // a single attempt, because callers retry
	})
	if err != nil {
		return nil, fmt.Errorf("open S3 bucket: %w", err)
	}
	factory := obs.Try(reg)
	b.sent = factory.Counter("shoal_objects_sent_bytes_total", "Bytes uploaded to the S3 bucket.")
	b.received = factory.Counter("shoal_objects_received_bytes_total", "Bytes downloaded from the S3 bucket.")
	return b, factory.Err()
}

// Close closes idle connections.
func (b *Bucket) Close() { b.transport.CloseIdleConnections() }

// hostGuard is a RoundTripper that allows requests only to the configured host and its subdomains.
type hostGuard struct {
	next http.RoundTripper
	host string
}

// awsDomain is Amazon S3's domain. Within it, the client library switches to regional host names,
// which hostGuard must allow.
const awsDomain = ".amazonaws.com"

// RoundTrip implements http.RoundTripper.
func (h hostGuard) RoundTrip(r *http.Request) (*http.Response, error) {
	host := r.URL.Hostname()
	bothOnAWS := strings.HasSuffix(h.host, awsDomain) && strings.HasSuffix(host, awsDomain)
	if host != h.host && !strings.HasSuffix(host, "."+h.host) && !bothOnAWS {
		if r.Body != nil {
			_ = r.Body.Close()
		}
		return nil, ErrRedirected
	}
	return h.next.RoundTrip(r)
}

// stallContext is a context that is canceled when the transfer stalls.
type stallContext struct {
	context.Context
	cancel     context.CancelCauseFunc
	stallTimer *time.Timer
}

func newStallContext(ctx context.Context) *stallContext {
	c := &stallContext{}
	c.Context, c.cancel = context.WithCancelCause(ctx)
	// The first timeout is longer than stallTimeout, because it includes connecting and waiting for
	// the response header. The transport limits both of those steps.
	c.stallTimer = time.AfterFunc(dialTimeout+headerTimeout, func() { c.cancel(ErrStalled) })
	return c
}

// recordProgress records progress and restarts the stall timer.
func (c *stallContext) recordProgress() { c.stallTimer.Reset(stallTimeout) }

// end releases the request's timer and context.
func (c *stallContext) end() {
	c.stallTimer.Stop()
	c.cancel(nil)
}

// Check verifies that the bucket is reachable with the configured keys.
func (b *Bucket) Check(ctx context.Context) error {
	reqCtx := newStallContext(ctx)
	defer reqCtx.end()
	// List objects instead of sending HEAD, because a HEAD response has no body to explain an
	// error.
	for o := range b.core.ListObjectsIter(reqCtx, b.bucket, minio.ListObjectsOptions{Prefix: b.prefix, MaxKeys: 1}) {
		if o.Err != nil {
			return fmt.Errorf("check S3 bucket: %w", b.translateError(reqCtx, o.Err))
		}
		break
	}
	return nil
}

// Get reads size bytes of an object, starting at offset. It returns ErrNotFound if the object does
// not exist, and an error wrapping io.ErrUnexpectedEOF if it is too short.
func (b *Bucket) Get(ctx context.Context, name string, offset, size int64) ([]byte, error) {
	reqCtx := newStallContext(ctx)
	defer reqCtx.end()
	data, err := b.get(reqCtx, name, offset, size)
	if err != nil {
		return nil, fmt.Errorf("read S3 object: %w", b.translateError(reqCtx, err))
	}
	return data, nil
}

func (b *Bucket) get(reqCtx *stallContext, name string, offset, size int64) ([]byte, error) {
	var options minio.GetObjectOptions
	if err := options.SetRange(offset, offset+size-1); err != nil {
		return nil, err
	}
	body, info, _, err := b.core.GetObject(reqCtx, b.bucket, b.prefix+name, options)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	if info.Size >= 0 && info.Size != size {
		return nil, fmt.Errorf("received %d bytes, expected %d: %w", info.Size, size, io.ErrUnexpectedEOF)
	}
	data := make([]byte, size)
	// Read in steps of about 64 KiB, and restart the stall timer after each.
	for filled := 0; filled < len(data); {
		n, err := io.ReadAtLeast(body, data[filled:], min(len(data)-filled, 64<<10))
		filled += n
		b.received.Add(float64(n))
		if err != nil {
			return nil, err
		}
		reqCtx.recordProgress()
	}
	return data, nil
}

// Read reads a whole object of at most limit bytes.
func (b *Bucket) Read(ctx context.Context, name string, limit int64) ([]byte, error) {
	reqCtx := newStallContext(ctx)
	defer reqCtx.end()
	data, err := b.read(reqCtx, name, limit)
	if err != nil {
		return nil, fmt.Errorf("read S3 object: %w", b.translateError(reqCtx, err))
	}
	return data, nil
}

func (b *Bucket) read(reqCtx *stallContext, name string, limit int64) ([]byte, error) {
	body, info, _, err := b.core.GetObject(reqCtx, b.bucket, b.prefix+name, minio.GetObjectOptions{})
	if err != nil {
		return nil, err
	}
	defer body.Close()
	if info.Size > limit {
		return nil, fmt.Errorf("object size %d exceeds the limit of %d bytes: %w", info.Size, limit, ErrDamaged)
	}
	data, err := io.ReadAll(&progressReader{Reader: io.LimitReader(body, limit), request: reqCtx})
	b.received.Add(float64(len(data)))
	if err == nil && int64(len(data)) != info.Size {
		err = io.ErrUnexpectedEOF
	}
	return data, err
}

// progressReader restarts a request's stall timer after each read.
type progressReader struct {
	io.Reader
	request *stallContext
}

func (pr *progressReader) Read(p []byte) (int, error) {
	n, err := pr.Reader.Read(p)
	pr.request.recordProgress()
	return n, err
}

// List calls the given function with the name and size in bytes of every object whose name starts
// with prefix, in order of name. It stops if the function returns an error.
func (b *Bucket) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	reqCtx := newStallContext(ctx)
	defer reqCtx.end()
	for o := range b.core.ListObjectsIter(reqCtx, b.bucket, minio.ListObjectsOptions{Prefix: b.prefix + prefix, Recursive: true}) {
		if o.Err != nil {
			return fmt.Errorf("list S3 objects: %w", b.translateError(reqCtx, o.Err))
		}
		reqCtx.recordProgress()
		if strings.HasSuffix(o.Key, "/") {
			continue // some servers list directories
		}
		if err := visit(strings.TrimPrefix(o.Key, b.prefix), o.Size); err != nil {
			return err
		}
	}
	if err := reqCtx.Err(); err != nil {
		return fmt.Errorf("list S3 objects: %w", b.translateError(reqCtx, err))
	}
	return nil
}

// Remove deletes all objects whose names start with prefix, together with their old versions and
// incomplete multipart uploads. It is not an error if no object matches. Remove returns
// ErrVersionsKept if the server deletes the objects but refuses to delete the versions.
func (b *Bucket) Remove(ctx context.Context, prefix string) error {
	// Delete the versions first. If the server refuses that, still delete the current objects, and
	// report the refusal at the end.
	versionsErr := b.removeVersions(ctx, prefix)
	if versionsErr != nil && !errors.Is(versionsErr, ErrVersionsKept) {
		return versionsErr
	}
	var names []string
	err := b.List(ctx, prefix, func(name string, _ int64) error {
		names = append(names, name)
		return nil
	})
	if err != nil {
		return err
	}
	reqCtx := newStallContext(ctx)
	defer reqCtx.end()
	for _, name := range names {
		if err := b.core.RemoveObject(reqCtx, b.bucket, b.prefix+name, minio.RemoveObjectOptions{}); err != nil {
			return fmt.Errorf("delete S3 object: %w", b.translateError(reqCtx, err))
		}
		reqCtx.recordProgress()
	}
	uploads, err := b.listMultipartUploads(reqCtx, b.prefix+prefix)
	if err != nil {
		return fmt.Errorf("list incomplete multipart uploads: %w", b.translateError(reqCtx, err))
	}
	for _, u := range uploads {
		err := b.core.AbortMultipartUpload(reqCtx, b.bucket, u.Key, u.UploadID)
		if err != nil && !errors.Is(b.translateError(reqCtx, err), ErrNotFound) {
			return fmt.Errorf("abort multipart upload: %w", b.translateError(reqCtx, err))
		}
	}
	return versionsErr
}
