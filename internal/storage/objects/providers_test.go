//shoal:test ci

package objects

import (
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/s3"
)

func TestRemoveVersions(t *testing.T) {
	t.Parallel()
	b, ctx := open(t, config(s3.Start(t))), t.Context()
	err := errors.Join(
		b.PutBytes(ctx, "a/replaced", noise(1)),
		b.core.EnableVersioning(ctx, b.bucket),
		b.PutBytes(ctx, "a/replaced", noise(2)),
		b.PutBytes(ctx, "a/replaced", noise(3)),
		b.PutBytes(ctx, "a/hidden", noise(4)),
		b.core.RemoveObject(ctx, b.bucket, b.prefix+"a/hidden", minio.RemoveObjectOptions{}),
		b.PutBytes(ctx, "ab/other", noise(5)),
	)
	assert.NoError(t, err)
	versions := func() (keys []string) {
		for v := range b.core.ListObjectsIter(ctx, b.bucket, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
			assert.NoError(t, v.Err)
			keys = append(keys, v.Key)
		}
		return keys
	}
	if got := versions(); len(got) != 6 {
		t.Fatalf("got versions %q, want 6", got)
	}
	assert.NoError(t, b.Remove(ctx, "a/"))
	if got := versions(); len(got) != 1 || got[0] != "shoal/ab/other" {
		t.Errorf("remaining versions: %q", got)
	}
}

func TestRemoveWhenVersionRequestsFail(t *testing.T) {
	t.Parallel()
	server := s3.Start(t)
	for _, tt := range []struct {
		query         string
		status        int
		deleted, kept bool
	}{
		{"versions", http.StatusNotImplemented, true, false},
		{"versions", http.StatusForbidden, true, true},
		{"versionId", http.StatusForbidden, true, true},
		{"versions", http.StatusServiceUnavailable, false, false},
	} {
		c := config(server)
		c.Endpoint = server.Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
			if r.URL.Query().Has(tt.query) {
				w.WriteHeader(tt.status)
				return
			}
			server.ServeHTTP(w, r)
		})
		b := open(t, c)
		assert.NoError(t, b.PutBytes(t.Context(), "a/x", noise(1)))
		err := b.Remove(t.Context(), "a/")
		left := listed(t, b, "")
		if (left == "") != tt.deleted || errors.Is(err, ErrVersionsKept) != tt.kept || (err == nil) != (tt.deleted && !tt.kept) {
			t.Errorf("%+v: error %v, remaining objects %q", tt, err, left)
		}
	}
}

func TestETags(t *testing.T) {
	t.Parallel()
	server := s3.Start(t)
	other := strings.Repeat("0", 32)
	for _, tt := range []struct {
		size int
		etag string
		want error
	}{
		{minS3PartSize + 1, other + "-2", nil},
		{1, "opaque", nil},
		{1, other, ErrDamaged},
	} {
		c := config(server)
		c.Endpoint = server.Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
			if r.Method == http.MethodPut && r.Header.Get("Content-MD5") == "" {
				t.Error("upload without a checksum")
			}
			if r.Method != http.MethodHead {
				server.ServeHTTP(w, r)
				return
			}
			response := httptest.NewRecorder()
			server.ServeHTTP(response, r)
			maps.Copy(w.Header(), response.Header())
			w.Header().Set("ETag", `"`+tt.etag+`"`)
		})
		if err := open(t, c).PutBytes(t.Context(), "x", noise(tt.size)); !errors.Is(err, tt.want) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}
