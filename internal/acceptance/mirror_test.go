//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/tube"
)

// checkMirroring checks that the instance offers and serves a mirror of a remote stream while it is
// live, once an administrator has enabled mirroring.
func (s *peerTubePair) checkMirroring() {
	id, account := uuid.NewString(), s.remote.Account.ID
	s.mustCall(http.MethodPut, "/api/v1/server/redundancy/"+s.remote.Host(), map[string]any{"redundancyAllowed": true}, nil)
	answer := func(path, text string, after time.Time) {
		s.remote.Handle(path, func(w http.ResponseWriter, _ *http.Request) {
			now := text
			if time.Now().Before(after) {
				now, _, _ = strings.Cut(text, "#EXTINF:2,\n0-2.ts") // omit the second segment for now
			}
			_, _ = io.WriteString(w, now)
		})
	}
	first, second := strings.Repeat("the first segment ", 10_000), strings.Repeat("the second ", 20_000)
	answer("/live/master.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1000\n0.m3u8\n", time.Time{})
	answer("/live/0-1.ts", first, time.Time{})
	answer("/live/0-2.ts", second, time.Time{})

	sendUpdate := func(playlist string) {
		update, err := s.remote.Update(account, s.remote.Live(id, "Too many watch it", playlist), time.Now())
		assert.NoError(s, err)
		s.postActivity(account, update, http.StatusNoContent)
	}
	live, by := s.remote.Live(id, "Too many watch it", "").ID, s.remote.Instance.Instance.ID
	s.postActivity(by, s.remote.Announce(by, id, "1"), http.StatusNoContent)
	s.awaitRemoteVideo(id, "the stream has arrived", func(v video) bool { return v.State.ID == waiting })
	seen := map[string]bool{} // offers
	for range 2 {
		sendUpdate("/live/master.m3u8")
		offer := s.awaitActivity("a mirror is offered", "Create", "", func(h tube.ReceivedActivity) bool {
			file := h.CacheFile(live)
			return file != nil && !seen[path.Dir(file.ID)]
		}).CacheFile(live)
		seen[path.Dir(offer.ID)] = true // a broadcast has several offers
		answer("/live/0.m3u8", "#EXTM3U\n#EXTINF:2,\n0-1.ts\n#EXTINF:2,\n0-2.ts\n", time.Now().Add(time.Second))
		for name, want := range map[string]string{"/0-1.ts": first, "/0-2.ts": second} {
			if got := s.mustGet(waitContext(s.T), offer.URL.Href+name); string(got) != want {
				s.Errorf("%s differs: got %d bytes, want %d", name, len(got), len(want))
			}
		}
		sendUpdate("")
		s.awaitActivity("the offer is withdrawn", "Undo", "", func(h tube.ReceivedActivity) bool {
			file := h.CacheFile(live)
			return file != nil && file.ID == offer.ID
		})
		s.waitFor("the mirror is no longer served", func() bool {
			status, _ := s.getDocument(offer.URL.Href+"/0-1.ts", "", nil)
			return status == http.StatusNotFound
		})
	}
}

