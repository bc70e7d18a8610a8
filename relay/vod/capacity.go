package vod

import (
	"context"
	"net/http"
	"net/netip"
	"strings"

	"shoal/internal/media"
	"shoal/internal/network/forward"
	"shoal/internal/network/httpd"
	"shoal/relay"
)

// longPlaylistSegments is the segment count from which a playlist counts as long. Long playlists
// are rendered one at a time, because rendering needs about 300 bytes per segment, or 40 MB for a
// three-day replay.
const longPlaylistSegments = 5000

// Limit makes the server refuse new viewers when the node is at capacity, and bounds the size of
// the cache of compressed playlists. It must be called before the server is used.
func (s *Server) Limit(c relay.Capacity, cacheBytes int64) { s.capacity, s.cache.limit = c, cacheBytes }

// BitRate returns the average bit rate of a video's main quality, or 0 if it is not stored here.
func (s *Server) BitRate(uuid string) int64 {
	video, _ := s.library.Video(uuid)
	for _, session := range video.Recordings {
		if rec, err := s.library.Open(session); err == nil {
			return int64(rec.Extent(media.Main).Average())
		}
	}
	return 0
}

// admitNewViewer returns relay.ErrFull for a request that starts playback or a download on a full
// node. A request forwarded by another node has already been admitted by that node.
func (s *Server) admitNewViewer(r *http.Request, res *resource) error {
	if r.Method != http.MethodGet || forward.IsForwarded(r) {
		return nil
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	viewer := relay.Newcomer{Video: media.LiveID(res.uuid), From: from.Addr(), Sender: httpd.SenderOf(r)}
	ranges := r.Header.Get("Range")
	switch fromStart := ranges == "" || strings.HasPrefix(ranges, "bytes=0-"); {
	// A replay's playback starts with its multivariant playlist, and a download with its first
	// byte.
	case res.kind == masterKind, res.kind == downloadKind && fromStart:
		viewer.BitRate = s.BitRate(res.uuid)
		return s.capacity.AdmitNewcomer(r.URL.RawQuery, viewer)
	case res.kind == rewindMasterKind:
		if stream, ok := s.hub.Stream(media.LiveID(res.uuid)); ok {
			viewer.BitRate = relay.BitRate(stream)
			return s.capacity.AdmitNewcomer(r.URL.RawQuery, viewer)
		}
	}
	return nil
}

// DownloadPacer slows a download so that it yields to viewers. The bit rate is that of the video,
// or 0 if it is unknown. The server calls done at the end of the response.
type DownloadPacer func(ctx context.Context, w http.ResponseWriter, bitRate int64) (paced http.ResponseWriter, done func())

type downloaderKey struct{}

// Downloader returns the client's address, given the context that a DownloadPacer receives.
func Downloader(ctx context.Context) netip.Addr { return DownloadPeer(ctx).Addr() }

// DownloadPeer is like Downloader, and includes the port.
func DownloadPeer(ctx context.Context) netip.AddrPort {
	peer, _ := ctx.Value(downloaderKey{}).(netip.AddrPort)
	return peer
}

func downloadContext(r *http.Request) context.Context {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	return context.WithValue(r.Context(), downloaderKey{}, from)
}

// PaceDownloads sets the pacer of downloads. It must be called before the server is used.
func (s *Server) PaceDownloads(p DownloadPacer) { s.pacer = p }

// isPaced reports whether a request is a download that this node must pace.
func (s *Server) isPaced(r *http.Request, res *resource) bool {
	// A file with only one language is not paced, because Shoal's player loads it during playback.
	isVideoDownload := res.kind == downloadKind && res.language == ""
	// Players request a replay's media file by range, whereas mirrors fetch all of it.
	isDownload := isVideoDownload || res.kind == fileKind && r.Header.Get("Range") == ""
	return isDownload && s.pacer != nil && !forward.IsForwarded(r)
}
