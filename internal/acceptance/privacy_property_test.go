//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"image"
	"image/jpeg"
	"iter"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/simulate/stamp"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
	"shoal/relay/volunteer/link"
)

// TestPrivacyProperty applies a seeded sequence of operations to a cluster and to a model. After
// each step, anonymous clients try every route on every node (see mediaProbes and metadataProbes).
// They must get what the model makes public, and nothing else.
func TestPrivacyProperty(t *testing.T) {
	parallel(t, testenv.Scale(30*time.Second, 8*time.Minute))
	r := newPrivacyRun(t, testenv.Seed(t, 1))
	r.advanceCrew()
	r.advanceCrew()
	r.knownLeaks()
	r.continueAfterEnd()
	r.rehearse()
	for i := range testenv.Scale(10, 200) {
		if t.Failed() {
			return
		}
		if i%7 == 0 {
			r.advanceCrew()
		}
		r.randomStep()
	}
	r.check(r.videos...)
	r.checkCoverage()
}

const streamPassword = "open sesame"

// privacyRun is a cluster and the model of its videos.
type privacyRun struct {
	t       *testing.T
	rand    *rand.Rand
	cluster *cluster
	origin  string // the instance's public URL
	owner   *site
	crew    modelCrew
	relay   *link.Invitation // see probeRelay

	videos     []*modelVideo
	broadcasts []*modelBroadcast // indexed by id
	observed   map[probeOutcome]int
}

func newPrivacyRun(t *testing.T, seed uint64) *privacyRun {
	r := &privacyRun{
		t: t, rand: rand.New(rand.NewPCG(seed, 0)), cluster: &cluster{t: t},
		origin: "https://" + foreign.FreeAddress(t), observed: map[probeOutcome]int{},
	}
	for i := range 3 { // ingest node, backup node and plain relay
		n := node.Start(t, node.Options{Args: append(r.nodeArgs(), "--cluster.name", fmt.Sprint("n", i))})
		r.cluster.nodes, r.cluster.data = append(r.cluster.nodes, n), append(r.cluster.data, n.Data)
	}
	r.cluster.joinAll()
	r.owner = logInAsRoot(t, r.cluster.nodes[0])
	r.crew.account = r.owner.addRegularUser("crew")
	r.crew.apiToken = r.readOnlyToken(r.crew.account)
	r.owner.enableSharing()
	r.owner.mustCall(http.MethodPut, "/api/v1/shoal/settings/cdn", map[string]any{"url": "http://" + foreign.FreeAddress(t)}, nil) // opens /cdn/
	r.cluster.awaitConverged()
	return r
}

// nodeArgs enables federation.
func (r *privacyRun) nodeArgs() []string {
	return withMoQ("--rtsp", "127.0.0.1:0", "--public-url", r.origin, "--federation.private", "127.0.0.0/8", "--webrtc", "127.0.0.1:0")
}

// knownLeaks runs the sequences that are most likely to leak, so that every seed includes them.
func (r *privacyRun) knownLeaks() {
	// A private rehearsal is followed by a public broadcast on another node.
	v := r.create(&modelVideo{privacy: privacyPrivate, permanent: true})
	r.publish(v, 0)
	r.uploadPreviewFrame(v)
	r.stop(v)
	r.setPrivacy(v, privacyPublic)
	r.publish(v, 1)

	// A private broadcast follows at once, while the backup node may still be recording.
	r.t.Logf("stop %s and set it to private", v.title)
	v.running.disconnect(false)
	r.awaitEnd(v)
	r.anyNode().mustCall(http.MethodPut, "/api/v1/videos/"+v.uuid, privacyFields(privacyPrivate), nil)
	v.setPrivacy(privacyPrivate)
	r.publish(v, 1)

	// The encoder crashes, so the broadcast is still open when the privacy changes.
	r.crashAndMakePublic(v)

	// A stream with a public replay gets a password during the broadcast.
	v = r.create(&modelVideo{privacy: privacyUnlisted, replayPrivacy: privacyPublic})
	r.publish(v, 0)
	r.setPrivacy(v, privacyPublic)
	r.setPrivacy(v, privacyPassword)
	r.restart(0)
	r.stop(v)
}

