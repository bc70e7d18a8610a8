//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sync/semaphore"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
)

// streamSnapshot holds a stream's playlists and media at one moment.
type streamSnapshot struct {
	in        input
	playlists []mediacheck.Playlist
	movie     mediacheck.FragmentedMP4
}

// checkWithExternalTools checks running streams with third-party parsers and decoders.
func checkWithExternalTools(t *testing.T, n *node.Node, all []input) {
	ctx := t.Context()
	var cases []streamSnapshot
	var playlists []mediacheck.Playlist
	var movies []mediacheck.FragmentedMP4
	for _, in := range all {
		e, err := takeSnapshot(ctx, n, in)
		if err != nil {
			t.Errorf("%s: %v", in.name, err)
			continue
		}
		cases = append(cases, e)
		playlists, movies = append(playlists, e.playlists...), append(movies, e.movie)
	}
	v, err := mediacheck.Parse(ctx, playlists, movies)
	assert.NoError(t, err)
	for i, p := range playlists {
		saveArtifact(t, strings.ReplaceAll(p.Name, "/", "-"), []byte(p.Text))
		checkParsedPlaylist(t, p, v.HLSParser[i], v.M3U8Parser[i])
	}
	for i, m := range movies {
		checkParsedMP4(t, cases[i].in, m, v.MP4Box[i])
	}
	// ffprobe and ffmpeg are CPU-heavy, so limit their concurrency.
	slots := semaphore.NewWeighted(3)
	var playing sync.WaitGroup
	for _, e := range cases {
		playing.Go(func() {
			if slots.Acquire(ctx, 1) == nil {
				defer slots.Release(1)
				checkWithFFmpeg(ctx, t, n, e.in)
			}
		})
	}
	playing.Wait()
}

// takeSnapshot fetches a stream's playlists and its last two segments that share an init segment.
func takeSnapshot(ctx context.Context, n *node.Node, in input) (streamSnapshot, error) {
	e := streamSnapshot{in: in}
	get := func(file string) ([]byte, error) {
		status, body, err := n.Get(ctx, n.HLS(in.name, file))
		if err == nil && status != http.StatusOK {
			err = fmt.Errorf("%s: status %d: %s", file, status, body)
		}
		return body, err
	}
	for _, master := range []string{"master.m3u8", "classic.m3u8"} {
		text, err := get(master)
		if err != nil {
			return e, err
		}
		e.playlists = append(e.playlists, mediacheck.Playlist{Name: in.name + "/" + master, Text: string(text)})
		for line := range strings.Lines(string(text)) {
			if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
				continue
			}
			media, err := get(line)
			if err != nil {
				return e, err
			}
			e.playlists = append(e.playlists, mediacheck.Playlist{Name: in.name + "/" + line, Text: string(media)})
			if line != "main.m3u8" {
				continue
			}
			if e.movie, err = lastSegments(string(media), get); err != nil {
				return e, err
			}
			e.movie.Name = in.name
		}
	}
	return e, nil
}

// lastSegments fetches the last one or two complete segments that share an init segment.
func lastSegments(media string, get func(string) ([]byte, error)) (mediacheck.FragmentedMP4, error) {
	var m mediacheck.FragmentedMP4
	var init string
	last := map[string][]string{}
	var order []string
	restarted := false
	for line := range strings.Lines(media) {
		line = strings.TrimSpace(line)
		if rest, ok := strings.CutPrefix(line, `#EXT-X-MAP:URI="`); ok {
			init, _, _ = strings.Cut(rest, `"`)
		} else if line == "#EXT-X-DISCONTINUITY" {
			restarted = true
		} else if line != "" && line[0] != '#' {
			if restarted {
				last[init], restarted = nil, false
			}
			if len(last[init]) == 0 {
				order = append(order, init)
			}
			last[init] = append(last[init], line)
		}
	}
	if len(order) == 0 {
		return m, errors.New("no segment is complete")
	}
	init = order[len(order)-1]
	var err error
	if m.Init, err = get(init); err != nil {
		return m, err
	}
	files := last[init]
	var body bytes.Buffer
	for _, f := range files[max(0, len(files)-2):] {
		b, err := get(f)
		if err != nil {
			return m, err
		}
		body.Write(b)
	}
	m.Media = body.Bytes()
	return m, nil
}

