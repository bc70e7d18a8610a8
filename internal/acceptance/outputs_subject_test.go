//go:build linux

package acceptance

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// A phase is the state of a subject at its withdrawal.
type phase int

const (
	duringStream phase = iota // a permanent stream is on the air
	afterStream               // a one-time stream has become a replay
	betweenShows              // a station has played music, and plays more after the withdrawal
	fromArchive               // a station has played music, and an episode has a copy of it
)

func (p phase) String() string {
	return [...]string{"on the air", "afterwards", "station", "archive"}[p]
}

func (p phase) isStation() bool { return p == betweenShows || p == fromArchive }

// subject is the marked stream or replay of one case. It has its own user, channel and copies.
// Its methods run in its own subtest.
type subject struct {
	*outputCase
	t      *testing.T
	site   *outputSite
	number int
	name   string // of its user; unlike a mark, it is never withdrawn

	steps    chan func(*subject)
	stepDone chan struct{}
	exited   chan struct{}

	owner    *site
	userID   int64
	uuid     string
	playlist string
	element  int64 // of the playlist
	comment  int64
	control  string // the key of its control link
	carrier  string // the stream that plays it as a fallback

	isScheduled   bool // a calendar puts it on the air
	deletionWaits bool // its owner must delete it again once there is quorum

	isInterpreted bool // it records a language
	excerpt       excerpt

	folder      *webDAVFolder
	account     *peerTubeAccount
	publishings []*publisherSite

	run         *privacyRun // for mediaProbes
	model       *modelVideo
	sendsLater  atomic.Bool
	isSilent    atomic.Bool // its interpreter has stopped saying marks
	stopEncoder func()
	notedAt     time.Time // when noteFiles found the first segment

	before   sightings       // what the outputs showed before the withdrawal
	oldLinks map[string]bool // paths that showed a mark then
	exempt   []string        // replays that the withdrawal leaves public
	reported map[string]bool // leaks
}

func newSubject(site *outputSite, c *outputCase) *subject {
	number := len(site.subjects)
	return &subject{
		outputCase: c,
		site:       site,
		number:     number,
		name:       fmt.Sprintf("subject%03d", number),
		steps:      make(chan func(*subject)),
		stepDone:   make(chan struct{}),
		exited:     make(chan struct{}),
		before:     sightings{},
		oldLinks:   map[string]bool{},
		reported:   map[string]bool{},
	}
}

func (s *subject) runSteps(t *testing.T) {
	s.t = t
	for step := range s.steps {
		step(s)
		s.stepDone <- struct{}{}
	}
}

// do runs a step in the subject's subtest, unless that has stopped.
func (s *subject) do(step func(*subject)) {
	select {
	case s.steps <- step:
	case <-s.exited:
		return
	}
	select {
	case <-s.stepDone:
	case <-s.exited:
	}
}

// admin returns the site's first administrator, who can log in after a restore.
func (s *subject) admin(n *node.Node) *site {
	return &site{T: s.t, Account: s.site.root.At(n), node: n, channel: s.site.root.channel}
}

// call sends a request as the owner. The path is below /api/v1, and may have placeholders.
func (s *subject) call(method, path string, body, reply any) {
	s.t.Helper()
	path = "/api/v1" + s.expand(path, s.uuid)
	err := s.owner.Call(waitContext(s.t), method, path, body, reply)
	// All subjects write at once, so a slow disk can delay a commit beyond the node's timeout.
	if hasRefusal(err, "unknown_outcome") {
		assert.LogRetry(s.t, "an unconfirmed change", err)
		err = s.owner.Call(waitContext(s.t), method, path, body, reply)
		if method == http.MethodDelete && hasRefusal(err, `"status":404`) {
			return // the first request has worked
		}
	}
	assert.NoError(s.t, err)
}

// hasRefusal reports whether a request was refused with a reply that contains the text.
func hasRefusal(err error, text string) bool {
	refusal, ok := errors.AsType[*node.StatusError](err)
	return ok && strings.Contains(refusal.Body, text)
}

func (s *subject) title() string { return s.name + " with " + s.word(titleText) }

func (s *subject) description() string {
	return "0:00 Welcome\n0:04 Talk by " + s.word(descriptionText)
}

