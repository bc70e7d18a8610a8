//go:build linux

package acceptance

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/state"
	"shoal/internal/simulate/stamp"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// venueManifest describes the fixture of a board that has uncommitted changes, and of its server.
// See TestCompatGenerateVenue. A frame is identified by the send time in its stamp, in microseconds.
type venueManifest struct {
	Concert string // UUID of the stream that was created without the server
	// The frames of each part of the event, by what must become of them.
	Public     map[string][]int64 // guests can watch them
	Kept       map[string][]int64 // the owner can watch them
	Unrecorded map[string][]int64 // no guest can get them

	Withdrawals *queuedWithdrawals `json:",omitempty"` // since 0.5.0
	SplitTitles []string           `json:",omitempty"` // of the parts of a replay that the board split; since 0.7.0
}

// TestCompatUncommittedChanges upgrades a board that held an event without its server, and then
// reconnects the two. It uses only HTTP, so it holds however the board stores such changes today.
func TestCompatUncommittedChanges(t *testing.T) {
	parallel(t, 45*time.Second)
	forEachReleaseSince(t, state.CommandSet040, testUncommittedChanges)
}

func testUncommittedChanges(t *testing.T, r release) {
	var manifest venueManifest
	dir := unpackFiles(t, filepath.Join(r.revision, "venue"), &manifest)
	u := newFixtureVenue(t)
	u.net.Isolate(u.boardHost)
	u.startFixtureNodes("", dir)
	hall, world := logInAsRoot(t, u.board), logInAsRoot(t, u.server)

	hall.checkConcertSettings(manifest.Concert)
	manifest.Withdrawals.check(hall)
	hall.checkOwnReplays(manifest.SplitTitles)
	world.expectStatus(world.Account, http.StatusNotFound, http.MethodGet, "/api/v1/videos/"+manifest.Concert, nil)
	hall.checkWithheld(manifest.Unrecorded)
	world.checkWithheld(manifest.Unrecorded)

	u.net.Heal()
	u.await(longContext(t), "the server has the replays", func() error {
		hall.checkWithheld(manifest.Unrecorded)
		guestFrames := world.checkWithheld(manifest.Unrecorded)
		err := guestFrames.includes(manifest.Public)
		if err != nil {
			return fmt.Errorf("as a guest: %w", err)
		}
		return world.ownerFrames().includes(manifest.Kept)
	})
	world.checkConcertSettings(manifest.Concert)
	u.awaitConverged()
	manifest.Withdrawals.check(hall)
	manifest.Withdrawals.check(world)
	hall.checkOwnReplays(manifest.SplitTitles)
	world.checkOwnReplays(manifest.SplitTitles)
	hall.checkWithheld(manifest.Unrecorded)
	world.checkWithheld(manifest.Unrecorded)
}

// newFixtureVenue returns the hosts of a board and its server. Their addresses are the same in
// every run, as the stored membership requires.
func newFixtureVenue(t *testing.T) *uplink {
	network := testnet.New(t, testenv.Seed(t, 1))
	u := &uplink{boardHost: network.NAT(t, "board"), serverHost: network.Host(t, "server")}
	u.netCluster = &netCluster{
		cluster: &cluster{t: t},
		net:     network,
		hosts:   []*testnet.Host{u.boardHost, u.serverHost},
	}
	return u
}

// startFixtureNodes runs binary, or this tree's if it is empty, on "board" and "server" in dir.
func (u *uplink) startFixtureNodes(binary, dir string) {
	u.board = u.start(0, node.Options{Binary: binary, Data: filepath.Join(dir, "board")})
	u.server = u.start(1, node.Options{Binary: binary, Data: filepath.Join(dir, "server"), Args: []string{"--http", ":8080"}})
	u.nodes = []*node.Node{u.board, u.server}
}

// checkConcertSettings checks the changes that the board queued for the concert.
func (h *site) checkConcertSettings(uuid string) {
	h.Helper()
	name := h.video(uuid).Name
	if !strings.HasPrefix(name, "Evening concert") {
		h.Errorf("the concert is called %q", name)
	}
	var deadAir struct{ Value struct{ Seconds int } }
	h.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+uuid+"/deadair", nil, &deadAir)
	if deadAir.Value.Seconds != 45 {
		h.Errorf("the concert's dead air setting is %d s, want 45", deadAir.Value.Seconds)
	}
	h.checkShortLink("concert", uuid)
}

