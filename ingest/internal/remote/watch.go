package remote

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"shoal/internal/sys/retry"
)

// monitorInterval is how often a video's privacy and track title are requested.
const monitorInterval = 5 * time.Second

// Values in PeerTube's API.
const (
	privacyPublic  = 1
	statePublished = 1
)

var (
	watchPath = regexp.MustCompile(`^/(?:w|videos/watch|videos/embed)/([\w-]+)(?:;[^/]*)?/?$`)
	errNoAPI  = errors.New("the server does not have PeerTube's API")
)

// IsWatchLink reports whether u looks like the page or embed of a video on PeerTube or Shoal.
func IsWatchLink(u *url.URL) bool { return videoAPI(u) != nil }

// videoAPI returns the API URL for a watch link, or nil for other URLs.
func videoAPI(u *url.URL) *url.URL {
	m := watchPath.FindStringSubmatch(u.Path)
	if m == nil || !isHTTP(u) {
		return nil
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: "/api/v1/videos/" + m[1]}
}

// video is a reply of PeerTube's API.
type video struct {
	UUID, URL          string
	IsLive, IsLocal    bool
	Privacy, State     struct{ ID int }
	StreamingPlaylists []struct{ PlaylistURL string }
	Shoal              *struct{} // set only if the server is Shoal

	api *url.URL
}

// getVideo returns a public video.
func (s *Source) getVideo(ctx context.Context, api *url.URL) (*video, error) {
	ctx, cancel := context.WithTimeout(ctx, idleTimeout)
	defer cancel()
	response, err := s.client.get(ctx, api, http.Header{"Accept": {"application/json"}})
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	// "Not found" and "denied" mean that the video is not public, but only if the API itself says
	// so.
	switch err := statusError(response); {
	case err != nil && err != ErrOffline && !isDenied(err):
		return nil, err
	case !strings.Contains(response.Header.Get("Content-Type"), "json"):
		return nil, errNoAPI // or a proxy's error page, which says nothing about the video
	case err != nil:
		return nil, ErrNotPublic
	}
	data, err := s.client.memory.read(metadataFile, response.Body, response.ContentLength, nil)
	v := &video{api: api}
	switch {
	case err != nil:
		return nil, err
	case json.Unmarshal(data, v) != nil || v.UUID == "":
		return nil, errNoAPI
	case s.client.isOwn(ctx, v.UUID):
		return nil, errOwn
	case v.Privacy.ID != privacyPublic:
		return nil, ErrNotPublic
	}
	return v, nil
}

func (r *resolver) followVideo(ctx context.Context, api *url.URL) (target, error) {
	v, err := r.getVideo(ctx, api)
	if err != nil {
		return target{}, err
	}
	// This server may have only a federated copy, which can be out of date. Follow the video's URL
	// to the instance that hosts it.
	if home, err := url.Parse(v.URL); err == nil && !v.IsLocal && home.Host != api.Host && IsWatchLink(home) {
		return r.follow(ctx, home)
	}
	switch {
	case !v.IsLive:
		return target{}, errRecording
	case v.State.ID != statePublished:
		return target{}, ErrEnded
	case len(v.StreamingPlaylists) == 0:
		return target{}, ErrOffline
	}
	playlist, err := api.Parse(v.StreamingPlaylists[0].PlaylistURL)
	if err != nil {
		return target{}, fail(reasonFormat, "the URL of the video's playlist is invalid")
	}
	// Every Shoal node serves the stream. Use the host that has just answered, because the public
	// host in the playlist's URL may be unreachable from here.
	if v.Shoal != nil {
		playlist.Scheme, playlist.Host = api.Scheme, api.Host
	}
	t, err := r.follow(ctx, playlist)
	t.video = v
	return t, err
}

// monitor returns ErrNotPublic when a video stops being public, which its media need not show. For
// a video on Shoal, it also stores the current track title.
func (s *Source) monitor(ctx context.Context, v *video, title *atomic.Pointer[string]) error {
	for {
		if v.Shoal != nil {
			var reply struct{ Title string }
			metadata := resource{uri: "/listen/" + url.PathEscape(v.UUID) + ".json"}
			data, _, err := s.client.download(ctx, location{base: v.api}, metadata, metadataFile, nil)
			if err == nil && json.Unmarshal(data, &reply) == nil {
				title.Store(&reply.Title)
			}
		}
		if err := retry.Sleep(ctx, monitorInterval); err != nil {
			return err
		}
		if _, err := s.getVideo(ctx, v.api); err == ErrNotPublic {
			return err
		}
	}
}