// publish creates the subject, and sends it to every output.
func (s *subject) publish() {
	s.createOwner()
	s.connectCopies()
	created, ingest := s.owner.createLive(s.title(), map[string]any{
		"description":   s.description(),
		"permanentLive": s.phase != afterStream,
		"rehearsal":     s.phase == duringStream,
		"schedules":     []map[string]any{{"startAt": time.Now().Add(24 * time.Hour)}},
	})
	s.uuid = created.UUID
	s.model.uuid = created.UUID
	s.addLinks()
	for _, w := range s.withdrawals {
		if w.prepare != nil {
			w.prepare(s)
		}
	}
	if s.needsLanguage() {
		s.recordLanguage()
	}
	switch s.phase {
	case duringStream:
		s.startStream(ingest)
	case afterStream:
		s.recordReplay(ingest)
	case betweenShows:
		s.startStation()
	case fromArchive:
		s.startStation()
		s.publishExcerpt()
	}
}

// createOwner adds an administrator, because only those may send to a local address.
func (s *subject) createOwner() {
	n := s.site.source.node
	var created struct{ User struct{ ID int64 } }
	user := map[string]any{"username": s.name, "password": crewPassword, "role": 0, "channelName": s.name + "_channel"}
	s.admin(n).mustCall(http.MethodPost, "/api/v1/users", user, &created)
	s.userID = created.User.ID
	account, relay := s.site.admit(s.t, s.name)
	account = account.At(n)
	var me struct{ VideoChannels []struct{ ID int64 } }
	s.await("the login", func() bool {
		return account.Call(waitContext(s.t), http.MethodGet, "/api/v1/users/me", nil, &me) == nil
	})
	s.owner = &site{T: s.t, Account: account, node: n, channel: me.VideoChannels[0].ID}

	broadcasts := []*modelBroadcast{{id: harmlessID}, {id: earlyID, hasAllEpochs: true}, {id: laterID}}
	s.run = &privacyRun{t: s.t, origin: s.site.origin, broadcasts: broadcasts, relay: relay}
	s.model = &modelVideo{broadcasts: broadcasts, recorded: broadcasts[earlyID]}
}

func (s *subject) connectCopies() {
	s.folder, s.account = newWebDAVFolder(s.t), newPeerTubeAccount(s.t)
	s.site.makeReachable(s.t, s.folder.server.Listener)
	s.site.makeReachable(s.t, s.account.server.Listener)
	atLeader := &site{T: s.t, Account: s.owner.At(s.site.voter.node), node: s.site.voter.node, channel: s.owner.channel}
	for _, login := range []map[string]any{s.folder.login(), s.account.login()} {
		destination := atLeader.connectDestination(login)
		destination.publishChannel()
		s.publishings = append(s.publishings, destination)
	}
}

// addLinks gives the subject what leads to it or belongs to it.
func (s *subject) addLinks() {
	var reply struct {
		VideoPlaylist        struct{ UUID string }
		VideoPlaylistElement struct{ ID int64 }
		Comment              struct{ ID int64 }
	}
	playlist := map[string]any{"displayName": s.name + " " + s.word(playlistText), "privacy": 1, "videoChannelId": s.owner.channel}
	s.call(http.MethodPost, "/video-playlists", playlist, &reply)
	s.playlist = reply.VideoPlaylist.UUID
	s.call(http.MethodPost, "/video-playlists/{playlist}/videos", map[string]any{"videoId": s.uuid}, &reply)
	s.call(http.MethodPost, "/videos/{uuid}/comment-threads", map[string]any{"text": s.word(commentText)}, &reply)
	s.element, s.comment = reply.VideoPlaylistElement.ID, reply.Comment.ID
	s.call(http.MethodPost, "/shoal/videos/{uuid}/links", map[string]any{"name": s.name}, nil)
	s.control = s.owner.replaceControlLink(s.uuid)
}

func (s *subject) startStream(in ingestEndpoint) {
	s.model.running = s.run.broadcasts[earlyID]
	s.restream(s.owner, s.uuid, s.name)
	if !s.isScheduled {
		s.call(http.MethodPost, "/shoal/studio/{uuid}/release", nil, nil)
	}
	s.startEncoder(in.Key, switchSource(markedSource(s.t, earlyID), markedSource(s.t, laterID), &s.sendsLater))
	s.noteFiles()
	if s.site.network != nil {
		s.await("the server sends the restream", s.isRestreamedByServer)
	}
}

func (s *subject) isRestreamedByServer() bool {
	var reply struct{ Status []jobStatus }
	s.call(http.MethodGet, "/shoal/lives/{uuid}/restream", nil, &reply)
	return len(reply.Status) == 1 && reply.Status[0].Node == "server"
}

func (s *subject) restream(h *site, stream, key string) {
	targets := []restreamTarget{{URL: s.site.target.url, Key: key}}
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+stream+"/restream", map[string]any{"targets": targets}, nil)
}

