package vod

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/klauspost/compress/gzip"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/relay/hls"
)

const (
	fetchTimeout = 5 * time.Second
	// maxFetchedSize limits a playlist or hash list from another node, in bytes. Two hours of
	// hashes take 320 KB per rendition.
	maxFetchedSize = 8 << 20
)

// classicText returns a classic playlist (one without low-latency parts), or the list of its
// segments' hashes. If another node records the stream, the text is fetched from that node once per
// version and shared by all admitted viewers. etag is sent to that node as If-None-Match. Otherwise,
// or if the fetch fails, render builds the text from what this node has.
//
// On a cache miss, classicText first sets state.Live, the rewind settings that render needs.
func (s *Server) classicText(
	ex *exchange,
	res *resource,
	state *classicState,
	key cacheKey,
	etag string,
	render func() ([]byte, error),
) (*cachedText, error) {
	if cached := s.cache.cached(key, state.version); cached != nil {
		return cached, nil
	}
	// Look up the rewind settings. The error is ignored: state.Live is then zero, which means that
	// the stream cannot be rewound.
	_, _, state.Live, _ = s.rewindableStream(res, media.Main)
	// state.Back is how far back the playlist reaches. List a short span of recent segments even if
	// the stream cannot be rewound.
	state.Back = min(max(state.Back, hls.MinHashListSpan/2), m3u8.MaxRewind)
	remoteSession := s.remoteRewindSession(res)
	if remoteSession == "" {
		return s.cache.getOrRender(key, state.version, render)
	}
	found, err, _ := s.fetches.Do(fmt.Sprint(key, state.version), func() (any, error) {
		if cached := s.cache.cached(key, state.version); cached != nil {
			return cached, nil
		}
		if plain, ok := s.fetchText(ex, remoteSession, etag); ok {
			return s.cache.getOrRender(key, state.version, func() ([]byte, error) { return plain, nil })
		}
		return s.cache.getOrRender(key, state.version, render)
	})
	return found.(*cachedText), err
}

// fetchText gets the requested playlist or hash list from the node that records a session. It
// removes the viewer's token from the result, so that the result can be shared with other viewers.
func (s *Server) fetchText(ex *exchange, session, etag string) (plain []byte, ok bool) {
	// s.cluster.Pass, which forwards the request to that node, panics with http.ErrAbortHandler if the
	// response breaks off. Treat that as a failed fetch.
	defer func() {
		if p := recover(); p != nil {
			if err, _ := p.(error); !errors.Is(err, http.ErrAbortHandler) {
				panic(p)
			}
		}
	}()
	// Other viewers share this fetch, so it must outlive the request.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ex.r.Context()), fetchTimeout)
	defer cancel()
	r := &http.Request{
		Method: http.MethodGet, Host: ex.r.Host, URL: &url.URL{Path: ex.r.URL.Path, RawQuery: m3u8.RewindQuery},
		Header: http.Header{"Accept-Encoding": {"gzip"}},
	}
	token := m3u8.TokenKey + "=" + ex.token
	if ex.token != "" {
		r.URL.RawQuery += "&" + token
	}
	if etag != "" {
		r.Header.Set("If-None-Match", etag)
	}
	w := &bufferedResponse{header: http.Header{}}
	if !s.cluster.Pass(w, r.WithContext(ctx), []string{session}) || w.status != http.StatusOK {
		return nil, false
	}
	plain, ok = w.decodedBody()
	if !ok {
		return nil, false
	}
	plain = bytes.ReplaceAll(plain, []byte("?"+token), nil)
	// Fail if a token remains in the text, because other viewers must not see it.
	return plain, !bytes.Contains(plain, []byte(m3u8.TokenKey+"="))
}

// bufferedResponse is an http.ResponseWriter that stores the response in memory.
type bufferedResponse struct {
	header http.Header
	status int
	body   []byte
}

func (r *bufferedResponse) Header() http.Header    { return r.header }
func (r *bufferedResponse) WriteHeader(status int) { r.status = status }

func (r *bufferedResponse) Write(p []byte) (int, error) {
	if len(r.body)+len(p) > maxFetchedSize {
		return 0, errors.New("response too large")
	}
	r.body = append(r.body, p...)
	return len(p), nil
}

// decodedBody returns the body, decompressed if necessary. It returns false if decompression fails.
func (r *bufferedResponse) decodedBody() ([]byte, bool) {
	if r.header.Get("Content-Encoding") != "gzip" {
		return r.body, true
	}
	z, err := gzip.NewReader(bytes.NewReader(r.body))
	if err != nil {
		return nil, false
	}
	plain, err := io.ReadAll(io.LimitReader(z, maxFetchedSize))
	if err != nil {
		return nil, false
	}
	if len(plain) == maxFetchedSize { // the limit has probably cut the text short
		return nil, false
	}
	return plain, true
}
