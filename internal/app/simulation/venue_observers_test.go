//go:build linux

package simulation_test

import (
	"context"
	"encoding/json"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"shoal/internal/sys/retry"
)

const (
	guestInterval = 300 * time.Millisecond
	// guestTimeout is short, because the server holds requests for media that only the board has.
	guestTimeout = 3 * time.Second
	diskInterval = 250 * time.Millisecond
)

// playlistEntry matches the playlists and segments that a playlist lists, and its parts.
var playlistEntry = regexp.MustCompile(`(?m)^([^#\n].*)$|^#EXT-X-PART:.*URI="([^"]+)"`)

// guest is an anonymous viewer on the server who has every link, and loads all media that it can.
type guest struct {
	client  *http.Client
	ledger  *ledger
	running *sync.WaitGroup
	videos  sync.Map // the UUIDs that are being watched
	loaded  sync.Map // the mediaFile values that need no further request
}

// mediaFile identifies a state of a file. A recording grows, and is then listed more often.
type mediaFile struct {
	path    string
	entries int
}

func newGuest(client *http.Client, l *ledger, running *sync.WaitGroup) *guest {
	client.Timeout = guestTimeout
	return &guest{client: client, ledger: l, running: running}
}

// forget makes the guest request again what it has already loaded.
func (g *guest) forget() { g.loaded.Clear() }

// get returns a response's body, or nil if the request fails.
func (g *guest) get(ctx context.Context, path string) []byte {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://127.0.0.1:8080"+path, nil)
	if err != nil {
		return nil
	}
	response, err := g.client.Do(request)
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // a part of the body can have frames too
	if response.StatusCode != http.StatusOK {
		return nil
	}
	return body
}

// browse watches each video that the server lists, until ctx ends.
func (g *guest) browse(ctx context.Context) {
	for range retry.Every(ctx, guestInterval) {
		var list struct{ Data []video }
		_ = json.Unmarshal(g.get(ctx, "/api/v1/videos?count=100"), &list) // the server may be down
		for _, v := range list.Data {
			g.watch(ctx, v.UUID)
		}
	}
}

// watch polls a video's live, rewind and replay playlists until ctx ends.
func (g *guest) watch(ctx context.Context, uuid string) {
	_, watching := g.videos.LoadOrStore(uuid, true)
	if watching {
		return
	}
	dir := "/static/streaming-playlists/hls/" + uuid + "/"
	for _, name := range []string{"main.m3u8", "dvr.m3u8", uuid + "-master.m3u8"} {
		g.running.Go(func() {
			for range retry.Every(ctx, guestInterval) {
				g.loadPlaylist(ctx, dir, name)
			}
		})
	}
}

func (g *guest) loadPlaylist(ctx context.Context, dir, name string) {
	entries := map[string]int{}
	for _, match := range playlistEntry.FindAllStringSubmatch(string(g.get(ctx, dir+name)), -1) {
		entries[match[1]+match[2]]++
	}
	for entry, count := range entries {
		if strings.Contains(entry, ".m3u8") {
			g.loadPlaylist(ctx, dir, entry)
		} else {
			g.loadMedia(ctx, mediaFile{path: dir + entry, entries: count})
		}
	}
}

func (g *guest) loadMedia(ctx context.Context, file mediaFile) {
	_, loaded := g.loaded.Load(file)
	if loaded {
		return
	}
	requestedAt := time.Now()
	data := g.get(ctx, file.path)
	if data != nil {
		g.loaded.Store(file, true)
		g.ledger.noteServed(framesIn(data), file.path, requestedAt)
	}
}

// fileState identifies a file's content.
type fileState struct {
	path     string
	size     int64
	modified time.Time
}

func (l *ledger) watchDisks(ctx context.Context, dirs ...string) {
	for range retry.Every(ctx, diskInterval) {
		l.scanDisks(dirs...)
	}
}

// scanDisks notes the frames in all files that have changed, whatever their name or format.
func (l *ledger) scanDisks(dirs ...string) {
	for _, dir := range dirs {
		// The nodes remove files during the walk, so errors are expected.
		_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				l.scanFile(path, entry)
			}
			return nil
		})
	}
}

func (l *ledger) scanFile(path string, entry fs.DirEntry) {
	info, err := entry.Info()
	if err != nil {
		return
	}
	_, scanned := l.scanned.LoadOrStore(fileState{path: path, size: info.Size(), modified: info.ModTime()}, true)
	if scanned {
		return
	}
	data, _ := os.ReadFile(path)
	l.noteStored(framesIn(data), path)
}
