//go:build linux

package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/simulate/stamp"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// requestTimeout limits each of the crew's requests.
const requestTimeout = 20 * time.Second

// talksPerKind is the number of recorded talks in a room's program, and that of unrecorded talks.
const talksPerKind = 20

type talkKind string

const (
	noTalk         talkKind = ""
	recordedTalk   talkKind = "recorded"
	unrecordedTalk talkKind = "unrecorded"
)

// stream is a stream as the crew knows it.
type stream struct {
	name, uuid, key string
	isRoom          bool
	finished        bool // the stage needs a new stream
	talk            talkKind
	talksStarted    int
	stopEncoder     func()
	encoderDone     chan struct{}
}

// video is an entry in the crew's list of videos.
type video struct {
	UUID     string
	Name     string
	IsLive   bool
	Duration int // in seconds
	Privacy  struct{ ID audience }
	frames   []frameID

	MayContainRefusedTalk bool
}

// call sends a request as the crew, and logs a refusal or a slow reply.
func (v *venue) call(m *machine, method, path string, body, reply any) error {
	ctx, cancel := context.WithTimeout(v.t.Context(), requestTimeout)
	defer cancel()
	start := time.Now()
	err := m.crew.Call(ctx, method, path, body, reply)
	if err != nil {
		v.logf("the %s refused: %v", m.name, err)
	}
	if took := time.Since(start); took > time.Second {
		v.logf("%s %s took %v", method, path, took.Round(time.Millisecond))
	}
	return err
}

// change makes a change that must work with or without the line. It returns false if the machine
// does not know the video, which the other side may have created or deleted.
func (v *venue) change(m *machine, method, path string, body any) bool {
	err := v.call(m, method, path, body, nil)
	refusal, _ := errors.AsType[*node.StatusError](err)
	if refusal != nil && refusal.Status == http.StatusNotFound {
		return false
	}
	if err != nil {
		v.t.Errorf("a change failed on the %s: %v", m.name, err)
	}
	return true
}

// goLive gives each stage a stream and a connected encoder.
func (v *venue) goLive() {
	for i, s := range v.stages {
		if s == nil || s.finished {
			s = v.createStream(i == 0)
			v.stages[i] = s
		}
		select {
		case <-s.encoderDone:
			v.startEncoder(s)
		default:
		}
	}
}

func (v *venue) createStream(isRoom bool) *stream {
	s := &stream{isRoom: isRoom, stopEncoder: func() {}, encoderDone: make(chan struct{})}
	close(s.encoderDone)
	v.ledger.addStream(s)
	settings := map[string]any{"name": s.name, "channelId": v.channel, "privacy": public, "saveReplay": true}
	var created struct{ Video video }
	assert.NoError(v.t, v.call(v.board, http.MethodPost, "/api/v1/videos/live", settings, &created))
	s.uuid = created.Video.UUID
	v.logf("create %s (%s)", s.name, s.uuid)
	var endpoint struct{ StreamKey string }
	assert.NoError(v.t, v.call(v.board, http.MethodGet, "/api/v1/videos/live/"+s.uuid, nil, &endpoint))
	s.key = endpoint.StreamKey
	if isRoom {
		v.change(v.board, http.MethodPut, s.talksPath(), map[string]any{"revision": 0, "talks": s.program()})
	}
	v.guest.watch(v.t.Context(), s.uuid)
	return s
}

func (s *stream) talksPath() string { return "/api/v1/shoal/lives/" + s.uuid + "/talks" }

func talkID(kind talkKind, number int) string {
	if kind == noTalk {
		return ""
	}
	return fmt.Sprint(kind, "-", number%talksPerKind)
}

// talkStart plans the unrecorded talks for another day. Otherwise every replay would be next to one, and
// no guest could get any.
func talkStart(kind talkKind, number int) time.Time {
	start := time.Date(2100, time.May, 17, number, 0, 0, 0, time.UTC)
	if kind == unrecordedTalk {
		return start.AddDate(0, 0, 2)
	}
	return start
}

