//go:build linux

package acceptance

import (
	"compress/gzip"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/hlscheck"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/tube"
)

// TestHostilePeers sends invalid and forged activities, and floods the inbox during a stream. They
// must not affect the state, the viewers or memory usage, and a well-behaved peer must be served
// afterwards.
func TestHostilePeers(t *testing.T) {
	parallelHeavy(t, 15*time.Second)
	clip(t, "25")
	s := newPeerTubePair(t, "venue")
	s.followRemote()
	before := memoryUsage(t, s.node)
	s.subtest("objects", (*peerTubePair).checkInvalidDocuments)
	s.subtest("replays", (*peerTubePair).checkReplayedRequests)
	s.subtest("forged activities", (*peerTubePair).checkForgeries)
	s.subtest("a flood", (*peerTubePair).checkInboxFlood)
	if grown := memoryUsage(t, s.node) - before; grown > 96<<20 {
		t.Errorf("memory grew by %.0f MB", mb(grown))
	}
	vid := s.remote.PublishVideo("All is well")
	s.postActivity(s.remote.Channel.ID, s.remote.Announce(s.remote.Channel.ID, vid.UUID, "1"), http.StatusNoContent)
	s.awaitRemoteVideo(vid.UUID, "the video has arrived", func(v video) bool { return v.Name == vid.Name })
	us := s.base + "/accounts/peertube"
	s.postActivity(s.remote.Account.ID, s.remote.Follow(s.remote.Account.ID, us, "last"), http.StatusNoContent)
	s.awaitActivity("a follow is answered", "Accept", s.remote.URL+"/accounts/alice/follows/last", func(tube.ReceivedActivity) bool { return true })
}

// startForbiddenServer starts a server at an address that the node must not reach, and counts its
// connections.
func startForbiddenServer(t *testing.T) (url string, connections *atomic.Int32) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.2:0")
	assert.NoError(t, err)
	connections = new(atomic.Int32)
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	_ = server.Listener.Close()
	server.Listener = l
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL, connections
}

// checkInvalidDocuments makes the instance fetch invalid documents.
func (s *peerTubePair) checkInvalidDocuments() {
	forbiddenURL, connections := startForbiddenServer(s.T)
	other := tube.NewSender(s.remote)
	invalid := map[string]string{} // video UUIDs by description
	announce := func(what, id, uuid string) {
		s.announceInvalid(what, id, uuid)
		invalid[what] = uuid
	}
	redirect := func(to string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, to, http.StatusFound) }
	}
	for what, answer := range map[string]http.HandlerFunc{
		"an internal address":      redirect(forbiddenURL + "/videos/watch/1"),
		"an internal HTTP address": redirect(strings.Replace(forbiddenURL, "https:", "http:", 1) + "/"),
		"an IPv4-mapped address":   redirect(strings.Replace(forbiddenURL, "127.0.0.2", "[::ffff:127.0.0.2]", 1) + "/"),
		"the instance itself":      redirect(s.base + "/accounts/peertube"),
		"another host's object":    redirect(other.Account.ID),
		"a redirect loop":          func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, r.URL.Path, http.StatusFound) },
		"an oversized body":        func(w http.ResponseWriter, _ *http.Request) { writeHugeBody(w) },
		"a gzip bomb": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			writeHugeBody(z)
			_ = z.Close()
		},
		"deeply nested JSON": func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, `{"type":"Video","x":`+strings.Repeat(`{"x":`, 150_000)+"1"+strings.Repeat("}", 150_001))
		},
	} {
		vid := s.remote.PublishVideo("It leads to " + what)
		s.remote.Handle(strings.TrimPrefix(vid.ID, s.remote.URL), func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/activity+json; charset=utf-8")
			answer(w, r)
		})
		announce(what, vid.ID, vid.UUID)
	}

	// A host cannot publish a video whose ID or channel belongs to another host.
	vid := s.remote.PublishVideo("It is somebody else's")
	forged := *vid
	forged.ID = strings.Replace(vid.ID, s.remote.URL, other.URL, 1)
	s.remote.ServeObject(vid.ID, &forged)
	announce("a foreign id", vid.ID, vid.UUID)
	vid = s.remote.PublishVideo("It is in somebody else's channel") // the same video would not be refetched so soon
	forged = *vid
	forged.Audience = strings.Replace(vid.Audience, s.remote.URL, other.URL, 1) // also names the channel
	forged.AttributedTo = slices.Clone(vid.AttributedTo)
	for i := range forged.AttributedTo {
		forged.AttributedTo[i].ID = strings.Replace(forged.AttributedTo[i].ID, s.remote.URL, other.URL, 1)
	}
	s.remote.ServeObject(vid.ID, &forged)
	announce("a foreign channel", vid.ID, vid.UUID)

	// The node stores videos after it responds, so wait for a later one before checking.
	vid = s.remote.PublishVideo("A valid video")
	s.postActivity(s.remote.Channel.ID, s.remote.Announce(s.remote.Channel.ID, vid.UUID, "1"), http.StatusNoContent)
	s.awaitRemoteVideo(vid.UUID, "the valid video is stored", func(video) bool { return true })
	for what, uuid := range invalid {
		if status, _ := s.getDocument("/api/v1/videos/"+uuid, "", nil); status != http.StatusNotFound {
			s.Errorf("%s: GET video returned status %d, want 404", what, status)
		}
	}
	if n := connections.Load(); n > 0 {
		s.Errorf("%d connections reached an internal address", n)
	}
}