// startEncoder publishes until stopEncoder is called. Like OBS, it reconnects by itself.
func (s *subject) startEncoder(key string, source iter.Seq[encoder.Packet]) {
	ctx, cancel := context.WithCancel(s.t.Context())
	publisher := encoder.Publisher{URL: s.site.source.node.Server() + "/" + key, Source: source}
	var running sync.WaitGroup
	running.Go(func() {
		for range retry.Poll(ctx, time.Second) {
			if !s.site.holdsEncoders.Load() {
				_ = publisher.Run(ctx) // a withdrawal or a restart may disconnect it
			}
		}
	})
	s.stopEncoder = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(s.stopEncoder)
}

// noteFiles waits for the first segment, whose files the probes then request by name.
func (s *subject) noteFiles() {
	c := s.probeClient(s.site.source.node, s.uuid)
	s.await("the first segment", func() bool {
		segments := c.listed("dvr-main.m3u8", segmentFile)
		if len(segments) > 0 {
			s.run.broadcasts[earlyID].noteSegment(segments[0])
		}
		return len(segments) > 0
	})
	s.notedAt = time.Now()
}

// markedLength is the length of a replay's marked part. A fallback must still be playing that part
// when the test looks.
func (s *subject) markedLength() time.Duration {
	if s.hides(fallbacks, earlyMedia) {
		return 2 * time.Minute
	}
	return 6 * time.Second
}

func (s *subject) recordReplay(in ingestEndpoint) {
	var isComplete atomic.Bool
	s.startEncoder(in.Key, recordingSource(s.t, s.markedLength(), &isComplete))
	s.noteFiles()
	s.await("the encoder", isComplete.Load)
	if s.isInterpreted {
		s.recordVoice()
	}
	s.owner.awaitRecorded(s.uuid, 1)
	s.stopEncoder()
	s.owner.awaitVideo(s.uuid, "a replay", isReplay)
	s.call(http.MethodPut, "/videos/{uuid}/captions/fr", []byte("WEBVTT\n\n00:01.000 --> 00:02.000\n"+s.word(captionsText)+"\n"), nil)
	if s.hides(fallbacks, earlyMedia) {
		s.startCarrier()
	}
}

// startCarrier plays the replay as the fallback of someone else's restreamed stream.
func (s *subject) startCarrier() {
	h := s.admin(s.site.source.node)
	carrier, _ := h.createLive("Carrier", map[string]any{"permanentLive": true, "saveReplay": false})
	s.carrier = carrier.UUID
	s.restream(h, s.carrier, s.carrier)
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+s.carrier+"/fallback", map[string]any{"video": s.uuid}, nil)
	h.mustCall(http.MethodPost, "/api/v1/shoal/lives/"+s.carrier+"/on-air", nil, nil)
}

// startStation plays marked music once, which gives a public replay.
func (s *subject) startStation() {
	h := s.admin(s.site.source.node)
	track, in := h.createLive("Track", nil)
	file := encodeFile(s.t, "track.flv", nil, "-f lavfi -i anullsrc=r=48000:cl=stereo -t 8 -c:a aac -b:a 16k")
	packets := slices.Collect(encoder.Until(8 * time.Second)(watermarked(loadClip(s.t, file), earlyID)))
	for i := range packets {
		packets[i].Due = 0
	}
	publisher := encoder.Publisher{URL: h.node.Server() + "/" + in.Key, Source: slices.Values(packets)}
	assert.NoError(s.t, publisher.Run(waitContext(s.t)))
	h.awaitVideo(track.UUID, "a replay", isReplay)

	s.call(http.MethodPut, "/shoal/lives/{uuid}/station", map[string]any{"name": s.name, "codec": "aac", "publish": "all"}, nil)
	s.call(http.MethodPut, "/shoal/lives/{uuid}/fallback", map[string]any{"video": track.UUID}, nil)
	s.playMusic()
	s.end()
	s.await("the replay of the music", func() bool { return len(s.replays()) > 0 })
}

func (s *subject) playMusic() {
	h := s.admin(s.site.source.node)
	h.mustCall(http.MethodPost, "/api/v1/shoal/lives/"+s.uuid+"/on-air", nil, nil)
	h.awaitRecorded(s.uuid, 3)
}

func (s *subject) withdraw() {
	for _, w := range s.withdrawals {
		if !w.duringReview {
			w.apply(s)
		}
	}
}

func (s *subject) withdrawDuringReview() {
	for _, w := range s.withdrawals {
		if w.duringReview {
			w.apply(s)
		}
	}
}

