package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/goleak"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/s3"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// minS3PartSize is the smallest part that S3 accepts.
const minS3PartSize = 5 << 20

func config(s *s3.Server) Config {
	return Config{
		Endpoint: s.URL(), Bucket: s3.Bucket, Region: s3.Region, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey, Prefix: "shoal/", PathStyle: true,
	}
}

func open(t *testing.T, c Config) *Bucket {
	t.Helper()
	b, err := Open(c, prometheus.NewRegistry())
	assert.NoError(t, err)
	b.partSize = minS3PartSize
	t.Cleanup(b.Close)
	return b
}

// noise returns pseudo-random data.
func noise(size int) []byte {
	b := make([]byte, size)
	r := rand.NewChaCha8([32]byte{byte(size)})
	_, _ = r.Read(b)
	return b
}

// TestBucket puts, reads, lists and removes objects on a real server.
//
//shoal:test ci
func TestBucket(t *testing.T) {
	t.Parallel()
	server := s3.Start(t)
	b := open(t, config(server))
	ctx := t.Context()
	assert.NoError(t, b.Check(ctx))
	small, large := noise(1000), noise(2*minS3PartSize+12345)
	paced := 0
	err := errors.Join(
		b.PutBytes(ctx, "a/small", small),
		b.PutBytes(ctx, "a/empty", nil),
		b.Put(ctx, "a/b/large", bytes.NewReader(large), int64(len(large)), func(_ context.Context, n int) error { paced += n; return nil }),
		b.PutBytes(ctx, "ab/other", small),
	)
	assert.NoError(t, err)
	if paced != len(large) {
		t.Errorf("%d of %d bytes were rate-limited", paced, len(large))
	}
	if on, err := os.ReadFile(filepath.Join(server.Folder(), "shoal", "a", "b", "large")); err != nil || !bytes.Equal(on, large) {
		t.Errorf("the server has %d bytes of %d, %v", len(on), len(large), err)
	}
	for _, tt := range []struct{ offset, size int64 }{{0, 1}, {999, 1}, {0, 1000}, {100, 500}} {
		got, err := b.Get(ctx, "a/small", tt.offset, tt.size)
		if err != nil || !bytes.Equal(got, small[tt.offset:tt.offset+tt.size]) {
			t.Errorf("%d bytes at %d: %d, %v", tt.size, tt.offset, len(got), err)
		}
	}
	if _, err := b.Get(ctx, "a/small", 999, 2); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("read past the end: %v", err)
	}
	if got, err := b.Read(ctx, "a/small", 1000); err != nil || !bytes.Equal(got, small) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if _, err := b.Read(ctx, "a/small", 999); !errors.Is(err, ErrDamaged) {
		t.Errorf("an object that is too long: %v", err)
	}
	if _, err := b.Read(ctx, "a/none", 10); !errors.Is(err, ErrNotFound) || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing object: %v", err)
	}
	if got, want := listed(t, b, ""), fmt.Sprintf("a/b/large=%d a/empty=0 a/small=1000 ab/other=1000 ", len(large)); got != want {
		t.Errorf("listing = %s; want %s", got, want)
	}
	if err := errors.Join(b.Remove(ctx, "a/"), b.Remove(ctx, "a/"), b.Remove(ctx, "none/")); err != nil {
		t.Error(err)
	}
	if got := listed(t, b, ""); got != "ab/other=1000 " {
		t.Errorf("listing after the removal = %s", got)
	}
	if n := testutil.ToFloat64(b.sent); n != float64(len(large)+2000) {
		t.Errorf("%v bytes were counted as sent", n)
	}
}

func listed(t *testing.T, b *Bucket, prefix string) (text string) {
	t.Helper()
	err := b.List(t.Context(), prefix, func(name string, size int64) error {
		text += fmt.Sprintf("%s=%d ", name, size)
		return nil
	})
	assert.NoError(t, err)
	return text
}

