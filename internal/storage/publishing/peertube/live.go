package peertube

import (
	"cmp"
	"context"
	"errors"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// CreateLive creates a private, permanent live stream with the given name, which must be unique and
// is replaced later. If an earlier call has already created a stream with that name, CreateLive
// returns that stream. The server saves no replay, which could contain a talk that must not be
// recorded.
func (c *Client) CreateLive(ctx context.Context, name string) (remote.Ref, error) {
	found, err := search(ctx, c, newestVideos+"&isLive=true", func(e entry) (bool, error) { return e.Name == name, nil })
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
func (c *Client) PrepareLive(
	ctx context.Context,
	ref remote.Ref,
	v *catalog.Video,
	privacy catalog.Privacy,
) (address, key string, err error) {
	fields := texts(v)
	fields["channelId"] = c.Channel.ID
	fields["privacy"] = privacy
	err = c.update(ctx, ref, fields.body())
	// A 404 can also be about something else, such as the channel. Report ErrGone only if a second
	// request confirms that the live stream is gone.
	if errors.Is(err, remote.ErrGone) && !errors.Is(c.CheckLive(ctx, ref), remote.ErrGone) {
		err = errUnexpected
	}
	if err != nil {
		return "", "", err
	}
	// If the server refuses the language, the stream can go live without one.
	if err := c.putLanguage(ctx, ref, v.Language); err != nil && remote.ReasonOf(err) != remote.Refused {
		return "", "", err
	}
	if err := c.CheckLive(ctx, ref); err != nil {
		return "", "", err
	}
	var live struct{ RTMPURL, RTMPSURL, StreamKey string }
	// After a 404 the key stays empty, which is reported as errUnexpected below.
	if err := ignoreGone(c.get(ctx, "videos/live/"+ref.ID, &live)); err != nil {
		return "", "", err
	}
	address = cmp.Or(live.RTMPSURL, live.RTMPURL)
	if live.StreamKey == "" || len(address)+len(live.StreamKey) > maxTokenBytes {
		return "", "", errUnexpected
	}
	return address, live.StreamKey, nil
}