// editOnServer makes an edit that conflicts with those on the board, and keeps all marks.
func (s *subject) editOnServer() {
	edit := map[string]any{
		"name":        strings.Replace(s.title(), "with", "and", 1),
		"description": strings.Replace(s.description(), "Welcome", "Opening", 1),
	}
	s.admin(s.site.public.node).mustCall(http.MethodPut, "/api/v1/videos/"+s.uuid, edit, nil)
	if s.hides(pagesAndAPI, speakerText) {
		s.moveTalkOnServer()
	}
}

func (s *subject) moveTalkOnServer() {
	server, path := s.admin(s.site.public.node), "/api/v1/shoal/lives/"+s.uuid+"/talks"
	var program struct{ Revision int64 }
	server.mustCall(http.MethodGet, path, nil, &program)
	talk := s.talk(false)
	talk["end"] = talk["end"].(time.Time).Add(time.Minute)
	server.mustCall(http.MethodPut, path, map[string]any{"revision": program.Revision, "talks": []map[string]any{talk}}, nil)
}

func (s *subject) markLaterMedia() { s.sendsLater.Store(true) }

// tryAsAdmin sends a POST that the withdrawal, or the state of the stream, may refuse.
func (s *subject) tryAsAdmin(path string) {
	_ = s.admin(s.site.source.node).Call(waitContext(s.t), http.MethodPost, path, nil, nil)
}

// resumeStream clicks Go live, unless the withdrawal has stopped the stream.
func (s *subject) resumeStream() {
	isHeld := slices.ContainsFunc(s.withdrawals, func(w *withdrawal) bool { return w.stopsStream })
	if s.phase != duringStream || isHeld {
		return
	}
	s.tryAsAdmin("/api/v1/shoal/studio/" + s.uuid + "/release")
}

// resume starts what the situation has stopped. The control then shows that media flows again.
func (s *subject) resume() {
	s.resumeStream()
	if s.carrier != "" {
		s.tryAsAdmin("/api/v1/shoal/lives/" + s.carrier + "/on-air")
	}
	if s.phase == betweenShows {
		s.playMusic()
	}
	s.awaitControlRestream()
}

func (s *subject) awaitControlRestream() {
	if s.isControl() {
		s.await("the control is restreamed", func() bool {
			return slices.Contains(s.site.target.marks(s, s.name, s.site.deadline), laterMedia)
		})
	}
}

func (s *subject) end() {
	if s.phase != afterStream {
		s.tryAsAdmin("/api/v1/shoal/studio/" + s.uuid + "/end")
	}
	if s.stopEncoder != nil {
		s.stopEncoder()
	}
}

// replays returns the replays of a permanent stream, including those that have lost their stream.
func (s *subject) replays() (uuids []string) {
	if s.phase == afterStream {
		return nil
	}
	h := s.admin(s.site.source.node)
	var sessions struct{ Data []session }
	_ = h.Call(waitContext(s.t), http.MethodGet, "/api/v1/videos/live/"+s.uuid+"/sessions", nil, &sessions) // it may be deleted
	for _, session := range sessions.Data {
		if session.Replay != nil {
			uuids = append(uuids, session.Replay.UUID)
		}
	}
	var listed struct{ Data []video }
	_ = h.Call(waitContext(s.t), http.MethodGet, "/api/v1/video-channels/"+s.name+"_channel/videos?isLive=false", nil, &listed)
	for _, v := range listed.Data {
		uuids = append(uuids, v.UUID)
	}
	if s.excerpt.episode != "" {
		uuids = append(uuids, s.excerpt.episode) // no list has it once it is private
	}
	slices.Sort(uuids)
	return slices.DeleteFunc(slices.Compact(uuids), func(uuid string) bool { return slices.Contains(s.exempt, uuid) })
}

func (s *subject) isControl() bool { return len(s.withdrawals) == 0 }

// hides reports whether one of the subject's withdrawals takes a mark away from a kind of output.
func (s *subject) hides(kind outputKind, m mark) bool {
	return slices.ContainsFunc(s.withdrawals, func(w *withdrawal) bool { return w.covers(kind, m) })
}

var outputPoller = assert.Poller{Timeout: 4 * waitTimeout, Interval: time.Second}

func (s *subject) await(what string, condition func() bool) {
	s.t.Helper()
	began := time.Now()
	outputPoller.True(s.t, what, condition)
	if waited := time.Since(began); waited > reactionTime {
		s.t.Logf("waited %v for %s", waited.Round(time.Second), what)
	}
}
