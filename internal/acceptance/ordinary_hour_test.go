//go:build linux

package acceptance

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"shoal/internal/live/status"
	"shoal/internal/simulate/encoder"
	simulated "shoal/internal/simulate/viewer"
	"shoal/internal/sys/health"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// ordinaryCycle is about how long ordinaryDay.runCycle takes.
const ordinaryCycle = 4 * time.Minute

// TestOrdinaryHour runs a conference room and a radio station on three nodes, with talks, breaks and
// hand-overs. Nothing fails, so no node may raise an alarm.
//
//shoal:test idle
func TestOrdinaryHour(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, *longRun)
	cycles := max(1, int(*longRun/ordinaryCycle))
	d := startOrdinaryDay(t, cycles)
	stopWatching := d.background(d.watch)
	for cycle := range cycles {
		d.runCycle(cycle)
	}
	stopWatching()
	d.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+d.room+"/end", nil, nil)
	d.checkSummaries(cycles)
}

// ordinaryDay is a cluster with its streams and people. The station is on the first node, and the room's
// encoder on the second.
type ordinaryDay struct {
	*site
	nodes         []*site
	room, station string
	step          atomic.Value // the string that describes what is happening

	languageKey      string
	voice            iter.Seq[encoder.Packet]
	stopInterpreting func()
	captionPath      string
	stopCaptioning   func()
	presenterURLs    map[string]string
	presenterFile    string
	presenter        *program
}

func startOrdinaryDay(t *testing.T, cycles int) *ordinaryDay {
	c := startCluster(t, 3, radioOptions())
	d := &ordinaryDay{site: logInAsRoot(t, c.nodes[0])}
	for _, n := range c.nodes {
		d.nodes = append(d.nodes, &site{T: t, Account: d.At(n), node: n})
	}
	d.step.Store("setting up")
	d.setUpStation()
	d.setUpRoom(c, cycles)
	return d
}

// setUpStation schedules a show that lasts for the whole test, and puts its first presenter on the air.
func (d *ordinaryDay) setUpStation() {
	api := d.startStation()
	d.station = filepath.Base(api)
	d.presenterFile = filepath.Join(d.TempDir(), "show.mp3")
	tone := encodeFile(d.T, "show.mp3", nil, "-f lavfi -i sine=1000:r=44100:d=30 -af volume=12dB -ac 2 -b:a 128k")
	assert.NoError(d, os.WriteFile(d.presenterFile, tone, 0o600))
	d.presenterURLs = map[string]string{}
	for _, name := range []string{"Anna", "Ben"} {
		var created struct{ Password string }
		d.mustCall(http.MethodPost, api+"/presenters", map[string]any{"name": name}, &created)
		d.presenterURLs[name] = fmt.Sprintf("icecast://source:%s@%s/harbor", created.Password, listenerAddress(d.T, d.node, "icecast"))
	}
	d.present("Anna")

	var schedule struct{ Value map[string]any }
	d.mustCall(http.MethodGet, api+"/schedule", nil, &schedule)
	now := time.Now().UTC()
	schedule.Value["timeZone"] = "UTC"
	schedule.Value["slots"] = append(schedule.Value["slots"].([]any), map[string]any{
		"name":       "Jazz",
		"show":       true,
		"presenters": []string{"Anna", "Ben"},
		"days":       []int{1, 2, 3, 4, 5, 6, 7},
		"start":      now.Format("15:04"),
		"end":        now.Add(*longRun + time.Hour).Format("15:04"),
	})
	d.mustCall(http.MethodPut, api+"/schedule", schedule.Value, nil)
}

// setUpRoom starts a recorded stream with a program, a language, captions, a restream and viewers.
func (d *ordinaryDay) setUpRoom(c *cluster, cycles int) {
	v, in := d.createLive("Main hall", nil)
	d.room = v.UUID
	var program []map[string]any
	for i := range 2 * cycles {
		start := time.Now().Add(time.Duration(i) * ordinaryCycle / 2)
		program = append(program, map[string]any{"id": talkID(i), "title": talkID(i), "start": start, "end": start.Add(ordinaryCycle / 2)})
	}
	d.mustCall(http.MethodPut, d.roomPath("/talks"), map[string]any{"talks": program}, nil)
	_, target := newSite(d.T, node.Options{}).createLive("Elsewhere", map[string]any{"permanentLive": true, "saveReplay": false})
	targets := []restreamTarget{{URL: target.URL, Key: target.Key}}
	d.mustCall(http.MethodPut, d.roomPath("/restream"), map[string]any{"targets": targets}, nil)
	d.languageKey, d.voice = d.setLanguage(d.room, "fr"), speechSource(d.T, new(atomic.Int64))
	d.captionPath = strings.TrimPrefix(d.captionURL(d.room), d.node.URL(""))
	c.awaitConverged()

	runPublisher(d.T, &encoder.Publisher{URL: c.nodes[1].Server() + "/" + in.Key, Source: clip(d.T, "25 small").Loop()})
	d.awaitPlayable(d.room)
	for _, n := range c.nodes {
		d.background(func(ctx context.Context) { d.view(ctx, n) })
	}
}

