package publish

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
	"shoal/tracker/wire"
)

// remoteView is a video's phase as remote instances see it.
type remoteView struct {
	state   int
	live    bool
	seconds string
	media   string // the playlist's last part, "" for none
	files   int
}

func (s *fixture) checkView(what string, v *catalog.Video, want remoteView) *activitypub.Video {
	s.Helper()
	o := s.object(v)
	got := remoteView{state: o.State, live: o.IsLiveBroadcast, seconds: o.Duration}
	if l := o.HLS(); l != nil {
		got.media = strings.TrimPrefix(l.Href, base+"/static/streaming-playlists/hls/"+v.UUID+"/")
		got.files = len(files(l))
		if l.MediaType != "application/x-mpegURL" || l.Tag == nil {
			s.Errorf("%s: PeerTube would drop the link %+v", what, l)
		}
	}
	if got != want {
		s.Errorf("%s: %+v; want %+v", what, got, want)
	}
	s.checkRequiredFields(what, o)
	return o
}

// files returns the file entries of a playlist link.
func files(l *activitypub.Link) (all []activitypub.Link) {
	for _, t := range l.Tag {
		if t.MediaType == "video/mp4" {
			all = append(all, t)
		}
	}
	return all
}

// checkRequiredFields checks the fields that PeerTube requires.
func (s *fixture) checkRequiredFields(what string, o *activitypub.Video) {
	s.Helper()
	if o.ID != base+"/videos/watch/"+o.UUID || o.Likes != o.ID+"/likes" || o.Dislikes != o.ID+"/dislikes" || o.Views == nil {
		s.Errorf("%s: %+v", what, o)
	}
	if want := []activitypub.Image{
		{Type: "Image", URL: o.Icon[0].URL, MediaType: "image/jpeg", Width: 280, Height: 157},
		{Type: "Image", URL: o.Icon[1].URL, MediaType: "image/jpeg", Width: 850, Height: 480},
	}; !slices.Equal(o.Icon, want) || !strings.HasPrefix(o.Icon[0].URL, base+"/lazy-static/thumbnails/"+o.UUID) ||
		!strings.HasPrefix(o.Icon[1].URL, base+"/lazy-static/previews/"+o.UUID) {
		s.Errorf("%s: thumbnails %+v", what, o.Icon)
	}
	if want := []activitypub.Attribution{
		{Type: "Person", ID: base + "/accounts/alice"}, {Type: "Group", ID: base + "/video-channels/alice_channel"},
	}; !slices.Equal(o.AttributedTo, want) {
		s.Errorf("%s: attributed to %+v", what, o.AttributedTo)
	}
}

// TestOneTimeStream covers a stream whose replay keeps its ID.
func TestOneTimeStream(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream(catalog.NewLive{SaveReplay: true, Description: "Doors *open* at 8", Tags: []string{"free jazz"}, Category: 1, Licence: 2, Language: "en"})
	s.checkView("waiting", v, remoteView{4, true, "PT0S", "", 0})

	session := s.begin(v)
	o := s.checkView("on the air", s.reload(v), remoteView{1, true, "PT0S", "classic.m3u8?rewind=1", 0})
	if !o.Published.Equal(session.Start) || o.Page() != base+"/w/"+catalog.ShortUUID(v.UUID) || !*o.LiveSaveReplay || *o.PermanentLive || *o.LatencyMode != 1 {
		t.Errorf("on the air: %+v", o)
	}

	replay := s.end(session)
	o = s.checkView("replay", replay, remoteView{1, false, "PT3600S", v.UUID + "-master.m3u8", 1})
	if o.ID != s.At().Video(v.UUID) || o.PermanentLive != nil || o.LiveSaveReplay != nil || o.LatencyMode != nil || o.AspectRatio != 1.7778 {
		t.Errorf("replay: %+v", o)
	}
	want := activitypub.Link{
		Type: "Link", MediaType: "video/mp4", Href: base + "/static/streaming-playlists/hls/" + v.UUID + "/" + v.UUID + "-720-fragmented.mp4",
		Width: 1280, Height: 720, FPS: 25, Size: 1 << 30,
	}
	if got := files(o.HLS())[0]; got.Href != want.Href || got.MediaType != want.MediaType || got.Width != 1280 || got.Height != 720 || got.FPS != 25 || got.Size != want.Size {
		t.Errorf("the replay's file is %+v; want %+v", got, want)
	}
}

func TestStreamWithoutReplay(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream(catalog.NewLive{})
	if replay := s.end(s.begin(v)); replay != nil {
		t.Fatalf("%+v", replay)
	}
	s.checkView("ended", s.reload(v), remoteView{5, true, "PT0S", "", 0})
}

