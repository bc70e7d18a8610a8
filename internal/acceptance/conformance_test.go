//go:build linux

package acceptance

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/tube"
)

// peerTubePair is a Shoal instance and a simulated PeerTube that federates with it.
type peerTubePair struct {
	*instance
	remote *tube.Tube
	base   string // the Shoal instance's URL
	client *http.Client
}

func newPeerTubePair(t *testing.T, lives ...string) *peerTubePair {
	t.Helper()
	cert, key, client := certificate(t)
	remote, at := tube.New(t, cert), foreign.FreeAddress(t)
	return &peerTubePair{&instance{newSite(t, node.Options{Lives: lives, HTTP: client, Replay: true, Args: []string{
		"--https", at, "--tls.cert", cert, "--tls.key", key, "--public-url", "https://" + at,
		"--federation.private", "127.0.0.1/32", "--federation.roots", tube.Roots(t),
	}}), at}, remote, "https://" + at, client}
}

// subtest runs part as a subtest.
func (s *peerTubePair) subtest(name string, part func(*peerTubePair)) {
	s.Run(name, func(t *testing.T) {
		in, h := *s, *s.site
		h.T, in.instance = t, &instance{&h, s.host}
		part(&in)
	})
}

// getDocument fetches a document from the instance, and decodes it unless reply is nil.
func (s *peerTubePair) getDocument(at, accept string, reply any) (status int, kind string) {
	s.Helper()
	q, err := http.NewRequestWithContext(waitContext(s.T), http.MethodGet, s.at(at), nil)
	assert.NoError(s, err)
	q.Header.Set("Accept", accept)
	res, err := s.client.Do(q)
	assert.NoError(s, err)
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	assert.NoError(s, err)
	if reply != nil {
		if err := json.Unmarshal(text, reply); err != nil {
			s.Errorf("%s: status %d, %v: %s", at, res.StatusCode, err, text)
		}
	}
	return res.StatusCode, res.Header.Get("Content-Type")
}

func (s *peerTubePair) at(path string) string {
	if strings.HasPrefix(path, "/") {
		return s.base + path
	}
	return path
}

// awaitActivity waits until the remote instance has received a matching activity.
func (s *peerTubePair) awaitActivity(what, kind, object string, match func(tube.ReceivedActivity) bool) (h tube.ReceivedActivity) {
	s.Helper()
	s.waitFor(what, func() bool {
		all := s.remote.Activities(kind, object)
		i := slices.IndexFunc(all, match)
		if i >= 0 {
			h = all[i]
		}
		return i >= 0
	})
	return h
}

// postActivity delivers an activity from the remote instance and checks the response status.
func (s *peerTubePair) postActivity(actor string, activity any, want int) {
	s.Helper()
	if got := s.remote.PostActivity(s.base+"/inbox", actor, activity); got != want {
		s.Errorf("status %d, want %d: %+v", got, want, activity)
	}
}

const activityJSON = "application/activity+json"

// object holds the fields of an ActivityPub object that the tests read.
type object struct {
	ID       string   `json:"id"`
	Type     string   `json:"type"`
	Username string   `json:"preferredUsername"`
	Inbox    string   `json:"inbox"`
	To       []string `json:"to"`
	Cc       []string `json:"cc"`
	Total    *int     `json:"totalItems"`
	First    string   `json:"first"`
	Next     string   `json:"next"`
	Items    []struct {
		Type string `json:"type"`
	} `json:"orderedItems"`
}

// TestConformance checks an instance against a strict model of PeerTube. Details such as signature
// computation are left to the package tests.
func TestConformance(t *testing.T) {
	parallel(t, 30*time.Second)
	clip(t, "25")
	s := newPeerTubePair(t)
	s.enableSharing()
	s.subtest("discovery", (*peerTubePair).checkDiscovery)
	s.subtest("content types", (*peerTubePair).checkContentNegotiation)
	s.subtest("collections", (*peerTubePair).checkCollections)
	s.subtest("followers", (*peerTubePair).checkIncomingFollows)
	s.subtest("privacy", (*peerTubePair).checkPrivacy)
	s.subtest("streams", (*peerTubePair).checkStreamLifecycle)
	s.subtest("following", (*peerTubePair).checkOutgoingFollows)
	s.subtest("mirroring", (*peerTubePair).checkMirroring)
	s.subtest("signatures", (*peerTubePair).checkSignatures)
	s.subtest("malformed activities", (*peerTubePair).checkMalformedActivities)
	s.subtest("reports", (*peerTubePair).checkReports)
	s.subtest("blocked host", (*peerTubePair).checkBlockedHost)
	if wrong := s.remote.Faults(); len(wrong) > 0 {
		t.Errorf("PeerTube would have rejected:\n%s", strings.Join(wrong, "\n"))
	}
}

