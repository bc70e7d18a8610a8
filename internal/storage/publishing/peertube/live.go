package peertube

import (
	"cmp"
	"context"
	"errors"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// CreateLive returns the live stream with a unique, temporary name. If there is none, it creates one
// that is private and permanent. The server saves no replay, which could contain a talk that must not
// be recorded.
func (c *Client) CreateLive(ctx context.Context, name string) (remote.Ref, error) {
	found, err := c.search(ctx, newestVideos+"&isLive=true", func(e entry) (bool, error) { return e.Name == name, nil })
	if err != nil {
		return remote.Ref{}, err
	}
	if found.UUID != "" {
		return c.refOf(found)
	}
	fields := object{"name": name, "channelId": c.Channel.ID, "privacy": catalog.Private, "permanentLive": true, "saveReplay": false}
	var created struct{ Video entry }
	if err := c.call(ctx, "POST", "videos/live", fields.body(), &created); err != nil {
		return remote.Ref{}, err
	}
	return c.refOf(created.Video)
}

// PrepareLive gives a live stream the texts of v, and returns its RTMP URL and key. The server
// refuses to change the privacy during a broadcast.
func (c *Client) PrepareLive(ctx context.Context, ref remote.Ref, v *catalog.Video, privacy catalog.Privacy) (address, key string, err error) {
	fields := texts(v)
	fields["channelId"] = c.Channel.ID
	fields["privacy"] = privacy
	var live struct{ RTMPURL, RTMPSURL, StreamKey string }
	err = c.update(ctx, ref, fields.body())
	if err == nil {
		err = c.get(ctx, "videos/live/"+ref.ID, &live)
	}
	if errors.Is(err, remote.ErrGone) && !errors.Is(c.CheckPlayable(ctx, ref), remote.ErrGone) {
		err = errUnexpected // something else is missing, such as the channel
	}
	if err != nil {
		return "", "", err
	}
	address = cmp.Or(live.RTMPSURL, live.RTMPURL)
	if live.StreamKey == "" || len(address)+len(live.StreamKey) > maxTokenBytes {
		return "", "", errUnexpected
	}
	return address, live.StreamKey, nil
}
