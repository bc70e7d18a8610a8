package vod

import (
	"crypto/sha1"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"

	"shoal/internal/live/m3u8"
	"shoal/internal/network/forward"
	"shoal/internal/network/httpd"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/filename"
)

// TorrentPrefix and TorrentDownloadPrefix are the path prefixes of torrents, the same as on
// PeerTube. A file name of the form UUID-HEIGHT.torrent follows the prefix for a web video, and
// UUID-HEIGHT-hls.torrent for a fragmented MP4.
const (
	TorrentPrefix         = "/lazy-static/torrents/"
	TorrentDownloadPrefix = "/download/torrents/"
)

// originHeader carries the client's origin to the node that stores the recording.
const originHeader = "Shoal-Origin"

// TorrentOptions configures [Server.Torrents].
type TorrentOptions struct {
	// Origin returns the scheme and host by which a request's client reaches the instance.
	Origin func(*http.Request) (string, error)
	// Public reports whether a video is publicly listed. Other torrents are marked private (BEP
	// 27), which keeps clients from publishing them in the DHT.
	Public func(uuid string) bool
}

// torrentServer generates torrent files for the MP4 downloads of replays.
type torrentServer struct {
	*Server
	opts   TorrentOptions
	hasher *pieceHasher
}

// Torrents returns a handler for GET and HEAD requests under TorrentPrefix and
// TorrentDownloadPrefix. Each torrent (BEP 3) has one MP4 file, its URL as a web seed (BEP 19), and
// the same access rules as that file.
func (s *Server) Torrents(opts TorrentOptions) http.Handler {
	t := &torrentServer{s, opts, newPieceHasher()}
	return httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		err := t.serveTorrent(w, r)
		if errors.Is(err, errForwarded) {
			return nil // another node has answered
		}
		return err
	})
}

// parseTorrent returns the resource of the MP4 file that the torrent at path describes.
func parseTorrent(path string) (resource, bool) {
	name, download := strings.CutPrefix(path, TorrentDownloadPrefix)
	if !download {
		name = strings.TrimPrefix(path, TorrentPrefix)
	}
	stem, isTorrent := strings.CutSuffix(name, ".torrent")
	file := WebVideoPrefix + stem + webVideoSuffix
	if stem, isFragmented := strings.CutSuffix(stem, "-hls"); isFragmented {
		file = DownloadPrefix + stem + fileSuffix
	}
	res, ok := parsePath(file)
	res.download = download
	return res, ok && isTorrent
}

func (t *torrentServer) serveTorrent(w http.ResponseWriter, r *http.Request) error {
	res, ok := parseTorrent(r.URL.Path)
	if !ok {
		return errNoFile
	}
	token, err := t.admit(w, &res, r.URL.RawQuery)
	if err != nil {
		return err
	}
	if !forward.IsForwarded(r) {
		origin, err := t.opts.Origin(r)
		if err != nil {
			return &httpd.Error{Status: http.StatusBadRequest, Message: "invalid Host header", Cause: err}
		}
		r = r.Clone(r.Context())
		r.Header.Set(originHeader, origin)
	}
	ex := &exchange{w: w, r: r, token: token}
	video, recs, err := t.openCompleteVideo(ex, &res)
	if err != nil {
		return err
	}
	rendition, ok := renditionOf(recs, res.height)
	switch {
	case !ok:
		return errNoDownload
	case len(recs) > 1:
		return errMultipleBroadcasts
	}
	mp4, err := res.planMP4(recs[0], rendition)
	if errors.Is(err, recording.ErrEmpty) {
		return errNoDownload
	}
	if err != nil {
		return fmt.Errorf("session %s: %w", recs[0].session, err)
	}
	if res.download {
		w.Header().Set("Content-Disposition", filename.Attachment(video.Name, ".torrent"))
	}
	file := fileVersion{recs[0].session + "-" + string(rendition) + "-" + mp4.Fingerprint(), mp4.Size()}
	private := !video.Download || !t.opts.Public(res.uuid)
	t.writeTorrent(ex, &res, mp4, file, private)
	return nil
}

// writeTorrent writes a bencoded torrent, and sends each piece's hash as soon as it is known. The
// first request for a long video takes minutes on a small machine, and clients and proxies would
// drop a silent connection.
func (t *torrentServer) writeTorrent(ex *exchange, res *resource, mp4 *recording.MP4, file fileVersion, private bool) {
	name := path.Base(res.filePath())
	webSeed := ex.r.Header.Get(originHeader) + res.filePath()
	if ex.token != "" {
		webSeed += "?" + m3u8.TokenKey + "=" + ex.token
	}
	hashBytes := file.pieces() * sha1.Size
	// The torrent is {info: {length, name, piece length, pieces, private}, url-list: [webSeed]}. head
	// and tail are the text before and after the value of "pieces", which is the concatenated hashes.
	head := fmt.Sprintf("d4:infod6:lengthi%de4:name%d:%s12:piece lengthi%de6:pieces%d:",
		file.size, len(name), name, file.pieceLength(), hashBytes)
	tail := fmt.Sprintf("e8:url-listl%d:%see", len(webSeed), webSeed)
	if private {
		tail = "7:privatei1e" + tail
	}
	h := ex.w.Header()
	h.Set("Content-Type", "application/x-bittorrent")
	h.Set("Content-Length", decimal(int64(len(head)+hashBytes+len(tail))))
	h.Set("Cache-Control", privateRevalidate)
	h.Set("X-Accel-Buffering", "no") // for nginx
	if ex.r.Method == http.MethodHead {
		return
	}
	// A failed write cancels the request's context, which ends the loop.
	ctx := ex.r.Context()
	_, _ = io.WriteString(ex.w, head)
	// Reading the MP4 file may first require building its index, which can take minutes.
	// keepAliveReader stops that work when the client leaves.
	open := func() io.ReadSeekCloser {
		return &keepAliveReader{Reader: mp4.Open(), ctx: ctx, delay: keepAliveInterval}
	}
	for sentHashes := ""; len(sentHashes) < hashBytes; {
		_ = http.NewResponseController(ex.w).Flush()
		// extend returns sentHashes with at least one more hash appended.
		sums, err := t.hasher.extend(ctx, file, sentHashes, open)
		if err != nil {
			if ctx.Err() == nil {
				t.log.Error("torrent aborted: failed to read recording", "video", res.uuid, "error", err)
			}
			return
		}
		_, _ = io.WriteString(ex.w, sums[len(sentHashes):])
		sentHashes = sums
	}
	_, _ = io.WriteString(ex.w, tail)
}
