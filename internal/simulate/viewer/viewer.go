// Package viewer simulates viewers of a live stream. Each follows the stream over one connection
// with low-latency HLS (RFC 8216bis), models a player and collects statistics.
//
// The caller runs each Run on its own goroutine; only RunHTTPS starts more. A viewer decodes
// nothing. It reads each frame's send time from the mark that internal/simulate/stamp put in
// the frame.
package viewer

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"shoal/internal/simulate/stamp"
	"shoal/internal/simulate/viewer/wire"
	"shoal/internal/sys/retry"
)

// Options configures a Viewer.
type Options struct {
	Addr           string // host:port, a loopback address
	Playlist       string // request target of a multivariant or media playlist
	UsePreloadHint bool   // fetch the part of EXT-X-PRELOAD-HINT before it is listed
	ReadMarks      bool   // read the timestamp marks in the media
	// OnBody, if set, gets every body that is fetched while the counters are on, in order; the
	// bytes are only valid during the call.
	OnBody func(playlist bool, body []byte)
}

// requestTimeout is longer than a node may hold a request (three target durations of 2 s).
const requestTimeout = 10 * time.Second

// connection is a wire.Client or a wire.HTTP2.
type connection interface {
	Get(target string, timeout time.Duration, sink func([]byte)) (wire.Response, error)
	Close()
}

// Viewer follows one stream. It is not safe for concurrent use.
type Viewer struct {
	opt    Options
	counts *Counters
	client connection

	mediaPlaylist string // request target of the media playlist
	playlistBuf   []byte
	parts         []part
	body          []byte
	arrivals      []arrival // when each piece of body arrived

	lastPart part // newest part downloaded
	initURI  string

	player    player
	firstSent time.Time // send time of the first frame that the player received
	marks     []mark
}

// arrival records the time by which a response body had been received up to a given offset.
type arrival struct {
	end int
	at  time.Time
}

// mark is one timestamped frame. Its age is the time from when it was sent until it arrived.
type mark struct {
	kind stamp.Kind
	age  time.Duration
}

// New returns a viewer whose requests fail once ctx ends. An error wraps wire.ErrNotLoopback.
func New(ctx context.Context, opt Options, c *Counters) (*Viewer, error) {
	client, err := wire.New(ctx, opt.Addr)
	if err != nil {
		return nil, err
	}
	return &Viewer{opt: opt, counts: c, client: client, mediaPlaylist: opt.Playlist}, nil
}

// retryDelay is how long a viewer waits after a failure before it starts over, as a player's retry
// would.
const retryDelay = 300 * time.Millisecond

// Run watches until ctx or the stream ends. After a failure, it counts the error and rejoins.
func (v *Viewer) Run(ctx context.Context) {
	defer v.client.Close()
	for ctx.Err() == nil {
		err := v.follow(ctx)
		if ctx.Err() != nil || err == nil {
			break
		}
		v.counts.recordError(err)
		_ = retry.Sleep(ctx, retryDelay)
	}
	if !v.firstSent.IsZero() {
		v.counts.PlayerLatency.Add(v.player.delay(v.firstSent))
	}
}

// follow joins at the live edge and plays until an error. It returns nil at the end of the stream.
func (v *Viewer) follow(ctx context.Context) error {
	p, err := v.join()
	if err != nil {
		return err
	}
	for !p.ended && ctx.Err() == nil {
		if v.opt.UsePreloadHint && p.hint != "" {
			hinted := part{segment: p.nextSegment, number: p.nextPart, uri: p.hint, duration: p.partTarget}
			const isNew = true
			err := v.fetchPart(hinted, isNew)
			// a wrong hint is not a failure; the playlist corrects it
			if err != nil && !errors.Is(err, errStatus) {
				return err
			}
		}
		if p, err = v.reload(p); err != nil {
			return err
		}
		if err := v.catchUp(p); err != nil {
			return err
		}
	}
	return ctx.Err()
}

var (
	errPlaylistTooShort = errors.New("playlist is too short to start playback")
	errNotLowLatency    = errors.New("the playlist cannot be followed part by part")
	// errStatus reports a status other than 200.
	errStatus = errors.New("unexpected status")
)

