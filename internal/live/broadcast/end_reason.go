package broadcast

// EndReason says why a broadcast ended. The values appear in metrics, logs and the journal (the file
// of broadcasts whose start or end is not committed yet). They must not change, which is why some
// differ from their constants' names. The reason is "" in a journal written by Shoal 0.4.0 or older.
type EndReason string

// The reasons for the end of a broadcast.
const (
	ReasonCleanStop     EndReason = "goodbye"   // the encoder stopped cleanly
	ReasonLost          EndReason = "lost"      // the encoder did not reconnect
	ReasonDurationLimit EndReason = "longest"   // the duration limit was reached
	ReasonEndedByUser   EndReason = "organizer" // a user pressed End stream
	ReasonAutomatic     EndReason = "automatic" // the server ended it, for example by the calendar
)

// isRequested reports whether a user or another part of the server asked for the end, by calling
// Lives.End or Lives.EndAutomatically. For the other reasons, the broadcast's own timer ends it.
func (r EndReason) isRequested() bool { return r == ReasonEndedByUser || r == ReasonAutomatic }
