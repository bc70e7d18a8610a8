//go:build linux

package acceptance

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/storage/publishing"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/peertube"
	"shoal/internal/testkit/recordings"
	"shoal/internal/testkit/testenv"
)

const publishingPath = "/api/v1/shoal/publishing"

// standIn is an imitation of PeerTube.
type standIn struct {
	*peertube.Server
	url string
}

func startStandIn(t *testing.T, initial peertube.State) standIn {
	s := peertube.New(initial)
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	return standIn{Server: s, url: server.URL}
}

func startStandInOn(t *testing.T, host *testnet.Host, initial peertube.State) standIn {
	listener, err := host.Listen(9000)
	assert.NoError(t, err)
	s := peertube.New(initial)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: s}}
	server.Start()
	t.Cleanup(func() { _ = server.Config.Close() })
	return standIn{Server: s, url: "http://" + netip.AddrPortFrom(host.Addr, 9000).String()}
}

func (s standIn) login() map[string]any {
	return map[string]any{"kind": "peertube", "url": s.url, "username": peertube.Username, "password": peertube.Password, "code": peertube.Code}
}

// fail applies a fault to the matching requests from now on.
func (s standIn) fail(fault peertube.Fault, match func(*http.Request) bool) {
	s.Do(func(state *peertube.State) {
		state.Fault = func(r *http.Request) peertube.Fault {
			if match(r) {
				return fault
			}
			return peertube.None
		}
	})
}

func everyRequest(*http.Request) bool { return true }

func (s standIn) heal() { s.fail(peertube.None, everyRequest) }

// await waits until the account has exactly these videos, each given as NAME:PRIVACY.
func (s standIn) await(t *testing.T, want ...string) {
	t.Helper()
	assert.NoError(t, assert.Await(waitContext(t), fmt.Sprintf("the account has %q", want), func() error {
		var got []string
		s.Do(func(state *peertube.State) {
			for _, v := range state.Videos {
				got = append(got, fmt.Sprint(v.Name, ":", v.Privacy))
			}
		})
		if !slices.Equal(got, want) {
			return fmt.Errorf("it has %q", got)
		}
		return nil
	}))
}

// publisherSite is a site with one destination.
type publisherSite struct {
	*site
	path string
}

func (h *site) connectDestination(login map[string]any) *publisherSite {
	h.Helper()
	var reply struct{ ID string }
	h.mustCall(http.MethodPost, publishingPath, login, &reply)
	return &publisherSite{site: h, path: publishingPath + "/" + reply.ID}
}

func (p *publisherSite) openPage(b *browser.Browser) adminTab {
	tab := adminTab{b.Open(p.T, laptopWindow), p.T}
	tab.Goto(p.node.URL("/login"))
	tab.logIn()
	tab.Goto(p.node.URL("/my/publishing"))
	return tab
}

func (p *publisherSite) act(action string, videos ...string) {
	p.Helper()
	p.mustCall(http.MethodPost, p.path+"/videos", map[string]any{"action": action, "videos": videos, "nonPublic": true}, nil)
}

func (p *publisherSite) publishChannel() {
	p.mustCall(http.MethodPut, p.path, map[string]any{"automatic": []int64{p.channel}}, nil)
}

func (p *publisherSite) switchLive(stream string, on bool) {
	p.mustCall(http.MethodPost, p.path+"/lives", map[string]any{"stream": stream, "on": on}, nil)
}

func (p *publisherSite) edit(video, field string, value any) {
	p.mustCall(http.MethodPut, "/api/v1/videos/"+video, map[string]any{field: value}, nil)
}

// destination returns the status, and checks that neither it nor the log has a secret.
func (p *publisherSite) destination(video string) publishing.DestinationStatus {
	var text json.RawMessage
	p.mustCall(http.MethodGet, publishingPath+"?video="+video, nil, &text)
	if all := string(text) + p.node.Log(); strings.Contains(all, peertube.SecretPrefix) || strings.Contains(all, peertube.Password) {
		p.Fatalf("a secret appears in:\n%s", all)
	}
	var status publishing.Status
	assert.NoError(p.T, json.Unmarshal(text, &status))
	return status.Destinations[0]
}

