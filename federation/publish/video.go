package publish

import (
	"context"
	"strconv"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/live/m3u8"
	"shoal/tracker/wire"
)

// aspectUnit is the fixed-point scale of aspect ratios in the catalog.
const aspectUnit = 10_000

// Video builds the current object of a video or stream. It returns catalog.ErrNotFound unless the
// video is public or unlisted and has been processed.
func (p *Publisher) Video(ctx context.Context, v *catalog.Video) (*activitypub.Video, error) {
	isVisible := v.Privacy.IsOpen()
	if !isVisible || v.State == catalog.Processing || v.State == catalog.ProcessingFailed {
		return nil, catalog.ErrNotFound
	}
	const smallSize, largeSize = false, true
	input := activitypub.VideoFacts{
		UUID: v.UUID, Account: v.Channel.Account.Name, Channel: v.Channel.Name, Unlisted: v.Privacy == catalog.Unlisted,
		Name: v.Name, Description: v.Description, Support: v.Support, Tags: v.Tags, Sensitive: v.NSFW, Downloads: v.Download,
		Comments:  v.Comments,
		Published: v.Published, Originally: v.Original, Updated: v.Updated, Views: v.Views,
		Page: p.absoluteURL(links.Page(v)), Embed: p.absoluteURL(links.Embed(v)), Aspect: float64(v.Aspect) / aspectUnit,
		Pictures: []activitypub.Image{
			{URL: p.absoluteURL(links.Thumbnail(v, smallSize)), Width: 280, Height: 157},
			{URL: p.absoluteURL(links.Thumbnail(v, largeSize)), Width: 850, Height: 480},
		},
		HLS: p.hlsInput(v),
	}
	settings, err := p.store.Settings(ctx)
	if err != nil {
		return nil, err
	}
	if p.Description != nil {
		input.Description, err = p.Description(ctx, v, settings.Language)
		if err != nil {
			return nil, err
		}
	}
	if err := p.addSharing(ctx, v, &settings, &input); err != nil {
		return nil, err
	}
	if input.Published.IsZero() {
		input.Published = v.Created
	}
	if v.Category != 0 {
		input.Category = &activitypub.Identifier{
			ID:   strconv.FormatInt(v.Category, 10),
			Name: shape.Named(shape.Categories, v.Category).Label,
		}
	}
	if v.Licence != 0 {
		input.Licence = &activitypub.Identifier{ID: strconv.FormatInt(v.Licence, 10), Name: shape.Named(shape.Licences, v.Licence).Label}
	}
	if v.Language != "" {
		input.Language = &activitypub.Identifier{ID: v.Language, Name: shape.Spoken(v.Language).Label}
	}
	captions, err := p.store.Captions(ctx, v.UUID)
	if err != nil {
		return nil, err
	}
	input.Captions = p.subtitles(v, captions)
	if v.IsLive {
		input.Live = &activitypub.LiveFacts{
			Phase:   phaseOf(v.State),
			Latency: activitypub.LatencyDefault,
			Rewind:  min(settings.Replays.DVR, m3u8.MaxRewind), // how far back viewers can seek
		}
		if l := v.Live; l != nil {
			input.Live.Permanent, input.Live.SaveReplay, input.Live.Latency = l.Permanent, l.SaveReplay, int(l.Latency)
		}
		event, err := p.store.Event(ctx, v.UUID)
		if err != nil {
			return nil, err
		}
		input.Live.Schedules = event.Schedules
	} else {
		input.Seconds = int64(v.Duration.Round(time.Second) / time.Second)
	}
	input.Teaser = p.teaser(ctx, v, &input, settings.Language)
	return p.build.Video(input)
}

// addSharing adds what players need for rewinding, P2P and mirrors: the playlist's query, the
// segment hashes, the tracker and the swarm IDs.
func (p *Publisher) addSharing(
	ctx context.Context,
	v *catalog.Video,
	settings *catalog.Settings,
	input *activitypub.VideoFacts,
) (err error) {
	if input.HLS == nil {
		return nil
	}
	query := links.FederatedQuery(v)
	input.HLS.Playlist += query
	allowsP2P := links.Shared(v, settings)
	input.Tracker = allowsP2P
	// Players verify the segments from peers and mirrors, so they need the hashes if either P2P or
	// mirroring is allowed. Copied reports whether mirroring is allowed.
	listsHashes := allowsP2P
	if !listsHashes && p.Copied != nil {
		if listsHashes, err = p.Copied(ctx); err != nil {
			return err
		}
	}
	if listsHashes {
		input.HLS.Hashes = p.absoluteURL(links.Hashes(v)) + query
	}
	if allowsP2P {
		// A swarm is the group of P2P viewers who play the same variant (quality) of the playlist,
		// and an infohash is its ID. A replay lists one file per variant. A stream lists no files,
		// so at least two swarms are given: one for video and one for audio only.
		for variant := range max(2, len(input.HLS.Files)) {
			input.HLS.Infohashes = append(input.HLS.Infohashes, wire.SwarmOf(input.HLS.Playlist, variant).String())
		}
	}
	return nil
}

// phaseOf maps a stream's catalog state to its phase.
func phaseOf(s catalog.VideoState) activitypub.Phase {
	switch s {
	case catalog.Published:
		return activitypub.Running
	case catalog.LiveEnded:
		return activitypub.Ended
	}
	return activitypub.Waiting
}

// hlsInput returns a video's HLS playlist and files, or nil if nothing is playable.
func (p *Publisher) hlsInput(v *catalog.Video) *activitypub.HLSFacts {
	playlist := links.Playlist(v)
	if playlist == "" {
		return nil
	}
	h := &activitypub.HLSFacts{Playlist: p.absoluteURL(playlist)}
	if v.IsLive {
		return h
	}
	h.Files = p.files(v)
	return h
}

// absoluteURL converts a path to a URL.
func (p *Publisher) absoluteURL(path string) string { return p.build.At.Base() + path }
