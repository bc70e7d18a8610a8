//shoal:test ci

package recovery

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/storage/objects"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/s3"
)

func TestKeptVersionsOfBackupsAreDeletedLater(t *testing.T) {
	server, ctx := s3.Start(t), t.Context()
	check := func(errs ...error) {
		t.Helper()
		assert.NoError(t, errors.Join(errs...))
	}
	bucket, err := objects.Open(objects.Config{
		Endpoint: server.URL(), Bucket: s3.Bucket, Region: s3.Region, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey, PathStyle: true,
	}, prometheus.NewRegistry())
	check(err)
	defer bucket.Close()
	options := &minio.Options{Creds: credentials.NewStaticV4(s3.AccessKey, s3.SecretKey, ""), Region: s3.Region}
	owner, err := minio.New(strings.TrimPrefix(server.URL(), "http://"), options)
	check(err)
	check(owner.EnableVersioning(ctx, s3.Bucket))

	own := bucketPrefix + entry{sequence: 1, node: "a"}.name()
	other := bucketPrefix + entry{sequence: 2, node: "b"}.name()
	for _, name := range []string{own, other} {
		check(bucket.PutBytes(ctx, name, []byte("secret")), owner.RemoveObject(ctx, s3.Bucket, name, minio.RemoveObjectOptions{}))
	}
	check(bucketLocation{bucket: bucket}.remove(ctx, entry{sequence: 3, node: "a"}))
	var hidden []string
	check(bucket.ListHidden(ctx, bucketPrefix, func(name string) { hidden = append(hidden, name) }))
	if !slices.Equal(hidden, []string{other}) {
		t.Errorf("the bucket keeps %q, want only the other node's backup", hidden)
	}
}