// TestResume kills the server during a multipart upload. Completed parts must not be resent, even
// by another process.
//
//shoal:test ci
func TestResume(t *testing.T) {
	t.Parallel()
	server := s3.Start(t)
	data := noise(3*minS3PartSize + 777)
	b := open(t, config(server))
	paced := 0
	err := b.Put(t.Context(), "large", bytes.NewReader(data), int64(len(data)), func(_ context.Context, n int) error {
		if paced += n; paced > 2*minS3PartSize+minS3PartSize/2 && paced-n <= 2*minS3PartSize+minS3PartSize/2 {
			server.Kill()
		}
		return nil
	})
	if err == nil {
		t.Fatal("an object was put into a server that was killed")
	}
	server.Restart()
	if got := listed(t, b, ""); got != "" {
		t.Errorf("half an object is listed: %s", got)
	}
	again := open(t, config(server))
	assert.NoError(t, again.Put(t.Context(), "large", bytes.NewReader(data), int64(len(data)), nil))
	if n := testutil.ToFloat64(again.sent); n != float64(minS3PartSize+777) {
		t.Errorf("%v bytes were sent again; want %d", n, minS3PartSize+777)
	}
	if got, err := again.Read(t.Context(), "large", int64(len(data))); err != nil || !bytes.Equal(got, data) {
		t.Errorf("read %d bytes, %v", len(got), err)
	}
}

// TestAbortedUpload checks that the rate limiter's error is returned unchanged, and that the
// partial upload can be removed.
//
//shoal:test ci
func TestAbortedUpload(t *testing.T) {
	t.Parallel()
	b := open(t, config(s3.Start(t)))
	data := noise(2 * minS3PartSize)
	errAbort, paced := errors.New("enough"), 0
	err := b.Put(t.Context(), "x/large", bytes.NewReader(data), int64(len(data)), func(_ context.Context, n int) error {
		if paced += n; paced > minS3PartSize+1000 {
			return errAbort
		}
		return nil
	})
	if !errors.Is(err, errAbort) {
		t.Errorf("%v", err)
	}
	uploads := func() int {
		r := newStallContext(t.Context())
		defer r.end()
		all, err := b.listMultipartUploads(r, b.prefix)
		assert.NoError(t, err)
		return len(all)
	}
	if n := uploads(); n != 1 {
		t.Errorf("%d uploads are open", n)
	}
	assert.NoError(t, b.Remove(t.Context(), "x/"))
	if n := uploads(); n != 0 {
		t.Errorf("%d uploads are open after everything was removed", n)
	}
}

// TestMisconfiguration checks the errors for wrong settings. None may contain a key.
//
//shoal:test ci
func TestMisconfiguration(t *testing.T) {
	t.Parallel()
	server := s3.Start(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	closedURL := "http://" + l.Addr().String()
	_ = l.Close()
	var away *net.OpError
	for name, tt := range map[string]struct {
		change func(*Config)
		match  func(error) bool
	}{
		"a wrong secret key": {func(c *Config) { c.SecretKey = "another-secret-key" }, func(err error) bool { return errors.Is(err, ErrDenied) }},
		"a wrong access key": {func(c *Config) { c.AccessKey = "another-access-key" }, func(err error) bool { return errors.Is(err, ErrDenied) }},
		"bucket not found":   {func(c *Config) { c.Bucket = "another-bucket" }, func(err error) bool { return errors.Is(err, ErrNoBucket) }},
		"no server":          {func(c *Config) { c.Endpoint = closedURL }, func(err error) bool { return errors.As(err, &away) }},
	} {
		t.Run(name, func(t *testing.T) {
			c := config(server)
			tt.change(&c)
			b := open(t, c)
			for what, err := range map[string]error{
				"check": b.Check(t.Context()),
				"put":   b.PutBytes(t.Context(), "x", []byte("x")),
				"list":  b.List(t.Context(), "", func(string, int64) error { return nil }),
			} {
				if !tt.match(err) {
					t.Errorf("%s: %v", what, err)
				}
				if text := fmt.Sprint(err); strings.Contains(text, c.SecretKey) || strings.Contains(text, c.AccessKey) {
					t.Errorf("%s: a key is in %q", what, text)
				}
			}
		})
	}
}

func TestRedirectIsNotFollowed(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") }))
	defer other.Close()
	first := httptest.NewServer(http.RedirectHandler(other.URL+"/x", http.StatusTemporaryRedirect))
	defer first.Close()
	b := open(t, Config{Endpoint: first.URL, Bucket: "recordings", Region: "r", AccessKey: "a", SecretKey: "s", PathStyle: true})
	if _, err := b.Read(t.Context(), "x", 10); !errors.Is(err, ErrRedirected) {
		t.Errorf("%v", err)
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, other.URL, nil)
	assert.NoError(t, err)
	if _, err := (hostGuard{http.DefaultTransport, "s3.example.org"}).RoundTrip(r); !errors.Is(err, ErrRedirected) { //nolint:bodyclose // there is none
		t.Errorf("a request to another host: %v", err)
	}
}

// TestStalled covers a server that accepts a request and never responds.
func TestStalled(t *testing.T) {
	t.Parallel()
	ended := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-ended
	}))
	defer server.Close()
	defer close(ended)
	b := open(t, Config{Endpoint: server.URL, Bucket: "recordings", Region: "r", AccessKey: "a", SecretKey: "s", PathStyle: true})
	r := newStallContext(t.Context())
	defer r.end()
	r.stallTimer.Reset(20 * time.Millisecond)
	_, err := b.get(r, "x", 0, 1)
	if err := b.translateError(r, err); !errors.Is(err, ErrStalled) {
		t.Errorf("%v", err)
	}
}

