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

	"shoal/internal/testkit/node"
	"shoal/internal/testkit/tube"
)

// helps is that the instance offers to serve a live of one that an admin helps, for as long as a broadcast lasts, and does so.
func (s *meeting) helps() {
	id, account := uuid.NewString(), s.far.Account.ID
	s.does(http.MethodPut, "/api/v1/server/redundancy/"+s.far.Host(), map[string]any{"redundancyAllowed": true}, nil)
	answer := func(path, text string, after time.Time) {
		s.far.Handle(path, func(w http.ResponseWriter, _ *http.Request) {
			now := text
			if time.Now().Before(after) {
				now, _, _ = strings.Cut(text, "#EXTINF:2,\n0-2.ts") // the second segment is not there yet
			}
			_, _ = io.WriteString(w, now)
		})
	}
	first, second := strings.Repeat("the first segment ", 10_000), strings.Repeat("the second ", 20_000)
	answer("/live/master.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1000\n0.m3u8\n", time.Time{})
	answer("/live/0-1.ts", first, time.Time{})
	answer("/live/0-2.ts", second, time.Time{})

	tells := func(playlist string) {
		update, err := s.far.Update(account, s.far.Live(id, "Too many watch it", playlist), time.Now())
		if err != nil {
			s.Fatal(err)
		}
		s.says(account, update, http.StatusNoContent)
	}
	live, by := s.far.Live(id, "Too many watch it", "").ID, s.far.Instance.Instance.ID
	s.says(by, s.far.Announce(by, id, "1"), http.StatusNoContent)
	s.knows(id, "the live is known", func(v video) bool { return v.State.ID == waiting })
	seen := map[string]bool{} // offers
	for range 2 {
		tells("/live/master.m3u8")
		made := s.hears("it is offered a copy", "Create", "", func(h tube.ReceivedActivity) bool {
			file := h.CacheFile(live)
			return file != nil && !seen[path.Dir(file.ID)]
		}).CacheFile(live)
		seen[path.Dir(made.ID)] = true // there are several for a broadcast
		answer("/live/0.m3u8", "#EXTM3U\n#EXTINF:2,\n0-1.ts\n#EXTINF:2,\n0-2.ts\n", time.Now().Add(time.Second))
		for name, want := range map[string]string{"/0-1.ts": first, "/0-2.ts": second} {
			if got := s.fetches(soon(s.T), made.URL.Href+name); string(got) != want {
				s.Errorf("%s has %d bytes that are others, want %d", name, len(got), len(want))
			}
		}
		tells("")
		s.hears("the offer is taken back", "Undo", "", func(h tube.ReceivedActivity) bool {
			file := h.CacheFile(live)
			return file != nil && file.ID == made.ID
		})
		s.until("nothing is served of it any more", func() bool {
			status, _ := s.gives(made.URL.Href+"/0-1.ts", "", nil)
			return status == http.StatusNotFound
		})
	}
}

