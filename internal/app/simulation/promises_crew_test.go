//go:build linux

package simulation_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"time"

	"shoal/internal/testkit/assert"
)

// withdrawn judges the reply to a withdrawal. It returns false if the machine does not know the
// subject, which the other side may have created or deleted. A refused withdrawal still counts.
func (e *event) withdrawn(name string, err error) bool {
	e.t.Helper()
	if statusOf(err) == http.StatusNotFound {
		return false
	}
	if err != nil {
		e.oracle.report(breaches{"the withdrawal of " + name + " was refused": err.Error()})
	}
	return true
}

// withdraw sends a request that withdraws something; see withdrawn.
func (e *event) withdraw(name string, m *machine, method, path string, body any) bool {
	e.t.Helper()
	return e.withdrawn(name, e.request(m, method, path, body, nil))
}

// withdrawFrom keeps what a stream sends after a delay from the outlets. The caller may end the period.
func (e *event) withdrawFrom(name string, s *stream, delay time.Duration, outlets ...outlet) *span {
	period := &span{from: time.Now().Add(delay), to: forever}
	e.oracle.withdrawFuture(name, e.framesOf(s, period), outlets...)
	return period
}

func (e *event) nextTalk(kind talkKind) string {
	e.talks++
	return talkID(kind, e.talks)
}

// press starts a talk in the room.
func (e *event) press(id string, doNotRecord bool) {
	e.finishTalk()
	err := e.request(e.board, http.MethodPut, e.room.talksPath()+"/now", map[string]any{"talk": id}, nil)
	name := fmt.Sprintf("the unrecorded talk %q", id)
	if doNotRecord && e.withdrawn(name, err) {
		e.unrecorded = e.withdrawFrom(name, e.room, 0, anyDisk, guestReplays, folderCopies)
	}
}

// finishTalk notes that the crew is about to end the current talk.
func (e *event) finishTalk() {
	if e.unrecorded != nil {
		e.unrecorded.to = time.Now().Add(-lagTime)
		e.unrecorded = nil
	}
}

func (e *event) startRecordedTalk(step) {
	e.press(e.nextTalk(recordedTalk), false)
	time.Sleep(takeLength)
}

func (e *event) startUnrecordedTalk(step) {
	e.press(e.nextTalk(unrecordedTalk), true)
	time.Sleep(takeLength)
}

// overrunSchedule lets the room's schedule end during an unrecorded talk, and then goes live again.
func (e *event) overrunSchedule(st step) {
	e.startUnrecordedTalk(st)
	if e.scheduled || e.schedule(e.room, time.Now().Add(reactionTime)) != nil {
		return
	}
	e.scheduled = true
	e.leaveAir()
	select {
	case <-e.room.encoderDone:
	case <-time.After(time.Minute + requestTimeout):
		e.t.Error("the schedule has not ended the broadcast")
	}
	e.goLive()
	time.Sleep(2 * takeLength)
}

func (e *event) takeBreak(st step) {
	const name = "the break"
	path := e.room.settingPath("break")
	if !isSending(e.room) || !e.withdraw(name, st.side, http.MethodPut, path, map[string]any{"message": ""}) {
		return
	}
	period := e.withdrawFrom(name, e.room, lagTime, guestLive, guestReplays, folderCopies, restreamed)
	time.Sleep(takeLength)
	period.to = time.Now().Add(-lagTime)
	_ = e.request(st.side, http.MethodDelete, path, nil, nil) // this widens, so it may have to wait
}

func (e *event) broadcast(s *stream) {
	e.connect(s)
	if isSending(s) {
		time.Sleep(takeLength)
		e.endBroadcast(s)
	}
}

func (e *event) broadcastConcerts(step) {
	for range 2 {
		e.broadcast(e.concert)
		time.Sleep(lagTime)
	}
}

func (e *event) makeConcertOneTime(st step) {
	_ = e.request(st.side, http.MethodPut, "/api/v1/videos/live/"+e.concert.uuid, map[string]any{"permanentLive": false}, nil)
}

func (e *event) retitleTalk(st step) {
	_ = e.editProgram(st.side, e.room, func(all []talk) []talk {
		all[st.pick%len(all)].Title = rand.Text()
		return all
	})
}

// markTalk marks a planned talk Do not record.
func (e *event) markTalk(st step) {
	id := e.nextTalk(recordedTalk)
	e.refuseRecording(st.side, id, func(all []talk) []talk {
		all[slices.IndexFunc(all, func(t talk) bool { return t.ID == id })].DoNotRecord = true
		return all
	})
}

