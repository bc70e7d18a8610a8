//shoal:test ci

package replica

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/s3"
)

func TestKeptVersionsAreDeletedLater(t *testing.T) {
	l, ctx := newLimitedBucket(t), t.Context()
	var locked atomic.Bool
	l.config.Endpoint = l.server.Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if locked.Load() && r.URL.Query().Has("versionId") {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		server.ServeHTTP(w, r)
	})
	l.attachBucket(l.node)
	options := &minio.Options{Creds: credentials.NewStaticV4(s3.AccessKey, s3.SecretKey, ""), Region: s3.Region}
	owner := must(minio.New(strings.TrimPrefix(l.server.URL(), "http://"), options))(t)
	assert.NoError(t, owner.EnableVersioning(ctx, s3.Bucket))
	versions := func(session string) (count int) {
		for v := range owner.ListObjectsIter(ctx, s3.Bucket, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
			assert.NoError(t, v.Err)
			count += strings.Count(v.Key, session)
		}
		return count
	}

	const unknown = "00000000-0000-4000-8000-00000000ffff" // its deletion is not recorded
	deleted := l.addRecording()
	l.settle(2)
	locked.Store(true)
	l.deleteRecording(deleted)
	l.settle(2)
	assert.NoError(t, l.node.archive.put(ctx, mediaObject(unknown, "run"), []byte("media")))
	assert.NoError(t, owner.RemoveObject(ctx, s3.Bucket, mediaObject(unknown, "run"), minio.RemoveObjectOptions{}))
	if versions(deleted) == 0 {
		t.Fatal("the lock kept no version")
	}

	locked.Store(false)
	l.now = l.now.Add(auditInterval)
	assert.NoError(t, l.node.audit(ctx))
	if left, kept := versions(deleted), versions(unknown); left != 0 || kept != 2 {
		t.Errorf("%d versions of the deleted recording and %d of the unknown one remain, want 0 and 2", left, kept)
	}
}