// checkDiscovery checks that PeerTube can discover the instance and its actors.
func (s *peerTubePair) checkDiscovery() {
	var links struct {
		Links []struct{ Rel, Href string }
	}
	find := func(rel string) string {
		for _, l := range links.Links {
			if l.Rel == rel {
				return l.Href
			}
		}
		s.Errorf("there is no link %s: %+v", rel, links)
		return s.base
	}
	s.getDocument("/.well-known/nodeinfo", "", &links)
	var us object
	s.getDocument(find("https://www.w3.org/ns/activitystreams#Application"), activityJSON, &us)
	if us.Type != "Application" || us.Username != "peertube" || !strings.HasPrefix(us.ID, s.base+"/") {
		s.Errorf("the instance's actor: %+v", us)
	}
	var info map[string]any
	_, kind := s.getDocument(find("http://nodeinfo.diaspora.software/ns/schema/2.0"), "", &info)
	if !strings.Contains(kind, "nodeinfo.diaspora.software/ns/schema/2.0#") {
		s.Errorf("nodeinfo has content type %s", kind)
	}
	for _, field := range []string{"version", "software", "protocols", "services", "openRegistrations", "usage", "metadata"} {
		if info[field] == nil {
			s.Errorf("nodeinfo has no %s", field)
		}
	}
	bare, _, _ := strings.Cut(s.host, ":")
	for name, want := range map[string]string{"peertube": "Application", "root": "Person", "root_channel": "Group"} {
		for _, host := range []string{s.host, bare} {
			links.Links = nil
			s.getDocument("/.well-known/webfinger?resource="+url.QueryEscape("acct:"+name+"@"+host), "", &links)
			var actor object
			if s.getDocument(find("self"), activityJSON, &actor); actor.Type != want || actor.Username != name {
				s.Errorf("%s@%s is %+v", name, host, actor)
			}
		}
	}
	for _, who := range []string{"nobody@" + s.host, "root@elsewhere.example"} {
		if status, _ := s.getDocument("/.well-known/webfinger?resource=acct:"+who, "", nil); status != http.StatusNotFound {
			s.Errorf("%s: status %d", who, status)
		}
	}
	s.expectStatus(s.Account, http.StatusConflict, http.MethodPost, "/api/v1/video-channels", map[string]any{"name": "root", "displayName": "The account's name"})
}

// checkContentNegotiation checks that a URL serves an ActivityPub object or a page, depending on
// Accept.
func (s *peerTubePair) checkContentNegotiation() {
	v, _ := s.createLive("Two ways to see it", nil)
	for _, at := range []string{"/accounts/root", "/video-channels/root_channel", "/videos/watch/" + v.UUID} {
		for accept, want := range map[string]string{
			"application/activity+json, application/ld+json": "application/activity+json; charset=utf-8", "text/html,*/*;q=0.8": "text/html",
		} {
			if status, kind := s.getDocument(at, accept, nil); status != http.StatusOK || !strings.HasPrefix(kind, want) {
				s.Errorf("%s for %q: status %d, %s", at, accept, status, kind)
			}
		}
	}
}