func (s *stream) program() (talks []map[string]any) {
	for number := range talksPerKind {
		for _, kind := range []talkKind{recordedTalk, unrecordedTalk} {
			id, start := talkID(kind, number), talkStart(kind, number)
			talks = append(talks, map[string]any{
				"id":          id,
				"title":       id + " in " + s.name,
				"start":       start,
				"end":         start.Add(time.Hour),
				"doNotRecord": kind == unrecordedTalk,
			})
		}
	}
	return talks
}

// startEncoder sends stamped frames to the board, and returns once the board has answered.
func (v *venue) startEncoder(s *stream) {
	ctx, cancel := context.WithCancel(v.t.Context())
	accepted, done := make(chan struct{}), make(chan struct{})
	counts := map[stamp.Kind]uint32{}
	first := slices.IndexFunc(v.clip.Frames, encoder.Tag.IsKeyframe)
	startTime := v.clip.Frames[first].Time
	publisher := encoder.Publisher{
		URL:      v.board.node.Server() + "/" + s.key,
		Source:   v.clip.Loop(),
		Mark:     true,
		Accepted: func() { close(accepted) },
		Sent: func(p encoder.Packet, at time.Time) {
			if !p.IsFrame() {
				return
			}
			kind := stamp.Audio
			if p.Type == encoder.Video {
				kind = stamp.Video
			}
			id := idOf(stamp.Mark{Kind: kind, Sent: at, Seq: counts[kind]})
			counts[kind]++
			if kind == stamp.Video || p.Time > startTime { // audio starts after the first keyframe
				v.ledger.addFrame(s, id)
			}
		},
	}
	var runErr error
	go func() {
		defer close(done)
		enterErr := v.board.host.Do(func() { runErr = publisher.Run(ctx) })
		runErr = errors.Join(enterErr, runErr)
		if runErr != nil {
			v.logf("the encoder of %s stopped: %v", s.name, runErr)
			v.ledger.excuse(s, time.Now().Add(-transitTime), time.Now())
		}
	}()
	s.encoderDone = done
	s.stopEncoder = func() {
		cancel()
		<-done
	}
	v.t.Cleanup(s.stopEncoder)
	select {
	case <-accepted:
	case <-done:
		s.finished = true // the other side has ended or deleted the stream
	}
}

// startTalk starts a room's next talk of a kind. The server passes this request on to the board, so
// the crew uses the board unless the machines are linked.
func (v *venue) startTalk(m *machine, s *stream, kind talkKind) {
	if !v.isLinked() {
		m = v.board
	}
	s.talksStarted++
	id := talkID(kind, s.talksStarted)
	v.logf("on the %s, start talk %q in %s", m.name, id, s.name)
	pressedAt := time.Now()
	if v.change(m, http.MethodPut, s.talksPath()+"/now", map[string]any{"talk": id}) {
		s.talk = kind
		v.ledger.addCut(s, kind, pressedAt)
	}
}

func (v *venue) endStream(st step) {
	m, s := st.side, st.stream
	path := "/api/v1/shoal/studio/" + s.uuid + "/end"
	if m == v.server && !v.isLinked() {
		// The board may not hear of this, and keeps recording. When it does, the current talk ends
		// at a time that the ledger cannot know, which matters only if that talk is unrecorded.
		if s.talk != unrecordedTalk {
			v.logf("on the server, try to end %s", s.name)
			_ = v.call(m, http.MethodPost, path, nil, nil)
		}
		return
	}
	v.logf("on the %s, end %s", m.name, s.name)
	pressedAt := time.Now()
	ended := v.change(m, http.MethodPost, path, nil)
	s.stopEncoder()
	v.ledger.excuse(s, pressedAt.Add(-transitTime), time.Now())
	if ended {
		s.talk = noTalk
		v.ledger.addCut(s, noTalk, pressedAt)
	}
	// A room is used again, unless it has been restricted.
	s.finished = !s.isRoom || v.ledger.audienceOf(s.uuid) != public
}

// narrow restricts a video on one side, and returns the choice.
func (v *venue) narrow(st step, uuid, name string) (choice, bool) {
	var current video
	err := v.call(st.side, http.MethodGet, "/api/v1/videos/"+uuid, nil, &current)
	if err != nil {
		return choice{}, false
	}
	// A video may become unlisted on one side while it is private on the other. With the line up,
	// the same request would be the crew's decision to widen its audience again.
	isPublic := current.Privacy.ID == public && (!v.cutAt.IsZero() || v.ledger.audienceOf(uuid) == public)
	to := private
	if isPublic && st.pick%3 == 0 {
		to = unlisted
	}
	v.logf("on the %s, make %s %s", st.side.name, name, to)
	ok := v.change(st.side, http.MethodPut, "/api/v1/videos/"+uuid, map[string]any{"privacy": to})
	return v.newChoice(st.side, uuid, to), ok
}

