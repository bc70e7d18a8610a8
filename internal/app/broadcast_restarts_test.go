package app_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
)

const (
	weeklyStream  = `"permanentLive": true, "rehearsal": true`
	directStream  = `"permanentLive": true`
	concertStream = `"rehearsal": true`
	oneTimeStream = `"rehearsal": false`
)

// restartRoom is a stream that is on the air, and waits 15 minutes for a lost source.
type restartRoom struct{ *talkRoom }

func newRestartRoom(node *radio, settings string) restartRoom {
	node.skipTo(time.Date(2030, 5, 17, 10, 0, 0, 0, time.UTC))
	node.start()
	node.login()
	var created struct{ Video struct{ UUID string } }
	node.call("POST", "/api/v1/videos/live", `{"name": "Hall", "channelId": 1, "privacy": 1, "saveReplay": true,
		"replaySettings": {"privacy": 1}, "absenceTimeout": 900, `+settings+`}`, &created)
	v, err := node.node.RecordingParts().Catalog.Video(node.Context(), created.Video.UUID)
	assert.NoError(node, err)
	r := restartRoom{&talkRoom{radio: node, uuid: v.UUID, key: v.Live.Key, api: "/api/v1/shoal/lives/" + v.UUID + "/talks"}}
	r.goLive()
	r.send("old")
	return r
}

func (r restartRoom) goLive() { r.call("POST", "/api/v1/shoal/studio/"+r.uuid+"/release", "", nil) }

func (r restartRoom) send(what string) {
	r.source = r.connect(r.key, true)
	r.say(what, 14)
}

func (r restartRoom) stopEncoder(reason broadcast.DisconnectReason) {
	r.source.Close(reason)
	time.Sleep(2 * time.Minute)
}

// bootWithoutClock cuts the power. The board then boots with the time at which it stopped.
func (r restartRoom) bootWithoutClock() {
	r.noTimeServer.Store(true)
	r.powerCut(0)
}

func (r restartRoom) syncClock(step time.Duration) {
	r.skipTo(r.now().Add(step))
	r.noTimeServer.Store(false)
	time.Sleep(2 * time.Second)
}

func (r restartRoom) expectOnAir(want bool) {
	r.Helper()
	synctest.Wait()
	s, _ := r.node.RecordingParts().Lives.Get(media.LiveID(r.uuid))
	if (s.State == broadcast.Running) != want {
		r.Fatalf("the stream is %v", s.State)
	}
}

// expectReplays checks the privacy and the content of each replay, oldest first.
func (r restartRoom) expectReplays(want string) {
	r.Helper()
	synctest.Wait()
	_, videos, err := r.node.RecordingParts().Catalog.ReplayUsage(r.Context())
	assert.NoError(r, err)
	slices.SortFunc(videos, func(a, b catalog.Video) int { return int(a.ID - b.ID) })
	var got []string
	for _, v := range videos {
		privacy := "private"
		if v.Privacy == catalog.Public {
			privacy = "public"
		}
		got = append(got, fmt.Sprint(privacy, titlesIn(r.original(talkReplay{UUID: v.UUID}))))
	}
	if strings.Join(got, " ") != want {
		r.Fatalf("replays: %v, want [%s]", got, want)
	}
}

func (r restartRoom) expectRehearsal() {
	r.Helper()
	r.send("check")
	r.expectOnAir(false)
	r.expectReplays("public[old]")
}

func (r restartRoom) expectContinued(replays string) {
	r.Helper()
	r.send("new")
	r.expectOnAir(true)
	r.end()
	r.expectReplays(replays)
}

