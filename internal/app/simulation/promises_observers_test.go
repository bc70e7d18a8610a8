//go:build linux

package simulation_test

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/message"
	"golang.org/x/net/webdav"

	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
)

// downloadTimeout is short, because the server holds requests for media that only the board has.
const downloadTimeout = 5 * time.Second

// internet is a host with a restream target, a WebDAV folder and a receiver of webhooks.
type internet struct {
	rtmpURL, httpURL string
	folder           string

	mu       sync.Mutex
	frames   map[frameID]bool
	webhooks strings.Builder
}

func newInternet(t *testing.T, host *testnet.Host) *internet {
	const rtmpPort, httpPort = 1935, 9000
	in := &internet{
		rtmpURL: "rtmp://" + netip.AddrPortFrom(host.Addr, rtmpPort).String() + "/live",
		httpURL: "http://" + netip.AddrPortFrom(host.Addr, httpPort).String(),
		folder:  t.TempDir(),
		frames:  map[frameID]bool{},
	}
	rtmpListener, rtmpErr := host.Listen(rtmpPort)
	httpListener, httpErr := host.Listen(httpPort)
	err := errors.Join(rtmpErr, httpErr)
	assert.NoError(t, err)
	mux := http.NewServeMux()
	mux.Handle("/", &webdav.Handler{FileSystem: webdav.Dir(in.folder), LockSystem: webdav.NewMemLS()})
	mux.HandleFunc("/webhook/{user}", in.receiveWebhook)
	server := &http.Server{Handler: mux}

	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(httpListener) })
	running.Go(func() {
		for {
			conn, err := rtmpListener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { in.receiveStream(t.Context(), conn) })
		}
	})
	t.Cleanup(func() {
		_ = server.Close()
		_ = rtmpListener.Close()
		running.Wait()
	})
	return in
}

func (in *internet) receiveWebhook(_ http.ResponseWriter, r *http.Request) {
	var event struct{ Data struct{ Name string } }
	_ = json.NewDecoder(r.Body).Decode(&event) // the line may be cut
	in.mu.Lock()
	defer in.mu.Unlock()
	in.webhooks.WriteString(webhookNote(r.PathValue("user"), event.Data.Name))
}

// webhookNote is the text that stands for a request to a user's webhook about a stream.
func webhookNote(user, title string) string { return user + " has heard of " + title + "\n" }

func (in *internet) receiveStream(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	s := &gortmplib.ServerConn{RW: conn}
	if s.Initialize() != nil || s.AcceptConn() != nil || s.AcceptAction() != nil {
		return
	}
	for {
		m, err := s.Read()
		if err != nil {
			return
		}
		if frame, ok := m.(*message.Video); ok {
			in.mu.Lock()
			addFrames(in.frames, framesIn(frame.AU))
			in.mu.Unlock()
		}
	}
}

// received returns all that the restream target and the webhook have got.
func (in *internet) received() (frames map[frameID]bool, webhooks string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	return maps.Clone(in.frames), in.webhooks.String()
}

// copies returns the frames in all files of the folder, and those in its finished videos.
func (in *internet) copies() (all, finished map[frameID]bool) {
	all, finished = map[frameID]bool{}, map[frameID]bool{}
	// The nodes move and remove files during the walk, so errors are expected.
	_ = filepath.WalkDir(in.folder, func(path string, _ fs.DirEntry, _ error) error {
		data, _ := os.ReadFile(path)
		frames := framesIn(data)
		addFrames(all, frames)
		if filepath.Ext(path) == ".mp4" {
			addFrames(finished, frames)
		}
		return nil
	})
	return all, finished
}

func addFrames(set map[frameID]bool, frames []frameID) {
	for _, id := range frames {
		set[id] = true
	}
}

func frameSet[V any](frames map[frameID]V) map[frameID]bool {
	set := map[frameID]bool{}
	for id := range frames {
		set[id] = true
	}
	return set
}

// look collects what a guest with every link can get now, and what has reached the other outlets.
func (e *event) look() sighting {
	ctx := e.t.Context()
	e.survey(e.server)
	playlists := func(uuid string) string { return "/static/streaming-playlists/hls/" + uuid + "/" }
	for _, s := range []*stream{e.room, e.camera} {
		if isSending(s) { // otherwise the server waits for media
			e.guest.loadPlaylist(ctx, playlists(s.uuid), "main.m3u8")
			e.guest.loadPlaylist(ctx, playlists(s.uuid), "dvr.m3u8")
		}
	}

	received, text := e.internet.received()
	newcomer := newGuest(e.guest.client, newLedger(), nil)
	for uuid := range e.oracle.replays {
		newcomer.loadPlaylist(ctx, playlists(uuid), uuid+"-master.m3u8")
		text += newcomer.readPages(ctx, uuid)
	}
	for _, key := range e.linkKeys {
		if newcomer.get(ctx, "/api/v1/shoal/control/"+key) != nil {
			text += key
		}
	}

	copies, finishedCopies := e.internet.copies()
	maps.Copy(e.oracle.copied, finishedCopies)
	e.ledger.scanDisks(e.storage...)
	return sighting{text: text, frames: map[outlet]map[frameID]bool{
		guestLive:    frameSet(e.ledger.served),
		guestReplays: frameSet(newcomer.ledger.served),
		folderCopies: copies,
		restreamed:   received,
		anyDisk:      frameSet(e.ledger.stored),
	}}
}

// readPages returns a video's details, comments and captions.
func (g *guest) readPages(ctx context.Context, uuid string) string {
	path := "/api/v1/videos/" + uuid
	text := string(g.get(ctx, path)) + string(g.get(ctx, path+"/comment-threads"))
	var captions struct {
		Data []struct{ CaptionPath string }
	}
	_ = json.Unmarshal(g.get(ctx, path+"/captions"), &captions) // the video may be private
	for _, c := range captions.Data {
		text += string(g.get(ctx, c.CaptionPath))
	}
	return text
}

// survey shows the oracle each new or changed replay that the owner can play on a machine. It
// returns the machine's replays, newest first.
func (e *event) survey(m *machine) []video {
	replays := e.list(m)
	for _, r := range replays {
		if r.MayContainRefusedTalk {
			e.oracle.held[r.UUID] = true
		}
		version := replayVersion{side: m, uuid: r.UUID, duration: r.Duration}
		if !e.surveyed[version] {
			e.surveyed[version] = len(e.fetchReplay(m, r)) > 0
		}
	}
	return replays
}

// replayVersion identifies a download that survey need not repeat.
type replayVersion struct {
	side     *machine
	uuid     string
	duration int
}

func (e *event) list(m *machine) []video {
	ctx, cancel := context.WithTimeout(e.t.Context(), requestTimeout)
	defer cancel()
	replays, err := m.replays(ctx)
	if err != nil {
		e.logf("the %s does not list its replays: %v", m.name, err)
	}
	return replays
}

// fetchReplay returns a replay's frames, if the machine can play it.
func (e *event) fetchReplay(m *machine, r video) []frameID {
	ctx, cancel := context.WithTimeout(e.t.Context(), downloadTimeout)
	defer cancel()
	frames, _ := m.download(ctx, r.UUID) // the oracle reports what is missing
	e.oracle.noteReplay(r, frames)
	return frames
}

// collectPlayable adds the frames that the owner can play on either machine.
func (e *event) collectPlayable(playable map[frameID]bool) {
	for _, m := range []*machine{e.board, e.server} {
		for _, r := range e.list(m) {
			addFrames(playable, e.fetchReplay(m, r))
		}
	}
}
