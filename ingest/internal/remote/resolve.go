package remote

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"shoal/internal/media/charset"
)

const (
	// maxLookups bounds the URLs that are tried to find a stream, since playlists can nest.
	maxLookups = 10
	sniffSize  = 512
)

// target is what a URL leads to: either audio or playlists.
type target struct {
	audio     *audioStream
	playlists []*url.URL // HLS media playlists: the main one, and any separate audio
	video     *video     // set if a watch link led here
}

// audioStream is an open connection to an Icecast or SHOUTcast server.
type audioStream struct {
	body   io.Reader
	header http.Header
	close  context.CancelFunc
}

// resolve follows the entered URL to the media. It goes by content, because file names and content
// types are often wrong.
func (s *Source) resolve(ctx context.Context) (target, error) {
	r := resolver{Source: s}
	return r.follow(ctx, s.opts.URL)
}

type resolver struct {
	*Source
	lookups int
}

func (r *resolver) follow(ctx context.Context, u *url.URL) (target, error) {
	r.lookups++
	if r.lookups > maxLookups {
		return target{}, fail(reasonFormat, "no stream was found in %d URLs", maxLookups)
	}
	if r.client.isOwn(ctx, u.Path) {
		return target{}, errOwn
	}
	if api := videoAPI(u); api != nil {
		if t, err := r.followVideo(ctx, api); err != errNoAPI {
			return t, err
		}
	}
	audio, text, final, err := r.open(ctx, u)
	switch {
	case err == errWebPage && final.Path != u.Path && videoAPI(final) != nil: // a short link
		return r.follow(ctx, final)
	case err != nil || audio != nil:
		return target{audio: audio}, err
	case strings.Contains(text, "#EXT-X-STREAM-INF:"):
		return r.followVariant(ctx, final, text)
	case strings.Contains(text, "#EXT-X-TARGETDURATION"), strings.Contains(text, "#EXT-X-MEDIA-SEQUENCE"):
		return target{playlists: []*url.URL{final}}, nil
	case strings.TrimSpace(text) == "", strings.Contains(text, "#EXT-X-") && !strings.Contains(text, "://"):
		return target{}, ErrOffline // the encoder has not written the playlist yet
	}
	for _, entry := range parseStationList(final, text) {
		t, entryErr := r.follow(ctx, entry)
		if entryErr == nil {
			return t, nil
		}
		err = cmp.Or(err, entryErr)
	}
	return target{}, cmp.Or(err, fail(reasonFormat, "the URL leads to text that lists no HTTP or HTTPS stream"))
}

func (r *resolver) followVariant(ctx context.Context, base *url.URL, text string) (t target, err error) {
	uris, err := chooseVariant(text, r.opts.MaxHeight, r.opts.MaxBitRate)
	for _, uri := range uris {
		u, err := base.Parse(uri)
		if err != nil {
			return target{}, fail(reasonFormat, "the URL of a playlist is invalid")
		}
		if r.client.isOwn(ctx, u.Path) {
			return target{}, errOwn
		}
		t.playlists = append(t.playlists, u)
	}
	return t, err
}

// open requests u, and returns either an audio stream or a text, with the URL after redirects.
func (r *resolver) open(ctx context.Context, u *url.URL) (audio *audioStream, text string, final *url.URL, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(downloadTimeout, cancel).Stop()
	defer func() {
		if audio == nil {
			cancel() // closes the body
		}
	}()
	response, err := r.client.get(ctx, u, http.Header{"Icy-MetaData": {"1"}})
	if err != nil {
		return nil, "", nil, err
	}
	final = response.Request.URL
	if r.client.isOwn(ctx, response.Header.Get("Stream-Id")+" "+final.Path) {
		return nil, "", final, errOwn
	}
	if err := statusError(response.StatusCode); err != nil {
		return nil, "", final, err
	}
	body := bufio.NewReader(response.Body)
	start, err := body.Peek(sniffSize)
	if err != nil && err != io.EOF {
		return nil, "", final, networkError(err)
	}
	if isAudio, err := sniff(response, start); err != nil {
		return nil, "", final, err
	} else if isAudio {
		return &audioStream{body: body, header: response.Header, close: cancel}, "", final, nil
	}
	data, err := playlistLimit.read(body, response.ContentLength, nil)
	return nil, charset.Decode(data), final, err
}

var (
	playlistStart = regexp.MustCompile(`(?i)^\s*(#EXT|\[playlist\]|"?https?://)`)
	audioType     = regexp.MustCompile(`^audio/(mpeg|aacp?)\b`)
	otherManifest = regexp.MustCompile(`(?i)<(MPD|asx|playlist)\b`)
)

// sniff tells audio from a playlist by a response's first bytes, and rejects everything else.
func sniff(r *http.Response, start []byte) (isAudio bool, err error) {
	text, kind := strings.TrimSpace(charset.Decode(start)), r.Header.Get("Content-Type")
	// Silent MP3 can look like text, and any audio like UTF-16.
	isText := !audioType.MatchString(kind) && !strings.ContainsFunc(text, func(r rune) bool { return r < '\t' })
	switch {
	case playlistStart.MatchString(text):
		return false, nil
	case r.Header.Get("Icy-Metaint") != "":
		return true, nil
	case isText && otherManifest.MatchString(text):
		return false, fail(reasonFormat, "DASH, XSPF and ASX are not supported: use the stream's .m3u8, .m3u or .pls URL")
	case isText && strings.HasPrefix(text, "<"):
		return false, errWebPage
	case isText:
		return false, nil
	case r.ContentLength >= 0 && r.Header.Get("Icy-Name") == "":
		return false, errRecording
	case len(start) > 2*tsPacketSize && start[0] == 'G' && start[tsPacketSize] == 'G' && start[2*tsPacketSize] == 'G',
		strings.HasPrefix(kind, "video/"), strings.HasPrefix(kind, "multipart/"):
		return false, fail(reasonFormat, "video over HTTP is supported only as HLS")
	}
	return true, nil
}