// TestMirroring checks that many viewers can watch a stream through a mirror while its origin sends
// each file only once.
func TestMirroring(t *testing.T) {
	parallel(t, 25*time.Second)
	clip(t, "25")
	a, b := newInstancePair(t)
	a.mustCall(http.MethodPut, "/api/v1/shoal/federation/mirrors", map[string]any{"accept": "anybody", "hosts": []string{}}, nil)
	if err := assert.Await(longContext(t), "mirroring is allowed", func() error {
		if len(b.follows("following")) == 0 {
			if err := b.Call(waitContext(t), http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{a.host}}, nil); err != nil {
				return err // a busy node is slow to generate its key
			}
		}
		return b.Call(waitContext(t), http.MethodPut, "/api/v1/server/redundancy/"+a.host, map[string]any{"redundancyAllowed": true}, nil)
	}); err != nil {
		t.Fatalf("%v\n%s", err, b.node.Log())
	}
	v, in := a.createLive("Too many watch it", map[string]any{"permanentLive": true})
	p := a.startEncoder(v, in, "25", 0)
	base := "https://" + b.host + "/static/redundancy/hls/" + v.UUID
	_, took := a.awaitRemoteVideo(v.UUID, "the mirror is advertised", func(v video) bool {
		return onAir(v) && len(v.StreamingPlaylists[0].Redundancies) > 0 && v.StreamingPlaylists[0].Redundancies[0].BaseURL == base
	})
	t.Logf("the mirror was advertised after %v", took.Round(time.Millisecond))
	for target, i := range map[string]*instance{"my-videos": a, "remote-videos": b} {
		var list json.RawMessage
		if i.mustCall(http.MethodGet, "/api/v1/server/redundancy/videos?target="+target, nil, &list); !strings.Contains(string(list), `"fileUrl":"`+base+`"`) {
			t.Errorf("%s lacks the mirror %s: %s", target, base, list)
		}
	}
	var page struct {
		Playlist string `json:"classicUrl"`
	}
	b.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+v.UUID, nil, &page)
	if page.Playlist != "/static/redundancy/hls/"+v.UUID+"/classic.m3u8" {
		t.Errorf("the mirror's pages play %s", page.Playlist)
	}

	counts := func(kinds ...string) (n float64) {
		t.Helper()
		for _, kind := range kinds {
			some, err := a.node.Metric(waitContext(t), "shoal_hls_requests_total", "kind", kind)
			assert.NoError(t, err)
			n += some
		}
		return n
	}
	media, lists, began := counts("init", "segment"), counts("master", "classic"), time.Now()
	const viewers = 60
	var got sync.Map // file contents by name
	var crowd sync.WaitGroup
	for range viewers {
		crowd.Go(func() {
			if err := fetchSegments(b.node, b.node.URL(page.Playlist), 4, &got); err != nil {
				t.Error(err)
			}
		})
	}
	crowd.Wait()
	media, lists = counts("init", "segment")-media, counts("master", "classic")-lists
	took = time.Since(began)
	files := 0
	got.Range(func(name, data any) bool {
		files++
		if original := b.mustGet(waitContext(t), "https://"+a.host+"/static/streaming-playlists/hls/"+v.UUID+"/"+name.(string)); string(original) != data {
			t.Errorf("%s differs on the mirror", name)
		}
		return true
	})
	t.Logf("%d viewers watched %d files for %v: the origin served %v files and %v playlists", viewers, files, took.Round(time.Millisecond), media, lists)
	if int(media) != files || lists > 3+took.Seconds() {
		t.Error("too many requests reached the origin")
	}
	if err := p.stop(syscall.SIGINT); err != nil {
		t.Error(err)
	}
	a.awaitRemoteVideo(v.UUID, "the stream has ended", func(v video) bool { return v.State.ID == waiting })
	b.awaitRemoteVideo(v.UUID, "the stream has ended", func(v video) bool { return v.State.ID == waiting })
	if err := assert.Await(longContext(t), "the mirror is no longer served", func() error {
		if status, _, err := b.node.Get(waitContext(t), b.node.URL(page.Playlist)); err != nil || status != http.StatusNotFound {
			return fmt.Errorf("status %d, %w", status, err)
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	a.waitFor("there is a replay", func() bool { all := a.sessions(v.UUID); return len(all) == 1 && all[0].Replay != nil })
	a.checkReplayMirrored(b, a.sessions(v.UUID)[0].Replay.UUID)
}

// checkReplayMirrored plays a local replay from the instance that mirrors it.
func (i *instance) checkReplayMirrored(mirror *instance, uuid string) {
	i.Helper()
	i.awaitRemoteVideo(uuid, "the replay's mirror is advertised", func(v video) bool { return isReplay(v) && len(v.StreamingPlaylists[0].Redundancies) > 0 })
	var page struct {
		Playlist string `json:"vodUrl"`
	}
	mirror.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+uuid, nil, &page)
	folder := "/static/redundancy/hls/" + uuid + "/"
	if !strings.HasPrefix(page.Playlist, folder) {
		i.Fatalf("the mirror's pages play %s", page.Playlist)
	}
	level := firstURI.FindString(string(i.mustGet(waitContext(i.T), mirror.node.URL(page.Playlist))))
	file := firstURI.FindString(string(i.mustGet(waitContext(i.T), mirror.node.URL(folder+level))))
	copied := i.mustGet(waitContext(i.T), mirror.node.URL(folder+file))
	if original := i.mustGet(waitContext(i.T), i.node.URL("/static/streaming-playlists/hls/"+uuid+"/"+file)); !bytes.Equal(copied, original) {
		i.Errorf("%s has %d bytes on the mirror and %d at the origin", file, len(copied), len(original))
	}
}

// fetchSegments follows a stream as a player does, for the given number of segments. It stores the
// files in got, and fails if another viewer received different bytes.
func fetchSegments(n *node.Node, playlist string, segments int, got *sync.Map) error {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	get := func(at *url.URL) (string, error) {
		status, text, err := n.Get(ctx, at.String())
		if err == nil && status != http.StatusOK {
			err = fmt.Errorf("%s: status %d: %s", at, status, text)
		}
		return string(text), err
	}
	at, err := url.Parse(playlist)
	if err != nil {
		return err
	}
	text, err := get(at)
	if err != nil {
		return err
	}
	if at, err = at.Parse(firstURI.FindString(text)); err != nil {
		return err
	}
	for have := map[string]bool{}; len(have) < segments; {
		if text, err = get(at); err != nil {
			return err
		}
		for _, name := range mediaURI.FindAllString(text, -1) {
			if have[name] {
				continue
			}
			file, err := at.Parse(name)
			if err != nil {
				return err
			}
			data, err := get(file)
			if err != nil {
				return err
			}
			if first, mirror := got.LoadOrStore(name, data); mirror && first != data {
				return fmt.Errorf("%s differs between viewers", name)
			}
			have[name] = true
		}
		select {
		case <-time.After(500 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("there are only %d files: %w", len(have), ctx.Err())
		}
	}
	return nil
}

var mediaURI = regexp.MustCompile(`[\w.-]+\.mp4`)
