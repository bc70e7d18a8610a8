package trim

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media/captions"
)

// captionLag is how far live captions may trail the speech; see package livecaptions.
const captionLag = 20 * time.Second

// carryCaptions joins the captions of a target's pieces, and returns them compressed, by language.
// starts has the time at which each piece starts in the new recording.
func (c *copier) carryCaptions(ctx context.Context, t *Target, starts []time.Duration) (map[string][]byte, error) {
	cues, isLive := map[string][]byte{}, map[string]bool{}
	for i, p := range t.Pieces {
		video := c.sources[p.Source].Video.UUID
		tracks, err := c.Catalog.Captions(ctx, video)
		if err != nil {
			return nil, err
		}
		for _, track := range tracks {
			text, err := c.Catalog.Caption(ctx, video, track.Language)
			if err == nil {
				text, err = captions.Decompress(text)
			}
			if err != nil {
				return nil, fmt.Errorf("read captions: %w", err)
			}
			isLive[track.Language] = isLive[track.Language] || bytes.HasPrefix(text, []byte(captions.LiveHeader))
			followsUnrecorded := i == 0 && t.FollowsUnrecorded
			cues[track.Language] = append(cues[track.Language], c.cuesOf(text, p, starts[i], followsUnrecorded)...)
		}
	}
	packed := map[string][]byte{}
	for language, text := range cues {
		if len(text) == 0 {
			continue
		}
		body, err := packCaptions(language, text, isLive[language])
		if err != nil {
			return nil, err
		}
		packed[language] = body
	}
	return packed, nil
}

// packCaptions adds a header to the cues of a language, and compresses them.
func packCaptions(language string, cues []byte, isLive bool) ([]byte, error) {
	header := "WEBVTT"
	if isLive {
		header = captions.LiveHeader
	}
	text := append([]byte(header+"\n"), cues...)
	body, err := captions.Compress(text)
	if err != nil {
		return nil, err
	}
	if len(body) > catalog.MaxCaptionBytes || len(text) > captions.MaxTrackSize {
		return nil, fmt.Errorf("captions in %s would be too large", language)
	}
	return body, nil
}

// cuesOf returns the cues of a piece without a header, moved so that the piece begins at newStart
// in the new recording. After an unrecorded talk, it drops the first captionLag of live captions,
// which may be that talk's words.
func (c *copier) cuesOf(track []byte, p Piece, newStart time.Duration, followsUnrecorded bool) []byte {
	from := p.Start // where the kept cues begin, in the source
	if followsUnrecorded && bytes.HasPrefix(track, []byte(captions.LiveHeader)) {
		from = min(from+captionLag, p.End)
	}
	// A live caption that spans a cut could show words of a private part in a public one, so drop
	// it. The exception is a moved cut between two replays with the same privacy.
	if c.order.Move == nil || c.sources[0].Video.Privacy != c.sources[1].Video.Privacy {
		if from > 0 {
			track = captions.Shown(track, from)
		}
		if p.To != catalog.NoEndSegment {
			track = captions.Shown(track, p.End)
		}
	}
	moved := captions.Remap(track, func(t time.Duration) time.Duration {
		withinPiece := min(max(t, from), p.End)
		return withinPiece - p.Start + newStart
	})
	return bytes.TrimPrefix(moved, []byte("WEBVTT\n"))
}