// checkCollections checks that collections report their size and that outboxes are paginated.
func (s *peerTubePair) checkCollections() {
	var v video
	for range 6 { // an outbox page holds ten items, and a video may add two
		v, _ = s.createLive("One of many", nil)
	}
	for range 5 {
		s.createLive("One of many", nil)
	}
	for _, at := range []string{
		"/accounts/root/followers", "/accounts/root/following", "/video-channels/root_channel/followers", "/accounts/peertube/followers",
		"/videos/watch/" + v.UUID + "/likes", "/videos/watch/" + v.UUID + "/dislikes",
	} {
		var c object
		if s.getDocument(at, activityJSON, &c); c.Total == nil || c.ID != s.base+at {
			s.Errorf("%s: %+v", at, c)
		}
	}
	for _, at := range []string{"/accounts/peertube/outbox", "/video-channels/root_channel/outbox"} {
		var outbox, page object
		s.getDocument(at, activityJSON, &outbox)
		s.getDocument(outbox.First, activityJSON, &page)
		if outbox.Total == nil || *outbox.Total < 11 || len(page.Items) != 10 || page.Items[0].Type != "Announce" || page.Next == "" {
			s.Errorf("%s: %+v, its first page: %+v", at, outbox, page)
			continue
		}
		if s.getDocument(page.Next, activityJSON, &page); len(page.Items) == 0 {
			s.Errorf("the second page of %s is empty", at)
		}
	}
}

// checkIncomingFollows checks that a Follow is answered once, in the follower's own inbox, and is
// ignored if its Undo arrived first.
func (s *peerTubePair) checkIncomingFollows() {
	by, us := s.remote.Instance.Instance, s.base+"/accounts/peertube"
	follow := s.remote.Follow(by.ID, us, "1")
	s.postActivity(by.ID, follow, http.StatusNoContent)
	s.postActivity(by.ID, follow, http.StatusNoContent)
	early := s.remote.Follow(by.ID, s.base+"/video-channels/root_channel", "2")
	s.postActivity(by.ID, s.remote.Undo(early), http.StatusNoContent)
	s.postActivity(by.ID, early, http.StatusNoContent)
	s.postActivity(s.remote.Account.ID, s.remote.Follow(s.remote.Account.ID, us, "3"), http.StatusNoContent)
	s.awaitActivity("the last follow is answered", "Accept", s.remote.URL+"/accounts/alice/follows/3", func(h tube.ReceivedActivity) bool { return h.Inbox == "/accounts/alice/inbox" })
	s.awaitActivity("the first follow is answered", "Accept", follow.ID, func(tube.ReceivedActivity) bool { return true })
	if all := s.remote.Activities("Accept", follow.ID); len(all) != 1 || all[0].Inbox != "/accounts/peertube/inbox" || all[0].Actor != us {
		s.Errorf("the follow was answered with %+v", all)
	}
	s.postActivity(s.remote.Account.ID, s.remote.Undo(s.remote.Follow(s.remote.Account.ID, us, "3")), http.StatusNoContent)
	if all := s.follows("followers"); len(all) != 1 {
		s.Errorf("followers: %+v", all)
	}
}

// checkPrivacy checks that only public videos are announced, and that the others are served only as
// their privacy allows.
func (s *peerTubePair) checkPrivacy() {
	const unlisted, private, internal = 2, 3, 4
	hidden := map[int]video{}
	for _, privacy := range []int{unlisted, private, internal} {
		hidden[privacy], _ = s.createLive("Not for everybody", map[string]any{"privacy": privacy})
	}
	v, _ := s.createLive("For everybody", nil)
	id := s.base + "/videos/watch/" + v.UUID
	s.awaitActivity("the channel announces the video", "Announce", id, func(h tube.ReceivedActivity) bool { return strings.HasSuffix(h.Actor, "/video-channels/root_channel") })
	all := s.remote.Activities("Announce", id)
	if len(all) != 2 || all[0].Actor != s.base+"/accounts/peertube" || all[0].Video.State != waiting || all[0].Video.HLS() != nil {
		s.Errorf("announcements of a waiting stream: %+v", all)
	}
	for _, a := range all {
		var again object
		if s.getDocument(a.ID, activityJSON, &again); again.ID != a.ID || again.Type != "Announce" {
			s.Errorf("%s is %+v", a.ID, again)
		}
	}
	for privacy, v := range hidden {
		at := s.base + "/videos/watch/" + v.UUID
		if received := s.remote.Activities("", at); len(received) > 0 {
			s.Errorf("a video with privacy %d was federated: %+v", privacy, received)
		}
		if privacy != unlisted {
			if status, _ := s.getDocument(at, activityJSON, nil); status != http.StatusNotFound {
				s.Errorf("video with privacy %d: status %d, want 404", privacy, status)
			}
			continue
		}
		var o object
		if s.getDocument(at, activityJSON, &o); o.To == nil || o.Cc == nil || len(o.To)+len(o.Cc) > 0 {
			s.Errorf("an unlisted video is addressed to %v, %v", o.To, o.Cc)
		}
	}
}