// writeHugeBody writes 64 MB, or until a write fails.
func writeHugeBody(to io.Writer) {
	text := []byte(strings.Repeat(" ", 1<<20))
	for range 64 {
		if _, err := to.Write(text); err != nil {
			return
		}
	}
}

// announceInvalid announces an invalid video, and checks that the node fetches it. The node may
// ask the sender to retry.
func (s *peerTubePair) announceInvalid(what, id, uuid string) {
	s.Helper()
	before := s.remote.RequestCount(strings.TrimPrefix(id, s.remote.URL))
	status := s.remote.PostActivity(s.base+"/inbox", s.remote.Channel.ID, s.remote.Announce(s.remote.Channel.ID, uuid, "1"))
	if status != http.StatusNoContent && status != http.StatusServiceUnavailable {
		s.Errorf("%s: status %d", what, status)
	}
	if s.remote.RequestCount(strings.TrimPrefix(id, s.remote.URL)) == before {
		s.Errorf("%s: the node did not fetch it", what)
	}
}

// checkReplayedRequests checks that replaying a captured request has no effect.
func (s *peerTubePair) checkReplayedRequests() {
	alice, us := s.remote.Account.ID, s.base+"/accounts/peertube"
	record := func(actor string, doc any) func(want int) {
		r := s.remote.Signed(s.base+"/inbox", actor, doc, tube.Valid)
		return func(want int) {
			s.Helper()
			again := r.Clone(s.Context())
			body, err := r.GetBody()
			assert.NoError(s, err)
			if again.Body = body; s.remote.Send(again) != want {
				s.Errorf("a replayed request did not get status %d", want)
			}
		}
	}
	follow := s.remote.Follow(alice, us, "again")
	sendFollow := record(alice, follow)
	sendFollow(http.StatusNoContent)
	s.postActivity(alice, s.remote.Undo(follow), http.StatusNoContent)
	sendFollow(http.StatusNoContent)
	if all := s.follows("followers"); len(all) != 0 {
		s.Errorf("a replayed request restored a follow: %+v", all)
	}

	vid := s.remote.PublishVideo("The name at first")
	s.postActivity(s.remote.Channel.ID, s.remote.Announce(s.remote.Channel.ID, vid.UUID, "1"), http.StatusNoContent)
	s.awaitRemoteVideo(vid.UUID, "the video has arrived", func(video) bool { return true })
	var old func(int)
	for _, name := range []string{"The second name", "The last name"} {
		vid.Name = name
		update, err := s.remote.Update(alice, vid, time.Now())
		assert.NoError(s, err)
		captured := record(alice, update)
		captured(http.StatusNoContent)
		s.awaitRemoteVideo(vid.UUID, "the video is renamed", func(v video) bool { return v.Name == name })
		if old == nil {
			old = captured
		}
	}
	old(http.StatusNoContent)
	if v := s.video(vid.UUID); v.Name != "The last name" {
		s.Errorf("a replayed request restored the name %s", v.Name)
	}
}

