package broadcast

// EndReason says why a broadcast ended. The values appear in metrics, logs and the journal, so they
// must not change. A journal entry from 0.4.0 or older has no reason.
type EndReason string

// The reasons for the end of a broadcast.
const (
	ReasonCleanStop     EndReason = "goodbye"   // the encoder stopped cleanly
	ReasonLost          EndReason = "lost"      // the encoder did not reconnect
	ReasonDurationLimit EndReason = "longest"   // the duration limit was reached
	ReasonEndedByUser   EndReason = "organizer" // a user ended it
	ReasonAutomatic     EndReason = "automatic" // see Lives.EndAutomatically
)

// isRequested reports whether the end came from outside the broadcast.
func (r EndReason) isRequested() bool { return r == ReasonEndedByUser || r == ReasonAutomatic }
