// Package origin decides whether something that was derived from a video may still be sent.
//
// A thumbnail, a repeated frame, an open reader and a track's title outlive the moment at which they
// were made. Each such "item" keeps an Origin, and passes it to Checker.Check whenever it is about to
// be used. A withdrawal (a change that takes content or access away, such as a trim, a deletion or a
// narrower privacy) therefore only changes the replicated state, and needs no list of things to
// clean up.
package origin

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// Kind says what an item was derived from. Thumbnails store it, so the values must not change.
type Kind string

// The kinds of origin.
const (
	// Untraceable is media whose source is not known, such as a frame that a stream's fallback has
	// played. Nothing derived from it may be sent.
	Untraceable Kind = ""
	// Details are a video's title and cover.
	Details Kind = "details"
	// Recording is the media of a replay or an upload.
	Recording Kind = "recording"
	// Broadcast is a live frame that is kept beyond its broadcast.
	Broadcast Kind = "broadcast"
	// Still is a live frame that is repeated while its broadcast has no video.
	Still Kind = "still"
)

// Origin says where an item came from. The zero value is Untraceable.
type Origin struct {
	Kind  Kind   `json:"kind"`
	Video string `json:"video,omitempty"` // UUID of the video or the stream
	// Session is the recording, or the session of the broadcast. It is empty for a Broadcast whose
	// session is not known.
	Session string `json:"session,omitempty"`
	// Span holds the segments from which the item may have been derived.
	Span recording.Section `json:"span,omitzero"`

	// These are the video's values at the time: Access for a Broadcast, and the others for Details.
	// Access increases with each change to the video's privacy or passwords.
	Access  int64           `json:"access,omitempty"`
	Privacy catalog.Privacy `json:"privacy,omitempty"`
	Name    string          `json:"name,omitempty"`
}

// OfDetails returns the origin of a video's title or cover, given its name and privacy at that time.
func OfDetails(video, name string, privacy catalog.Privacy) Origin {
	return Origin{Kind: Details, Video: video, Name: name, Privacy: privacy}
}

// OfStill returns the origin of a stream's keyframe that is going to be repeated.
func OfStill(stream media.LiveID, init *media.Init, keyframe *media.Chunk) Origin {
	if !IsTraceable(init) || keyframe.Unrecorded {
		return Origin{}
	}
	return Origin{Kind: Still, Video: string(stream), Span: Segment(init.Epoch, keyframe.Segment)}
}

// IsTraceable reports whether a run of live media is the stream's own. A fallback plays other videos,
// and its frames do not say which.
func IsTraceable(init *media.Init) bool { return init.Reason != media.ReasonFallback }

// OfRecording returns the origin of anything that is read from a video's recording after this call.
func (c *Checker) OfRecording(video, session string) (Origin, error) {
	visible, err := c.sections.Section(session)
	if err != nil {
		return Origin{}, err
	}
	return Origin{Kind: Recording, Video: video, Session: session, Span: visible}, nil
}

// OfBroadcast returns the origin of any frame in a stream's latest session. A caller that knows the
// frame's segment should narrow the Span to it. The result is Untraceable if there is no session.
func (c *Checker) OfBroadcast(ctx context.Context, stream *catalog.Video) (Origin, error) {
	session, err := c.findSession(ctx, `video_id = ?`, stream.ID)
	if err != nil {
		return Origin{}, err
	}
	if session == "" {
		return Origin{}, nil
	}
	link, err := c.catalog.Continuation(ctx, session)
	if err != nil {
		return Origin{}, err
	}
	cutoff, err := c.catalog.Cutoff(ctx, stream.UUID)
	if err != nil {
		return Origin{}, err
	}
	// The span starts at the session's first segment, unless viewers may no longer get that segment.
	// It then starts at the first one that they may get.
	firstBuffered, _ := cutoff.FirstSegment()
	span := recording.Section{From: recording.Position{Number: max(link.Segment, firstBuffered)}}
	return Origin{Kind: Broadcast, Video: stream.UUID, Session: session, Span: span, Access: stream.Access}, nil
}

// OfBroadcastAt returns the origin of a frame of which only the time of capture is known, as with the
// thumbnails of releases up to 0.6.0. Its Session is empty if the stream was not live at that time.
func (c *Checker) OfBroadcastAt(ctx context.Context, stream *catalog.Video, at time.Time) (Origin, error) {
	session, err := c.findSession(ctx, `video_id = ?1 AND start_at <= ?2 AND (end_at = 0 OR end_at >= ?2)`, stream.ID, at.UnixMilli())
	if err != nil {
		return Origin{}, err
	}
	return Origin{Kind: Broadcast, Video: stream.UUID, Session: session}, nil
}

// findSession returns the UUID of the latest session that meets an SQL condition, or "".
func (c *Checker) findSession(ctx context.Context, where string, args ...any) (string, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (string, error) {
		return state.Value[string](ctx, q, "session of a frame",
			`SELECT coalesce((SELECT uuid FROM session WHERE `+where+` ORDER BY id DESC LIMIT 1), '')`, args...)
	})
}