// await waits for the state and any reason of a video or stream, such as "waiting quota", and returns
// its URL there.
func (p *publisherSite) await(video, want string) (url string) {
	p.Helper()
	for ctx := longContext(p.T); ; pause(ctx, 100*time.Millisecond) {
		d, got := p.destination(video), ""
		for _, c := range d.Videos {
			got, url = c.State+" "+string(c.Reason), c.URL
		}
		for _, l := range d.Lives {
			got, url = "preparing "+string(l.Reason), l.URL
			if l.Job != nil {
				got = l.Job.State
			}
		}
		if cmp.Or(strings.TrimSpace(got), "absent") == want {
			return url
		}
		if ctx.Err() != nil {
			p.Fatalf("want %q, got %q: %+v\n%s", want, got, d, p.node.Log())
		}
	}
}

func (h *site) downloadOf(uuid string) []byte {
	return h.mustGet(waitContext(h.T), h.video(uuid).WebVideos[0].Download)
}

// checkBytes compares the videos on the account with the downloads of the given ones.
func (s standIn) checkBytes(h *site, videos ...string) {
	h.Helper()
	var got, want []string
	for _, uuid := range videos {
		file := h.downloadOf(uuid)
		want = append(want, fmt.Sprintln(h.video(uuid).Name, len(file), crc32.ChecksumIEEE(file)))
	}
	s.Do(func(state *peertube.State) {
		for _, v := range state.Videos {
			got = append(got, fmt.Sprintln(v.Name, v.Size, v.Checksum))
		}
	})
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		h.Errorf("the account has\n%s\nwant\n%s", got, want)
	}
}

// inflatedClip returns a clip with 25 frames per second, each enlarged by an SEI filler payload.
func inflatedClip(t *testing.T, fillerBytes int) *encoder.Clip {
	return recordings.Inflate(clip(t, "25 small"), fillerBytes)
}

// broadcastAtOnce sends 6 s of video, which make a file of about 1 MB. The host may be nil.
func (h *site) broadcastAtOnce(host *testnet.Host, key string) {
	packets := slices.Collect(encoder.Until(6 * time.Second)(inflatedClip(h.T, 6000).Loop()))
	for i := range packets {
		packets[i].Due = 0
	}
	p := encoder.Publisher{URL: h.node.Server() + "/" + key, Source: slices.Values(packets), Mark: true}
	var err error
	run := func() { err = p.Run(h.Context()) }
	if host == nil {
		run()
	} else {
		assert.NoError(h.T, host.Do(run))
	}
	assert.NoError(h.T, err)
}

func (h *site) recordAtOnce(host *testnet.Host, name string) (uuid string) {
	v, in := h.createLive(name, nil)
	h.broadcastAtOnce(host, in.Key)
	h.awaitVideo(v.UUID, "a replay", isReplay)
	return v.UUID
}

// recordAudio records a broadcast without video.
func (h *site) recordAudio(name, codec string) (uuid string) {
	testenv.Program(h.T, "ffmpeg")
	v, in := h.createLive(name, nil)
	args := strings.Fields("-v error -nostdin -f lavfi -i sine=d=4 -f flv -c:a " + codec)
	output, err := exec.CommandContext(waitContext(h.T), "ffmpeg", append(args, in.address())...).CombinedOutput()
	if err != nil {
		h.Fatalf("ffmpeg: %v: %s", err, output)
	}
	h.awaitVideo(v.UUID, "a replay", isReplay)
	return v.UUID
}

// recordTalks records a room's program, and returns the replays.
func (h *site) recordTalks(count int) (replays []string) {
	room, in := h.createLive("Main hall", nil)
	path := "/api/v1/shoal/lives/" + room.UUID + "/talks"
	var program []map[string]any
	var names []string
	for i := range count {
		name, start := fmt.Sprintf("Talk %02d", i), time.Date(2030, 5, 17, i, 0, 0, 0, time.UTC)
		names = append(names, name)
		program = append(program, map[string]any{"id": name, "title": name, "speakers": "The speaker", "start": start, "end": start.Add(time.Hour)})
	}
	h.mustCall(http.MethodPut, path, map[string]any{"talks": program}, nil)
	for i, name := range names {
		h.mustCall(http.MethodPut, path+"/now", map[string]any{"talk": name}, nil)
		h.broadcastAtOnce(nil, in.Key)
		replays = append(replays, h.awaitTalks(room.UUID, names[:i+1]...)[i].UUID)
	}
	return replays
}

func (h *site) addWelcomeCaption(uuid, language string) {
	h.mustCall(http.MethodPut, "/api/v1/videos/"+uuid+"/captions/"+language, []byte("WEBVTT\n\n00:03.000 --> 00:04.000\nWelcome\n"), nil)
}