// checkStreamLifecycle follows three federated streams: one that becomes its replay, one without a
// replay, and a permanent one.
func (s *peerTubePair) checkStreamLifecycle() {
	short, inShort := s.createLive("It becomes a replay", nil)
	plain, inPlain := s.createLive("It leaves nothing", map[string]any{"saveReplay": false})
	permanent, inSteady := s.createLive("It is permanent", map[string]any{"permanentLive": true})
	id := func(v video) string { return s.base + "/videos/watch/" + v.UUID }
	for _, v := range []video{short, plain, permanent} {
		s.awaitActivity("the stream is announced", "Announce", id(v), func(tube.ReceivedActivity) bool { return true })
	}
	programs := []*program{s.startEncoder(short, inShort, "25", 0), s.startEncoder(plain, inPlain, "25", 0), s.startEncoder(permanent, inSteady, "25", 0)}
	var level string
	for _, v := range []video{short, plain, permanent} {
		received := s.awaitActivity("the stream is live", "Update", id(v), func(h tube.ReceivedActivity) bool { return h.Video.State == published })
		o := received.Video
		link := o.HLS()
		if link == nil || link.MediaType != "application/x-mpegURL" || link.Tag == nil || !o.IsLiveBroadcast {
			s.Fatalf("running stream: %+v", o)
		}
		if v.UUID == plain.UUID {
			level = s.checkPlaylists(link.Href)
			s.checkP2PMetadata(received, level)
			s.checkCORS(link.Href, level, o.Icon[0].URL)
		}
	}
	us := s.remote.Instance.Instance.ID
	s.postActivity(us, s.remote.ViewViewer(id(permanent), "1", "somebody", time.Now().Add(time.Minute), s.base+"/accounts/root"), http.StatusNoContent)
	s.awaitRemoteVideo(permanent.UUID, "a remote viewer is counted", func(v video) bool { return v.Viewers == 1 })
	s.awaitActivity("the viewer is federated", "View", id(permanent), func(h tube.ReceivedActivity) bool { return h.Result != nil && h.Result.Count == 1 })
	s.awaitSegments(permanent.UUID, 1)
	for _, p := range programs {
		s.stopEncoder(p)
	}
	s.awaitActivity("the stream without a replay has ended", "Update", id(plain), func(h tube.ReceivedActivity) bool { return h.Video.State == liveEnded && h.Video.HLS() == nil })
	s.waitFor("its playlist ends", func() bool {
		status, text, err := s.node.Get(waitContext(s.T), level)
		return err == nil && (status != http.StatusOK || strings.Contains(string(text), "#EXT-X-ENDLIST"))
	})
	first := s.awaitActivity("the replay has arrived", "Update", id(short), func(h tube.ReceivedActivity) bool { return !h.Video.IsLiveBroadcast && h.Video.HLS() != nil }).Video
	s.awaitActivity("the permanent stream is waiting", "Update", id(permanent), func(h tube.ReceivedActivity) bool {
		return h.Video.State == waiting && h.Video.HLS() == nil && h.At.After(s.remote.Activities("Update", id(permanent))[0].At)
	})
	second := s.awaitActivity("its separate replay is announced", "Announce", "", func(h tube.ReceivedActivity) bool {
		return strings.HasPrefix(h.Video.Name, permanent.Name) && !h.Video.IsLiveBroadcast && h.Video.UUID != permanent.UUID
	}).Video
	names := map[string]bool{}
	for _, link := range slices.Concat(first.HLS().Tag, second.HLS().Tag) {
		if link.MediaType == "video/mp4" {
			names[path.Base(link.Href)] = true
		}
	}
	if len(names) != 4 { // a video and an audio-only file each
		s.Errorf("file names of two replays = %v, want 4", slices.Collect(maps.Keys(names)))
	}

	s.mustCall(http.MethodDelete, "/api/v1/videos/"+short.UUID, nil, nil)
	s.awaitActivity("the video is deleted", "Delete", id(short), func(h tube.ReceivedActivity) bool { return h.Actor == s.base+"/accounts/root" })
	if status, _ := s.getDocument(id(short), activityJSON, nil); status != http.StatusGone && status != http.StatusNotFound {
		s.Errorf("deleted video: status %d, want 404 or 410", status)
	}
}