//shoal:test norace
func TestOpenBroadcastAtStart(t *testing.T) {
	tests := []struct {
		name, settings string
		run            func(r restartRoom)
	}{
		{"next week", weeklyStream, func(r restartRoom) {
			r.stopEncoder(broadcast.CleanStop)
			r.powerCut(7 * day)
			time.Sleep(2 * time.Second)
			r.expectReplays("public[old]")
			r.expectRehearsal()
			r.goLive()
			r.say("check", 1)
			r.expectOnAir(true)
		}},
		{"next week after a shutdown on the air", weeklyStream, func(r restartRoom) {
			r.stop()
			r.skipTo(r.now().Add(7 * day))
			r.start()
			r.expectRehearsal()
		}},
		{"next week after a power cut on the air", weeklyStream, func(r restartRoom) {
			r.powerCut(7 * day)
			r.expectRehearsal()
		}},
		{"next week after a break", weeklyStream, func(r restartRoom) {
			r.call("PUT", "/api/v1/shoal/lives/"+r.uuid+"/break", `{"message": ""}`, nil)
			r.say("break", 2)
			r.powerCut(7 * day)
			time.Sleep(2 * time.Second)
			r.expectRehearsal()
		}},
		{"next week without rehearsal", directStream, func(r restartRoom) {
			r.stopEncoder(broadcast.CleanStop)
			r.powerCut(7 * day)
			r.expectContinued("public[old] public[new]")
		}},
		{"next week, unattended", weeklyStream, func(r restartRoom) {
			settings := r.node.RecordingParts().Settings
			assert.NoError(r, settings.Set(r.Context(), media.LiveID(r.uuid), "deadair", map[string]bool{"always": true}, true))
			r.powerCut(7 * day)
			r.expectContinued("public[old] public[new]")
		}},
		{"next week without a record", weeklyStream, func(r restartRoom) {
			r.stopEncoder(broadcast.CleanStop)
			r.stop()
			assert.NoError(r, os.Remove(filepath.Join(r.cfg.Data, "sources.json")))
			assert.NoError(r, filepath.WalkDir(r.cfg.Data, func(path string, _ os.DirEntry, _ error) error {
				return os.Chtimes(path, r.now(), r.now())
			}))
			r.skipTo(r.now().Add(7 * day))
			r.start()
			r.expectRehearsal()
		}},
		{"power cut", weeklyStream, func(r restartRoom) {
			r.powerCut(20 * time.Minute)
			r.expectContinued("public[old new]")
		}},
		{"a power cut has its duration among the problems", concertStream, func(r restartRoom) {
			r.powerCut(20 * time.Minute)
			r.send("new")
			status, _ := r.node.RecordingParts().Lives.Get(media.LiveID(r.uuid))
			var downtime time.Duration
			for _, p := range status.Vitals.History {
				if p.Code == "node_restarted" {
					downtime = time.Duration(p.Seconds) * time.Second
				}
			}
			if (downtime - 20*time.Minute).Abs() > time.Minute {
				r.Errorf("got %+v, want a restart that lasted 20 minutes", status.Vitals.History)
			}
		}},
		{"power cut while the encoder is off", weeklyStream, func(r restartRoom) {
			r.stopEncoder(broadcast.CleanStop)
			r.powerCut(time.Minute)
			r.expectContinued("public[old new]")
		}},
		{"restarts do not renew the wait", weeklyStream, func(r restartRoom) {
			r.stopEncoder(broadcast.CleanStop)
			r.powerCut(7 * time.Minute)
			time.Sleep(2 * time.Minute)
			r.powerCut(7 * time.Minute)
			r.expectRehearsal()
		}},
		{"no clock, encoder stopped", weeklyStream, func(r restartRoom) {
			r.stopEncoder(broadcast.CleanStop)
			r.bootWithoutClock()
			r.expectRehearsal()
		}},
		{"no clock, encoder lost", weeklyStream, func(r restartRoom) {
			r.stopEncoder(broadcast.Lost)
			r.bootWithoutClock()
			time.Sleep(time.Minute)
			r.expectReplays("public[old]")
		}},
		{"no clock, power cut", weeklyStream, func(r restartRoom) {
			r.bootWithoutClock()
			time.Sleep(time.Minute)
			r.expectContinued("public[old new]")
		}},
		{"no clock, late encoder", weeklyStream, func(r restartRoom) {
			r.bootWithoutClock()
			time.Sleep(6 * time.Minute)
			r.expectRehearsal()
		}},
		{"no clock, break", weeklyStream, func(r restartRoom) {
			r.call("PUT", "/api/v1/shoal/lives/"+r.uuid+"/break", `{"message": ""}`, nil)
			r.stopEncoder(broadcast.CleanStop)
			r.bootWithoutClock()
			time.Sleep(10 * time.Minute)
			r.call("DELETE", "/api/v1/shoal/lives/"+r.uuid+"/break", "", nil)
			r.expectContinued("public[old new]")
		}},
		{"no clock, one-time stream", concertStream, func(r restartRoom) {
			r.stopEncoder(broadcast.CleanStop)
			r.bootWithoutClock()
			r.send("check")
			r.expectOnAir(false)
			r.source.Close(broadcast.CleanStop)
			r.call("DELETE", "/api/v1/shoal/lives/"+r.uuid+"/break", "", nil)
			r.expectContinued("public[old new]")
		}},
		{"no clock, one-time stream without rehearsal", oneTimeStream, func(r restartRoom) {
			r.stopEncoder(broadcast.CleanStop)
			r.bootWithoutClock()
			r.expectContinued("private[old new]")
		}},
		{"the clock shows a short outage in time", weeklyStream, func(r restartRoom) {
			r.stopEncoder(broadcast.CleanStop)
			r.bootWithoutClock()
			time.Sleep(10 * time.Second)
			r.syncClock(time.Minute)
			time.Sleep(time.Minute)
			r.expectContinued("public[old new]")
		}},
		{"the clock shows a week too late", weeklyStream, func(r restartRoom) {
			r.bootWithoutClock()
			r.send("check")
			r.syncClock(7 * day)
			time.Sleep(5 * time.Second)
			r.expectOnAir(false)
			r.expectReplays("private[old check]")
		}},
		{"next morning in a conference room", directStream, func(r restartRoom) {
			r.save(0)
			r.press("one")
			r.say("one", 14)
			r.stopEncoder(broadcast.Lost)
			r.bootWithoutClock()
			r.expectContinued("private[old one] public[one] private[new]") // a talk starts at the next segment
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			runRadio(t, func(_ *testing.T, node *radio) { tt.run(newRestartRoom(node, tt.settings)) })
		})
	}
}