// TestHelp has one instance help another whose live many watch: they get it from there, and the other sends it once.
func TestHelp(t *testing.T) {
	parallel(t, 25*time.Second)
	clip(t, "25")
	a, b := instances(t)
	a.does(http.MethodPut, "/api/v1/shoal/federation/mirrors", map[string]any{"accept": "anybody", "hosts": []string{}}, nil)
	if err := node.Await(long(t), "it may help", func() error {
		if len(b.follows("following")) == 0 {
			if err := b.Call(soon(t), http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{a.host}}, nil); err != nil {
				return err // a busy node takes its time to make its key
			}
		}
		return b.Call(soon(t), http.MethodPut, "/api/v1/server/redundancy/"+a.host, map[string]any{"redundancyAllowed": true}, nil)
	}); err != nil {
		t.Fatalf("%v\n%s", err, b.node.Log())
	}
	v, in := a.makes("Too many watch it", map[string]any{"permanentLive": true})
	p := a.sends(v, in, "25", 0)
	base := "https://" + b.host + "/static/redundancy/hls/" + v.UUID
	_, took := a.knows(v.UUID, "players are told of the help", func(v video) bool {
		return onAir(v) && len(v.StreamingPlaylists[0].Redundancies) > 0 && v.StreamingPlaylists[0].Redundancies[0].BaseURL == base
	})
	t.Logf("players were told of the help after %v", took.Round(time.Millisecond))
	for target, i := range map[string]*instance{"my-videos": a, "remote-videos": b} {
		var list json.RawMessage
		if i.does(http.MethodGet, "/api/v1/server/redundancy/videos?target="+target, nil, &list); !strings.Contains(string(list), `"fileUrl":"`+base+`"`) {
			t.Errorf("%s lacks the mirror %s: %s", target, base, list)
		}
	}
	var page struct {
		Playlist string `json:"classicUrl"`
	}
	b.does(http.MethodGet, "/api/v1/shoal/lives/"+v.UUID, nil, &page)
	if page.Playlist != "/static/redundancy/hls/"+v.UUID+"/classic.m3u8" {
		t.Errorf("the pages there play %s", page.Playlist)
	}

	counts := func(kinds ...string) (n float64) {
		t.Helper()
		for _, kind := range kinds {
			some, err := a.node.Metric(soon(t), "shoal_hls_requests_total", "kind", kind)
			if err != nil {
				t.Fatal(err)
			}
			n += some
		}
		return n
	}
	media, lists, began := counts("init", "segment"), counts("master", "classic"), time.Now()
	const viewers = 60
	var got sync.Map // what each file's bytes are, by its name
	var crowd sync.WaitGroup
	for range viewers {
		crowd.Go(func() {
			if err := take(b.node, b.node.URL(page.Playlist), 4, &got); err != nil {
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
		if original := b.fetches(soon(t), "https://"+a.host+"/static/streaming-playlists/hls/"+v.UUID+"/"+name.(string)); string(original) != data {
			t.Errorf("%s has other bytes there", name)
		}
		return true
	})
	t.Logf("%d viewers watched %d files for %v: the live's own node was asked for %v files and %v playlists", viewers, files, took.Round(time.Millisecond), media, lists)
	if int(media) != files || lists > 3+took.Seconds() {
		t.Error("that is too much")
	}
	if err := p.stop(syscall.SIGINT); err != nil {
		t.Error(err)
	}
	a.knows(v.UUID, "it is over", func(v video) bool { return v.State.ID == waiting })
	b.knows(v.UUID, "it is over", func(v video) bool { return v.State.ID == waiting })
	if err := node.Await(long(t), "it is served no more", func() error {
		if status, _, err := b.node.Get(soon(t), b.node.URL(page.Playlist)); err != nil || status != http.StatusNotFound {
			return fmt.Errorf("status %d, %w", status, err)
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	a.until("there is a replay", func() bool { all := a.sessions(v.UUID); return len(all) == 1 && all[0].Replay != nil })
	a.isCarried(b, a.sessions(v.UUID)[0].Replay.UUID)
}

// isCarried has a recording of this instance played from another one that helps it.
func (i *instance) isCarried(there *instance, uuid string) {
	i.Helper()
	i.knows(uuid, "players are told who has the replay, too", func(v video) bool { return replayed(v) && len(v.StreamingPlaylists[0].Redundancies) > 0 })
	var page struct {
		Playlist string `json:"vodUrl"`
	}
	there.does(http.MethodGet, "/api/v1/shoal/lives/"+uuid, nil, &page)
	folder := "/static/redundancy/hls/" + uuid + "/"
	if !strings.HasPrefix(page.Playlist, folder) {
		i.Fatalf("the pages there play %s", page.Playlist)
	}
	level := firstURI.FindString(string(i.fetches(soon(i.T), there.node.URL(page.Playlist))))
	file := firstURI.FindString(string(i.fetches(soon(i.T), there.node.URL(folder+level))))
	copied := i.fetches(soon(i.T), there.node.URL(folder+file))
	if original := i.fetches(soon(i.T), i.node.URL("/static/streaming-playlists/hls/"+uuid+"/"+file)); !bytes.Equal(copied, original) {
		i.Errorf("%s has %d bytes there, and %d here", file, len(copied), len(original))
	}
}

// take follows a live as a player does, until it has some segments. All who watch get the same bytes, which are left in got.
func take(n *node.Node, playlist string, segments int, got *sync.Map) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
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
			if first, there := got.LoadOrStore(name, data); there && first != data {
				return fmt.Errorf("%s has other bytes for others", name)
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