var firstURI = regexp.MustCompile(`(?m)^[^#\s].*$`)

// checkPlaylists checks the playlists served to remote players, and returns a media playlist's URL.
func (s *peerTubePair) checkPlaylists(master string) (level string) {
	base, err := url.Parse(master)
	assert.NoError(s, err)
	at, err := base.Parse(firstURI.FindString(string(s.mustGet(waitContext(s.T), master))))
	assert.NoError(s, err)
	level = at.String()
	if text := string(s.mustGet(waitContext(s.T), level)); !strings.Contains(text, "#EXTINF") || strings.Contains(text, "EXT-X-PART") {
		s.Errorf("unexpected playlist for remote instances:\n%s", text)
	}
	return level
}

// checkP2PMetadata checks that P2P players are given a tracker, and that a segment's hash is
// available as soon as a playlist lists the segment.
func (s *peerTubePair) checkP2PMetadata(received tube.ReceivedActivity, level string) {
	var hashes, tracker string
	for _, l := range received.Video.HLS().Tag {
		if l.Name == "sha256" && l.MediaType == "application/json" {
			hashes = l.Href
		}
	}
	for _, l := range received.Video.URL {
		if slices.Equal(l.Rel, []string{"tracker", "websocket"}) {
			tracker = l.Href
		}
	}
	if hashes == "" || tracker != "wss://"+s.host+"/tracker/socket" {
		s.Fatalf("hashes at %q, a tracker at %q", hashes, tracker)
	}
	get := func(url string) string { return string(s.mustGet(waitContext(s.T), url)) }
	if err := pollSegmentHashes(s.Context(), func() string { return get(level) }, func() string { return get(hashes) }); err != nil {
		s.Error(err)
	}
}

// pollSegmentHashes reads a playlist and then its hashes until new segments appear. It returns an
// error if a listed segment has no hash.
func pollSegmentHashes(ctx context.Context, playlist, hashes func() string) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	listed := map[string]bool{}
	for first := 0; first == 0 || len(listed) < first+2; pause(ctx, 20*time.Millisecond) {
		if ctx.Err() != nil {
			return fmt.Errorf("no new segments after %v", slices.Collect(maps.Keys(listed)))
		}
		text := playlist()
		list := hashes()
		for _, file := range firstURI.FindAllString(text, -1) {
			if strings.HasSuffix(file, ".mp4") && !strings.Contains(list, `"`+file+`":"`) {
				return fmt.Errorf("%s has no hash:\n%s\n%s", file, text, list)
			}
			listed[file] = true
		}
		if first == 0 {
			first = len(listed)
		}
	}
	return nil
}

// checkCORS checks that remote pages may load a stream, including by range requests.
func (s *peerTubePair) checkCORS(master, level, thumbnail string) {
	at, err := url.Parse(level)
	if err == nil {
		at, err = at.Parse(firstURI.FindString(string(s.mustGet(waitContext(s.T), level))))
	}
	assert.NoError(s, err)
	for _, u := range []string{master, level, at.String(), thumbnail} {
		for _, method := range []string{http.MethodGet, http.MethodOptions} {
			q, err := http.NewRequestWithContext(waitContext(s.T), method, u, nil)
			assert.NoError(s, err)
			q.Header.Set("Origin", s.remote.URL)
			if method == http.MethodOptions {
				q.Header.Set("Access-Control-Request-Method", http.MethodGet)
				q.Header.Set("Access-Control-Request-Headers", "range")
			}
			res, err := s.client.Do(q)
			assert.NoError(s, err)
			_ = res.Body.Close()
			ranges := method == http.MethodGet || strings.Contains(strings.ToLower(res.Header.Get("Access-Control-Allow-Headers")), "range")
			if res.StatusCode/100 != 2 || res.Header.Get("Access-Control-Allow-Origin") != "*" || !ranges {
				s.Errorf("cross-origin %s %s: status %d, %v", method, u, res.StatusCode, res.Header)
			}
		}
	}
}

