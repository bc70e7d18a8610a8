package damage

// Prefixes of the directories, inside the data directory, that keep replaced files.
const (
	DamagedDirPrefix   = "damaged-"   // set aside by the recovery page
	DiscardedDirPrefix = "discarded-" // set aside by a join
)
