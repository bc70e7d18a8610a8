package broadcast

import (
	"context"
	"crypto/sha256"
	"time"

	"github.com/google/uuid"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// A "dropout" is the time just after a radio show has lost its source; see dropout.go. The fallback
// (stored media) that fills it is flagged as unrecorded, which keeps it out of the show's recording.
// This file writes those segments to a second recording, for the station's archive.
//
// Each show is a broadcast of its own, and showUUID is the UUID of that broadcast.

// dropoutPollInterval is how often the recording of a show's dropouts checks whether the show is over.
const dropoutPollInterval = 250 * time.Millisecond

// DropoutRecorder is a Recorder that can keep the fallback of a show's dropouts apart from the show.
type DropoutRecorder interface {
	// RecordDropouts is like Record, but writes only the fallback's unrecorded segments, under the
	// UUID DropoutSession(showUUID). Package lifecycle gives that recording a private video.
	RecordDropouts(ctx context.Context, stream *live.Stream, l *Live, showUUID string, from uint64) (Recording, error)
}

// DropoutSession returns the UUID of the recording that holds all of a show's dropouts.
func DropoutSession(showUUID string) string {
	const version = 4 // recordings are named only by version 4 UUIDs
	return uuid.NewHash(sha256.New(), uuid.NameSpaceURL, []byte("shoal:dropouts:"+showUUID), version).String()
}

// recordDropouts records the dropout that the fallback fills, and all later ones of the same show, in
// the background. a.dropoutsOf holds the show's UUID meanwhile, so that only one recording is started.
func (a *actor) recordDropouts(fallback *Session) {
	recorder, ok := a.lives.Recorder.(DropoutRecorder)
	a.mu.Lock()
	showUUID, settings := a.broadcastUUID, a.settings
	isRecording := a.dropoutsOf == showUUID
	a.dropoutsOf = showUUID
	a.mu.Unlock()
	if !ok || isRecording {
		return
	}
	a.lives.goBackground(func(ctx context.Context) {
		defer a.forgetDropouts(showUUID)
		r, err := recorder.RecordDropouts(ctx, fallback.stream, &settings, showUUID, fallback.firstSegment)
		if err != nil {
			a.lives.Log.Error("failed to record the fallback during a dropout", "live", settings.Name, "error", err)
			return
		}
		for a.mayHaveDropout(showUUID, fallback.stream) {
			if retry.Sleep(ctx, dropoutPollInterval) != nil {
				break
			}
		}
		_, _ = r.Finish(ctx) // the recorder logs its faults
	})
}

// mayHaveDropout reports whether the stream may still get segments of one of the show's dropouts.
func (a *actor) mayHaveDropout(showUUID string, stream *live.Stream) bool {
	a.mu.Lock()
	runsOnThisNode := a.stream == stream && !a.stopped && !a.dropped && !a.takenOver
	isShowOpen := a.broadcastUUID == showUUID && a.state.IsOpen()
	source := a.session // the connected encoder or fallback, or nil
	recordsOtherShow := a.dropoutsOf != showUUID
	a.mu.Unlock()

	if !runsOnThisNode {
		return false
	}
	if isShowOpen {
		return true // the show can lose its source again
	}

	// The show is over, but the fallback of its last dropout may still be playing.
	if source == nil || !source.request.isFiller() {
		return false // no fallback is filling in for a source
	}
	if recordsOtherShow {
		return false // the fallback fills a dropout of a later show
	}
	if source.inDropout.Load() {
		return true // its frames are still being flagged as unrecorded
	}
	// The dropout's last segment is completed only after the flagging has stopped. Wait until a
	// recorded segment follows it.
	return endsUnrecorded(stream)
}

// endsUnrecorded reports whether the stream's newest segment is flagged as unrecorded.
func endsUnrecorded(stream *live.Stream) bool {
	w := stream.Window(media.Main)
	return w != nil && w.Last().Unrecorded
}

// forgetDropouts notes that the show's dropouts are no longer being recorded.
func (a *actor) forgetDropouts(showUUID string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.dropoutsOf == showUUID {
		a.dropoutsOf = ""
	}
}