func talkID(i int) string { return fmt.Sprint("talk", i) }

func (d *ordinaryDay) roomPath(suffix string) string { return "/api/v1/shoal/lives/" + d.room + suffix }

// runCycle holds two talks, with a pause between them and a break after them.
func (d *ordinaryDay) runCycle(cycle int) {
	d.during("the first talk", 30*time.Second, func() {
		d.interpret(2)
		d.caption()
		d.startTalk(talkID(2 * cycle))
	})
	d.during("an interpreter takes over on another node", 20*time.Second, func() {
		stopFirst := d.stopInterpreting
		d.interpret(0)
		d.sleep(3 * time.Second)
		stopFirst()
	})
	d.during("the presenters hand over", 20*time.Second, func() {
		d.stopPresenting()
		d.sleep(4 * time.Second)
		d.present("Ben")
	})
	d.expectHeard(d.room, "source", "recording", "restream", "interpreter", "captioner")
	d.expectHeard(d.station, "presenter")
	d.during("the pause between talks", 35*time.Second, func() {
		d.startTalk("")
		d.stopInterpreting()
		d.stopCaptioning()
	})
	d.during("the second talk", 25*time.Second, func() {
		d.startTalk(talkID(2*cycle + 1))
		d.sleep(3 * time.Second)
		d.interpret(1)
		d.caption()
	})
	d.during("one interpreter stops before the other starts", 20*time.Second, func() {
		d.stopInterpreting()
		d.sleep(5 * time.Second)
		d.interpret(2)
	})
	d.during("the break, and music instead of a presenter", 40*time.Second, func() {
		d.pause(d.room)
		d.stopInterpreting()
		d.stopCaptioning()
		d.stopPresenting()
	})
	d.during("the end of the break", 20*time.Second, func() {
		d.interpret(0)
		d.resume(d.room)
		d.caption()
		d.present("Anna")
	})
	d.during("the end of the second talk", 5*time.Second, func() {
		d.startTalk("")
		d.stopInterpreting()
		d.stopCaptioning()
	})
}

// during makes a change, and lets time pass.
func (d *ordinaryDay) during(step string, length time.Duration, change func()) {
	d.Log(time.Now().Format(time.TimeOnly), step)
	d.step.Store(step)
	change()
	d.sleep(length)
}

// background runs a function until it is stopped or the test ends.
func (d *ordinaryDay) background(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(d.Context())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	d.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

// startTalk finishes the current talk if id is "".
func (d *ordinaryDay) startTalk(id string) {
	d.mustCall(http.MethodPut, d.roomPath("/talks/now"), map[string]any{"talk": id}, nil)
}

func (d *ordinaryDay) interpret(node int) {
	d.stopInterpreting = runPublisher(d.T, &encoder.Publisher{URL: d.nodes[node].node.Server() + "/" + d.languageKey, Source: d.voice})
}

// caption makes the requests of the typing page.
func (d *ordinaryDay) caption() {
	n := d.nodes[2]
	d.stopCaptioning = d.background(func(ctx context.Context) {
		for range retry.Poll(ctx, 3*time.Second) { // the check shows whether the requests arrive
			_, _, _ = n.node.Get(ctx, n.node.URL(d.captionPath))
			text := strings.NewReader("Good morning.")
			if reply, err := n.Send(ctx, http.MethodPost, d.captionPath, http.Header{}, text, text.Size()); err == nil {
				_ = reply.Body.Close()
			}
		}
	})
}

func (d *ordinaryDay) present(name string) {
	const options = "-v error -re -stream_loop -1 -i %s -c copy -content_type audio/mpeg -f mp3 %s"
	p, err := startProcess(d.T, nil, "ffmpeg", strings.Fields(fmt.Sprintf(options, d.presenterFile, d.presenterURLs[name]))...)
	assert.NoError(d, err)
	d.presenter = p
	d.waitFor(name+" is on the air", func() bool {
		var reply struct{ Name string }
		d.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+d.station+"/on-air", nil, &reply)
		return reply.Name == name
	})
}

