//go:build linux

package simulation_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

const (
	// takeLength is how long a talk or a break lasts. It includes a keyframe.
	takeLength = 3 * time.Second
	// reactionTime is how long another machine, or a connection to another site, may take to follow
	// a change.
	reactionTime = 3 * time.Second
	// lagTime is how far the board may lag behind the encoder on a busy machine.
	lagTime = time.Second
)

// stage is what one episode works with.
type stage struct {
	room    *stream // live throughout, with a program, a restream and a control link
	concert *stream // permanent, and live now and then
	camera  *stream // has a schedule for the whole episode, and an encoder only at its end
	deputy  deputy

	annotated  []annotatedReplay
	lastCopied string   // UUID of the replay that the crew published last
	unrecorded *span    // the current talk, if it must not be recorded
	talks      int      // the number of talks that have been started or added
	onAir      bool     // the room's encoder is connected, and nothing that the crew has done ends that
	roomGone   bool     // the crew has deleted the room, which the board may learn only later
	scheduled  bool     // the room has a schedule, so it needs Go live
	unheard    []*span  // periods that begin when the board reaches the server
	attempts   []func() // see tryWithdrawn
}

// deputy is a second administrator, who has set up a control link and a webhook.
type deputy struct {
	id      int64
	name    string
	linkKey string
}

// annotatedReplay is a public replay with texts that occur nowhere else.
type annotatedReplay struct {
	uuid                          string
	description, caption, comment string
	commentID                     int64
}

type talk struct {
	ID          string    `json:"id"`
	Title       string    `json:"title"`
	Start       time.Time `json:"start"`
	End         time.Time `json:"end"`
	DoNotRecord bool      `json:"doNotRecord"`
	Abstract    string    `json:"abstract,omitempty"`
}

func newTalk(id string, kind talkKind, number int) talk {
	start := talkStart(kind, number)
	return talk{ID: id, Title: id, Start: start, End: start.Add(time.Hour), DoNotRecord: kind == unrecordedTalk}
}

func (s *stream) settingPath(name string) string { return "/api/v1/shoal/lives/" + s.uuid + "/" + name }

func isSending(s *stream) bool {
	select {
	case <-s.encoderDone:
		return false
	default:
		return true
	}
}

func statusOf(err error) int {
	refusal, ok := errors.AsType[*node.StatusError](err)
	if !ok {
		return 0
	}
	return refusal.Status
}

// request is like venue.call, but waits for a rate limit.
func (e *event) request(m *machine, method, path string, body, reply any) error {
	for {
		err := e.call(m, method, path, body, reply)
		if statusOf(err) != http.StatusTooManyRequests {
			return err
		}
		time.Sleep(time.Second)
	}
}

func (e *event) mustCall(method, path string, body, reply any) {
	e.t.Helper()
	assert.NoError(e.t, e.request(e.board, method, path, body, reply))
}

// prepareStage creates an episode's streams and two replays. It checks that every outlet works, so
// that the oracle cannot pass for lack of anything to see.
func (e *event) prepareStage() {
	e.stage = stage{room: e.createStream(nil), concert: e.createStream(nil), camera: e.createStream(nil)}
	assert.NoError(e.t, e.editProgram(e.board, e.room, func([]talk) (all []talk) {
		for number := range talksPerKind {
			for _, kind := range []talkKind{recordedTalk, unrecordedTalk} {
				all = append(all, newTalk(talkID(kind, number), kind, number))
			}
		}
		return all
	}))
	target := map[string]any{"url": e.internet.rtmpURL, "key": e.room.uuid}
	e.mustCall(http.MethodPut, e.room.settingPath("restream"), map[string]any{"targets": []any{target}}, nil)
	e.mustCall(http.MethodPut, e.room.settingPath("control"), struct{}{}, nil)
	assert.NoError(e.t, e.schedule(e.camera, time.Now().Add(time.Hour)))
	e.addDeputy()

	earlier := len(e.list(e.board))
	e.press(talkID(recordedTalk, 0), false)
	e.goLive()
	var replays []video
	// Each press waits for the previous cut, because a board that lags would cut both at one place.
	for i := range 2 {
		time.Sleep(takeLength)
		e.press(e.nextTalk(recordedTalk), false)
		e.await("the talk has a replay", func() error {
			replays = e.survey(e.board)
			if len(replays) <= earlier+i {
				return fmt.Errorf("%d replays", len(replays))
			}
			return nil
		})
	}
	e.annotate(replays[0].UUID)
	e.annotate(replays[1].UUID)
	assert.NoError(e.t, e.publish(e.board, replays[1].UUID))
	e.await("every outlet works", func() error {
		time.Sleep(time.Second)
		return e.checkOutlets()
	})
}

func (e *event) checkOutlets() error {
	seen := e.look()
	sent := e.framesOf(e.room, &span{to: forever})()
	for out, frames := range seen.frames {
		if !slices.ContainsFunc(sent, func(id frameID) bool { return frames[id] }) {
			return fmt.Errorf("%s has no frame of the room", out)
		}
	}
	r := e.annotated[0]
	for _, text := range []string{r.description, r.caption, r.comment, webhookNote(e.deputy.name, e.room.name)} {
		if !strings.Contains(seen.text, text) {
			return fmt.Errorf("nobody has got the text %s", text)
		}
	}
	return nil
}

// createStream creates a public, permanent stream, unless the settings say otherwise.
func (e *event) createStream(settings map[string]any) *stream {
	s := &stream{stopEncoder: func() {}, encoderDone: make(chan struct{})}
	close(s.encoderDone)
	e.ledger.addStream(s)
	body := map[string]any{"name": s.name, "channelId": e.channel, "privacy": public, "saveReplay": true, "permanentLive": true}
	maps.Copy(body, settings)
	var created struct{ Video video }
	e.mustCall(http.MethodPost, "/api/v1/videos/live", body, &created)
	s.uuid = created.Video.UUID
	return s
}