func (r *privacyRun) randomStep() {
	streams := slices.DeleteFunc(slices.Clone(r.videos), func(v *modelVideo) bool { return v.key == "" })
	privacy, target := privacyLevel(1+r.rand.IntN(5)), r.rand.IntN(len(r.cluster.nodes))
	if r.rand.IntN(4) == 0 {
		privacy = privacyPublic
	}
	// Only the newest streams are used, so that each gets a long history.
	v := streams[max(0, len(streams)-1-r.rand.IntN(2))]
	switch n := r.rand.IntN(100); {
	case n < 4:
		r.restart(target)
	case n < 12 || len(streams) < 2:
		if older := streams[max(0, len(streams)-2)]; older.running != nil {
			r.stop(older)
		}
		r.create(&modelVideo{
			privacy: privacy, replayPrivacy: privacyLevel(r.rand.IntN(2) * r.rand.IntN(5)),
			permanent: r.rand.IntN(3) > 0, noReplay: r.rand.IntN(4) == 0,
		})
	case n < 22:
		r.setPrivacy(r.videos[r.rand.IntN(len(r.videos))], privacy)
	case n < 55:
		r.setPrivacy(v, privacy)
	case v.running == nil:
		r.publish(v, target)
	default:
		r.stop(v)
	}
}

// at returns the owner's API client for a node.
func (r *privacyRun) at(n *node.Node) *site {
	return &site{T: r.t, Account: r.owner.At(n), node: n, channel: r.owner.channel}
}

func (r *privacyRun) anyNode() *site {
	return r.at(r.cluster.nodes[r.rand.IntN(len(r.cluster.nodes))])
}

func privacyFields(p privacyLevel) map[string]any {
	if p == privacyPassword {
		return map[string]any{"privacy": p, "videoPasswords": []string{streamPassword}}
	}
	return map[string]any{"privacy": p}
}

func (r *privacyRun) create(v *modelVideo) *modelVideo {
	v.title = fmt.Sprintf("Title %03d", len(r.videos))
	r.t.Logf("create %s: %v, permanent %v, replay %v (%v)", v.title, v.privacy, v.permanent, !v.noReplay, v.replayPrivacy)
	fields := privacyFields(v.privacy)
	fields["permanentLive"], fields["saveReplay"] = v.permanent, !v.noReplay
	if v.replayPrivacy != followsStream {
		fields["replaySettings"] = map[string]any{"privacy": v.replayPrivacy}
	}
	fields["schedules"] = []map[string]any{{"startAt": time.Now().Add(24 * time.Hour)}}
	fields["rehearsal"] = v.rehearsal
	created, ingest := r.anyNode().createLive(v.title, fields)
	v.uuid, v.key = created.UUID, ingest.Key
	r.videos = append(r.videos, v)
	r.check(v)
	return v
}

func (r *privacyRun) setPrivacy(v *modelVideo, p privacyLevel) {
	r.t.Logf("set %s to %v", v.title, p)
	fields := privacyFields(p)
	fields["openEarlierPart"] = true // TestPrivacyOfEarlierPart covers the default
	r.anyNode().mustCall(http.MethodPut, "/api/v1/videos/"+v.uuid, fields, nil)
	v.setPrivacy(p)
	r.checkWithReplay(v)
}

func (r *privacyRun) checkWithReplay(v *modelVideo) {
	if v.lastReplay == nil {
		r.check(v)
		return
	}
	r.check(v, v.lastReplay)
}

func (r *privacyRun) newBroadcast(v *modelVideo) *modelBroadcast {
	b := &modelBroadcast{id: uint32(len(r.broadcasts)), startedAt: time.Now().UnixMilli(), wasPublic: v.privacy == privacyPublic}
	r.broadcasts, v.broadcasts = append(r.broadcasts, b), append(v.broadcasts, b)
	return b
}

func (r *privacyRun) publish(v *modelVideo, target int) {
	v.running, v.draining = r.newBroadcast(v), nil
	r.connect(v, target)
	r.checkWithReplay(v)
}

// connect starts the encoder of v's running broadcast. The owner then watches on every node, so
// that each has the broadcast in memory.
func (r *privacyRun) connect(v *modelVideo, target int) {
	r.startEncoder(v, target, r.source(v.running))
	r.awaitOwner(v, r.ownerQuery(v))
	r.startInterpreter(v, v.running, r.speech(v.running))
	r.awaitLanguage(v, v.running, false)
}

