package replica

import (
	"context"
	"time"

	"shoal/internal/sys/health"
)

var bucketFailed = &health.Reason{Code: "bucket_failed", Page: "/admin/storage#bucket", Email: health.Since050, EmailDelay: 10 * time.Minute}

// BucketCheck reports that the S3 bucket is full or unreachable.
func (m *Manager) BucketCheck() health.Check {
	observe := func(context.Context) ([]health.Result, error) { return bucketFailed.If(m.BucketFailing()), nil }
	return health.Check{Name: "bucket", Reasons: []*health.Reason{bucketFailed}, Observe: observe}
}
