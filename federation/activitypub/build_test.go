package activitypub

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/federation/httpsig"
	"shoal/federation/ldsig"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "write the golden files")

const (
	uuid1       = "0b8a4d1c-55a2-4a07-93e5-2f0a1c9d7e11"
	uuid2       = "7d2f6a3e-1b7c-4f55-8f0e-6c4b9a8d5e22"
	remoteActor = "https://tube.example/accounts/root"
	remoteVideo = "https://tube.example/videos/watch/" + uuid2
)

var (
	noon = time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)

	key = sync.OnceValue(func() *rsa.PrivateKey {
		k, err := rsa.GenerateKey(rand.Reader, 2048)
		if err != nil {
			panic(err)
		}
		return k
	})
)

// fixedPEM replaces the public key so that the golden files are stable.
const fixedPEM = `-----BEGIN PUBLIC KEY-----
MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAwJJr2c5vRk0dJ0Xb3eGx
-----END PUBLIC KEY-----
`

func builder(t testing.TB) Builder {
	t.Helper()
	at, err := NewAddresses("https://shoal.example")
	assert.NoError(t, err)
	return Builder{At: at}
}

func publicKey(t testing.TB) string {
	t.Helper()
	text, err := httpsig.MarshalPublicKey(&key().PublicKey)
	assert.NoError(t, err)
	return text
}

// liveInput returns the builder input for a live stream in the given phase.
func liveInput(phase Phase, permanent bool) VideoFacts {
	f := VideoFacts{
		UUID: uuid1, Account: "alice", Channel: "venue", Name: "Monday at the Venue", Description: "Doors *open* at 8", Comments: CommentsOn,
		Tags: []string{"jazz", "live"}, Category: &Identifier{ID: "1", Name: "Music"}, Language: &Identifier{ID: "en", Name: "English"},
		Published: noon, Updated: noon.Add(time.Minute), Pictures: []Image{
			{URL: "https://shoal.example/lazy-static/thumbnails/1.jpg", Width: 280, Height: 157},
			{URL: "https://shoal.example/lazy-static/previews/1.jpg", Width: 850, Height: 480},
		},
		Tracker: true, Live: &LiveFacts{Phase: phase, Permanent: permanent, SaveReplay: true, Latency: LatencyDefault, Schedules: []time.Time{noon.Add(8 * time.Hour)}},
		HLS: &HLSFacts{
			Playlist:   "https://shoal.example/static/streaming-playlists/hls/" + uuid1 + "/classic.m3u8",
			Hashes:     "https://shoal.example/static/streaming-playlists/hls/" + uuid1 + "/segments-sha256.json",
			Infohashes: []string{"792f313397dccb68c352f5f5c7dec2783019c8c7"},
		},
	}
	if phase != Running {
		f.HLS = nil
	}
	return f
}

// replayInput returns the builder input for a recording.
func replayInput() VideoFacts {
	f := liveInput(Running, false)
	f.Live, f.Seconds, f.Views, f.Downloads, f.Aspect = nil, 98, 12, true, 1.7778
	f.Originally = noon.Add(-time.Hour)
	f.Licence = &Identifier{ID: "2", Name: "Attribution - Share Alike"}
	f.HLS.Playlist = "https://shoal.example/static/streaming-playlists/hls/" + uuid1 + "/" + uuid1 + "-master.m3u8"
	f.HLS.Files = []FileFacts{{
		URL:   "https://shoal.example/download/streaming-playlists/hls/videos/" + uuid1 + "-720-fragmented.mp4",
		Width: 1280, Height: 720, Size: 2644614, FPS: 25,
	}}
	f.Captions = []Subtitle{{ID: "en", Name: "English", URL: "https://shoal.example/lazy-static/video-captions/" + uuid1 + "-en.vtt"}}
	f.Storyboard = &TileSheet{
		MediaType: MediaJPEG, Href: "https://shoal.example/lazy-static/storyboards/1.jpg", Width: 2112, Height: 1296, TileWidth: 192,
		TileHeight: 144, TileDuration: "PT1S",
	}
	return f
}

