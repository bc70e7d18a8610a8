package trim

import (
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
	cues := map[string][]captions.Cue{}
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
			own := c.cuesOf(captions.ParseTrack(text), t, i, starts)
			cues[track.Language] = captions.Join(cues[track.Language], own, starts[i])
		}
	}
	packed := map[string][]byte{}
	for language, all := range cues {
		if len(all) == 0 {
			continue
		}
		text := captions.Track{Cues: all}.Bytes()
		body, err := captions.Compress(text)
		if err != nil {
			return nil, err
		}
		if len(body) > catalog.MaxCaptionBytes || len(text) > captions.MaxTrackSize {
			return nil, fmt.Errorf("captions in %s would be too large", language)
		}
		packed[language] = body
	}
	return packed, nil
}

// cuesOf returns the cues that piece i of a target takes from its source's track, with the times of
// the new recording.
//
// A cut divides a written cue. A live one could then show words of a private part in a public one,
// so the earlier part holds all of it instead, until an edit removes the cut.
func (c *copier) cuesOf(track captions.Track, t *Target, i int, starts []time.Duration) (cues []captions.Cue) {
	p := t.Pieces[i]
	start, end := p.Start.Truncate(time.Millisecond), p.End.Truncate(time.Millisecond)
	shift := starts[i].Truncate(time.Millisecond) - start
	from, to := c.liveBoundary(p.Source, p.Start), captions.Forever
	if p.To != catalog.NoEndSegment {
		to = c.liveBoundary(p.Source, p.End)
	}
	reach, endsTarget := c.reach(t, i, starts)
	dividesLive := c.order.Move != nil && c.sources[0].Video.Privacy == c.sources[1].Video.Privacy

	for _, cue := range track.Cues {
		isKept := true
		switch {
		case cue.Kind == captions.Written, cue.Kind == captions.Live && dividesLive:
			cue, isKept = cue.Clip(start, end)
		case cue.Start < from || cue.Start >= to:
			isKept = false
		case cue.Kind == captions.Live && (cue.End <= p.End || p.To == catalog.NoEndSegment):
			cue, isKept = cue.Clip(start, end)
		case cue.Kind == captions.Held && cue.End+shift <= reach+snapTolerance:
			cue.Kind = captions.Live
		default:
			// Unless the cue reaches the target's end, the rest of its media has been deleted.
			cue.Kind, isKept = captions.Held, endsTarget && c.order.KeepsHistory
		}
		if isKept {
			cue.Start, cue.End = cue.Start+shift, cue.End+shift
			cues = append(cues, cue)
		}
	}
	return cues
}

// liveBoundary returns the time from which a source's live cues belong to the part after a cut. Those
// that trail an unrecorded talk may be its words, so they stay with it.
func (c *copier) liveBoundary(source int, cut time.Duration) time.Duration {
	boundary := cut
	for _, t := range c.order.Targets {
		if first := t.Pieces[0]; t.FollowsUnrecorded && first.Source == source && first.Start <= cut {
			boundary = max(boundary, first.Start+captionLag)
		}
	}
	return boundary.Truncate(time.Millisecond)
}

// reach returns the time in the new recording up to which no media is missing after piece i, and
// whether the target ends there.
func (c *copier) reach(t *Target, i int, starts []time.Duration) (end time.Duration, endsTarget bool) {
	for i+1 < len(t.Pieces) && c.sources[t.Pieces[i+1].Source].Part.Follows {
		i++
	}
	return starts[i] + t.Pieces[i].End - t.Pieces[i].Start, i == len(t.Pieces)-1
}