func (r *privacyRun) source(b *modelBroadcast) iter.Seq[encoder.Packet] {
	return withTrack(withCaptionMarks(watermarked(clip(r.t, "25"), b.id), b.id), watermarked(clip(r.t, "ladder 90"), b.id), 1, 0)
}

func (r *privacyRun) startEncoder(v *modelVideo, target int, source iter.Seq[encoder.Packet]) {
	b := v.running
	r.t.Logf("publish broadcast %d of %s to node %d", b.id, v.title, target)
	ctx, cancel := context.WithCancel(r.t.Context())
	p := &encoder.Publisher{URL: r.cluster.nodes[target].Server() + "/" + v.key, Source: source}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := p.Run(ctx); err != nil {
			r.t.Logf("encoder of broadcast %d: %v", b.id, err) // expected when its node restarts
		}
	}()
	r.t.Cleanup(func() { <-done })
	b.node, b.disconnect = target, func(abruptly bool) {
		if abruptly {
			p.Abort = true
		}
		cancel()
		<-done
	}
}

func (r *privacyRun) ownerQuery(v *modelVideo) string {
	r.awaitReplication() // a token is valid only for the current privacy
	var token struct{ Files struct{ Token string } }
	r.anyNode().mustCall(http.MethodPost, "/api/v1/videos/"+v.uuid+"/token", nil, &token)
	return "?videoFileToken=" + url.QueryEscape(token.Files.Token)
}

// awaitOwner waits until every node serves v's running broadcast, and notes its file names.
func (r *privacyRun) awaitOwner(v *modelVideo, query string) {
	b := v.running
	var epoch, segment string
	for _, n := range r.cluster.nodes {
		c := &probeClient{privacyRun: r, node: n, video: v, query: query}
		eventually.True(r.t, "the owner to see "+v.title, func() bool {
			files := c.listed("main.m3u8", segmentFile)
			if files == nil || !fileEpoch.MatchString(files[1]) {
				return false
			}
			segment, epoch = files[1], fileEpoch.FindStringSubmatch(files[1])[1]
			return !slices.Contains(b.epochs, epoch) && slices.Contains(c.fetch(segment), b)
		})
		c.get("dvr-main.m3u8", "")
	}
	b.noteSegment(segment)
}

// noteSegment notes the epoch of one of the broadcast's segments, and the other files with its media.
func (b *modelBroadcast) noteSegment(segment string) {
	stem := segment[len("main") : len(segment)-len(".mp4")]
	b.epochs = append(b.epochs, fileEpoch.FindStringSubmatch(segment)[1])
	b.files = append(b.files, segment, "main"+stem+".0.mp4", "main"+stem+"x2.mp4", "audio"+stem+".mp4", "90p"+stem+".mp4")
}

// uploadPreviewFrame offers an automatic thumbnail, as the studio preview does.
func (r *privacyRun) uploadPreviewFrame(v *modelVideo) {
	var frame bytes.Buffer
	assert.NoError(r.t, jpeg.Encode(&frame, image.NewGray(image.Rect(0, 0, 320, 180)), nil))
	path, header := "/api/v1/shoal/videos/"+v.uuid+"/poster?auto=1", http.Header{"Content-Type": {"image/jpeg"}}
	resp, err := r.anyNode().Send(waitContext(r.t), http.MethodPut, path, header, &frame, int64(frame.Len()))
	assert.NoError(r.t, err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		r.t.Fatalf("PUT %s: status %d", path, resp.StatusCode)
	}
}

// watermarked loops a clip with id embedded in every frame. The first segment is sent at once.
func watermarked(c *encoder.Clip, id uint32) iter.Seq[encoder.Packet] {
	const videoHeader, audioHeader, burst = 5, 2, 2500 * time.Millisecond
	sei := stamp.Mark{Kind: stamp.Video, Sent: time.Now(), Seq: id}.AppendSEI(binary.BigEndian.AppendUint32(nil, uint32(stamp.SEILen)))
	dse := stamp.Mark{Kind: stamp.Audio, Sent: time.Now(), Seq: id}.AppendDSE(nil)
	return func(yield func(encoder.Packet) bool) {
		for p := range c.Loop() {
			switch {
			case p.IsFrame() && p.Type == encoder.Video:
				p.Data = slices.Concat(p.Data[:videoHeader], sei, p.Data[videoHeader:])
			case p.IsFrame():
				p.Data = slices.Concat(p.Data[:audioHeader], dse, p.Data[audioHeader:])
			}
			if p.Due = max(0, p.Due-burst); !yield(p) {
				return
			}
		}
	}
}

