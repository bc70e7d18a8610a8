//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/cluster/state"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
)

// TestCompatGenerateVenue pairs a board of a released revision with a server, cuts the line during a
// conference, and saves both data directories in testdata/compat/REVISION/venue:
//
//	go test ./internal/acceptance -run TestCompatGenerateVenue -fixture ca85ccd6a
//
// The main hall loses the line during its unrecorded talk, and the workshop before its own. A
// concert is created, broadcast and ended without the line. Since 0.5.0, the board also queues
// talks, a program edit and withdrawals. Since 0.7.0, it splits a panel's replay on the timeline.
func TestCompatGenerateVenue(t *testing.T) {
	r := fixtureRelease(t)
	queuesEvents := r.commands >= state.CommandSet050
	dir := t.TempDir()
	u := newFixtureVenue(t)
	u.startFixtureNodes(buildRevision(t, r.revision), dir)
	u.server.Pair(waitContext(t), u.board)
	status := u.status(1)
	if status.ChosenVoter != status.Node {
		t.Fatalf("the server is not the voter: %+v", status)
	}
	h := logInAsRoot(t, u.board)
	source := fixtureClip(t)

	var withdrawals *queuedWithdrawals
	if queuesEvents {
		withdrawals = u.prepareWithdrawals(h, source)
	}
	mainHall, mainHallIngest := h.createLive("Main hall", nil)
	workshop, workshopIngest := h.createLive("Workshop", nil)
	mainHallNow := h.saveTalks(mainHall.UUID) + "/now"
	workshopNow := h.saveTalks(workshop.UUID) + "/now"
	h.mustCall(http.MethodPut, mainHallNow, map[string]any{"talk": "two"}, nil)
	h.mustCall(http.MethodPut, workshopNow, map[string]any{"talk": "two"}, nil)
	mainHallFrames := u.publishStamped(mainHallIngest.Key, source)
	workshopFrames := u.publishStamped(workshopIngest.Key, source)
	h.awaitRecorded(mainHall.UUID, 6)
	twoEnd := time.Now()
	h.mustCall(http.MethodPut, mainHallNow, map[string]any{"talk": "secret"}, nil)
	mainHallSecret := time.Now()
	h.publishNeighbor(mainHall.UUID)
	logInAsRoot(t, u.server).awaitTalks(mainHall.UUID, "two")
	h.sleep(3 * time.Second) // the server copies the replay

	u.net.Isolate(u.boardHost)
	h.awaitStudioState(workshop.UUID, "the line is down", func(s offlineStudio) bool { return s.NoQuorum })
	startTalk := func(route, talk string) {
		body := map[string]any{"talk": talk}
		if queuesEvents {
			h.mustCall(http.MethodPut, route, body, nil)
		} else {
			h.expectStatus(h.Account, http.StatusServiceUnavailable, http.MethodPut, route, body)
		}
	}
	startTalk(workshopNow, "secret")
	workshopSecret := time.Now()

	concert, concertIngest := h.createLive("Concert", map[string]any{"permanentLive": true, "rehearsal": true})
	h.mustCall(http.MethodPut, "/api/v1/videos/"+concert.UUID, map[string]any{"name": "Evening concert"}, nil)
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+concert.UUID+"/deadair", map[string]any{"seconds": 45}, nil)
	h.mustCall(http.MethodPost, "/api/v1/shoal/videos/"+concert.UUID+"/links", map[string]any{"name": "concert"}, nil)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+concert.UUID+"/release", nil, nil)
	concertFrames := u.publishStamped(concertIngest.Key, source)
	h.sleep(6 * time.Second)
	concertEnd := h.endStamped(concert.UUID, concertFrames)

	if queuesEvents {
		withdrawals.queue(h, mainHall.UUID)
	}

	secretEnd := time.Now()
	startTalk(mainHallNow, "three")
	startTalk(workshopNow, "three")
	threeStart := time.Now().Add(cutMargin)
	h.sleep(cutMargin + 5*time.Second)
	mainHallEnd := h.endStamped(mainHall.UUID, mainHallFrames)
	workshopEnd := h.endStamped(workshop.UUID, workshopFrames)
	var splitTitles []string
	if r.commands >= state.CommandSet070 {
		splitTitles = u.recordAndSplit(h, source)
	}
	h.sleep(3 * time.Second) // the board saves the ends
	u.board.Stop()
	u.server.Stop()

	stored := map[string][]string{
		"cluster/offline.json":    {concert.UUID, "deadair"},
		"cluster/broadcasts.json": {concert.UUID},
		"postponed-talks.json":    {`"holds":{"`, `"rescues":[{`},
	}
	if queuesEvents {
		stored = map[string][]string{
			"cluster/offline.json": {concert.UUID, "deadair", `"talk"`, `"program"`, withdrawals.Private, withdrawals.Deleted},
		}
	}
	checkStored(t, filepath.Join(dir, "board"), stored)
	var start time.Time
	manifest, err := json.Marshal(venueManifest{
		Concert:     concert.UUID,
		Withdrawals: withdrawals,
		SplitTitles: splitTitles,
		Public: map[string][]int64{
			"concert":                     concertFrames.between(start, concertEnd),
			"first talk in the main hall": mainHallFrames.between(start, twoEnd.Add(-3*time.Second)),
		},
		Kept: map[string][]int64{
			"last talk in the main hall": mainHallFrames.between(threeStart, mainHallEnd),
			"first talk in the workshop": workshopFrames.between(start, twoEnd),
			"last talk in the workshop":  workshopFrames.between(threeStart, workshopEnd),
		},
		Unrecorded: map[string][]int64{
			"unrecorded talk in the main hall": mainHallFrames.between(mainHallSecret, secretEnd),
			"unrecorded talk in the workshop":  workshopFrames.between(workshopSecret, secretEnd),
		},
	})
	assert.NoError(t, err)
	saveFixture(t, filepath.Join(r.revision, "venue"), dir, append(manifest, '\n'))
}

