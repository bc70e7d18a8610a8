package app

import (
	"log/slog"
	"slices"

	"shoal/internal/storage/legacytalks"
	"shoal/internal/sys/damage"
)

// smallFiles lists the files that features write with damage.WriteFile. Each has a second copy,
// from which damage is repaired. A Permanent file is also restored if it is missing. The node
// starts without an Expendable file if both copies are damaged. The cluster verifies its own files.
var smallFiles = []damage.File{
	{Name: "relay.json", Part: damage.Settings, Permanent: true},              // without it, a relay would be an unclaimed node
	{Name: legacytalks.PostponedFile, Part: damage.Settings, Permanent: true}, // without it, an unrecorded talk could be published
	{Name: "network.json", Part: damage.Settings, Expendable: true},
	{Name: "internet.json", Part: damage.Settings, Expendable: true},
	{Name: "cluster/revocation.json", Part: damage.Settings, Expendable: true},
	{Name: "cluster/offline.json", Part: damage.Settings, Expendable: true},
	{Name: "cluster/provisional.json", Part: damage.Settings, Expendable: true},
	{Name: "cluster/broadcasts.json", Part: damage.Settings, Expendable: true},
}

// logRepairs logs the repairs of a data directory that are not among the earlier ones.
func logRepairs(log *slog.Logger, dataDir string, earlier []damage.Repair) {
	for _, r := range damage.Repairs(dataDir) {
		if !slices.Contains(earlier, r) {
			log.Warn("repaired a damaged file", "file", r.File, "source", r.Source, "kept", r.Kept)
		}
	}
}