// TestPermanentStream checks that the stream waits again and that its replays are separate videos.
func TestPermanentStream(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream(catalog.NewLive{Permanent: true, SaveReplay: true, Latency: catalog.SmallLatency})
	s.checkView("waiting", v, remoteView{4, true, "PT0S", "", 0})
	names := map[string]bool{}
	for range 2 {
		session := s.begin(v)
		if o := s.checkView("on the air", s.reload(v), remoteView{1, true, "PT0S", "classic.m3u8?rewind=1", 0}); !*o.PermanentLive || *o.LatencyMode != 3 {
			t.Errorf("on the air: %+v", o)
		}
		replay := s.end(session)
		s.checkView("waiting again", s.reload(v), remoteView{4, true, "PT0S", "", 0})
		if replay.UUID == v.UUID {
			t.Error("the replay has the stream's ID")
		}
		o := s.checkView("replay", replay, remoteView{1, false, "PT3600S", replay.UUID + "-master.m3u8", 1})
		href := files(o.HLS())[0].Href
		names[href[strings.LastIndex(href, "/"):]] = true
	}
	if len(names) != 2 {
		t.Errorf("the replays' files are called %v: a name must be unique on other instances", names)
	}
}

func TestAudioReplayIsAnnouncedForMirrors(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.setSharing(catalog.SharingOn)
	v := s.reload(s.end(s.begin(s.createStream(catalog.NewLive{SaveReplay: true}))))
	v.Recordings = []catalog.Recording{{Duration: time.Hour, Bytes: 1 << 20, HasAudio: true}}
	o := s.checkView("the replay", v, remoteView{1, false, "PT3600S", v.UUID + "-master.m3u8?mirror=.m3u8", 1})
	if !slices.ContainsFunc(o.HLS().Tag, func(l activitypub.Link) bool { return strings.HasSuffix(l.Href, "-sha256.json?mirror=.m3u8") }) {
		t.Errorf("no matching hash list in %+v", o.HLS().Tag)
	}
}

func TestRewindWindow(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream(catalog.NewLive{})
	s.begin(v)
	for dvr, want := range map[time.Duration][2]string{
		0:                {"", "classic.m3u8?rewind=1"},
		30 * time.Minute: {"PT1800S", "classic.m3u8?rewind=1"},
		5 * time.Hour:    {"PT7200S", "classic.m3u8?rewind=1"},
	} {
		settings, err := s.catalog.Settings(t.Context())
		settings.Replays.DVR = dvr
		if err != nil || s.catalog.UpdateSettings(t.Context(), settings) != nil {
			t.Fatal("cannot change the settings:", err)
		}
		if o := s.checkView("on the air", s.reload(v), remoteView{1, true, "PT0S", want[1], 0}); o.DVRWindow != want[0] {
			t.Errorf("rewinding %v: dvrWindow is %q, want %q", dvr, o.DVRWindow, want[0])
		}
	}
}

// setSharing sets which viewers may use P2P.
func (s *fixture) setSharing(who catalog.Sharing) {
	s.Helper()
	set, err := s.catalog.Settings(s.Context())
	assert.NoError(s, err)
	set.Sharing = who
	assert.NoError(s, s.catalog.UpdateSettings(s.Context(), set))
}

// TestSharing checks that hash lists and the tracker are advertised only when they are needed.
func TestSharing(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream(catalog.NewLive{SaveReplay: true})
	session := s.begin(v)
	const media = base + "/static/streaming-playlists/hls/"
	sharingLinks := func(o *activitypub.Video) (hashes, tracker string) {
		for _, l := range o.HLS().Tag {
			if l.Name == "sha256" && l.MediaType == "application/json" {
				hashes = l.Href
			}
		}
		for _, l := range o.URL {
			if slices.Equal(l.Rel, []string{"tracker", "websocket"}) {
				tracker = l.Href
			}
		}
		return hashes, tracker
	}
	if hashes, tracker := sharingLinks(s.object(s.reload(v))); hashes+tracker != "" {
		t.Errorf("at first: %q, %q", hashes, tracker)
	}
	s.Copied = func(context.Context) (bool, error) { return true, nil }
	if hashes, tracker := sharingLinks(s.object(s.reload(v))); hashes == "" || tracker != "" {
		t.Errorf("with mirrors: %q, %q", hashes, tracker)
	}
	s.Copied = nil
	s.setSharing(catalog.SharingOn)
	o := s.object(s.reload(v))
	if hashes, tracker := sharingLinks(o); hashes != media+v.UUID+"/segments-sha256.json?rewind=1" || tracker != "ws"+strings.TrimPrefix(base, "http")+"/tracker/socket" {
		t.Errorf("on the air: %q, %q", hashes, tracker)
	}
	if tags := o.HLS().Tag; tags[0].Type != "Infohash" || tags[0].Name != wire.SwarmOf(o.HLS().Href, 0).String() || tags[1].Name == tags[0].Name {
		t.Errorf("on the air: %+v", tags)
	}
	replay := s.end(session)
	if hashes, _ := sharingLinks(s.object(replay)); hashes != media+v.UUID+"/"+v.UUID+"-segments-sha256.json" {
		t.Errorf("replay: %q", hashes)
	}
	s.setSharing(catalog.SharingOff)
	if hashes, tracker := sharingLinks(s.object(replay)); hashes+tracker != "" {
		t.Errorf("with sharing off: %q, %q", hashes, tracker)
	}
}

