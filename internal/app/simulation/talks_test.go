package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// TestTalksWithoutQuorum cuts the venue off around a talk that must not be recorded. In a script, a
// duration waits, and any word that is not a fault starts that talk.
func TestTalksWithoutQuorum(t *testing.T) {
	for name, script := range map[string]string{
		"quorum returns":         "secret 10s isolate two 12s heal 20s",
		"broadcast is abandoned": "secret 10s isolate two 90s heal 5s connect 20s",
		"broadcast ends":         "secret 10s isolate two 20s stop 5s",
		"node restarts":          "secret 10s isolate two 20s restart connect 20s heal 50s",
		"no encoder":             "secret 10s isolate restart two connect 20s stop restart",
		"next broadcast":         "secret 10s isolate stop 5s two connect 20s stop 5s",
		"second unrecorded talk": "secret 10s isolate two 20s secret2 10s three 20s heal 50s",
		"before the first cut":   "secret isolate 10s two 20s",
		"during the second cut":  "secret 10s isolate-at-cut two 20s stop 5s",
		"crash during the cut":   "secret 10s isolate-at-cut two 20s restart",
		"before the second cut":  "secret 10s two isolate 30s",
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				r := newRoom(t)
				r.play("one connect 10s " + script)
				r.verifyTalks()
			})
		})
	}
}

// TestTalksInUncommittedBroadcast starts a broadcast without quorum. Before it is committed, the talk
// changes, or a spare encoder gives the other nodes a session that it could be merged into.
func TestTalksInUncommittedBroadcast(t *testing.T) {
	const begun = "one isolate connect 10s secret 10s "
	for name, script := range map[string]string{
		"target has ended":          begun + "spare 10s stop-spare two 10s stop 5s",
		"target is open":            begun + "two 10s stop spare 5s heal 10s stop-spare",
		"venue is superseded":       begun + "two 10s spare 5s heal 10s stop-spare",
		"talk is removed":           begun + "spare 10s stop-spare two 10s stop 5s remove-secrets",
		"node restarts":             begun + "spare 10s stop-spare two 10s stop 5s restart",
		"joins after the talk":      begun + "two 10s spare 5s lose-spare heal 50s",
		"joins during the talk":     begun + "spare 5s lose-spare heal 15s two 50s",
		"joins and stops":           begun + "two 10s spare 5s lose-spare heal 5s stop",
		"begins in the talk":        "secret isolate connect 10s two-elsewhere spare 10s stop-spare stop 5s heal 10s two",
		"talk ends elsewhere":       "secret isolate connect 10s stop 5s two-elsewhere heal 10s two",
		"talk starts before commit": "one isolate connect 20s heal secret 20s two 20s",
		"talk ends before commit":   "secret isolate connect 20s heal two 20s",
		"both end before commit":    "secret isolate connect 20s stop 5s heal two 20s",
		"no other session":          begun + "two 20s heal 20s",
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				r := newRoom(t)
				r.play(script)
				r.verifyTalks()
			})
		})
	}
}

// room is a stream with a program.
type room struct {
	*scenario
	venue   *node
	presses []press
}

type press struct {
	talk talks.Talk
	at   time.Time
}

func talkNamed(id string) talks.Talk {
	return talks.Talk{ID: id, Title: id, DoNotRecord: strings.HasPrefix(id, "secret")}
}

func newRoom(t *testing.T) *room {
	s := &scenario{cluster: newCluster(t, "a", "b", "c")}
	r := &room{scenario: s, venue: s.nodes[2]}
	program := []talks.Talk{talkNamed("secret"), talkNamed("secret2"), talkNamed("one"), talkNamed("two"), talkNamed("three")}
	assert.NoError(s.t, r.venue.process.talks.Save(t.Context(), s.stream.ID, 0, program))
	return r
}