// outgoingDocuments returns one of each document that an instance sends.
func outgoingDocuments(t testing.TB, pem string) map[string]Object {
	t.Helper()
	b := builder(t)
	video := func(f VideoFacts) *Video {
		v, err := b.Video(f)
		assert.NoError(t, err)
		return v
	}
	about := func(a *Activity, err error) *Activity {
		assert.NoError(t, err)
		return a
	}
	unlisted := liveInput(Running, false)
	unlisted.Unlisted = true
	instance, alice, venue := b.At.Instance(), b.At.Account("alice"), b.At.Channel("venue")
	person := b.Person(ActorFacts{Name: "alice", DisplayName: "Alice", Created: noon, PublicKey: pem})
	comment := b.Comment(CommentFacts{
		ID: b.At.Comment(uuid2, "7"), Account: alice, Video: remoteVideo, Content: "Fine *song*", Markdown: true, Published: noon, Updated: noon,
		To: []string{remoteActor}, Cc: []string{Followers(alice)},
	})
	cache := b.CacheFile(b.At.Redundancy(uuid2), remoteVideo, "https://shoal.example/redundancy/hls/"+uuid2, noon.Add(time.Hour))
	watched := b.WatchAction(uuid1, remoteVideo, remoteActor, noon, noon.Add(time.Minute), []Section{{0, 15}, {20, 30}})
	list := b.Playlist(PlaylistFacts{
		UUID: uuid2, Name: "Best of", Account: "alice", Channel: "venue", Total: 1, Published: noon, Updated: noon,
		Picture: &Image{URL: "https://shoal.example/lazy-static/thumbnails/p.jpg", MediaType: MediaJPEG, Width: 280, Height: 157},
	})
	follow := &Activity{Type: TypeFollow, ID: remoteActor + "/follows/4", Actor: remoteActor, Object: URL(instance)}
	like := b.Like(alice, remoteVideo, remoteActor, "3")
	created := about(b.Create(instance, cache, Followers(remoteActor)))
	return map[string]Object{
		"application": b.Application(ActorFacts{DisplayName: "Shoal", Description: "A shelf of boards", Created: noon, PublicKey: pem}),
		"person":      person,
		"group": b.Group(ActorFacts{
			Name: "venue", DisplayName: "The Venue", Support: "Buy us a drink", Account: "alice", Created: noon, PublicKey: pem,
			Avatar: []Image{{URL: "https://shoal.example/lazy-static/avatars/1.png", MediaType: "image/png", Width: 48, Height: 48}},
			Banner: []Image{{URL: "https://shoal.example/lazy-static/banners/1.jpg", MediaType: MediaJPEG, Width: 1920, Height: 317}},
		}),
		"live-waiting":           video(liveInput(Waiting, false)),
		"live-running":           video(liveInput(Running, false)),
		"live-ended":             video(liveInput(Ended, false)),
		"permanent-live-waiting": video(liveInput(Waiting, true)),
		"permanent-live-running": video(liveInput(Running, true)),
		"permanent-live-ended":   video(liveInput(Ended, true)),
		"live-unlisted":          video(unlisted),
		"replay":                 video(replayInput()),
		"comment":                comment,
		"live-post":              b.LivePost("venue", uuid1, "1", `The Venue is live: "Jazz & <more>"`, "https://shoal.example/w/1?a=1&b=2", noon, []string{"jazz"}),
		"cache-file":             cache,
		"watch-action":           watched,
		"playlist":               list,
		"playlist-element":       b.Element(uuid2, "1", remoteVideo, 1),
		"tombstone":              b.Tombstone(b.At.Video(uuid2)),
		"collection":             b.Collection(Outbox(instance), 11, true),
		"likes":                  b.Collection(Likes(b.At.Video(uuid1)), 0, false),
		"page": b.Page(Outbox(instance), 2, 31, []Item{
			{ID: "x", Object: b.Announce(instance, uuid1, "1", Followers(alice))}, {ID: b.At.Announce(uuid2, "1")},
		}, true),
		"follow":           b.Follow(instance, "https://tube.example/accounts/peertube", "4"),
		"accept":           b.Accept(follow, "9"),
		"reject":           b.Reject(follow, "9"),
		"undo-follow":      b.Undo(b.Follow(instance, "https://tube.example/accounts/peertube", "4")),
		"announce":         b.Announce(venue, uuid1, "3", Followers(venue), Followers(instance), Followers(alice)),
		"create-video":     about(b.Create(alice, video(liveInput(Waiting, false)))),
		"update-video":     about(b.Update(alice, video(liveInput(Running, false)), noon.Add(time.Minute))),
		"update-actor":     about(b.Update(alice, person, noon)),
		"update-playlist":  about(b.Update(alice, list, noon)),
		"delete-video":     b.Delete(alice, b.At.Video(uuid1), Followers(alice)),
		"like":             like,
		"dislike":          b.Dislike(alice, remoteVideo, remoteActor, "3"),
		"undo-like":        b.Undo(like),
		"view-count":       b.ViewCount(remoteVideo, "7", uuid1, remoteActor),
		"view-viewer":      b.ViewViewer(remoteVideo, "7", uuid1, noon.Add(2*time.Minute), remoteActor),
		"view-together":    b.ViewViewer(remoteVideo, "7", uuid1, noon.Add(2*time.Minute), remoteActor).Together(30),
		"view-counter":     b.ViewCounter(b.At.Video(uuid1), "1", uuid1, 42, noon.Add(2*time.Minute), Public, Followers(instance)),
		"view-nobody":      b.ViewCounter(b.At.Video(uuid1), "1", uuid1, 0, noon.Add(2*time.Minute), Public),
		"flag":             b.Report("1", alice, remoteVideo, remoteActor, "This is not a song", []string{"spamOrMisleading"}, new(int64(2)), new(int64(5))),
		"create-comment":   about(b.Create(alice, comment)),
		"create-cache":     created,
		"undo-cache":       b.Undo(created),
		"create-watching":  about(b.Create(instance, watched)),
		"create-live-post": about(b.Create(venue, b.LivePost("venue", uuid1, "1", "Live", "https://shoal.example/w/1", noon, nil))),
		"approve-reply":    b.ApproveReply(alice, "https://tube.example/videos/watch/1/comments/2", b.At.Video(uuid1), "2"),
		"reject-reply":     b.RejectReply(alice, "https://tube.example/videos/watch/1/comments/2", b.At.Video(uuid1), "2"),
	}
}

