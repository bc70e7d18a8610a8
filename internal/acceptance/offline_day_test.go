//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
)

// dayFrameRate is the frame rate of an offlineDay's clip, which has a keyframe in every segment.
const dayFrameRate = 10

// offlineDay is a conference on a board whose line is down.
type offlineDay struct {
	*uplink
	hall, world *site
	chromium    *browser.Browser
	crew        adminTab
	clip        *encoder.Clip
	withdrawn   sync.Map // UUIDs of the videos that no guest on the server may get

	mainHall, workshop, mistake, concert string     // UUIDs
	secret                               frameRange // certainly in the unrecorded talk
	aroundSecret                         frameRange // from before the click that starts it until after the next
	lastFrame                            int        // sent to the main hall
}

// frameRange is a range of a clip's frames, without the last.
type frameRange struct{ from, to int }

// TestDayWithoutServer runs a conference in Chromium on a board that has started without its line, and
// then checks what reaches the public server.
//
//shoal:test studio
func TestDayWithoutServer(t *testing.T) {
	parallelHeavy(t, 2*time.Minute)
	d := newOfflineDay(t, newPairedVenue(t))
	d.chromium = browser.StartInNamespace(t, d.boardHost.Namespace(), "no-proxy-server", browser.WithoutMDNS)
	d.mistake = d.create("Mistake")
	d.concert = d.create("Concert")

	d.net.Isolate(d.boardHost)
	d.powerCut()
	d.pollAsGuest()
	d.runMainHall()
	d.deleteMistake()
	d.runWorkshop()
	trimmed := d.editReplays()
	d.restrictConcert()
	recorded := d.readReplays(d.hall)
	d.checkMainHall(recorded)

	d.net.Heal()
	d.world.awaitTalks(d.mainHall, "one", "two")
	d.world.awaitTalks(d.workshop, "four")
	if waiting := d.world.awaitReviews(d.mainHall, 1)[0].Video.Name; waiting != "three" {
		t.Errorf("on the server, %s waits for a review, want three", waiting)
	}
	d.world.awaitVideo(d.concert, "private and live", func(v video) bool { return onAir(v) && v.Privacy.ID == 3 })
	d.checkServerHas(recorded)
	if got := d.world.video(trimmed.UUID).Duration; got != trimmed.Duration {
		t.Errorf("the trimmed replay has %v s on the server, want %v", got, trimmed.Duration)
	}
	if vtt := d.world.savedCaptions(trimmed.UUID); !strings.Contains(vtt, "Welcome") {
		t.Errorf("captions on the server:\n%s", vtt)
	}
	d.world.expectStatus(d.world.Account, http.StatusNotFound, http.MethodGet, "/api/v1/videos/"+d.mistake, nil)
}

// TestTalksAcrossOutage loses the line during a talk, for so long that the server publishes its part.
// The board then publishes that talk and the next, and trims a replay that the server trims too.
func TestTalksAcrossOutage(t *testing.T) {
	parallel(t, time.Minute)
	d := newOfflineDay(t, newPairedVenue(t, "--broadcast.grace", "100ms"))
	talks := d.hall.saveNamedTalks(d.mainHall, "early", "one", "two")
	start := func(talk string) { d.hall.mustCall(http.MethodPut, talks+"/now", map[string]any{"talk": talk}, nil) }
	start("early")
	d.publish(d.mainHall)
	d.hall.awaitRecorded(d.mainHall, 3)
	start("one")
	early := d.hall.awaitTalks(d.mainHall, "early")[0].UUID
	d.awaitUpload(early)
	d.world.awaitNewSegment(d.mainHall)

	d.net.Isolate(d.boardHost)
	d.world.awaitTalks(d.mainHall, "early", "one")
	start("two")
	d.hall.awaitTalks(d.mainHall, "early", "one")
	d.hall.awaitRecorded(d.mainHall, 2)
	d.hall.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+d.mainHall+"/end", nil, nil)
	d.hall.awaitTalks(d.mainHall, "early", "one", "two")
	trim := "/api/v1/shoal/videos/" + early + "/trim"
	d.hall.mustCall(http.MethodPut, trim, map[string]any{"start": 2000}, nil)
	d.world.mustCall(http.MethodPut, trim, map[string]any{"end": 2500}, nil)
	recorded := d.readReplays(d.hall)

	d.net.Heal()
	d.world.awaitTalks(d.mainHall, "one", "two")
	d.checkServerHas(recorded)
}