// followRemote makes the instance follow the remote instance.
func (s *peerTubePair) followRemote() {
	s.Helper()
	s.mustCall(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{s.remote.Host()}}, nil)
	by := s.remote.Instance.Instance.ID
	request := s.awaitActivity("the Follow arrives", "Follow", by, func(h tube.ReceivedActivity) bool { return h.Inbox == "/accounts/peertube/inbox" })
	s.postActivity(by, s.remote.Accept(request.Activity, "1"), http.StatusNoContent)
}

// checkOutgoingFollows checks that the instance accepts videos only from actors that it follows.
func (s *peerTubePair) checkOutgoingFollows() {
	s.followRemote()
	by := s.remote.Instance.Instance
	published := s.remote.PublishVideo("A film")
	share := s.remote.Announce(by.ID, published.UUID, "1")
	s.postActivity(by.ID, share, http.StatusNoContent)
	s.awaitRemoteVideo(published.UUID, "the video has arrived", func(v video) bool { return v.Name == published.Name })

	other := tube.NewSender(s.remote)
	forged := *published
	forged.Name = "A forged name"
	forgedUpdate, err := other.Update(other.Account.ID, &forged, time.Now())
	assert.NoError(s, err)
	s.postActivity(other.Account.ID, forgedUpdate, http.StatusNoContent)
	s.postActivity(other.Account.ID, other.Delete(other.Account.ID, published.ID), http.StatusNoContent)
	s.postActivity(s.remote.Channel.ID, s.remote.Delete(s.remote.Channel.ID, published.ID), http.StatusNoContent) // only the account owns it
	if status := s.remote.Send(s.remote.Signed(s.base+"/inbox", s.remote.URL+"/accounts/nobody", s.remote.Delete(s.remote.URL+"/accounts/nobody", s.remote.URL+"/accounts/nobody"), tube.Forged)); status != http.StatusNoContent {
		s.Errorf("Delete of an unknown actor: status %d", status)
	}
	if v := s.video(published.UUID); v.Name != published.Name {
		s.Errorf("an actor that does not own the video changed it: %+v", v)
	}
	s.postActivity(s.remote.Account.ID, s.remote.Delete(s.remote.Account.ID, published.ID), http.StatusNoContent)
	s.awaitVideoGone(published.UUID)
}

// checkSignatures checks that no actor can sign for another, and that all forms of a key ID are
// equivalent.
func (s *peerTubePair) checkSignatures() {
	alice := s.remote.Account.ID
	note := func() any { return s.remote.Like(alice, s.base+"/videos/watch/none", s.base+"/accounts/root", "1") }
	for _, key := range []string{alice, alice + "#main-key", "acct:alice@" + s.remote.Host()} {
		s.postActivity(key, note(), http.StatusNoContent)
	}
	s.postActivity(s.remote.Channel.ID, note(), http.StatusForbidden)
	for what, change := range map[string]func(*http.Request){
		"no digest": func(r *http.Request) { r.Header.Del("Digest") },
		"another body": func(r *http.Request) {
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader(`{"type":"Like"}`)), 15
		},
		"another path": func(r *http.Request) { r.URL.Path = "/accounts/root/inbox" },
		"another host": func(r *http.Request) { r.Host = "elsewhere.example" },
		"no signature": func(r *http.Request) { r.Header.Del("Signature") },
	} {
		r := s.remote.Signed(s.base+"/inbox", alice, note(), tube.Valid)
		change(r)
		if status := s.remote.Send(r); status < 400 || status > 499 {
			s.Errorf("%s: status %d", what, status)
		}
	}
	for what, how := range map[string]tube.SignMode{"another key": tube.Forged, "31 minutes ago": tube.PastDated, "in 31 minutes": tube.FutureDated} {
		if status := s.remote.Send(s.remote.Signed(s.base+"/inbox", alice, note(), how)); status < 400 || status > 499 {
			s.Errorf("%s: status %d", what, status)
		}
	}
}

