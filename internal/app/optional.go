package app

import (
	"shoal/internal/live/broadcast"
	"shoal/internal/storage/replica"
	"shoal/relay/vod"
	"shoal/segmenter/cutter"
)

// One part finds these methods of another by type assertion. The checks are here because the parts
// meet only in this package.
var (
	_ broadcast.AlternateCutter = (*cutter.Cutter)(nil)
	_ cutter.AlternateOutput    = broadcast.AlternateOutput(nil)
	_ vod.TruncationReporter    = (*replica.Manager)(nil)
)