// TestOfflineTalksDuringUpgrade has an unrecorded talk on an upgraded board whose server runs the last
// release and is unreachable. The talk after it must be kept.
func TestOfflineTalksDuringUpgrade(t *testing.T) {
	parallel(t, 40*time.Second)
	u := newUplink(t, node.Options{Binary: lastRelease.binary(t), Args: []string{"--http", ":8080"}})
	u.server.Pair(waitContext(t), u.board)
	d := newOfflineDay(t, u)
	now := d.hall.saveTalks(d.mainHall) + "/now"
	start := func(talk string) { d.hall.mustCall(http.MethodPut, now, map[string]any{"talk": talk}, nil) }
	start("two")
	d.hall = d.rebootBoard()
	sent := d.publish(d.mainHall)
	d.world.awaitNewSegment(d.mainHall)

	d.net.Isolate(d.boardHost)
	start("secret")
	d.secret.from = int(sent.Load())
	d.hall.awaitNewSegment(d.mainHall)
	d.secret.to = int(sent.Load())
	start("three")
	d.hall.awaitRecorded(d.mainHall, 6)
	d.lastFrame = int(sent.Load())
	d.hall.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+d.mainHall+"/end", nil, nil)
	d.net.Heal()

	d.hall.waitFor("two replays", func() bool { return len(d.hall.ownReplays()) == 2 })
	replays := d.readReplays(d.hall)
	two, rest := replays["two"], replays["three"]
	if len(two) != 1 || two[0].to > d.secret.from || len(rest) != 1 || rest[0].from < d.secret.to || rest[0].to < d.lastFrame-dayFrameRate {
		t.Errorf("the replays have the frames %v, want all but %v up to %d", replays, d.secret, d.lastFrame)
	}
}

// newOfflineDay creates the main hall on a board that is paired with its server.
func newOfflineDay(t *testing.T, u *uplink) *offlineDay {
	d := &offlineDay{uplink: u}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("board:\n%s\nserver:\n%s", d.board.Log(), d.server.Log())
		}
	})
	var err error
	d.clip, err = recipe{length: "240", rate: fmt.Sprint(dayFrameRate), gop: 2 * dayFrameRate, size: "128x72", video: "-bf 0"}.encode()
	assert.NoError(t, err)
	d.hall, d.world = logInAsRoot(t, d.board), logInAsRoot(t, d.server)
	d.mainHall = d.create("Main hall")
	return d
}

func (d *offlineDay) create(name string) (uuid string) {
	v, _ := d.hall.createLive(name, nil)
	return v.UUID
}

// powerCut restarts the board, and logs the crew in again.
func (d *offlineDay) powerCut() {
	d.hall = d.rebootBoard()
	d.crew = adminTab{Page: d.chromium.Open(d.t, laptopWindow), t: d.t}
	d.crew.Goto(d.board.URL("/login"))
	d.crew.logIn()
}

// publish sends the clip to a stream on the board, and returns a count of the frames sent.
func (d *offlineDay) publish(stream string) (sent *atomic.Int32) {
	sent = new(atomic.Int32)
	p := encoder.Publisher{URL: d.board.Server() + "/" + d.hall.ingestOf(stream).Key, Source: d.clip.Loop()}
	p.Sent = func(p encoder.Packet, _ time.Time) {
		if p.Type == encoder.Video && p.IsFrame() {
			sent.Add(1)
		}
	}
	var running sync.WaitGroup
	running.Go(func() { _ = d.boardHost.Do(func() { d.t.Logf("encoder: %v", p.Run(d.t.Context())) }) })
	d.t.Cleanup(running.Wait)
	d.hall.awaitNewSegment(stream)
	return sent
}