// TestOpenBroadcastWithoutUplink boots a hall's node while its voter is unreachable.
func TestOpenBroadcastWithoutUplink(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]uplinkCase{
		"next week":                         {settings: weeklyStream, step: 7 * day, replays: 1},
		"next week with a public server":    {settings: weeklyStream, step: 7 * day, replays: 1, hasPublicServer: true},
		"one-time stream and a wrong clock": {settings: concertStream, step: -time.Hour, hasPublicServer: true},
	} {
		t.Run(name, tt.run)
	}
}

type uplinkCase struct {
	settings        string
	hasPublicServer bool
	step            time.Duration // of the hall's clock while it is off
	replays         int
}

func (tt uplinkCase) run(t *testing.T) {
	t.Parallel()
	const logIn = `{"username":"root","password":"` + apptest.RootPassword + `"}`
	jar, _ := cookiejar.New(nil)
	client := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	cloud := startRolloutNode(t, client, "cloud", nil)
	cloud.cfg.Cluster.Listen = cloud.node.Addr("cluster").String()
	cloud.expect("200", "POST", "/api/v1/shoal/session", logIn, nil)
	var created struct{ Video struct{ UUID string } }
	cloud.expect("200", "POST", "/api/v1/videos/live", `{"name": "Weekly", "channelId": 1, "privacy": 1, "saveReplay": true,
		"replaySettings": {"privacy": 1}, "absenceTimeout": 900, `+tt.settings+`}`, &created)
	studio := "/api/v1/shoal/studio/" + created.Video.UUID
	cloud.expect("204", "POST", studio+"/release", "", nil)
	hall := startRolloutNode(t, client, "hall", nil)
	hall.join(cloud)
	if tt.hasPublicServer {
		cloud.retry("204", "PUT", "/api/v1/shoal/cluster/voter", fmt.Sprintf(`{"node": %q}`, cloud.node.ClusterID()), nil)
	}
	awaitStudio := func(what string, holds func(*shape.Studio) bool) (s shape.Studio) {
		t.Helper()
		eventually.NoError(t, what, func() error {
			s = shape.Studio{}
			if got := hall.call("GET", studio, "", &s); got != "200" || !holds(&s) {
				return fmt.Errorf("got %s: state %s, %+v", got, s.State, s.EventSettings)
			}
			return nil
		})
		return s
	}
	key := awaitStudio("the studio", func(s *shape.Studio) bool { return !s.Rehearsing && !s.NoQuorum }).StreamKey
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	publish := func() (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		p := encoder.Publisher{URL: "rtmp://" + hall.node.Addr("rtmp").String() + "/live/" + key, Source: clip.Loop()}
		running.Go(func() { _ = p.Run(ctx) })
		t.Cleanup(running.Wait)
		return func() { cancel(); running.Wait() }
	}
	stop := publish()
	awaitStudio("the broadcast", func(s *shape.Studio) bool { return s.State == "live" && s.Recording.Seconds > 0 })
	stop()
	hall.stop()
	cloud.stop()

	hall.clock.set(tt.step)
	cloud.clock.set(max(tt.step, 0))
	hall.start()
	hall.expect("200", "POST", "/api/v1/shoal/session", logIn, nil)
	publish()
	isPrivate := func(s *shape.Studio) bool { return s.RehearsalRunning && s.State != "live" }
	awaitStudio("the rehearsal", isPrivate)

	cloud.start()
	eventually.NoError(t, "the replay", func() error {
		var replays struct{ Total int }
		if got := cloud.call("GET", "/api/v1/users/me/videos?isLive=false", "", &replays); got != "200" || replays.Total != tt.replays {
			return fmt.Errorf("got %s: %d replays", got, replays.Total)
		}
		return nil
	})
	awaitStudio("the rehearsal to continue", func(s *shape.Studio) bool { return isPrivate(s) && !s.NoQuorum })
}