// TestGolden compares outgoing documents with golden files.
func TestGolden(t *testing.T) {
	b := builder(t)
	docs := map[string]any{
		"webfinger": b.WebFinger("venue", b.At.Channel("venue"), "https://shoal.example/c/venue"), "nodeinfo-links": b.NodeInfoLinks(),
		"nodeinfo": NewNodeInfo("shoal", "0.9.0", "Shoal", "A shelf of boards"),
		// This one is unsigned: PeerTube expects a plain word where the vocabulary has a URL.
		"deleted-comment": b.DeletedComment(CommentFacts{ID: b.At.Comment(uuid1, "7"), Video: b.At.Video(uuid1), Published: noon, Updated: noon.Add(time.Hour)}),
	}
	for name, o := range outgoingDocuments(t, fixedPEM) {
		docs[name] = o
	}
	for name, doc := range docs {
		text, err := Encode(doc)
		assert.NoError(t, err)
		var out bytes.Buffer
		assert.NoError(t, json.Indent(&out, text, "", "  "))
		golden(t, name+".json", append(out.Bytes(), '\n'))
	}
	golden(t, "host-meta.xml", b.HostMeta())
}

func golden(t *testing.T, name string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		assert.NoError(t, os.WriteFile(path, got, 0o644))
		return
	}
	want, err := os.ReadFile(path)
	assert.NoError(t, err)
	if !bytes.Equal(got, want) {
		t.Errorf("%s has changed (-update rewrites it): %s", path, got)
	}
}

// TestOutgoingDocumentsRoundTrip checks that outgoing documents pass PeerTube's validation and
// decode without loss. All their terms must be defined, so that they can be signed and forwarded.
func TestOutgoingDocumentsRoundTrip(t *testing.T) {
	var rules Rules
	at := builder(t).At
	for name, o := range outgoingDocuments(t, publicKey(t)) {
		t.Run(name, func(t *testing.T) {
			text, err := Encode(o)
			assert.NoError(t, err)
			signed, err := ldsig.Sign(json.RawMessage(text), at.Instance(), key(), noon)
			assert.NoError(t, err)
			d, err := ldsig.Read(signed)
			assert.NoError(t, err)
			if err := d.Verify(&key().PublicKey, 0); err != nil {
				t.Error(err)
			}
			got, err := Decode(signed)
			assert.NoError(t, err)
			again, err := Encode(got)
			assert.NoError(t, err)
			if want, got := normalize(t, text), normalize(t, again); want != got {
				t.Errorf("after a round trip:\n%s\nwant\n%s", got, want)
			}
			switch o := got.(type) {
			case *Actor:
				err = rules.Actor(o, at.Base()+"/anything")
			case *Video:
				err = rules.Video(o, at.Base()+"/anything")
			case *Note:
				if err = rules.Post(o); name == "comment" {
					err = rules.Note(o)
				}
			case *CacheFile:
				err = rules.CacheFile(o)
			case *WatchAction:
				err = rules.WatchAction(o)
			case *Playlist:
				err = rules.Playlist(o, at.Base()+"/anything")
			case *Element:
				err = rules.Element(o)
			case *Activity:
				if err = rules.Activity(o); o.Creator != at.Instance() {
					t.Errorf("the signature is by %q", o.Creator)
				}
			case *Collection, *Tombstone:
			default:
				t.Errorf("read as %T", got)
			}
			if err != nil {
				t.Error(err)
			}
			// Validation must not drop anything.
			kept, err := Encode(got)
			assert.NoError(t, err)
			if want, got := normalize(t, text), normalize(t, kept); want != got {
				t.Errorf("after validation:\n%s\nwant\n%s", got, want)
			}
		})
	}
}