func (d *ordinaryDay) stopPresenting() { assert.NoError(d, d.presenter.stop(syscall.SIGINT)) }

// view watches the room through a node, and returns to it after each break.
func (d *ordinaryDay) view(ctx context.Context, n *node.Node) {
	options := simulated.Options{Addr: n.HTTP, Playlist: "/static/streaming-playlists/hls/" + d.room + "/master.m3u8"}
	for range retry.Poll(ctx, time.Second) {
		if v, err := simulated.New(ctx, options, new(simulated.Counters)); err == nil {
			v.Run(ctx)
		}
	}
}

// expectHeard shows that the quiet comes from checks that observe something.
func (d *ordinaryDay) expectHeard(stream string, checks ...string) {
	for i, n := range d.nodes {
		eventually.NoError(d, fmt.Sprint("the checks on node ", i), func() error {
			var reply struct{ Checks []health.Result }
			if err := n.Call(d.Context(), http.MethodGet, "/api/v1/shoal/studio/"+stream+"/checks", nil, &reply); err != nil {
				return err
			}
			isKept := map[string]bool{}
			for _, r := range reply.Checks {
				isKept[r.Check] = isKept[r.Check] || r.State == health.Good && !r.Idle
			}
			for _, check := range checks {
				if !isKept[check] {
					return fmt.Errorf("%s is not good in %+v", check, reply.Checks)
				}
			}
			return nil
		})
	}
}

// watch reads every node as its pages would, and reports each alarm once per step.
func (d *ordinaryDay) watch(ctx context.Context) {
	isReported := map[string]bool{}
	for range retry.Poll(ctx, 2*time.Second) {
		for i, n := range d.nodes {
			alarms, err := n.alarms(ctx, d.room, d.station)
			if err != nil && ctx.Err() == nil {
				alarms["a failed request"] = err.Error()
			}
			for kind, text := range alarms {
				if key := fmt.Sprintf("%s during %q", kind, d.step.Load()); !isReported[key] {
					isReported[key] = true
					d.Errorf("%s: node %d shows %s: %s", time.Now().Format(time.TimeOnly), i, key, text)
				}
			}
		}
	}
}

// alarms describes what the overview, and the streams' status and checks, show as a problem.
func (h *site) alarms(ctx context.Context, streams ...string) (map[string]string, error) {
	alarms := map[string]string{}
	var overview struct {
		Problems []struct{ Kind, Name, Detail string }
	}
	err := h.Call(ctx, http.MethodGet, "/api/v1/shoal/problems", nil, &overview)
	for _, p := range overview.Problems {
		if p.Kind != "check" { // shoal doctor's findings are about the test machine, such as its clock
			alarms[p.Kind+" in the overview"] = fmt.Sprintf("%+v", p)
		}
	}
	for _, stream := range streams {
		var studio struct{ Status status.StreamStatus }
		var strip struct{ Checks []health.Result }
		path := "/api/v1/shoal/studio/" + stream
		err = errors.Join(err, h.Call(ctx, http.MethodGet, path, nil, &studio), h.Call(ctx, http.MethodGet, path+"/checks", nil, &strip))
		if s := studio.Status; s.Problem != nil {
			alarms[s.Problem.Code+" in the status"] = fmt.Sprintf("%s: %+v", stream, s.Problem)
		} else if s.Level == "error" {
			alarms["the phase "+s.Phase] = stream
		}
		for _, r := range strip.Checks {
			if r.IsProblem() {
				alarms[r.Reason+" in the checks"] = fmt.Sprintf("%+v", r)
			}
		}
	}
	return alarms, err
}

// checkSummaries expects a replay of each talk, and no problem in any summary.
func (d *ordinaryDay) checkSummaries(cycles int) {
	var talks []string
	for i := range 2 * cycles {
		talks = append(talks, talkID(i))
	}
	videos := []string{d.room, d.station}
	for _, replay := range d.awaitTalks(d.room, talks...) {
		videos = append(videos, replay.UUID)
	}
	for _, video := range videos {
		var summary struct{ Problems []status.StreamFinding }
		eventually.NoError(d, "the summary", func() error {
			return d.Call(d.Context(), http.MethodGet, "/api/v1/shoal/videos/"+video+"/summary", nil, &summary)
		})
		if len(summary.Problems) > 0 {
			d.Errorf("the summary of %s (room %s) lists %+v", video, d.room, summary.Problems)
		}
	}
}
