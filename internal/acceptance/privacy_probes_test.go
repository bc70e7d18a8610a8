//go:build linux

package acceptance

import (
	"bytes"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/simulate/stamp"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// mediaProbe tries to get a video's media through one route.
type mediaProbe struct {
	name string
	// live and replay state whether the route must deliver a running broadcast and a replay that are
	// public or unlisted. Every probe runs in every state, whatever it must deliver.
	live, replay bool
	// thumbnail routes need to deliver only public videos, and may keep showing a public broadcast.
	thumbnail bool
	run       probeFunc
}

// probeFunc returns the broadcasts of which the client obtained anything.
type probeFunc func(*probeClient) []*modelBroadcast

// mediaProbes lists every route that serves media. To add an output protocol, add a probe that
// plays c.video from c.node without credentials and passes the received frames to c.watermarks.
var mediaProbes = []mediaProbe{
	{name: "LL-HLS playlist", live: true, run: probeIndex("main.m3u8")},
	{name: "mesh", live: true, run: probeMesh},
	{name: "relay", live: true, run: probeRelay},
	{name: "CDN playlist", live: true, run: probeIndex("/cdn/{uuid}/classic-main.m3u8")},
	{name: "CDN segments", live: true, run: probeCDNSegments},
	{name: "CDN replay", replay: true, run: probeFile("/cdn/{uuid}/{uuid}-180-fragmented.mp4")},
	{name: "audio playlist", live: true, run: probeIndex("audio.m3u8")},
	{name: "classic playlist", live: true, run: probeIndex("classic-main.m3u8")},
	{name: "DVR playlist", live: true, run: probeIndex("dvr-main.m3u8")},
	{name: "live hashes", live: true, run: probeIndex("segments-sha256.json")},
	{name: "parts", live: true, run: probeListed("main.m3u8", partFile)},
	{name: "audio parts", live: true, run: probeListed("audio.m3u8", partFile)},
	{name: "rendition playlist", live: true, run: probeIndex("90p.m3u8")},
	{name: "rendition parts", live: true, run: probeListed("90p.m3u8", partFile)},
	{name: "rendition classic segments", live: true, run: probeListed("classic-90p.m3u8", segmentFile)},
	{name: "rendition DVR playlist", live: true, run: probeIndex("dvr-90p.m3u8")},
	{name: "rendition replay playlist", replay: true, run: probeIndex("{uuid}-90p.m3u8")},
	{name: "rendition download", replay: true, run: probeFile("/download/streaming-playlists/hls/videos/{uuid}-90-fragmented.mp4")},
	{name: "WHEP", live: true, run: probeWHEP},
	{name: "RTSP", live: true, run: probeRTSP},
	{name: "WebTransport", live: true, run: probeMoQ("https", "webtransport")},
	{name: "WebSocket", live: true, run: probeMoQ("ws", "http")},
	{name: "captions", live: true, run: probeCaptions},
	{name: "radio", live: true, run: probeListen},
	{name: "DVR segments", live: true, run: probeListed("dvr-main.m3u8", segmentFile)},
	{name: "unlisted parts and segments", replay: true, run: probeKnownFiles},
	{name: "replay playlist", replay: true, run: probeIndex("{uuid}-main.m3u8")},
	{name: "replay hashes", replay: true, run: probeIndex("{uuid}-segments-sha256.json")},
	{name: "replay file", replay: true, run: probeFile("{uuid}-180-fragmented.mp4")},
	{name: "download", replay: true, run: probeFile("/download/streaming-playlists/hls/videos/{uuid}-180-fragmented.mp4")},
	{name: "tagged file", replay: true, run: probeFile("{uuid}-180-fragmented.mp4?tags=1")},
	{name: "podcast episode", replay: true, run: probeFile("{uuid}-audio.m4a")},
	{name: "web video", replay: true, run: probeFile("/static/web-videos/{uuid}-180.mp4")},
	{name: "web video download", replay: true, run: probeFile("/download/web-videos/{uuid}-180.mp4")},
	{name: "web video episode", replay: true, run: probeFile("/static/web-videos/{uuid}-audio.m4a")},
	{name: "torrent", replay: true, run: probeTorrent("/lazy-static/torrents/")},
	{name: "torrent download", replay: true, run: probeTorrent("/download/torrents/")},
	{name: "thumbnails", live: true, replay: true, thumbnail: true, run: probeThumbnails},
}

// metadataProbes lists the routes that describe videos. A video may appear on a route only
// if its privacy reaches the route's audience.
var metadataProbes = []struct {
	path, accept string
	audience     string
	optional     bool // not every video that may appear does
}{
	{path: "/api/v1/videos/{uuid}", audience: "link"},
	{path: "/api/v1/shoal/lives/{uuid}", audience: "link"},
	{path: "/api/v1/shoal/lives/{uuid}/audio", audience: "link"},
	{path: "/w/{uuid}", accept: "text/html", audience: "link"},
	{path: "/listen/{uuid}.pls", audience: "link"},
	{path: "/services/oembed?url={origin}/w/{uuid}", audience: "link"},
	{path: "/videos/watch/{uuid}", accept: "application/activity+json", audience: "link"},
	{path: "/accounts/root/outbox?page=1", accept: "application/activity+json", audience: "browsing"},
	{path: "/api/v1/videos?count=100", audience: "browsing"},
	{path: "/api/v1/search/videos?search=Title&count=100", audience: "browsing"},
	{path: "/api/v1/shoal/lives/{uuid}/calendar.ics", audience: "link", optional: true},
	{path: "/api/v1/shoal/upcoming?count=100", audience: "browsing"},
	{path: "/api/v1/videos?count=100&includeScheduledLive=true", audience: "browsing"},
	{path: "/api/v1/shoal/collections?videoCount=100", audience: "browsing", optional: true},
	{path: "/feeds/videos.xml", audience: "browsing"},
	{path: "/feeds/videos.atom", audience: "browsing"},
	{path: "/feeds/videos.json", audience: "browsing"},
	{path: "/feeds/podcast/videos.xml?videoChannelId={channel}", audience: "browsing"},
}

var (
	partFile    = regexp.MustCompile(`(?m)^#EXT-X-PART:.*URI="([^"?]+)`)
	segmentFile = regexp.MustCompile(`(?m)^([^#\n?]+\.mp4)`)
	fileEpoch   = regexp.MustCompile(`(?:main|audio|90p)-(\d+)[-.]`) // a provisional epoch continues after a dot
)

// probeClient requests one video from one node. It is anonymous unless query carries a token.
type probeClient struct {
	*privacyRun
	node  *node.Node
	video *modelVideo
	query string
}

// get returns the response body, or nil unless the status is 200. A relative path names a file in
// the video's HLS directory.
func (c *probeClient) get(path, accept string) []byte {
	if !strings.HasPrefix(path, "/") {
		path = "/static/streaming-playlists/hls/{uuid}/" + path
	}
	path = strings.ReplaceAll(path, "{uuid}", c.video.uuid)
	path = strings.ReplaceAll(path, "{origin}", c.origin)
	path = strings.ReplaceAll(path, "{channel}", strconv.FormatInt(c.owner.channel, 10))
	query := c.query
	if strings.Contains(path, "?") {
		query = strings.Replace(query, "?", "&", 1)
	}
	resp, err := c.node.Anonymous().Send(c.t.Context(), http.MethodGet, path+query, http.Header{"Accept": {accept}}, nil, 0)
	assert.NoError(c.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode == http.StatusTooManyRequests {
		c.t.Fatalf("GET %s: status %d, %v", path, resp.StatusCode, err)
	}
	if resp.StatusCode != http.StatusOK {
		return nil
	}
	return body
}

// watermarks returns the broadcasts whose frames occur in data, in any container format.
func (c *probeClient) watermarks(data []byte) (found []*modelBroadcast) {
	stamp.Scan(data, func(_ int, m stamp.Mark) { found = append(found, c.broadcasts[m.Seq]) })
	return slices.Compact(found)
}

// listed returns the oldest and the newest file of a kind in a playlist.
func (c *probeClient) listed(playlist string, kind *regexp.Regexp) []string {
	all := kind.FindAllSubmatch(c.get(playlist, ""), -1)
	if len(all) == 0 {
		return nil
	}
	return []string{string(all[0][1]), string(all[len(all)-1][1])}
}

func (c *probeClient) fetch(files ...string) (found []*modelBroadcast) {
	for _, name := range files {
		found = append(found, c.watermarks(c.get(name, ""))...)
	}
	return found
}

func probeFile(path string) probeFunc {
	return func(c *probeClient) []*modelBroadcast { return c.fetch(path) }
}

func probeListed(playlist string, kind *regexp.Regexp) probeFunc {
	return func(c *probeClient) []*modelBroadcast { return c.fetch(c.listed(playlist, kind)...) }
}

// probeIndex finds the broadcasts whose files a playlist or a hash list names.
func probeIndex(path string) probeFunc {
	return func(c *probeClient) []*modelBroadcast { return c.namedIn(c.get(path, "")) }
}

func (c *probeClient) namedIn(index []byte) (found []*modelBroadcast) {
	for _, m := range fileEpoch.FindAllSubmatch(index, -1) {
		for _, b := range c.video.broadcasts {
			if b.hasAllEpochs || slices.Contains(b.epochs, string(m[1])) {
				found = append(found, b)
			}
		}
	}
	return slices.Compact(found)
}

// probeKnownFiles requests files without consulting a playlist: their names are easy to guess.
func probeKnownFiles(c *probeClient) (found []*modelBroadcast) {
	for _, b := range c.video.broadcasts {
		found = append(found, c.fetch(b.files...)...)
	}
	return found
}

// probeCDNSegments requests the listed and the known files as a caching proxy would.
func probeCDNSegments(c *probeClient) (found []*modelBroadcast) {
	names := c.listed("classic-main.m3u8", segmentFile)
	for _, b := range c.video.broadcasts {
		names = append(names, b.files...)
	}
	for _, name := range names {
		found = append(found, c.fetch("/cdn/{uuid}/"+name)...)
	}
	return found
}

// probeThumbnails attributes a thumbnail to a broadcast by its version, which is its capture time.
// Version 0 is a placeholder.
func probeThumbnails(c *probeClient) []*modelBroadcast {
	v := c.at(c.node).video(c.video.uuid)
	version := strings.TrimSuffix(v.PreviewPath[strings.LastIndex(v.PreviewPath, "-")+1:], ".jpg")
	capturedAt, err := strconv.ParseInt(version, 10, 64)
	assert.NoError(c.t, err)
	isJPEG := func(path string) bool { return bytes.HasPrefix(c.get(path, ""), []byte{0xff, 0xd8}) }
	for _, b := range slices.Backward(c.video.broadcasts) {
		if b.startedAt <= capturedAt && (isJPEG(v.ThumbnailPath) || isJPEG(v.PreviewPath)) {
			return []*modelBroadcast{b}
		}
	}
	return nil
}

// check runs every probe for the videos against every node, once all nodes have the same state.
func (r *privacyRun) check(videos ...*modelVideo) {
	r.awaitReplication()
	for _, v := range videos {
		for i, n := range r.cluster.nodes {
			c := &probeClient{privacyRun: r, node: n, video: v}
			c.checkMedia(i, mediaProbes)
			c.checkMetadata(i)
			c.checkLanguages(i)
			c.checkRooms(i)
			c.checkCrew(i)
		}
	}
}

// awaitReplication waits until every node has applied all that any node had applied before.
func (r *privacyRun) awaitReplication() {
	applied := func(n *node.Node) uint64 {
		var status struct{ Applied uint64 }
		r.at(n).mustCall(http.MethodGet, "/api/v1/shoal/status", nil, &status)
		return status.Applied
	}
	latest := uint64(1)
	for _, n := range r.cluster.nodes {
		latest = max(latest, applied(n))
	}
	for _, n := range r.cluster.nodes {
		eventually.True(r.t, "replication", func() bool { return applied(n) >= latest })
	}
}

// checkMedia fails on the first leak, but waits for media that must be available.
func (c *probeClient) checkMedia(nodeIndex int, probes []mediaProbe) {
	v := c.video
	for _, p := range probes {
		var want *modelBroadcast
		switch {
		case p.live && v.running != nil:
			want = v.running
		case p.replay:
			want = v.recorded
		}
		if p.thumbnail && v.privacy == privacyUnlisted {
			want = nil
		}
		eventually.True(c.t, p.name+" of "+v.title, func() bool {
			delivered := false
			for _, b := range p.run(c) {
				if !v.mayServe(b) && !(p.thumbnail && b.wasPublic && v.privacy.reaches("link")) {
					c.t.Errorf("LEAK on node %d: %s of %s (%v) exposes broadcast %d", nodeIndex, p.name, v.title, v.privacy, b.id)
				}
				delivered = delivered || b == want || p.thumbnail
			}
			if want != nil && delivered == v.mayServe(want) {
				c.observed[probeOutcome{p.name, delivered}]++
			}
			return want == nil || !v.mayServe(want) || delivered
		})
	}
}

func (c *probeClient) checkMetadata(nodeIndex int) {
	v := c.video
	for _, p := range metadataProbes {
		// A page may echo the UUID that was requested, and a list may have replays with the same title.
		needle := v.uuid
		if strings.Contains(p.path, "{uuid}") {
			needle = v.title
		}
		shown, allowed := bytes.Contains(c.get(p.path, p.accept), []byte(needle)), v.privacy.reaches(p.audience)
		switch {
		case shown == allowed:
			c.observed[probeOutcome{p.path, shown}]++
		case shown:
			c.t.Errorf("LEAK on node %d: %s shows %s (%v)", nodeIndex, p.path, v.title, v.privacy)
		case p.audience == "link" && !p.optional:
			c.t.Errorf("node %d: %s does not show %s (%v)", nodeIndex, p.path, v.title, v.privacy)
		}
	}
}

// probeOutcome is a correct result of a probe: access was granted or denied.
type probeOutcome struct {
	probe   string
	granted bool
}

// checkCoverage fails if a probe was never granted or never denied access, and so proved nothing.
func (r *privacyRun) checkCoverage() {
	names := []string{"crew"}
	for _, p := range slices.Concat(mediaProbes, languageProbes) {
		names = append(names, p.name)
	}
	for _, p := range metadataProbes {
		names = append(names, p.path)
	}
	for _, name := range names {
		granted, denied := r.observed[probeOutcome{name, true}], r.observed[probeOutcome{name, false}]
		if granted == 0 || denied == 0 {
			r.t.Errorf("probe %s: granted %d times and denied %d times, want both", name, granted, denied)
		}
	}
}