func (r *privacyRun) stop(v *modelVideo) {
	r.t.Logf("stop %s", v.title)
	v.running.disconnect(false)
	r.awaitEnd(v)
	r.checkWithReplay(v)
}

func (r *privacyRun) crashAndMakePublic(v *modelVideo) {
	r.t.Logf("crash the encoder of %s and set it to public", v.title)
	h := r.at(r.cluster.nodes[v.running.node])
	v.running.disconnect(true)
	eventually.True(r.t, "the interruption", func() bool {
		var studio struct{ State string }
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+v.uuid, nil, &studio)
		return studio.State == node.Interrupted
	})
	h = r.at(r.cluster.nodes[(v.running.node+1)%len(r.cluster.nodes)]) // has not seen the disconnection
	h.mustCall(http.MethodPut, "/api/v1/videos/"+v.uuid, privacyFields(privacyPublic), nil)
	if onAir(h.video(v.uuid)) {
		r.t.Errorf("LEAK: the interrupted broadcast of %s became public", v.title)
		h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.uuid+"/end", nil, nil)
	}
	r.awaitEnd(v)
	v.setPrivacy(privacyPublic)
	r.checkWithReplay(v)
}

// awaitEnd waits for the end of v's broadcast and adds its replay to the model.
func (r *privacyRun) awaitEnd(v *modelVideo) {
	b, h := v.running, r.anyNode()
	h.awaitVideo(v.uuid, "ended", func(v video) bool { return !v.IsLive || v.State.ID != published })
	v.running, v.draining = nil, b
	if !v.permanent {
		v.key = ""
	}
	if v.noReplay {
		return
	}
	replay := v
	if v.permanent {
		sessions := h.sessions(v.uuid)
		last := sessions[len(sessions)-1]
		if last.Replay == nil {
			r.t.Fatalf("broadcast %d has no replay: %+v", b.id, last)
		}
		replay = &modelVideo{uuid: last.Replay.UUID, title: v.title + " - ", broadcasts: slices.Clone(v.broadcasts)}
		v.lastReplay, r.videos = replay, append(r.videos, replay)
	}
	replay.privacy, replay.recorded = v.nextReplayPrivacy(), b
	if got := privacyLevel(h.video(replay.uuid).Privacy.ID); got != replay.privacy {
		r.t.Errorf("replay of %s is %v, want %v", v.title, got, replay.privacy)
	} else if got == privacyPassword {
		path := "/api/v1/shoal/lives/" + replay.uuid + "/unlock"
		if err := h.node.Anonymous().Call(waitContext(r.t), http.MethodPost, path, map[string]any{"password": streamPassword}, nil); err != nil {
			r.t.Errorf("the stream's password does not unlock its replay: %v", err)
		}
	}
}

// restart stops and starts a node. Its encoders resume their broadcasts on any node.
func (r *privacyRun) restart(i int) {
	r.t.Logf("restart node %d", i)
	for _, v := range r.videos {
		if v.recorded != nil { // queued thumbnails do not survive a restart
			r.at(r.cluster.nodes[i]).awaitVideo(v.uuid, "given a thumbnail", func(v video) bool { return !strings.HasSuffix(v.PreviewPath, "-0.jpg") })
		}
	}
	r.cluster.nodes[i].Stop()
	r.cluster.restart(i, r.nodeArgs()...)
	for _, n := range r.cluster.nodes {
		r.cluster.await(waitContext(r.t), "quorum", func() error {
			return r.owner.At(n).Call(waitContext(r.t), http.MethodPut, "/api/v1/users/me", map[string]any{"displayName": "Owner"}, nil)
		})
	}
	for _, v := range r.videos {
		if b := v.running; b != nil && b.node == i {
			b.disconnect(false)
			r.connect(v, r.rand.IntN(len(r.cluster.nodes)))
		}
	}
	for _, v := range r.videos {
		if v.key != "" {
			r.check(v)
		}
	}
}