// checkMalformedActivities checks that malformed activities have no effect.
func (s *peerTubePair) checkMalformedActivities() {
	alice := s.remote.Account.ID
	activity := func(more string) []byte {
		return []byte(`{"id":"` + alice + `/strange","actor":"` + alice + `","object":"` + s.base + `/accounts/root",` + more + `}`)
	}
	for what, body := range map[string][]byte{
		"an unknown type":        activity(`"type":"Dance"`),
		"a non-string type":      activity(`"type":[7,{"id":"Follow"}]`),
		"an invalid audience":    activity(`"type":"Follow","to":{"a":[1]},"cc":7`),
		"far too deep":           activity(`"type":"Follow","x":` + strings.Repeat("[", 100_000) + strings.Repeat("]", 100_000)),
		"far too long":           activity(`"type":"Follow","x":"` + strings.Repeat("x", 2<<20) + `"`),
		"no JSON":                []byte("Follow me"),
		"nothing":                {},
		"a follow of no account": []byte(`{"type":"Follow","id":"` + alice + `/f","actor":"` + alice + `","object":{"id":[]}}`),
	} {
		if status := s.remote.PostActivity(s.base+"/inbox", alice, body); status != http.StatusNoContent && (status < 400 || status > 499) {
			s.Errorf("%s: status %d", what, status)
		}
	}
	if all := s.follows("followers"); len(all) != 1 {
		s.Errorf("followers: %+v", all)
	}
}

// checkReports checks that only accounts can send reports, and only about objects that exist.
func (s *peerTubePair) checkReports() {
	v, _ := s.createLive("Somebody does not like it", nil)
	id, owner := s.base+"/videos/watch/"+v.UUID, s.base+"/accounts/root"
	good := s.remote.Report("1", s.remote.Account.ID, id, owner, "It is too loud", []string{"spamOrMisleading"}, nil, nil)
	good.Context = nil // PeerTube 6 sends none with it
	s.postActivity(s.remote.Channel.ID, s.remote.Report("2", s.remote.Channel.ID, id, owner, "By a channel", nil, nil, nil), http.StatusNoContent)
	s.postActivity(s.remote.Account.ID, s.remote.Report("3", s.remote.Account.ID, id+"0", owner+"0", "About nothing", nil, nil, nil), http.StatusNoContent)
	s.postActivity(s.remote.Account.ID, s.remote.Report("4", s.remote.Account.ID, id, owner, strings.Repeat("long", 1000), nil, nil, nil), http.StatusNoContent)
	s.postActivity(s.remote.Account.ID, good, http.StatusNoContent)
	s.postActivity(s.remote.Account.ID, good, http.StatusNoContent)
	var all struct {
		Data []struct {
			Reason string `json:"reason"`
		} `json:"data"`
	}
	if s.mustCall(http.MethodGet, "/api/v1/abuses", nil, &all); len(all.Data) != 1 || all.Data[0].Reason != "It is too loud" {
		s.Errorf("reports: %+v", all)
	}
}

// checkBlockedHost checks that a blocked host's follow is rejected and its activities are ignored.
func (s *peerTubePair) checkBlockedHost() {
	by := s.remote.Instance.Instance
	before := s.remote.PublishVideo("Seen before")
	s.postActivity(by.ID, s.remote.Announce(by.ID, before.UUID, "1"), http.StatusNoContent)
	s.awaitRemoteVideo(before.UUID, "the video has arrived", func(video) bool { return true })
	s.mustCall(http.MethodPost, "/api/v1/server/blocklist/servers", map[string]any{"host": s.remote.Host()}, nil)
	s.awaitActivity("the blocked instance's follow is rejected", "Reject", "", func(h tube.ReceivedActivity) bool { return h.Inbox == "/accounts/peertube/inbox" })
	s.awaitVideoGone(before.UUID)
	after := s.remote.PublishVideo("Never seen")
	s.postActivity(by.ID, s.remote.Announce(by.ID, after.UUID, "1"), http.StatusNoContent)
	if n := s.remote.RequestCount(strings.TrimPrefix(after.ID, s.remote.URL)); n > 0 {
		s.Errorf("the blocked host received %d requests for a video", n)
	}
	s.awaitVideoGone(after.UUID)
}