// recordAndSplit records a panel on the board, splits its replay, and returns the titles of the parts.
func (u *uplink) recordAndSplit(h *site, source *encoder.Clip) []string {
	panel, in := h.createLive("Panel", map[string]any{"permanentLive": true})
	frames := u.publishStamped(in.Key, source)
	h.awaitRecorded(panel.UUID, 6)
	h.endStamped(panel.UUID, frames)
	return h.splitInHalves(panel.UUID)
}

// cutMargin is the time after an unrecorded talk that is deleted with it: up to two segments.
const cutMargin = 4 * time.Second

// fixtureClip returns very small video and audio, with a keyframe every second.
func fixtureClip(t *testing.T) *encoder.Clip {
	file := encodeFile(t, "clip.flv", nil, "-f lavfi -i color=teal:size=160x90:rate=5 -f lavfi -i anullsrc=r=48000:cl=mono "+
		"-t 8 -c:v libx264 -pix_fmt yuv420p -g 5 -bf 0 -c:a aac -b:a 16k")
	c, err := encoder.LoadFLV(bytes.NewReader(file))
	assert.NoError(t, err)
	return c
}

// stampedFrames records when an encoder sent its video frames.
type stampedFrames struct {
	t    *testing.T
	stop func()
	sent []time.Time // read it after stop
}

// publishStamped sends a looped clip with stamps to the board.
func (u *uplink) publishStamped(key string, source *encoder.Clip) *stampedFrames {
	ctx, cancel := context.WithCancel(u.t.Context())
	var running sync.WaitGroup
	frames := &stampedFrames{t: u.t}
	frames.stop = func() {
		cancel()
		running.Wait()
	}
	u.t.Cleanup(frames.stop)
	publisher := encoder.Publisher{URL: u.board.Server() + "/" + key, Source: source.Loop(), Mark: true}
	publisher.Sent = func(p encoder.Packet, at time.Time) {
		if p.Type == encoder.Video && p.IsFrame() {
			frames.sent = append(frames.sent, at)
		}
	}
	running.Go(func() {
		_ = u.boardHost.Do(func() { u.t.Logf("the encoder stopped: %v", publisher.Run(ctx)) })
	})
	return frames
}

// between returns the frames that were sent in a period, which must have some.
func (f *stampedFrames) between(from, to time.Time) (frames []int64) {
	f.t.Helper()
	for _, at := range f.sent {
		if at.After(from) && at.Before(to) {
			frames = append(frames, at.UnixMicro())
		}
	}
	if len(frames) == 0 {
		f.t.Fatalf("no frame was sent between %v and %v", from, to)
	}
	return frames
}

// endStamped ends a broadcast. It returns a time before which the node had received every frame.
func (h *site) endStamped(uuid string, frames *stampedFrames) time.Time {
	h.Helper()
	received := time.Now().Add(-time.Second)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+uuid+"/end", nil, nil)
	frames.stop()
	return received
}

// checkStored checks that files in a data directory contain the given texts.
func checkStored(t *testing.T, data string, want map[string][]string) {
	t.Helper()
	for name, texts := range want {
		content, err := os.ReadFile(filepath.Join(data, name))
		assert.NoError(t, err)
		for _, text := range texts {
			if !strings.Contains(string(content), text) {
				t.Fatalf("%s lacks %s:\n%s", name, text, content)
			}
		}
	}
}
