package lookup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
	"shoal/relay/vod"
)

// Recordings implements vod.Library: it finds the recordings of videos and of running streams.
type Recordings struct {
	Self     string // this node's ID
	Library  *library.Library
	Catalog  *catalog.Catalog
	Lives    *broadcast.Lives
	Replicas *replica.Manager
}

// Video implements vod.Library.
func (rs Recordings) Video(uuid string) (vod.Video, bool) {
	v, ok := rs.Library.Video(uuid)
	if !ok || len(v.Recordings) == 0 {
		return vod.Video{}, false
	}
	out := vod.Video{Name: v.Name, Download: v.Download}
	for _, r := range v.Recordings {
		out.Recordings = append(out.Recordings, r.Session)
	}
	return out, true
}

// Live implements vod.Library.
func (rs Recordings) Live(uuid string) (vod.Live, bool) {
	status, ok := rs.Lives.Get(media.LiveID(uuid))
	// Viewers with a safety delay may still be watching the end of the previous broadcast. They must
	// not rewind into the new one, so report the stream as not live, as after any other end.
	if status.PlaysPrevious() {
		return vod.Live{}, false
	}
	// The ingest node does the recording. For another node's stream, go by whether it is meant to
	// be recorded (Record), and not only by whether a recording is known to be running
	// (Recording.On).
	isRemote := ok && status.Node != "" && status.Node != rs.Self
	isRecorded := status.Recording.On || isRemote && status.Record
	if !ok || !isRecorded {
		return vod.Live{}, false
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	// A long broadcast rolls over into new sessions, and viewers may rewind into the earlier ones.
	// The error is ignored, because it only limits rewinding to the current session.
	continuation, _ := rs.Catalog.Continuation(ctx, status.Session)
	l := vod.Live{Session: status.Session, Previous: continuation.Previous, Delayed: status.Playout != nil}
	if settings, err := rs.Catalog.Settings(ctx); err == nil {
		l.Back = settings.Replays.DVR // the length of the rewind window
	}
	return l, true
}

// Open implements vod.Library.
func (rs Recordings) Open(session string) (*recording.Recording, error) {
	rs.Replicas.Played(session) // requests a background verification of the local files
	r, err := rs.Replicas.OpenTrimmed(session)
	switch {
	case errors.Is(err, blob.ErrNotFound):
		err = fmt.Errorf("%w: %w", fs.ErrNotExist, err)
	case errors.Is(err, replica.ErrUnreachable):
		err = fmt.Errorf("%w: %w", vod.ErrUnavailable, err)
	}
	return r, err
}
