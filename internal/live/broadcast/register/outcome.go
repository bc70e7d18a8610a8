package register

import (
	"fmt"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
)

var endReasons = map[broadcast.EndReason]catalog.EndReason{
	broadcast.ReasonCleanStop:     catalog.EndEncoderStopped,
	broadcast.ReasonLost:          catalog.EndSourceLost,
	broadcast.ReasonDurationLimit: catalog.EndDurationLimit,
	broadcast.ReasonEndedByUser:   catalog.EndByOrganizer,
	broadcast.ReasonAutomatic:     catalog.EndAutomatic,
}

// endReason returns the reason that the catalog stores for the end of a broadcast.
func endReason(o *broadcast.Outcome) catalog.EndReason {
	if o.UnreachableNode != "" {
		return catalog.EndNodeUnreachable
	}
	return endReasons[o.Reason]
}

// replayFault returns why a replay is missing or incomplete, and the message for the stream's owner.
func replayFault(o *broadcast.Outcome) (fault catalog.ReplayFault, message string) {
	// Lost is the duration that could not be written. It is reported only if there is a replay for
	// it to be missing from.
	lostMedia := o.Recorded != nil && o.Recorded.Duration > 0 && o.Recorded.Lost > 0
	switch {
	case o.Error != "":
		return catalog.FaultDisk, o.Error
	case lostMedia:
		return catalog.FaultDisk, lostMediaText(o.Recorded.Lost)
	case o.Rejection != "":
		return catalog.FaultEncoderRejected, o.Rejection
	}
	return catalog.NoFault, ""
}

func lostMediaText(d time.Duration) string {
	return fmt.Sprintf("%v of the broadcast could not be written to disk and is missing from the replay", d.Round(time.Second))
}
