package app

import (
	"cmp"
	"context"
	"slices"

	"shoal/cluster/state"
	"shoal/firmware/machine"
	"shoal/internal/admin/bucketconfig"
	"shoal/internal/catalog"
)

// attachStorageSettings lets administrators set up the S3 bucket and a USB disk from the browser.
func (n *site) attachStorageSettings() {
	bucket := &bucketconfig.Service{
		Active:   n.cfg.S3,
		LockedBy: cmp.Or(n.restartLockedBy(), n.bucketLockedBy),
		Store:    n.siteConfig,
		Catalog:  n.catalog,
		Replicas: n.replicas,
		Streams:  n.runningStreams,
		Restart:  n.requestRestart,
	}
	n.mount(bucket)
	n.serve(task("bucket setting", bucket.Run))
	n.mount(machine.DiskRoutes{Helper: n.helper, DiskErr: n.store.Err, Processing: n.isProcessingUpload})
	routes := machine.Forward(n.api, n.proxy, n.agent.ID(), n.agent.MayBeMember)
	n.mux.Handle("/api/v1/shoal/storage", routes)
	n.mux.Handle("/api/v1/shoal/storage/", n.requireNodeVersion(state.CommandSet050, routes))
}

func (n *storage) isProcessingUpload(ctx context.Context) bool {
	sessions, _ := n.store.Sessions() // nothing is processed on a failed disk
	return slices.ContainsFunc(sessions, func(session string) bool {
		if !n.store.IsGrowing(session) {
			return false
		}
		status, err := n.catalog.RecordingStatus(ctx, session)
		return err == nil && status.State == catalog.RecordingUploading
	})
}

// bucketUploadsWait reports whether the node's bucket has been revoked, or comes from a restored
// backup and is unconfirmed.
func (n *storage) bucketUploadsWait(ctx context.Context) bool {
	if n.hasConfiguredBucket {
		return false
	}
	// The empty arguments match any grant of this kind.
	awaitsReview := n.review.Waiting(ctx).Has(bucketconfig.KindName, "", "")
	return awaitsReview || bucketconfig.IsRevoked(ctx, n.cfg.S3, n.siteConfig)
}