func TestPrivacyLevels(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	for privacy, addressed := range map[catalog.Privacy]bool{catalog.Public: true, catalog.Unlisted: false} {
		o := s.object(s.createStream(catalog.NewLive{Privacy: privacy}))
		if o.IsPublic() != addressed || o.To == nil || o.Cc == nil || (len(o.To)+len(o.Cc) > 0) != addressed {
			t.Errorf("privacy %d: to %v, cc %v", privacy, o.To, o.Cc)
		}
	}
	for _, privacy := range []catalog.Privacy{0, catalog.Private, catalog.Internal, catalog.PasswordProtected, 9} {
		v := *s.createStream(catalog.NewLive{})
		v.Privacy = privacy
		session := s.begin(&v)
		for what, err := range map[string]error{
			"object":   errorOf(s.Video(t.Context(), &v)),
			"creation": errorOf(s.Create(t.Context(), &v)),
			"share":    errorOf(s.Announce(&v, activitypub.InstanceName)),
			"post":     errorOf(s.Post(t.Context(), &v, session.UUID)),
		} {
			if !errors.Is(err, catalog.ErrNotFound) {
				t.Errorf("privacy %d, %s: %v", privacy, what, err)
			}
		}
	}
}

// TestUploaded checks that an upload is published, with its captions, once it is playable.
func TestUploaded(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v, err := s.catalog.CreateUpload(t.Context(), catalog.NewUpload{ChannelID: s.channel.ID, Name: "A film", Node: "n1"})
	assert.NoError(t, err)
	if _, err := s.Video(t.Context(), &v); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("while processing: %v", err)
	}
	v, err = s.catalog.FinishUpload(t.Context(), v.UUID, catalog.Recording{Duration: time.Hour, Bytes: 1, Height: 720, Width: 1280, HasVideo: true})
	assert.NoError(t, err)
	at := map[string]string{}
	for _, language := range []string{"fr", "fr-CA", "en-US", "sa", "elvish"} {
		s.state.Advance(time.Second)
		when := s.state.Now()
		assert.NoError(t, s.catalog.PutCaption(t.Context(), v.UUID, language, []byte("text")))
		at[language] = fmt.Sprintf("%s/lazy-static/video-captions/%s-%s.vtt?v=%d", base, v.UUID, language, when.UnixMilli())
	}
	o := s.checkView("an upload", &v, remoteView{1, false, "PT3600S", v.UUID + "-master.m3u8", 1})
	if want := []activitypub.Subtitle{{ID: "en", Name: "English", URL: at["en-US"]}, {ID: "fr", Name: "French", URL: at["fr"]}}; !slices.Equal(o.SubtitleLanguage, want) {
		t.Errorf("captions: %+v", o.SubtitleLanguage)
	}
}

// TestShortTexts covers descriptions of two characters, for which PeerTube rejects a video.
func TestShortTexts(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	if o := s.object(s.createStream(catalog.NewLive{Description: "OK", Support: "€€"})); o.Content != "" || o.Support != "" {
		t.Errorf("description %q, support %q", o.Content, o.Support)
	}
	if o := s.object(s.createStream(catalog.NewLive{Description: "Oh!", Support: "€ 5"})); o.Content != "Oh!" || o.Support != "€ 5" {
		t.Errorf("description %q, support %q", o.Content, o.Support)
	}
}

func errorOf[T any](_ T, err error) error { return err }

// TestVideoKeys compares an object's keys with those that PeerTube 6.3 and 8 send.
func TestVideoKeys(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	required := strings.Fields(`@context to cc type id name duration uuid views sensitive waitTranscoding state commentsEnabled commentsPolicy
		downloadEnabled published updated tag mediaType subtitleLanguage icon url likes dislikes shares comments hasParts attributedTo isLiveBroadcast
		liveSaveReplay permanentLive latencyMode`)
	optional := strings.Fields(`canReply originallyPublishedAt category licence language content support preview aspectRatio embedUrl audience dvrWindow`)
	v := s.createStream(catalog.NewLive{SaveReplay: true, Category: 3, Licence: 1, Language: "fr", Support: "Buy us a drink", Description: "Jazz"})
	for _, v := range []*catalog.Video{v, s.end(s.begin(v))} {
		o, err := s.Video(t.Context(), v)
		assert.NoError(t, err)
		text, err := activitypub.Encode(o)
		assert.NoError(t, err)
		var keys map[string]any
		assert.NoError(t, json.Unmarshal(text, &keys))
		for _, k := range required {
			if _, ok := keys[k]; !ok {
				t.Errorf("%s is missing", k)
			}
			delete(keys, k)
		}
		for _, k := range optional {
			delete(keys, k)
		}
		if len(keys) > 0 {
			t.Errorf("PeerTube has no %v", slices.Sorted(maps.Keys(keys)))
		}
	}
}

// TestEmoji covers texts that are long enough for Shoal but too short by PeerTube's count.
func TestEmoji(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream(catalog.NewLive{})
	v.Name, v.Description = "🎉🎉", "❤️❤️"
	if o, err := s.Video(t.Context(), v); err != nil || o.Name != "🎉🎉\u00A0" || o.Content != "" {
		t.Errorf("%+v, %v", o, err)
	}
}
