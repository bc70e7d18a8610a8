package gallery

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/poster"
	"shoal/internal/storage/origin"
)

// This file finds the frame for a thumbnail, together with its origin: a record of the media that
// the frame came from. With that, package origin can later decide whether the frame may still be
// shown.

// awaitFirstSegment waits for a stream's first complete segment that starts with a keyframe. It
// returns an empty Clip if the stream has no video, has ended or must have no thumbnail. If the
// catalog lists the stream as live, an ended stream in memory is from an earlier broadcast, so the
// wait continues.
func (g *Gallery) awaitFirstSegment(ctx context.Context, v *catalog.Video) (Clip, error) {
	timeout := time.NewTimer(firstSegmentTimeout)
	defer timeout.Stop()
	poll := time.NewTicker(500 * time.Millisecond)
	defer poll.Stop()
	for {
		if s, ok := g.streams.Stream(v.LiveID()); ok {
			clip, done, err := g.liveClip(ctx, v, s.Window(media.Main))
			if err != nil {
				return Clip{}, err
			}
			if done {
				return clip, nil
			}
			if s.Info().Ended && !v.OnAir() {
				return Clip{}, nil
			}
		}
		select {
		case <-poll.C:
		case <-timeout.C:
			if g.playsFallback(v.LiveID()) {
				return Clip{}, nil
			}
			return Clip{}, fmt.Errorf("capture thumbnail: no complete video segment within %v", firstSegmentTimeout)
		case <-ctx.Done():
			return Clip{}, ctx.Err()
		}
	}
}

// liveClip returns the window's first segment that is suitable for a thumbnail. done is false if
// there is none yet. It returns an empty clip and true if the stream is to have no thumbnail.
func (g *Gallery) liveClip(ctx context.Context, v *catalog.Video, w *live.Window) (c Clip, done bool, err error) {
	// The cutoff says which of the stream's media may still be shown.
	cutoff, err := g.catalog.Cutoff(ctx, v.UUID)
	if err != nil {
		return Clip{}, false, err
	}
	if cutoff.ForbidsThumbnail() {
		return Clip{}, true, nil
	}
	o, err := g.origins.OfBroadcast(ctx, v)
	if err != nil {
		return Clip{}, false, err
	}
	// The origin's span leaves out the segments of earlier sessions, and those that viewers may no
	// longer get. Skip them in the window too.
	if w != nil {
		w = w.From(o.Span.From.Number)
	}
	// The epoch of the window's last segment identifies the broadcast that the window holds.
	if w == nil || !cutoff.Allows(w.Last().Init.Epoch, w.Ended) {
		return Clip{}, false, nil
	}
	// Wait until the catalog has the session of a running broadcast, so that the origin names it.
	session, err := g.catalog.Session(ctx, o.Session)
	if err != nil {
		return Clip{}, false, catalog.IgnoreNotFound(err)
	}
	if !w.Ended && !session.End.IsZero() {
		return Clip{}, false, nil // the origin names the previous session
	}
	c, done = firstUsableClip(w, o)
	return c, done, nil
}

// firstUsableClip returns the window's first segment that can be decoded alone, may be recorded and
// is not from the fallback, the video that plays while the source is disconnected. done is false if
// there is none yet. The clip's origin is o, the broadcast's, narrowed to that segment.
func firstUsableClip(w *live.Window, o origin.Origin) (c Clip, done bool) {
	for _, s := range w.Segments {
		if s.Init.Track(media.Video) == nil {
			return Clip{}, true // the stream has only audio
		}
		isDecodable := s.Complete && s.Independent && !s.Absent()
		if !isDecodable || s.Unrecorded || !origin.IsTraceable(s.Init) {
			continue
		}
		o.Span = origin.Segment(s.Init.Epoch, s.Number)
		return Clip{Init: s.Init.Data[media.Main], Segment: segmentBytes(s), Origin: o}, true
	}
	return Clip{}, false
}

// segmentBytes joins a segment's chunks.
func segmentBytes(s *media.Segment) []byte {
	data := make([]byte, 0, s.Size)
	for _, p := range s.Parts {
		for _, chunk := range p.Chunks {
			data = append(data, chunk.Data...)
		}
	}
	return data
}

// PutFrame is like Put, for an image that a browser has chosen by itself: a frame of the video, or the
// cover of a track's folder.
func (g *Gallery) PutFrame(uuid string, img io.Reader) (version int64, err error) {
	set, err := poster.FromImage(img)
	if err != nil {
		return 0, err
	}
	ctx := context.Background()
	v, err := g.catalog.Video(ctx, uuid)
	if err != nil {
		return 0, err
	}
	var o origin.Origin
	i := slices.IndexFunc(v.Recordings, func(r catalog.Recording) bool { return r.HasVideo })
	switch {
	case v.IsLive && g.playsFallback(v.LiveID()): // the frame is from another video, so o stays origin.Untraceable
	case v.IsLive:
		o, err = g.origins.OfBroadcast(ctx, &v)
	case i >= 0:
		o, err = g.origins.OfRecording(uuid, v.Recordings[i].Session)
	default:
		return g.put(uuid, set) // a cover
	}
	if err != nil {
		return 0, err
	}
	return g.put(uuid, markFrame(set, o))
}

// playsFallback reports whether the latest media that this node has of a stream is its fallback's.
func (g *Gallery) playsFallback(id media.LiveID) bool {
	s, ok := g.streams.Stream(id)
	if !ok {
		return false
	}
	init := s.Info().Init
	return init != nil && !origin.IsTraceable(init)
}

// recordedClip returns a clip of the first of a video's recordings that has video, or an empty Clip.
func (g *Gallery) recordedClip(ctx context.Context, v *catalog.Video) (Clip, error) {
	for _, r := range v.Recordings {
		o, err := g.origins.OfRecording(v.UUID, r.Session)
		if err != nil {
			return Clip{}, err
		}
		init, segment, err := g.clips.Clip(ctx, r.Session)
		if err != nil {
			return Clip{}, err
		}
		if segment != nil {
			return Clip{Init: init, Segment: segment, Origin: o}, nil
		}
	}
	return Clip{}, nil
}