// pollAsGuest keeps requesting the withdrawn videos from the server until the test ends.
func (d *offlineDay) pollAsGuest() {
	var polling sync.WaitGroup
	d.t.Cleanup(polling.Wait)
	polling.Go(func() {
		for range retry.Poll(d.t.Context(), 100*time.Millisecond) {
			for uuid := range d.withdrawn.Range {
				dir := fmt.Sprintf("/static/streaming-playlists/hls/%s/", uuid)
				for _, name := range []string{"classic-main.m3u8", fmt.Sprint(uuid, "-master.m3u8")} {
					ctx, cancel := context.WithTimeout(d.t.Context(), time.Second)
					status, body, _ := d.server.Get(ctx, d.server.URL(dir+name))
					cancel()
					if status == http.StatusOK {
						d.t.Errorf("a guest got %s:\n%s", dir+name, body)
					}
				}
			}
		}
	})
}

func (d *offlineDay) openStudio(stream string) {
	d.crew.Goto(d.board.URL("/studio/" + stream))
	d.crew.awaitText("#cut-off", "only when the line is back")
}

// nextTalk presses Next talk, and waits until the talk has its own session.
func (d *offlineDay) nextTalk(room, title string) {
	sessions := len(d.hall.sessions(room))
	d.crew.press("#next-talk")
	d.crew.awaitText("#talk-bar .talk-now", title)
	d.hall.waitFor("the cut before "+title, func() bool { return len(d.hall.sessions(room)) > sessions })
}

func (d *offlineDay) end() {
	d.crew.press("#end")
	d.crew.press("dialog[open] .danger")
	d.crew.Wait(waitTimeout, `document.querySelector("#summary a[href^='/w/']")?.checkVisibility()`)
}

// runMainHall gives a stream that the server knows a program with an unrecorded talk. The crew reviews
// the talk before that one, and leaves the talk after it waiting.
func (d *offlineDay) runMainHall() {
	d.hall.saveTalks(d.mainHall)
	captions := d.hall.captionURL(d.mainHall)
	sent := d.publish(d.mainHall)
	d.openStudio(d.mainHall)
	d.nextTalk(d.mainHall, "one")
	d.hall.awaitRecorded(d.mainHall, 3)
	d.hall.postCaption(captions, "Welcome")
	d.hall.awaitRecorded(d.mainHall, 3)
	d.nextTalk(d.mainHall, "two")
	d.hall.awaitRecorded(d.mainHall, 3)
	d.crew.checkLayout("offline-studio")

	d.aroundSecret.from = int(sent.Load())
	d.crew.press("#next-talk")
	d.crew.awaitText("#talk-bar .talk-now", "secret")
	d.secret.from = int(sent.Load())
	d.hall.publishWaiting(d.mainHall, 1)
	d.hall.awaitTalks(d.mainHall, "one", "two")
	d.hall.awaitNewSegment(d.mainHall)
	d.secret.to = int(sent.Load())
	d.nextTalk(d.mainHall, "three")
	d.aroundSecret.to = int(sent.Load())
	d.hall.awaitRecorded(d.mainHall, 3)
	d.lastFrame = int(sent.Load())
	d.end()
	d.hall.awaitReviews(d.mainHall, 1)
}

// deleteMistake broadcasts a public stream that the server knows, and deletes it.
func (d *offlineDay) deleteMistake() {
	d.publish(d.mistake)
	d.openStudio(d.mistake)
	d.end()
	d.crew.Goto(d.board.URL("/my/videos/" + d.mistake))
	d.crew.press("#delete")
	d.crew.awaitText("dialog[open]", "only when the connection is back")
	d.crew.checkLayout("offline-delete")
	d.crew.press("dialog[open] .danger")
	d.crew.Wait(waitTimeout, `location.pathname === "/my/videos"`)
	d.withdrawn.Store(d.mistake, true)
}