// checkOwnReplays checks that the account has a replay with each title.
func (h *site) checkOwnReplays(titles []string) {
	h.Helper()
	replays := h.ownReplays()
	for _, title := range titles {
		if !slices.ContainsFunc(replays, func(v video) bool { return v.Name == title && v.Duration > 0 }) {
			h.Errorf("the replay %q is missing from %+v", title, replays)
		}
	}
}

// frameSet holds the send times of video frames.
type frameSet map[int64]bool

func (s frameSet) count(frames []int64) (n int) {
	for _, frame := range frames {
		if s[frame] {
			n++
		}
	}
	return n
}

// includes returns an error unless the set has every frame of the parts.
func (s frameSet) includes(parts map[string][]int64) error {
	for name, frames := range parts {
		found := s.count(frames)
		if found < len(frames) {
			return fmt.Errorf("%s: found %d of %d frames", name, found, len(frames))
		}
	}
	return nil
}

// checkWithheld fails the test if a guest who knows every URL can get a frame of the parts. It
// returns the frames that the guest got.
func (h *site) checkWithheld(parts map[string][]int64) frameSet {
	h.Helper()
	got := frameSet{}
	for _, v := range h.ownVideos() {
		h.collectFrames(got, mediaPaths(v), "")
	}
	for name, frames := range parts {
		leaked := got.count(frames)
		if leaked > 0 {
			h.Fatalf("%s: a guest got %d of %d frames\n%s", name, leaked, len(frames), h.node.Log())
		}
	}
	return got
}

// ownerFrames returns the frames of all the account's videos, including the private ones.
func (h *site) ownerFrames() frameSet {
	h.Helper()
	got := frameSet{}
	for _, v := range h.ownVideos() {
		if v.IsLive {
			continue
		}
		var reply struct{ Files struct{ Token string } }
		h.mustCall(http.MethodPost, "/api/v1/videos/"+v.UUID+"/token", json.RawMessage("{}"), &reply)
		h.collectFrames(got, mediaPaths(v), reply.Files.Token)
	}
	return got
}

// ownVideos returns the details of the account's streams and videos.
func (h *site) ownVideos() []video {
	h.Helper()
	var list struct{ Data []video }
	h.mustCall(http.MethodGet, "/api/v1/users/me/videos?count=100", nil, &list)
	for i, v := range list.Data {
		// The video may be gone by now. Its entry in the list still gives the paths to try.
		_ = h.Call(waitContext(h.T), http.MethodGet, "/api/v1/videos/"+v.UUID, nil, &list.Data[i])
	}
	return list.Data
}

// mediaPaths returns the URLs at which a video or stream might have playlists and files.
func mediaPaths(v video) []string {
	dir := "/static/streaming-playlists/hls/" + v.UUID + "/"
	paths := []string{dir + v.UUID + "-master.m3u8", dir + "dvr-main.m3u8"}
	if v.IsLive {
		// The other playlists list media in memory. A node that has just started would wait for some.
		return paths
	}
	for _, playlist := range v.StreamingPlaylists {
		paths = append(paths, playlist.PlaylistURL)
		for _, file := range playlist.Files {
			paths = append(paths, file.URL, file.Download)
		}
	}
	return paths
}

// playlistEntry matches the lines of a playlist that name another playlist or a segment.
var playlistEntry = regexp.MustCompile(`(?m)^[^#\n]+$`)

// collectFrames adds the frames that the paths lead to. It ignores byte ranges and fetches whole
// files, which must not contain more than their playlists may show.
func (h *site) collectFrames(into frameSet, paths []string, token string) {
	h.Helper()
	fetched := map[string]bool{}
	for i := 0; i < len(paths); i++ {
		target, err := url.Parse(paths[i])
		assert.NoError(h.T, err)
		if token != "" {
			query := target.Query()
			query.Set("videoFileToken", token)
			target.RawQuery = query.Encode()
		}
		if fetched[target.RequestURI()] {
			continue
		}
		fetched[target.RequestURI()] = true
		// Whatever arrives counts, even if the response is cut off.
		_, body, _ := h.node.Get(waitContext(h.T), h.node.URL(target.RequestURI()))
		stamp.Scan(body, func(_ int, m stamp.Mark) {
			if m.Kind == stamp.Video {
				into[m.Sent.UnixMicro()] = true
			}
		})
		if !strings.HasPrefix(string(body), "#EXTM3U") {
			continue
		}
		for _, entry := range playlistEntry.FindAllString(string(body), -1) {
			next, err := target.Parse(entry)
			assert.NoError(h.T, err)
			paths = append(paths, next.String())
		}
	}
}