// TestExplain checks that errors give advice however the server words them.
func TestExplain(t *testing.T) {
	t.Parallel()
	b := open(t, Config{Endpoint: "http://127.0.0.1", Bucket: s3.Bucket, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey})
	for _, tt := range []struct {
		code   string
		status int
		want   error
	}{
		{"QuotaExceeded", 403, ErrFull},
		{"XMinioStorageFull", 507, ErrFull},
		{"", 507, ErrFull},
		{"", 403, ErrDenied},
		{"PermanentRedirect", 301, ErrRedirected},
		{"BadDigest", 400, ErrDamaged},
		{"NoSuchKey", 404, ErrNotFound},
		{"NoSuchUpload", 404, ErrNotFound},
		{"XAdminUserNotFound", 404, ErrDenied},
	} {
		err := b.translateError(t.Context(), minio.ErrorResponse{Code: tt.code, StatusCode: tt.status})
		if !errors.Is(err, tt.want) {
			t.Errorf("%s, status %d: %v; want %v", tt.code, tt.status, err, tt.want)
		}
	}
	if err := b.translateError(t.Context(), minio.ErrorResponse{StatusCode: 404}); errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an ambiguous response was treated as not found: %v", err)
	}
	err := b.translateError(t.Context(), minio.ErrorResponse{Code: "SlowDown", StatusCode: 503, Message: "go\x1b[31m slower " + strings.Repeat("x", 999)})
	if text := fmt.Sprint(err); strings.ContainsRune(text, 0x1b) || len(text) > 400 || !strings.Contains(text, "SlowDown") {
		t.Errorf("%q", text)
	}
	err = b.translateError(t.Context(), minio.ErrorResponse{Code: "AccessDenied", Message: "Forbidden: No such key: " + s3.AccessKey})
	if text := err.Error(); !strings.Contains(text, "No such key") || strings.Contains(text, s3.AccessKey) {
		t.Errorf("got %q, want the server's message without the key", text)
	}
}

// TestValidate checks that all mistakes are reported without revealing a key.
func TestValidate(t *testing.T) {
	t.Parallel()
	good := Config{Endpoint: "https://s3.example.org", Bucket: "recordings", AccessKey: "the-access", SecretKey: "the-secret", Prefix: "a/b/"}
	for name, tt := range map[string]struct {
		change func(*Config)
		want   string // prefix of the error; "" for none
	}{
		"good":                  {func(*Config) {}, ""},
		"nothing":               {func(c *Config) { *c = Config{PathStyle: true} }, ""},
		"a port":                {func(c *Config) { c.Endpoint = "http://127.0.0.1:9000" }, ""},
		"no prefix":             {func(c *Config) { c.Prefix = "" }, ""},
		"no endpoint":           {func(c *Config) { c.Endpoint = "" }, "endpoint "},
		"no scheme":             {func(c *Config) { c.Endpoint = "s3.example.org" }, "endpoint "},
		"a path":                {func(c *Config) { c.Endpoint += "/x" }, "endpoint "},
		"keys in the URL":       {func(c *Config) { c.Endpoint = "https://the-access:the-secret@s3.example.org" }, "endpoint "},
		"invalid bucket name":   {func(c *Config) { c.Bucket = "A" }, "bucket "},
		"no access key":         {func(c *Config) { c.AccessKey = "" }, "access_key "},
		"no secret key":         {func(c *Config) { c.SecretKey = "" }, "secret_key "},
		"malformed prefix":      {func(c *Config) { c.Prefix = "a" }, "prefix "},
		"prefix with traversal": {func(c *Config) { c.Prefix = "../a/" }, "prefix "},
	} {
		c := good
		tt.change(&c)
		err := c.Validate()
		if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.HasPrefix(err.Error(), tt.want)) {
			t.Errorf("%s: %v", name, err)
		}
		if err != nil && strings.Contains(err.Error(), "the-secret") {
			t.Errorf("%s: the secret is in %q", name, err)
		}
	}
}