// runWorkshop creates a room whose talk is interrupted by a power cut.
func (d *offlineDay) runWorkshop() {
	d.workshop = d.create("Workshop")
	start := time.Date(2030, 5, 17, 9, 0, 0, 0, time.UTC)
	talk := map[string]any{"id": "four", "title": "four", "start": start, "end": start.Add(time.Hour)}
	d.hall.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+d.workshop+"/talks", map[string]any{"talks": []any{talk}}, nil)
	d.publish(d.workshop)
	d.openStudio(d.workshop)
	d.nextTalk(d.workshop, "four")
	d.hall.awaitRecorded(d.workshop, 3)
	d.powerCut()
	d.publish(d.workshop)
	d.openStudio(d.workshop)
	d.crew.awaitText("#talk-bar .talk-now", "four")
	d.end()
	d.hall.awaitTalks(d.workshop, "four")
}

// editReplays trims, watches and downloads the first talk, and returns it.
func (d *offlineDay) editReplays() video {
	talk := d.hall.video(d.hall.awaitTalks(d.mainHall, "one", "two")[0].UUID)
	d.hall.savedCaptions(talk.UUID)
	d.crew.Goto(d.board.URL("/my/videos/" + talk.UUID))
	d.crew.press("#trim-editor summary")
	d.crew.awaitText("#trim-summary", "Selected")
	d.crew.enter("#trim-start", "0:02\t")
	d.crew.press("#video-form [type=submit]")
	d.crew.awaitText("#video-form", "Saved.")
	trimmed := d.hall.video(talk.UUID)
	if trimmed.Duration != talk.Duration-2 {
		d.t.Errorf("the talk had %v s, and has %v after the trim", talk.Duration, trimmed.Duration)
	}
	d.crew.awaitText("#download", "")
	file := d.hall.mustGet(waitContext(d.t), browser.Eval[string](d.crew.Page, `document.querySelector("#download").href`))
	if got := d.identifyFrames(file); len(got) != 1 || (got[0].to-got[0].from)/dayFrameRate != trimmed.Duration {
		d.t.Errorf("the download has the frames %v, want %v s", got, trimmed.Duration)
	}
	d.crew.Goto(d.board.URL("/w/" + talk.UUID))
	d.crew.Wait(waitTimeout, `document.querySelector("video")?.currentTime > 0.5`)
	return trimmed
}

// restrictConcert makes a public stream private. It is still running when the line returns.
func (d *offlineDay) restrictConcert() {
	d.publish(d.concert)
	d.crew.Goto(d.board.URL("/my/videos/" + d.concert))
	d.crew.choose("#video-privacy", "3")
	d.crew.press("#video-form [type=submit]")
	d.crew.awaitText("#saved-later", "only when the connection is back")
	d.crew.checkLayout("offline-restricted")
	d.withdrawn.Store(d.concert, true)
	d.hall.expectStatus(d.board.Anonymous(), http.StatusUnauthorized, http.MethodGet, "/api/v1/videos/"+d.concert, nil)
	d.crew.Goto("about:blank")
}

func (h *site) ownReplays() []video {
	var list struct{ Data []video }
	h.mustCall(http.MethodGet, "/api/v1/users/me/videos?isLive=false", nil, &list)
	return list.Data
}

// readReplays downloads all of a node's replays as their owner, and returns their frames before any
// trim, by title. It adds the private ones to d.withdrawn.
func (d *offlineDay) readReplays(h *site) map[string][]frameRange {
	all := map[string][]frameRange{}
	for _, v := range h.ownReplays() {
		file := d.downloadOriginal(h, v)
		title, _, _ := strings.Cut(v.Name, " - ") // the time before the first talk has a date
		all[title] = append(all[title], d.identifyFrames(file)...)
		if v.Privacy.ID == 3 {
			d.withdrawn.Store(v.UUID, true)
		}
	}
	d.t.Logf("replays: %v", all)
	return all
}