// join loads the media playlist, and downloads the parts with which a player would start. It begins
// at least the hold-back (the distance from the live edge that the playlist recommends) before the
// end, at an independent part, which is one that can be decoded without earlier parts.
func (v *Viewer) join() (playlist, error) {
	text, err := v.fetchPlaylist(v.mediaPlaylist)
	if err != nil {
		return playlist{}, err
	}
	if uri := firstVariant(text); uri != "" {
		v.mediaPlaylist = resolve(v.mediaPlaylist, uri)
		if text, err = v.fetchPlaylist(v.mediaPlaylist); err != nil {
			return playlist{}, err
		}
	}
	p := v.parse(text)
	switch {
	case len(p.parts) == 0 || p.length() < p.holdBack && !p.ended:
		return p, errPlaylistTooShort
	case !p.canBlock || p.partTarget == 0:
		return p, errNotLowLatency
	}
	v.initURI = "" // makes fetchInit download the init segment again after a rejoin
	if err := v.fetchInit(p); err != nil {
		return p, err
	}
	v.player, v.firstSent = player{}, time.Time{} // restart the player
	for _, q := range p.startingParts() {
		// These parts were published before the viewer joined, so they do not count toward the
		// latency.
		const isNew = false
		if err := v.fetchPart(q, isNew); err != nil {
			return p, err
		}
	}
	return p, nil
}

// startingParts returns the parts with which a player starts. It goes back from the live edge by
// the hold-back, and then further to an independent part. The playlist must have a part.
func (p *playlist) startingParts() []part {
	i, remaining := len(p.parts), p.holdBack
	for i > 0 && remaining > 0 {
		i--
		remaining -= p.parts[i].duration
	}
	// With a hold-back of 0, i is still past the end, so start at the last part.
	i = min(i, len(p.parts)-1)
	for i > 0 && !p.parts[i].independent {
		i--
	}
	return p.parts[i:]
}

// reload makes a blocking reload for the next part.
func (v *Viewer) reload(p playlist) (playlist, error) {
	b := append(make([]byte, 0, len(v.mediaPlaylist)+64), v.mediaPlaylist...)
	b = append(b, "?_HLS_msn="...)
	b = strconv.AppendUint(b, p.nextSegment, 10)
	b = append(b, "&_HLS_part="...)
	b = strconv.AppendInt(b, int64(p.nextPart), 10)
	if p.canSkip {
		b = append(b, "&_HLS_skip=YES"...)
	}
	text, err := v.fetchPlaylist(string(b))
	if err != nil {
		return playlist{}, err
	}
	return v.parse(text), nil
}

func (v *Viewer) parse(text string) playlist {
	p := parse(text, v.parts)
	v.parts = p.parts
	return p
}

// catchUp downloads the listed parts after the last one downloaded.
func (v *Viewer) catchUp(p playlist) error {
	i := len(p.parts)
	for i > 0 && p.parts[i-1].after(v.lastPart) {
		i--
	}
	// Count a skip if segments have left the playlist before this viewer could fetch them.
	hasMissedSegments := i == 0 && len(p.parts) > 0 && p.parts[0].segment > v.lastPart.segment+1
	if hasMissedSegments && v.counts.enabled.Load() {
		v.counts.Skips.Add(1)
	}
	if i < len(p.parts) {
		if err := v.fetchInit(p); err != nil {
			return err
		}
	}
	for _, q := range p.parts[i:] {
		const isNew = true
		if err := v.fetchPart(q, isNew); err != nil {
			return err
		}
	}
	return nil
}

// fetchInit downloads the playlist's init segment, unless the playlist names none or the viewer has
// it already.
func (v *Viewer) fetchInit(p playlist) error {
	if p.initURI == "" || p.initURI == v.initURI {
		return nil
	}
	if err := v.fetch(p.initURI); err != nil {
		return err
	}
	v.initURI = p.initURI
	return nil
}

// fetchPart downloads a part and updates the statistics. isNew is true for a part that was
// published after the viewer joined. Only the frames of such parts count toward the latency.
func (v *Viewer) fetchPart(pt part, isNew bool) error {
	if err := v.fetch(pt.uri); err != nil {
		return err
	}
	if v.opt.ReadMarks {
		v.readMarks(isNew)
	}
	if stall := v.player.feed(time.Now(), pt.duration); stall > 0 && v.counts.enabled.Load() {
		v.counts.Stalls.Add(1)
		v.counts.StallTime.Add(int64(stall))
	}
	v.lastPart = pt
	return nil
}

