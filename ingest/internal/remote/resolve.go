package remote

import (
	"bufio"
	"bytes"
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
	sniffSize  = (syncPackets + 1) * tsPacketSize
	// Some radio servers declare a huge, made-up Content-Length for an endless stream.
	// minNominalLength is the smallest length, in bytes, that may be such a "nominal" length.
	minNominalLength = 8 << 20
	// maxBurstSize (1.5 MiB) is more than a radio server sends within burstTimeout of connecting. A
	// response that arrives faster is a file.
	maxBurstSize = 3 << 19
)

// target is what a URL leads to: either audio or HLS variants.
type target struct {
	audio    *audioStream // set for a radio stream
	variants []*variant   // the best first
	video    *video       // the API's description, if a video's watch link led here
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
	t, err := r.follow(ctx, s.opts.URL)
	// Radio servers answer with status 403 when they are full. This one has allowed access before.
	if err == errForbidden && s.isRadio() {
		err = errFull
	}
	return t, err
}

type resolver struct {
	*Source
	lookups int
}

// follow requests u and returns the stream that it leads to. It calls itself for the URLs that it
// finds on the way, such as the entries of an M3U list.
func (r *resolver) follow(ctx context.Context, u *url.URL) (target, error) {
	r.lookups++
	if r.lookups > maxLookups {
		return target{}, fail(reasonFormat, "no stream was found in %d URLs", maxLookups)
	}
	if r.client.isOwn(ctx, u.Path) {
		return target{}, errOwn
	}
	if api := videoAPI(u); api != nil {
		// The URL looks like a watch link. If the server has no video API, treat it as any other URL.
		if t, err := r.followVideo(ctx, api); err != errNoAPI {
			return t, err
		}
	}
	audio, text, final, err := r.open(ctx, u)
	switch {
	case err == errWebPage && final.Path != u.Path && videoAPI(final) != nil: // a short link
		return r.follow(ctx, final)
	case err != nil:
		return target{audio: audio}, err
	case audio != nil:
		return target{audio: audio}, nil
	}
	return r.followPlaylist(ctx, final, text)
}

// followPlaylist returns the stream that the text at base leads to.
func (r *resolver) followPlaylist(ctx context.Context, base *url.URL, text string) (target, error) {
	isMediaPlaylist := strings.Contains(text, "#EXT-X-TARGETDURATION") || strings.Contains(text, "#EXT-X-MEDIA-SEQUENCE")
	hasOnlyHLSTags := strings.Contains(text, "#EXT-X-") && !strings.Contains(text, "://")
	switch {
	case isMultivariant(text):
		return r.followVariants(ctx, base, text)
	case isMediaPlaylist:
		return target{variants: []*variant{{playlists: []*url.URL{base}}}}, nil
	case strings.TrimSpace(text) == "", hasOnlyHLSTags:
		return target{}, ErrOffline // the encoder has not written the playlist yet
	}
	// What remains is an M3U or PLS list of URLs. Use the first that works, or report the first
	// error.
	var err error
	for _, entry := range parseStationList(base, text) {
		t, entryErr := r.follow(ctx, entry)
		if entryErr == nil {
			return t, nil
		}
		err = cmp.Or(err, entryErr)
	}
	return target{}, cmp.Or(err, fail(reasonFormat, "the URL leads to text that lists no HTTP or HTTPS stream"))
}

func (r *resolver) followVariants(ctx context.Context, base *url.URL, text string) (target, error) {
	defined, err := parseVariables(text, base, nil)
	if err != nil {
		return target{}, err
	}
	variants, err := r.listVariants(ctx, text, location{base: base, variables: defined}, &variant{})
	return target{variants: variants}, err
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
	// Refuse one of this instance's own streams. isOwn searches the text for their UUIDs.
	if r.client.isOwn(ctx, response.Header.Get("Stream-Id")+" "+final.Path) {
		return nil, "", final, errOwn
	}
	if err := statusError(response); err != nil {
		return nil, "", final, err
	}
	body := bufio.NewReader(response.Body)
	start, err := body.Peek(sniffSize)
	if err != nil && err != io.EOF {
		return nil, "", final, networkError(err)
	}
	isAudio, err := sniff(response, start)
	if err != nil {
		return nil, "", final, err
	}
	if !isAudio {
		data, err := r.client.memory.read(playlistFile, body, response.ContentLength, nil)
		return nil, charset.Decode(data), final, err
	}
	stream := &audioStream{body: body, header: response.Header, close: cancel}
	// Tell a file from a live stream by its download speed, unless the URL has delivered live radio
	// before.
	if mayBeFile(response) && !r.isRadio() {
		if stream.body, err = checkEndless(body); err != nil {
			return nil, "", final, err
		}
	}
	return stream, "", final, nil
}

// mayBeFile reports whether a response has a length and none of the headers of a radio server.
func mayBeFile(r *http.Response) bool {
	return r.ContentLength >= 0 && r.Header.Get("Icy-Name") == "" && r.Header.Get("Icy-Metaint") == ""
}

// hasNominalLength reports whether a response looks like radio from a server that declares a huge
// length for the sake of old players.
func hasNominalLength(r *http.Response) bool {
	kind := r.Header.Get("Content-Type")
	isAudio := audioType.MatchString(kind) || strings.HasSuffix(kind, "/ogg")
	return isAudio && r.ContentLength >= minNominalLength && r.Header.Get("ETag") == ""
}

// checkEndless returns errRecording if body arrives faster than live audio can. Otherwise it
// returns a reader for all of body.
func checkEndless(body io.Reader) (io.Reader, error) {
	var burst bytes.Buffer
	for start := time.Now(); time.Since(start) < burstTimeout; {
		if _, err := io.CopyN(&burst, body, sniffSize); err != nil {
			return nil, networkError(err)
		}
		if burst.Len() > maxBurstSize {
			return nil, errRecording
		}
	}
	return io.MultiReader(&burst, body), nil
}

var (
	playlistStart = regexp.MustCompile(`(?i)^\s*(#EXT|\[playlist\]|"?https?://)`)
	audioType     = regexp.MustCompile(`^audio/(mpeg|aacp?)\b`)
	otherManifest = regexp.MustCompile(`(?i)<(MPD|asx|playlist)\b`)
)

// sniff tells audio from a playlist by a response's first bytes, and rejects everything else.
func sniff(r *http.Response, start []byte) (isAudio bool, err error) {
	text, kind := strings.TrimSpace(string(charset.DecodeUnicode(start))), r.Header.Get("Content-Type")
	// Text has no control characters below the tab. That alone is not enough, because silent MP3
	// can look like text, and any audio like UTF-16.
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
	case mayBeFile(r) && !hasNominalLength(r):
		return false, errRecording
	// firstPacket finds MPEG-TS.
	case firstPacket(start) >= 0, strings.HasPrefix(kind, "video/"), strings.HasPrefix(kind, "multipart/"):
		return false, fail(reasonFormat, "video over HTTP is supported only as HLS")
	}
	return true, nil
}