func (v *venue) remove(st step, uuid, name string) (choice, bool) {
	v.logf("on the %s, delete %s", st.side.name, name)
	ok := v.change(st.side, http.MethodDelete, "/api/v1/videos/"+uuid, nil)
	return v.newChoice(st.side, uuid, deleted), ok
}

// newChoice describes a change that a machine has just confirmed.
func (v *venue) newChoice(m *machine, uuid string, to audience) choice {
	c := choice{uuid: uuid, audience: to, onServer: m == v.server, at: time.Now()}
	c.unseenFrom = c.at
	if !v.cutAt.IsZero() {
		c.unseenFrom = v.cutAt
	}
	v.guest.forget()
	return c
}

func (v *venue) restrictStream(st step) {
	c, ok := v.narrow(st, st.stream.uuid, st.stream.name)
	if ok {
		v.ledger.chooseForStream(st.stream, c)
	}
}

// deleteStream deletes the one-time stream while it is live. If that happens on the server, the
// board's encoder continues until the board learns of it.
func (v *venue) deleteStream(st step) {
	s := v.stages[1]
	c, ok := v.remove(st, s.uuid, s.name)
	if !ok {
		return
	}
	v.ledger.chooseForStream(s, c)
	if st.side == v.board {
		s.stopEncoder()
		s.finished = true
	}
}

func (v *venue) restrictReplay(st step) { v.changeReplay(st, v.narrow) }

func (v *venue) deleteReplay(st step) { v.changeReplay(st, v.remove) }

// changeReplay applies a change to one of the latest replays that a machine lists.
func (v *venue) changeReplay(st step, change func(st step, uuid, name string) (choice, bool)) {
	ctx, cancel := context.WithTimeout(v.t.Context(), 3*time.Second)
	defer cancel()
	replays, err := st.side.replays(ctx)
	if err != nil || len(replays) == 0 {
		v.logf("the %s lists no replay: %v", st.side.name, err)
		return
	}
	r := replays[st.pick/3%min(len(replays), 3)]
	v.guest.watch(v.t.Context(), r.UUID)
	frames, err := st.side.download(ctx, r.UUID)
	if err != nil || len(frames) == 0 {
		v.logf("the %s cannot play %q yet: %v", st.side.name, r.Name, err)
		return
	}
	c, ok := change(st, r.UUID, fmt.Sprintf("replay %q (%s)", r.Name, r.UUID))
	if ok {
		v.ledger.chooseForReplay(frames, c)
	}
}

// replays returns the replays, newest first, including private and recovered ones.
func (m *machine) replays(ctx context.Context) ([]video, error) {
	var list struct{ Data []video }
	err := m.crew.Call(ctx, http.MethodGet, "/api/v1/users/me/videos?count=100&sort=-createdAt", nil, &list)
	return slices.DeleteFunc(list.Data, func(v video) bool { return v.IsLive }), err
}

func (m *machine) download(ctx context.Context, uuid string) ([]frameID, error) {
	response, err := m.crew.Send(ctx, http.MethodGet, "/api/v1/shoal/videos/"+uuid+"/trim/original.mp4", nil, nil, 0)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, fmt.Errorf("download %s: %w", uuid, err)
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("download %s: status %d: %s", uuid, response.StatusCode, data)
	}
	return framesIn(data), nil
}

// downloadAll returns every replay with its frames.
func (m *machine) downloadAll(ctx context.Context) ([]video, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	replays, err := m.replays(ctx)
	if err != nil {
		return nil, err
	}
	var errs []error
	for i, r := range replays {
		replays[i].frames, err = m.download(ctx, r.UUID)
		if r.Duration > 0 { // an empty replay has no download, and the ledger reports missing frames
			errs = append(errs, err)
		}
	}
	return replays, errors.Join(errs...)
}
