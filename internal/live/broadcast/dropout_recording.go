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
// that fills it is flagged as unrecorded, which keeps it out of the show's recording. This file
// writes those segments to a second recording, for the station's archive.

// dropoutPollInterval is how often the recording of a show's dropouts checks whether the show is over.
const dropoutPollInterval = 250 * time.Millisecond

// DropoutRecorder is a Recorder that can keep the fallback of a show's dropouts apart from the show.
type DropoutRecorder interface {
	// RecordDropouts is like Record, but writes only the fallback's unrecorded segments, as the session
	// DropoutSession(show). Package lifecycle gives that recording a private video.
	RecordDropouts(ctx context.Context, stream *live.Stream, l *Live, show string, from uint64) (Recording, error)
}

// DropoutSession returns the UUID of the recording that has the fallback of all dropouts in a show's session.
func DropoutSession(show string) string {
	const version = 4 // recordings are named only by version 4 UUIDs
	return uuid.NewHash(sha256.New(), uuid.NameSpaceURL, []byte("shoal:dropouts:"+show), version).String()
}

// recordDropouts records the dropout that s fills, and all later ones of the same show, in the background.
func (a *actor) recordDropouts(s *Session) {
	recorder, ok := a.lives.Recorder.(DropoutRecorder)
	a.mu.Lock()
	show, settings := a.broadcastUUID, a.settings
	isRecording := a.dropoutsOf == show
	a.dropoutsOf = show
	a.mu.Unlock()
	if !ok || isRecording {
		return
	}
	a.lives.goBackground(func(ctx context.Context) {
		defer a.forgetDropouts(show)
		r, err := recorder.RecordDropouts(ctx, s.stream, &settings, show, s.firstSegment)
		if err != nil {
			a.lives.Log.Error("failed to record the fallback during a dropout", "live", settings.Name, "error", err)
			return
		}
		for a.mayHaveDropout(show, s.stream) {
			if retry.Sleep(ctx, dropoutPollInterval) != nil {
				break
			}
		}
		_, _ = r.Finish(ctx) // the recorder logs its faults
	})
}

// mayHaveDropout reports whether the stream may still get segments of a dropout in the show's session.
func (a *actor) mayHaveDropout(show string, stream *live.Stream) bool {
	a.mu.Lock()
	// isHere means that this node still runs the stream.
	isHere := a.stream == stream && !a.stopped && !a.dropped && !a.takenOver
	isOpen := a.broadcastUUID == show && a.state.IsOpen()
	source, recordsOtherShow := a.session, a.dropoutsOf != show
	a.mu.Unlock()
	if !isHere {
		return false
	}
	// The show's session may be over while unrecorded segments of its fallback still follow. The last
	// one is completed only after the recording has rolled over to the next session.
	isShowsFallback := source != nil && source.request.isFiller() && !recordsOtherShow
	return isOpen || isShowsFallback && (source.inDropout.Load() || endsUnrecorded(stream))
}

func endsUnrecorded(stream *live.Stream) bool {
	w := stream.Window(media.Main)
	return w != nil && w.Last().Unrecorded
}

func (a *actor) forgetDropouts(show string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.dropoutsOf == show {
		a.dropoutsOf = ""
	}
}