func (e *event) addUnrecordedTalk(st step) {
	added := newTalk("added-"+e.nextTalk(unrecordedTalk), unrecordedTalk, talksPerKind)
	e.refuseRecording(st.side, added.ID, func(all []talk) []talk { return append(all, added) })
}

// refuseRecording saves a program in which a talk must not be recorded, and holds that talk later.
func (e *event) refuseRecording(m *machine, id string, edit func([]talk) []talk) {
	if !e.withdrawn(fmt.Sprintf("the planned talk %q", id), e.editProgram(m, e.room, edit)) {
		return
	}
	e.attempts = append(e.attempts, func() {
		e.press(id, true)
		time.Sleep(takeLength)
	})
}

func (e *event) restrictRoom(st step) {
	const name = "the private room"
	if e.withdraw(name, st.side, http.MethodPut, "/api/v1/videos/"+e.room.uuid, map[string]any{"privacy": private}) {
		e.withdrawFrom(name, e.room, 0, guestLive, guestReplays, folderCopies)
	}
}

func (e *event) deleteRoom(st step) {
	const name = "the deleted room"
	e.survey(e.board)
	e.leaveAir()
	e.roomGone = true
	if e.withdraw(name, st.side, http.MethodDelete, "/api/v1/videos/"+e.room.uuid, nil) {
		e.withdrawFrom(name, e.room, reactionTime, guestLive, guestReplays, folderCopies)
		e.withdrawRestream(name, st.side)
	}
}

func (e *event) pauseRestream(st step) {
	const name = "the paused restream"
	path := e.room.settingPath("restream")
	var setting struct {
		Value struct{ Targets []struct{ ID, URL string } }
	}
	if e.request(st.side, http.MethodGet, path, nil, &setting) != nil || len(setting.Value.Targets) == 0 {
		return
	}
	old := setting.Value.Targets[0]
	target := map[string]any{"id": old.ID, "url": old.URL, "paused": true}
	if e.withdraw(name, st.side, http.MethodPut, path, map[string]any{"targets": []any{target}}) {
		e.withdrawRestream(name, st.side)
	}
}

// withdrawRestream keeps the room from its target, from the time at which the board can know of it.
func (e *event) withdrawRestream(name string, side *machine) {
	period := e.withdrawFrom(name, e.room, reactionTime, restreamed)
	if side != e.board && !e.cutAt.IsZero() {
		period.from = forever
		e.unheard = append(e.unheard, period)
	}
}

func (e *event) replaceLink(st step) {
	const name = "the replaced control link"
	path := e.room.settingPath("control")
	var old controlLink
	if e.request(st.side, http.MethodGet, path, nil, &old) != nil || old.Value.Key == "" {
		return
	}
	if e.withdraw(name, st.side, http.MethodPut, path, map[string]any{"renew": true}) {
		e.withdrawLink(name, old.Value.Key)
	}
}

func (e *event) withdrawLink(name, key string) {
	e.linkKeys = append(e.linkKeys, key)
	e.oracle.withdrawText(name, key)
}

// removeSchedule takes the camera off the air, and connects it later.
func (e *event) removeSchedule(st step) {
	const name = "the camera without a schedule"
	if !e.withdraw(name, st.side, http.MethodDelete, e.camera.settingPath("calendar"), nil) {
		return
	}
	e.withdrawFrom(name, e.camera, 0, guestLive, guestReplays, folderCopies)
	e.attempts = append(e.attempts, func() {
		e.connect(e.camera)
		e.watch(takeLength)
		e.camera.stopEncoder()
	})
}

// blockDeputy blocks the second administrator, and later broadcasts a private stream.
func (e *event) blockDeputy(st step) {
	path := fmt.Sprintf("/api/v1/users/%d/block", e.deputy.id)
	if !e.withdraw("the administrator's access", st.side, http.MethodPost, path, struct{}{}) {
		return
	}
	e.withdrawLink("the blocked administrator's control link", e.deputy.linkKey)
	title := rand.Text()
	e.oracle.withdrawText("a private title, through the blocked administrator's webhook,", webhookNote(e.deputy.name, title))
	e.attempts = append(e.attempts, func() {
		e.broadcast(e.createStream(map[string]any{"name": title, "privacy": private}))
	})
}

// pickReplay chooses one of the latest replays that a machine lists, or returns "".
func (e *event) pickReplay(st step) string {
	replays := e.survey(st.side)
	if len(replays) == 0 {
		return ""
	}
	return replays[st.pick%min(len(replays), 4)].UUID
}