func (r *room) play(script string) {
	other, spare := r.nodes[0], &scenario{cluster: r.cluster, unnumbered: true}
	faults := map[string]func(){
		"spare":      func() { spare.connect(other) },
		"stop-spare": func() { spare.disconnect(broadcast.CleanStop) },
		"lose-spare": func() { spare.disconnect(broadcast.Lost) },
		"remove-secrets": func() {
			assert.NoError(r.t, other.process.talks.Save(r.t.Context(), r.stream.ID, 1, []talks.Talk{talkNamed("one"), talkNamed("two")}))
		},
		"two-elsewhere":  func() { assert.NoError(r.t, other.process.starter.Start(r.t.Context(), &r.stream, talkNamed("two"))) },
		"isolate":        func() { r.change(func() { r.isolated = r.venue }) },
		"isolate-at-cut": func() { r.change(func() { r.isolateAt = "catalog.session.rollover/1" }) },
		"heal":           r.heal,
		"connect":        func() { r.connect(r.venue) },
		"stop":           func() { r.disconnect(broadcast.CleanStop) },
		"restart":        func() { r.venue.kill(); r.venue.start() },
	}
	for word := range strings.FieldsSeq(script) {
		if length, err := time.ParseDuration(word); err == nil {
			time.Sleep(length)
		} else if fault := faults[word]; fault != nil {
			fault()
		} else {
			r.presses = append(r.presses, press{talkNamed(word), time.Now()})
			assert.NoError(r.t, r.venue.process.starter.Start(r.t.Context(), &r.stream, talkNamed(word)))
		}
		r.scanDisks()
	}
	r.quiesce()
	r.scanDisks() // for the last segment
}

// servedFrames counts the videos that have each frame, and names the one that is published.
func (r *room) servedFrames() (served map[uint32]int, published map[uint32]string) {
	ctx, p := r.t.Context(), r.venue.process
	served, published = map[uint32]int{}, map[uint32]string{}
	recordings, err := p.catalog.Recordings(ctx, "", 1000)
	assert.NoError(r.t, err)
	for _, rec := range recordings {
		v, err := p.catalog.VideoOfRecording(ctx, rec.Session)
		if assert.NoError(r.t, err); strings.HasPrefix(v.Name, "Recovered") && v.Privacy != catalog.Private {
			r.t.Errorf("%s is not private", v.Name)
		}
		for f, err := range p.replicas.Fragments(ctx, rec.Session, media.Main) {
			assert.NoError(r.t, err)
			for _, number := range frameNumbers(f.Data) {
				served[number]++
				if v.Privacy != catalog.Private {
					published[number] = v.Name
				}
			}
		}
	}
	return served, published
}

// verifyTalks checks that no video has an unrecorded talk, and that the other talks are complete, apart
// from a few seconds at each change.
func (r *room) verifyTalks() {
	served, published := r.servedFrames()
	problems := map[string][]time.Time{}
	for i, f := range r.ledger.frames {
		talk := r.presses[0].talk
		for _, p := range r.presses {
			if !p.at.After(f.sentAt) {
				talk = p.talk
			}
		}
		nearChange := func(d time.Duration) bool {
			return slices.ContainsFunc(r.presses, func(p press) bool { return p.at.Sub(f.sentAt).Abs() < d })
		}
		n := served[uint32(i)]
		name, isPublished := published[uint32(i)]
		if isPublished && name != talk.Title && !nearChange(15*time.Second) {
			problem := fmt.Sprintf("of talk %s are published as %s", talk.ID, name)
			problems[problem] = append(problems[problem], f.sentAt)
		}
		isLost := !talk.DoNotRecord && n == 0 && len(f.sessions) > 0 && !nearChange(5*time.Second)
		if n > 1 || talk.DoNotRecord && n > 0 || isLost {
			problem := fmt.Sprintf("of talk %s are in %d videos", talk.ID, n)
			problems[problem] = append(problems[problem], f.sentAt)
		}
	}
	for problem, times := range problems {
		r.t.Errorf("from %s on, %d frames %s", times[0].Format(time.TimeOnly), len(times), problem)
	}
	p := r.venue.process
	program, err := p.talks.Get(r.t.Context(), r.stream.ID)
	if want := r.presses[len(r.presses)-1].talk.ID; program.Now == nil || program.Now.ID != want {
		r.t.Errorf("current talk is %+v (%v), want %s", program.Now, err, want)
	}
	stored, err := p.store.Sessions()
	assert.NoError(r.t, err)
	for _, session := range stored {
		if status, err := p.catalog.RecordingStatus(r.t.Context(), session); status.State != catalog.RecordingSaved {
			r.t.Errorf("recording %s has no video and was not deleted (%v)", session, err)
		}
	}
}