// checkParsedPlaylist checks that both parsers accept a playlist and agree on its contents.
func checkParsedPlaylist(t *testing.T, p mediacheck.Playlist, hls, m3u8 mediacheck.PlaylistResult) {
	t.Helper()
	for tool, r := range map[string]mediacheck.PlaylistResult{"hls-parser": hls, "m3u8-parser": m3u8} {
		if len(r.Errors) > 0 {
			t.Errorf("%s does not accept %s: %s\n%s", tool, p.Name, r.Errors, p.Text)
			return
		}
	}
	lowLatency := !strings.Contains(p.Name, "/classic") && hls.Variants == 0
	parts := lowLatency && !strings.HasSuffix(p.Name, "?parts=no")
	if hls.Variants != m3u8.Variants || hls.Segments != m3u8.Segments || hls.PartTarget != m3u8.PartTarget || hls.Discontinuities != m3u8.Discontinuities ||
		!hls.PartLimitIgnored && hls.Parts != m3u8.Parts || m3u8.LowLatency != lowLatency || m3u8.Parts > 0 != parts || hls.Ended || m3u8.Ended {
		t.Errorf("%s: hls-parser reads %+v, m3u8-parser %+v\n%s", p.Name, hls, m3u8, p.Text)
	}
}

// checkParsedMP4 checks mp4box's result for some segments.
func checkParsedMP4(t *testing.T, in input, m mediacheck.FragmentedMP4, f mediacheck.MP4Result) {
	t.Helper()
	if len(f.Errors) > 0 {
		t.Errorf("mp4box does not accept %s: %s", m.Name, f.Errors)
		return
	}
	var video, audio int
	for _, k := range f.Tracks {
		if k.Samples == 0 {
			t.Errorf("%s: mp4box finds no sample of track %d (%s)", m.Name, k.ID, k.Codec)
		}
		if strings.HasPrefix(k.Codec, "avc1.") && k.Width > 0 {
			video++
		} else if k.Codec == "mp4a.40.2" && k.SampleRate > 0 {
			audio++
		}
	}
	if want := in.format; len(f.Tracks) != video+audio || video > 0 != (want.width != 0) || audio > 0 != want.audio {
		t.Errorf("%s: mp4box finds the tracks %+v", m.Name, f.Tracks)
	}
}

// checkWithFFmpeg runs ffprobe and ffmpeg on both of a stream's multivariant playlists.
func checkWithFFmpeg(ctx context.Context, t *testing.T, n *node.Node, in input) {
	ctx, cancel := context.WithTimeout(ctx, 2*waitTimeout) // a live stream never ends by itself
	defer cancel()
	for _, master := range []string{"master.m3u8", "classic.m3u8"} {
		streams, warnings, err := mediacheck.FFProbe(ctx, n.HLS(in.name, master))
		if err != nil {
			t.Errorf("%s: %v", in.name, err)
			return
		}
		var video, audio bool
		for _, s := range streams {
			video = video || s.Kind == "video" && s.Codec == "h264" && (s.Width == in.format.width && s.Height == in.format.height || in.format.width < 0)
			audio = audio || s.Kind == "audio" && s.Codec == "aac"
		}
		if video != (in.format.width != 0) || audio != in.format.audio {
			t.Errorf("%s: ffprobe finds %+v in %s", in.name, streams, master)
		}
		in.checkWarnings(t, "ffprobe", master, warnings)
	}
	seconds := 3.0
	if in.decodeCaveat == noKey {
		seconds = 11 // long enough to reach a keyframe
	}
	d, warnings, err := mediacheck.Decode(ctx, n.HLS(in.name, "classic.m3u8"), seconds)
	if err != nil {
		t.Errorf("%s: %v", in.name, err)
		return
	}
	in.checkWarnings(t, "ffmpeg", "classic.m3u8", warnings)
	// Variable rates and pauses omit some frames, but never all.
	if d.Video > 0 != (in.format.width != 0) || d.Audio > 0 != in.format.audio {
		t.Errorf("%s: ffmpeg decodes %+v of %v s: %s", in.name, d, seconds, warnings)
	}
}

// checkWarnings fails the test on decoder warnings, unless the input has a decodeCaveat.
func (in input) checkWarnings(t *testing.T, tool, what, warnings string) {
	t.Helper()
	if warnings != "" && in.decodeCaveat == "" {
		t.Errorf("%s: %s warns about %s: %s", in.name, tool, what, warnings)
	}
}