// downloadOriginal returns a replay before any trim. Just after an outage, a node may ask its client to
// try again, because the recording's other copy is not reachable yet.
func (d *offlineDay) downloadOriginal(h *site, v video) []byte {
	const maxAttempts = 3
	for attempt := 1; ; attempt++ {
		resp, err := h.Send(waitContext(d.t), http.MethodGet, "/api/v1/shoal/videos/"+v.UUID+"/trim/original.mp4", nil, nil, 0)
		assert.NoError(d.t, err)
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		assert.NoError(d.t, err)
		if resp.StatusCode == http.StatusOK {
			return body
		}
		if resp.StatusCode != http.StatusServiceUnavailable || attempt == maxAttempts {
			d.t.Fatalf("downloading %s: status %d: %s", v.Name, resp.StatusCode, body)
		}
		assert.LogRetry(d.t, "download a replay after an outage", string(body))
		time.Sleep(5 * time.Second) // the node's Retry-After
	}
}

// identifyFrames returns the ranges of the clip that an MP4 file has, as ffmpeg reads it.
func (d *offlineDay) identifyFrames(file []byte) (ranges []frameRange) {
	path := filepath.Join(d.t.TempDir(), "replay.mp4")
	assert.NoError(d.t, os.WriteFile(path, file, 0o600))
	out, err := checksumCommand(d.t, "-i", path, "-an").Output()
	assert.NoError(d.t, err)
	source := frameSumsOf(d.t, d.clip)
	scanPacketSums(bytes.NewReader(out), func(p packetSum) {
		if n := len(ranges) - 1; n >= 0 && source[ranges[n].to] == p.sum {
			ranges[n].to++
			return
		}
		from := slices.Index(source, p.sum)
		ranges = append(ranges, frameRange{from: from, to: from + 1})
	})
	// A broadcast ends with repeats of its last picture, which pad the video to the audio's length.
	for len(ranges) > 0 && ranges[len(ranges)-1].from < 0 {
		ranges = ranges[:len(ranges)-1]
	}
	return ranges
}

// checkMainHall checks that each frame is in one replay, except those of the unrecorded talk.
func (d *offlineDay) checkMainHall(replays map[string][]frameRange) {
	byName := map[string]frameRange{}
	for title, frames := range replays {
		want := 1
		if title == "four" {
			want = 2 // the encoder started again after the power cut
		}
		if len(frames) != want {
			d.t.Fatalf("%s has the frames %v, want %d parts", title, frames, want)
		}
		byName[title] = frames[0]
	}
	const margin = 6 * dayFrameRate // the segments around the unrecorded talk
	before, one, two, three := byName["Main hall"], byName["one"], byName["two"], byName["three"]
	switch {
	case before.from != 0 || before.to != one.from || one.to != two.from:
		d.t.Errorf("the first replays have the frames %v, %v and %v", before, one, two)
	case two.to > d.secret.from || three.from < d.secret.to:
		d.t.Errorf("%v or %v has frames of the unrecorded talk, %v", two, three, d.secret)
	case two.to < d.aroundSecret.from-margin || three.from > d.aroundSecret.to+margin || three.to < d.lastFrame-dayFrameRate:
		d.t.Errorf("%v and %v lack frames around the unrecorded talk, %v, or before %d", two, three, d.aroundSecret, d.lastFrame)
	}
}

// awaitUpload waits until the studio reports that the server has a replay.
func (d *offlineDay) awaitUpload(uuid string) {
	d.hall.waitFor("the upload of "+uuid, func() bool {
		var summary struct{ Upload *struct{ Done bool } }
		d.hall.mustCall(http.MethodGet, "/api/v1/shoal/videos/"+uuid+"/summary", nil, &summary)
		return summary.Upload != nil && summary.Upload.Done
	})
}

// checkServerHas switches the board off after its uploads, and compares the server's replays with want.
func (d *offlineDay) checkServerHas(want map[string][]frameRange) {
	d.awaitConverged()
	for _, v := range d.world.ownReplays() {
		d.awaitUpload(v.UUID)
	}
	d.board.Kill()
	if got := d.readReplays(d.world); !maps.EqualFunc(got, want, slices.Equal) {
		d.t.Errorf("the server has %v, and the board had %v", got, want)
	}
}
