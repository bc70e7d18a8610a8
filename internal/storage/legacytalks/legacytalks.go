// Package legacytalks protects the talks that must not be recorded from what Shoal 0.4.0 did with
// them: that release wrote them to disk and then hid them. The package converts the file in which
// 0.4.0 noted the talks that it could not commit, and records the talks that a mixed cluster would
// hide by mistake.
package legacytalks

import (
	"context"
	"log/slog"

	"shoal/internal/catalog"
	"shoal/internal/event/livecaptions"
	"shoal/internal/event/talks"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/lifecycle"
)

// Service holds the parts of a node that the package works with. All fields are required.
type Service struct {
	DataDir   string
	Catalog   *catalog.Catalog
	Talks     *talks.Store
	Store     *blob.Store
	Lifecycle *lifecycle.Manager
	Captions  *livecaptions.Service
	Hub       *live.Hub
	Lives     *broadcast.Lives
	Recorder  broadcast.Recorder
	// NextSegment returns the segment at which a stream without a source would now continue.
	NextSegment func(context.Context, media.LiveID) (uint64, error)
	// MayRecover waits until the catalog is up to date, and reports whether this node may add
	// videos. It is lifecycle.Recovery.Ready.
	MayRecover func(context.Context) (bool, error)
	// Upgraded reports whether every node runs 0.5.0 or later, and so writes no unrecorded talk.
	Upgraded func() bool
	// IsCutOff reports whether the node has no quorum, or has yet to commit changes to videos.
	IsCutOff func() bool
	Log      *slog.Logger
}