// normalize re-encodes a document with sorted keys and without its context.
func normalize(t *testing.T, text []byte) string {
	t.Helper()
	var m map[string]any
	assert.NoError(t, json.Unmarshal(text, &m))
	delete(m, "@context")
	out, err := json.MarshalIndent(m, "", " ")
	assert.NoError(t, err)
	return string(out)
}

// TestLivePhases checks a stream's state, playlist and links in each phase.
func TestLivePhases(t *testing.T) {
	for _, tc := range []struct {
		phase     Phase
		permanent bool
		state     int
		plays     bool
	}{
		{Waiting, false, StateWaiting, false},
		{Running, false, StatePublished, true},
		{Ended, false, StateEnded, false},
		{Waiting, true, StateWaiting, false},
		{Running, true, StatePublished, true},
		{Ended, true, StateWaiting, false},
	} {
		f := liveInput(tc.phase, tc.permanent)
		f.HLS = liveInput(Running, false).HLS // must be omitted unless the stream is running
		v, err := builder(t).Video(f)
		assert.NoError(t, err)
		if v.State != tc.state || (v.HLS() != nil) != tc.plays || !v.IsLiveBroadcast || *v.PermanentLive != tc.permanent || v.Duration != "PT0S" {
			t.Errorf("phase %d, permanent %v: state %d, HLS %v", tc.phase, tc.permanent, v.State, v.HLS())
		}
		if v.Page() != v.ID || v.URL[0].MediaType != MediaHTML {
			t.Errorf("phase %d: the first link is %+v", tc.phase, v.URL[0])
		}
	}
	v, err := builder(t).Video(replayInput())
	assert.NoError(t, err)
	if v.IsLiveBroadcast || v.PermanentLive != nil || v.LiveSaveReplay != nil || v.LatencyMode != nil || v.Duration != "PT98S" {
		t.Errorf("a replay is %+v", v)
	}
	bare := liveInput(Running, false)
	bare.HLS.Hashes, bare.HLS.Infohashes = "", nil
	v, err = builder(t).Video(bare)
	assert.NoError(t, err)
	if text, err := Encode(v.HLS()); err != nil || !strings.Contains(string(text), `"tag":[]`) {
		t.Errorf("a playlist without tags is %s: PeerTube drops it", text)
	}
	f := replayInput()
	f.HLS.Files[0].URL = "https://shoal.example/720-fragmented.mp4"
	if _, err := builder(t).Video(f); err == nil {
		t.Error("a file name that is not unique was accepted")
	}
	u := liveInput(Running, false)
	u.Unlisted = true
	if v, err = builder(t).Video(u); err != nil || v.IsPublic() || v.To == nil || len(v.To) != 0 || v.Cc == nil || len(v.Cc) != 0 {
		t.Errorf("an unlisted stream is addressed to %v, %v, %v", v.To, v.Cc, err)
	}
}

// TestAudioOnlyReplay checks that the file has height 0 and the playlist has no height.
func TestAudioOnlyReplay(t *testing.T) {
	h := HLSFacts{Playlist: "https://shoal.example/master.m3u8", Files: []FileFacts{{URL: "https://shoal.example/" + uuid1 + "-0-fragmented.mp4", Size: 1000}}}
	l, err := h.link(uuid1)
	assert.NoError(t, err)
	if text, err := Encode(l); err != nil || bytes.Count(text, []byte(`"height":0`)) != 1 {
		t.Errorf("%s, %v", text, err)
	}
}