// readMarks reads the send times that are embedded in v.body, and remembers the first in
// v.firstSent. If the part is new and the counters are on, it also records each frame's latency.
// Audio frames count only in a part that has no video.
func (v *Viewer) readMarks(isNew bool) {
	v.marks = v.marks[:0]
	arrivalIndex, hasVideo := 0, false
	stamp.Scan(v.body, func(offset int, m stamp.Mark) {
		// Find the piece of the response with which the mark's last byte arrived.
		for arrivalIndex+1 < len(v.arrivals) && v.arrivals[arrivalIndex].end < offset+stamp.Len {
			arrivalIndex++
		}
		if v.firstSent.IsZero() {
			v.firstSent = m.Sent
		}
		hasVideo = hasVideo || m.Kind == stamp.Video
		v.marks = append(v.marks, mark{m.Kind, v.arrivals[arrivalIndex].at.Sub(m.Sent)})
	})
	if !isNew || !v.counts.enabled.Load() {
		return
	}
	for _, m := range v.marks {
		if !hasVideo || m.kind == stamp.Video {
			v.counts.FrameLatency.Add(m.age)
		}
	}
}

// fetchPlaylist fetches a playlist.
func (v *Viewer) fetchPlaylist(target string) (string, error) {
	v.playlistBuf = v.playlistBuf[:0]
	start := time.Now()
	res, err := v.client.Get(target, requestTimeout, func(b []byte) { v.playlistBuf = append(v.playlistBuf, b...) })
	if err != nil {
		return "", err
	}
	if res.Status != 200 {
		return "", fmt.Errorf("fetch a playlist: %w: %d", errStatus, res.Status)
	}
	const isPlaylist = true
	v.counts.recordRequest(res.Bytes, isPlaylist, time.Since(start))
	if v.opt.OnBody != nil && v.counts.enabled.Load() {
		v.opt.OnBody(isPlaylist, v.playlistBuf)
	}
	return string(v.playlistBuf), nil
}

// fetch downloads media, keeping it in v.body only if ReadMarks or OnBody is set.
func (v *Viewer) fetch(uri string) error {
	var sink func([]byte)
	if v.opt.ReadMarks || v.opt.OnBody != nil {
		v.body, v.arrivals = v.body[:0], v.arrivals[:0]
		sink = func(b []byte) {
			v.body = append(v.body, b...)
			v.arrivals = append(v.arrivals, arrival{len(v.body), time.Now()})
		}
	}
	start := time.Now()
	res, err := v.client.Get(resolve(v.mediaPlaylist, uri), requestTimeout, sink)
	if err != nil {
		return err
	}
	if res.Status != 200 {
		return fmt.Errorf("fetch media: %w: %d", errStatus, res.Status)
	}
	const isPlaylist = false
	v.counts.recordRequest(res.Bytes, isPlaylist, time.Since(start))
	if v.opt.OnBody != nil && v.counts.enabled.Load() {
		v.opt.OnBody(isPlaylist, v.body)
	}
	return nil
}

// WaitForMedia polls a stream's playlists until media is listed, and returns the time at which it
// first saw media. An error wraps ctx's error or wire.ErrNotLoopback.
func WaitForMedia(ctx context.Context, addr, playlist string) (time.Time, error) {
	v, err := New(ctx, Options{Addr: addr, Playlist: playlist}, &Counters{})
	if err != nil {
		return time.Time{}, err
	}
	defer v.client.Close()
	const interval = 5 * time.Millisecond
	t := time.NewTicker(interval)
	defer t.Stop()
	for {
		text, err := v.fetchPlaylist(v.mediaPlaylist)
		if uri := firstVariant(text); err == nil && uri != "" {
			v.mediaPlaylist = resolve(v.mediaPlaylist, uri)
			continue
		}
		if err == nil && len(v.parse(text).parts) > 0 {
			return time.Now(), nil
		}
		select {
		case <-ctx.Done():
			return time.Time{}, fmt.Errorf("wait for stream: %w", ctx.Err())
		case <-t.C:
		}
	}
}