// checkForgeries checks that no actor can report or delete on behalf of another.
func (s *peerTubePair) checkForgeries() {
	v, _ := s.createLive("Nobody minds", nil)
	alice, other := s.remote.Account.ID, tube.NewSender(s.remote)
	report := s.remote.Report("1", alice, s.base+"/videos/watch/"+v.UUID, s.base+"/accounts/root", "It is forged", nil, nil, nil)
	s.postActivity(other.Account.ID, report, http.StatusForbidden)
	if status := s.remote.Send(s.remote.Signed(s.base+"/inbox", alice, report, tube.Forged)); status != http.StatusForbidden {
		s.Errorf("a forged report: status %d", status)
	}
	var all struct {
		Total int `json:"total"`
	}
	if s.mustCall(http.MethodGet, "/api/v1/abuses", nil, &all); all.Total > 0 {
		s.Errorf("%d forged reports were stored", all.Total)
	}

	// Anyone may announce an actor's deletion, since its key is gone too. This actor still exists.
	us := s.remote.Instance.Instance.ID
	if status := s.remote.Send(s.remote.Signed(s.base+"/inbox", us, s.remote.Delete(us, us), tube.Forged)); status != http.StatusNoContent {
		s.Errorf("forged Delete: status %d", status)
	}
	s.postActivity(other.Account.ID, s.remote.Delete(other.Account.ID, s.base+"/videos/watch/"+v.UUID), http.StatusNoContent)
	if all := s.follows("following"); len(all) != 1 || all[0].State != "accepted" {
		s.Errorf("a forged Delete ended a follow: %+v", all)
	}
	s.video(v.UUID)
}

// checkInboxFlood floods the inbox from many clients while a viewer watches a stream.
func (s *peerTubePair) checkInboxFlood() {
	length, maxRequests := testenv.Scale(4*time.Second, 6*time.Second), testenv.Scale[int64](1500, 6000) // caps the requests on a fast machine
	p, err := startFFmpeg(s.T, "25", s.node.PublishURL("venue"))
	assert.NoError(s, err)
	defer func() { _ = p.stop(syscall.SIGKILL) }()
	_, err = s.node.AwaitFile(waitContext(s.T), "venue", "master.m3u8")
	assert.NoError(s, err)
	// A plain HTTP server behind an https URL: every attempt to fetch a key from it fails.
	unusable := httptest.NewServer(http.NotFoundHandler())
	defer unusable.Close()
	unusable.URL = strings.Replace(unusable.URL, "http:", "https:", 1)
	ctx, end := context.WithCancel(s.Context())
	var flood sync.WaitGroup
	var sent, refused atomic.Int64
	alice := s.remote.Account.ID
	for i, body := range [][]byte{
		[]byte(`{"type":"Like","id":"` + alice + `/likes/1","actor":"` + alice + `","object":"` + s.base + `/videos/watch/1"}`),
		[]byte(`{"type":"Like","x":"` + strings.Repeat("x", 900<<10) + `"}`),
		[]byte(strings.Repeat(`{"x":`, 10_000)),
	} {
		for _, signer := range []string{alice, s.remote.URL + "/accounts/nobody", unusable.URL + "/accounts/nobody"} {
			r := s.remote.Signed(s.base+"/inbox", signer, body, tube.Forged)
			flood.Go(func() {
				for ctx.Err() == nil && sent.Add(1) <= maxRequests {
					again := r.Clone(ctx)
					again.Body, _ = r.GetBody() // cannot fail
					// Vary the source address.
					again.Header.Set("X-Forwarded-For", "198.51."+strconv.Itoa(i)+"."+strconv.Itoa(int(sent.Load()%250)))
					if status := s.remote.Send(again); status >= 400 {
						refused.Add(1)
					} else if status != 0 {
						s.Errorf("forged activity: status %d", status)
					}
				}
			})
		}
	}
	// The benchmarks check latency. Here every part only has to be present and correct. A busy
	// machine may refetch some parts after they have expired.
	report, err := hlscheck.Follow(ctx, s.node.HLS("venue", "master.m3u8"), hlscheck.Options{Duration: length, Tolerance: max(*tolerance, 5*time.Second)})
	end()
	flood.Wait()
	report.Violations = slices.DeleteFunc(report.Violations, func(v hlscheck.Violation) bool {
		return v.Rule == "file changed" && strings.HasPrefix(v.Detail, "cannot fetch the file again")
	})
	if err != nil || len(report.Violations) > 0 || report.Ended {
		s.Errorf("HLS report during the flood: %v\n%v", err, report)
	}
	s.Logf("%d of %d forged activities were refused in %v", refused.Load(), min(sent.Load(), maxRequests), length)
	if refused.Load() == 0 {
		s.Error("no flood request was answered")
	}
}