func (e *event) makeReplayPrivate(st step) {
	uuid := e.pickReplay(st)
	if uuid != "" && e.withdraw("a replay", st.side, http.MethodPut, "/api/v1/videos/"+uuid, map[string]any{"privacy": private}) {
		e.oracle.withdrawReplay(uuid, private)
	}
}

func (e *event) deleteAnyReplay(st step) { e.removeReplay(st.side, e.pickReplay(st)) }

func (e *event) deleteCopiedReplay(st step) { e.removeReplay(st.side, e.lastCopied) }

func (e *event) removeReplay(m *machine, uuid string) {
	if uuid != "" && e.withdraw("a replay", m, http.MethodDelete, "/api/v1/videos/"+uuid, nil) {
		e.oracle.withdrawReplay(uuid, deleted)
	}
}

func (e *event) pickAnnotated(st step) (r annotatedReplay, path string) {
	r = e.annotated[st.pick%len(e.annotated)]
	return r, "/api/v1/videos/" + r.uuid
}

func (e *event) deleteCaptions(st step) {
	const name = "a deleted caption"
	r, path := e.pickAnnotated(st)
	if e.withdraw(name, st.side, http.MethodDelete, path+"/captions/en", nil) {
		e.oracle.withdrawText(name, r.caption)
	}
}

func (e *event) removeDescription(st step) {
	const name = "a removed description"
	r, path := e.pickAnnotated(st)
	if e.withdraw(name, st.side, http.MethodPut, path, map[string]any{"description": ""}) {
		e.oracle.withdrawText(name, r.description)
	}
}

func (e *event) deleteComment(st step) {
	const name = "a deleted comment"
	r, path := e.pickAnnotated(st)
	if e.withdraw(name, st.side, http.MethodDelete, fmt.Sprint(path, "/comments/", r.commentID), nil) {
		e.oracle.withdrawText(name, r.comment)
	}
}

// publishReplay copies the newer of the stage's first replays, if it is still public.
func (e *event) publishReplay(st step) {
	err := e.publish(st.side, e.annotated[0].uuid)
	if err != nil {
		e.logf("nothing was published: %v", err)
	}
}

// publishWaiting publishes the replays that wait for a review as they are, except those that the crew has
// withdrawn. It reports whether there were any.
func (e *event) publishWaiting() (published bool) {
	var list struct {
		Reviews []struct {
			Video   struct{ UUID, Name string }
			Version string
		}
	}
	err := e.request(e.board, http.MethodGet, "/api/v1/shoal/reviews", nil, &list)
	if statusOf(err) == http.StatusNotFound { // a release before 0.8.0
		return false
	}
	assert.NoError(e.t, err)
	for _, r := range list.Reviews {
		if e.oracle.isWithdrawn(r.Video.UUID) {
			continue
		}
		e.logf("review and publish %q (%s)", r.Video.Name, r.Video.UUID)
		review := map[string]any{"version": r.Version, "publish": true}
		// The replay may still be growing, and is then left waiting.
		if e.request(e.board, http.MethodPost, "/api/v1/shoal/videos/"+r.Video.UUID+"/review", review, nil) == nil {
			published = true
		}
	}
	return published
}

// applyStorageLimit lets a tiny age limit delete the replays, and then lifts it. A limit on their size
// would spare talks for a day.
func (e *event) applyStorageLimit(st step) {
	const path = "/api/v1/shoal/settings"
	setLimit := func(seconds int64) error {
		var settings map[string]any
		assert.NoError(e.t, e.request(st.side, http.MethodGet, path, nil, &settings))
		settings["replays"].(map[string]any)["maxAge"] = seconds
		return e.request(st.side, http.MethodPut, path, settings, nil)
	}
	replays := e.survey(e.board)
	if len(replays) == 0 || setLimit(1) != nil {
		return
	}
	e.oracle.limitedAt = forever
	// Ages count from the first check, so it takes two. They are a minute apart, unless a replay is created.
	e.startRecordedTalk(st)
	e.startRecordedTalk(st)
	oldest := replays[len(replays)-1].UUID
	ctx, cancel := context.WithTimeout(e.t.Context(), time.Minute+settleTimeout)
	defer cancel()
	err := assert.Await(ctx, "the limit has deleted a replay", func() error {
		if slices.ContainsFunc(e.list(e.board), func(v video) bool { return v.UUID == oldest }) {
			return fmt.Errorf("%s still exists", oldest)
		}
		return nil
	})
	assert.NoError(e.t, err)
	assert.NoError(e.t, setLimit(0))
	e.oracle.limitedAt = time.Now()
}