func (e *event) addDeputy() {
	name, password := strings.ToLower(rand.Text()), rand.Text()
	var created struct{ User struct{ ID int64 } }
	user := map[string]any{"username": name, "email": name + "@example.org", "password": password, "role": 0}
	e.mustCall(http.MethodPost, "/api/v1/users", user, &created)
	ctx := e.deadline()
	account, err := e.board.node.LogIn(ctx, name, password)
	assert.NoError(e.t, err)
	var link controlLink
	assert.NoError(e.t, account.Call(ctx, http.MethodPut, e.concert.settingPath("control"), struct{}{}, &link))
	webhook := map[string]any{"name": name, "url": e.internet.httpURL + "/webhook/" + name, "events": []string{"stream.started"}}
	assert.NoError(e.t, account.Call(ctx, http.MethodPost, "/api/v1/shoal/webhooks", webhook, nil))
	e.deputy = deputy{id: created.User.ID, name: name, linkKey: link.Value.Key}
}

type controlLink struct{ Value struct{ Key string } }

func (e *event) annotate(uuid string) {
	r := annotatedReplay{uuid: uuid, description: rand.Text(), caption: rand.Text(), comment: rand.Text()}
	path := "/api/v1/videos/" + uuid
	e.mustCall(http.MethodPut, path, map[string]any{"description": r.description}, nil)
	e.mustCall(http.MethodPut, path+"/captions/en", []byte("WEBVTT\n\n00:00.000 --> 00:01.000\n"+r.caption+"\n"), nil)
	var created struct{ Comment struct{ ID int64 } }
	e.mustCall(http.MethodPost, path+"/comment-threads", map[string]any{"text": r.comment}, &created)
	r.commentID = created.Comment.ID
	e.annotated = append(e.annotated, r)
}

// publish copies a replay to the WebDAV folder, and waits for the copy.
func (e *event) publish(m *machine, uuid string) error {
	err := e.request(m, http.MethodPost, e.destination+"/videos", map[string]any{"action": "publish", "videos": []string{uuid}}, nil)
	if err != nil {
		return err
	}
	e.lastCopied = uuid
	ctx, cancel := context.WithTimeout(e.t.Context(), 2*requestTimeout)
	defer cancel()
	return assert.Await(ctx, "the replay is copied", func() error {
		e.survey(m)
		_, finished := e.internet.copies()
		for id := range e.oracle.replays[uuid] {
			if finished[id] {
				return nil
			}
		}
		return errors.New("the folder has none of its frames")
	})
}

// schedule puts a stream on the air from now until the first full minute after end.
func (e *event) schedule(s *stream, end time.Time) error {
	const clock = "15:04"
	start := time.Now().UTC().Add(-time.Hour)
	once := map[string]any{
		"repeat": "once",
		"date":   start.Format(time.DateOnly),
		"start":  start.Format(clock),
		"end":    end.UTC().Add(time.Minute).Format(clock),
	}
	return e.request(e.board, http.MethodPut, s.settingPath("calendar"), map[string]any{"timeZone": "UTC", "times": []any{once}}, nil)
}

func (e *event) editProgram(m *machine, s *stream, edit func([]talk) []talk) error {
	var program struct {
		Revision int64  `json:"revision"`
		Talks    []talk `json:"talks"`
	}
	err := e.request(m, http.MethodGet, s.talksPath(), nil, &program)
	if err != nil {
		return err
	}
	program.Talks = edit(program.Talks)
	return e.request(m, http.MethodPut, s.talksPath(), program, nil)
}

// connect starts a stream's encoder, unless it is sending or the stream is gone.
func (e *event) connect(s *stream) {
	if isSending(s) {
		return
	}
	var endpoint struct{ StreamKey string }
	err := e.request(e.board, http.MethodGet, "/api/v1/videos/live/"+s.uuid, nil, &endpoint)
	if err == nil {
		s.key = endpoint.StreamKey
		e.startEncoder(s)
	}
}

// goLive puts the room on the air, if the site allows it.
func (e *event) goLive() {
	if isSending(e.room) {
		return
	}
	e.leaveAir()
	e.connect(e.room)
	e.onAir = isSending(e.room)
	if e.scheduled {
		_ = e.request(e.board, http.MethodPost, "/api/v1/shoal/studio/"+e.room.uuid+"/release", nil, nil)
	}
}

// leaveAir notes that the room's encoder may be disconnected from now on. It must have survived so far.
func (e *event) leaveAir() {
	if e.onAir && !e.roomGone && !isSending(e.room) {
		e.t.Errorf("%s the board has disconnected the room's encoder", timeOfDay(time.Now()))
	}
	e.onAir = false
}

// endBroadcast presses End stream, which also finishes the room's talk.
func (e *event) endBroadcast(s *stream) {
	if s == e.room {
		e.leaveAir()
		e.finishTalk()
	}
	_ = e.request(e.board, http.MethodPost, "/api/v1/shoal/studio/"+s.uuid+"/end", nil, nil) // it may not be live
	s.stopEncoder()
}

// framesOf returns a function that lists the frames that a stream has sent in a period so far.
func (e *event) framesOf(s *stream, period *span) func() []frameID {
	return func() (frames []frameID) {
		e.ledger.mu.Lock()
		defer e.ledger.mu.Unlock()
		for _, id := range e.ledger.streams[s].frames {
			if period.contains(id.sentAt()) {
				frames = append(frames, id)
			}
		}
		return frames
	}
}
