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
	"shoal/tracker/wire"
)

// phase of a video, as others see it.
type seen struct {
	state   int
	live    bool
	seconds string
	media   string // the playlist's last part, "" for none
	files   int
}

func (s *stand) wants(what string, v *catalog.Video, want seen) *activitypub.Video {
	s.Helper()
	o := s.object(v)
	got := seen{state: o.State, live: o.IsLiveBroadcast, seconds: o.Duration}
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
	s.complete(what, o)
	return o
}

// files are the entries of a playlist's link that are files.
func files(l *activitypub.Link) (all []activitypub.Link) {
	for _, t := range l.Tag {
		if t.MediaType == "video/mp4" {
			all = append(all, t)
		}
	}
	return all
}

// complete looks for what PeerTube cannot do without.
func (s *stand) complete(what string, o *activitypub.Video) {
	s.Helper()
	if o.ID != base+"/videos/watch/"+o.UUID || o.Likes != o.ID+"/likes" || o.Dislikes != o.ID+"/dislikes" || o.Views == nil {
		s.Errorf("%s: %+v", what, o)
	}
	if want := []activitypub.Image{
		{Type: "Image", URL: o.Icon[0].URL, MediaType: "image/jpeg", Width: 280, Height: 157},
		{Type: "Image", URL: o.Icon[1].URL, MediaType: "image/jpeg", Width: 850, Height: 480},
	}; !slices.Equal(o.Icon, want) || !strings.HasPrefix(o.Icon[0].URL, base+"/lazy-static/thumbnails/"+o.UUID) ||
		!strings.HasPrefix(o.Icon[1].URL, base+"/lazy-static/previews/"+o.UUID) {
		s.Errorf("%s: the pictures are %+v", what, o.Icon)
	}
	if want := []activitypub.Attribution{
		{Type: "Person", ID: base + "/accounts/alice"}, {Type: "Group", ID: base + "/video-channels/alice_channel"},
	}; !slices.Equal(o.AttributedTo, want) {
		s.Errorf("%s: it is by %+v", what, o.AttributedTo)
	}
}

// TestShortLivedLive follows a live whose replay has the same id.
func TestShortLivedLive(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	v := s.live(catalog.NewLive{SaveReplay: true, Description: "Doors *open* at 8", Tags: []string{"free jazz"}, Category: 1, Licence: 2, Language: "en"})
	s.wants("waiting", v, seen{4, true, "PT0S", "", 0})

	session := s.begin(v)
	o := s.wants("on the air", s.now(v), seen{1, true, "PT0S", "classic.m3u8?rewind=1", 0})
	if !o.Published.Equal(session.Start) || o.Page() != base+"/w/"+catalog.ShortUUID(v.UUID) || !*o.LiveSaveReplay || *o.PermanentLive || *o.LatencyMode != 1 {
		t.Errorf("on the air: %+v", o)
	}

	replay := s.end(session)
	o = s.wants("replay", replay, seen{1, false, "PT3600S", v.UUID + "-master.m3u8", 1})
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

// TestLiveWithoutReplay ends, and has nothing to play.
func TestLiveWithoutReplay(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	v := s.live(catalog.NewLive{})
	if replay := s.end(s.begin(v)); replay != nil {
		t.Fatalf("%+v", replay)
	}
	s.wants("ended", s.now(v), seen{5, true, "PT0S", "", 0})
}

// TestPermanentLive waits again, and its replays are videos of their own.
func TestPermanentLive(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	v := s.live(catalog.NewLive{Permanent: true, SaveReplay: true, Latency: catalog.SmallLatency})
	s.wants("waiting", v, seen{4, true, "PT0S", "", 0})
	names := map[string]bool{}
	for range 2 {
		session := s.begin(v)
		if o := s.wants("on the air", s.now(v), seen{1, true, "PT0S", "classic.m3u8?rewind=1", 0}); !*o.PermanentLive || *o.LatencyMode != 3 {
			t.Errorf("on the air: %+v", o)
		}
		replay := s.end(session)
		s.wants("waiting again", s.now(v), seen{4, true, "PT0S", "", 0})
		if replay.UUID == v.UUID {
			t.Error("the replay has the live's id")
		}
		o := s.wants("replay", replay, seen{1, false, "PT3600S", replay.UUID + "-master.m3u8", 1})
		href := files(o.HLS())[0].Href
		names[href[strings.LastIndex(href, "/"):]] = true
	}
	if len(names) != 2 {
		t.Errorf("the replays' files are called %v: a name must be unique on other instances", names)
	}
}

func TestAudioReplayIsAnnouncedForMirrors(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	s.shares(catalog.SharingOn)
	v := s.now(s.end(s.begin(s.live(catalog.NewLive{SaveReplay: true}))))
	v.Recordings = []catalog.Recording{{Duration: time.Hour, Bytes: 1 << 20, HasAudio: true}}
	o := s.wants("the replay", v, seen{1, false, "PT3600S", v.UUID + "-master.m3u8?mirror=.m3u8", 1})
	if !slices.ContainsFunc(o.HLS().Tag, func(l activitypub.Link) bool { return strings.HasSuffix(l.Href, "-sha256.json?mirror=.m3u8") }) {
		t.Errorf("no matching hash list in %+v", o.HLS().Tag)
	}
}

func TestRewindWindow(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	v := s.live(catalog.NewLive{})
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
		if o := s.wants("on the air", s.now(v), seen{1, true, "PT0S", want[1], 0}); o.DVRWindow != want[0] {
			t.Errorf("rewinding %v: dvrWindow is %q, want %q", dvr, o.DVRWindow, want[0])
		}
	}
}

// shares sets who may share what he watches.
func (s *stand) shares(who catalog.Sharing) {
	s.Helper()
	set, err := s.catalog.Settings(s.Context())
	if err != nil {
		s.Fatal(err)
	}
	set.Sharing = who
	if err := s.catalog.UpdateSettings(s.Context(), set); err != nil {
		s.Fatal(err)
	}
}

// TestSharing tells of other viewers where they may give each other what they watch.
func TestSharing(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	v := s.live(catalog.NewLive{SaveReplay: true})
	session := s.begin(v)
	const media = base + "/static/streaming-playlists/hls/"
	told := func(o *activitypub.Video) (hashes, tracker string) {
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
	if hashes, tracker := told(s.object(s.now(v))); hashes+tracker != "" {
		t.Errorf("at first: %q, %q", hashes, tracker)
	}
	s.Copied = func(context.Context) (bool, error) { return true, nil }
	if hashes, tracker := told(s.object(s.now(v))); hashes == "" || tracker != "" {
		t.Errorf("with copies elsewhere: %q, %q", hashes, tracker)
	}
	s.Copied = nil
	s.shares(catalog.SharingOn)
	o := s.object(s.now(v))
	if hashes, tracker := told(o); hashes != media+v.UUID+"/segments-sha256.json?rewind=1" || tracker != "ws"+strings.TrimPrefix(base, "http")+"/tracker/socket" {
		t.Errorf("on the air: %q, %q", hashes, tracker)
	}
	if tags := o.HLS().Tag; tags[0].Type != "Infohash" || tags[0].Name != wire.SwarmOf(o.HLS().Href, 0).String() || tags[1].Name == tags[0].Name {
		t.Errorf("on the air: %+v", tags)
	}
	replay := s.end(session)
	if hashes, _ := told(s.object(replay)); hashes != media+v.UUID+"/"+v.UUID+"-segments-sha256.json" {
		t.Errorf("replay: %q", hashes)
	}
	s.shares(catalog.SharingOff)
	if hashes, tracker := told(s.object(replay)); hashes+tracker != "" {
		t.Errorf("where nobody shares: %q, %q", hashes, tracker)
	}
}

// TestPrivacies holds who may know of a video.
func TestPrivacies(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	for privacy, addressed := range map[catalog.Privacy]bool{catalog.Public: true, catalog.Unlisted: false} {
		o := s.object(s.live(catalog.NewLive{Privacy: privacy}))
		if o.IsPublic() != addressed || o.To == nil || o.Cc == nil || (len(o.To)+len(o.Cc) > 0) != addressed {
			t.Errorf("privacy %d: to %v, cc %v", privacy, o.To, o.Cc)
		}
	}
	for _, privacy := range []catalog.Privacy{0, catalog.Private, catalog.Internal, catalog.PasswordProtected, 9} {
		v := *s.live(catalog.NewLive{})
		v.Privacy = privacy
		session := s.begin(&v)
		for what, err := range map[string]error{
			"object":   second(s.Video(t.Context(), &v)),
			"creation": second(s.Create(t.Context(), &v)),
			"share":    second(s.Announce(&v, activitypub.InstanceName)),
			"post":     second(s.Post(t.Context(), &v, session.UUID)),
		} {
			if !errors.Is(err, catalog.ErrNotFound) {
				t.Errorf("privacy %d, %s: %v", privacy, what, err)
			}
		}
	}
}

// TestUploaded is told of when it can be watched, with its captions.
func TestUploaded(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	v, err := s.catalog.CreateUpload(t.Context(), catalog.NewUpload{ChannelID: s.channel.ID, Name: "A film", Node: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Video(t.Context(), &v); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("in the making: %v", err)
	}
	if v, err = s.catalog.FinishUpload(t.Context(), v.UUID, catalog.Recording{Duration: time.Hour, Bytes: 1, Height: 720, Width: 1280, HasVideo: true}); err != nil {
		t.Fatal(err)
	}
	at := map[string]string{}
	for _, language := range []string{"fr", "fr-CA", "en-US", "sa", "elvish"} {
		s.state.Advance(time.Second)
		when := s.state.Now()
		if err := s.catalog.PutCaption(t.Context(), v.UUID, language, []byte("text")); err != nil {
			t.Fatal(err)
		}
		at[language] = fmt.Sprintf("%s/lazy-static/video-captions/%s-%s.vtt?v=%d", base, v.UUID, language, when.UnixMilli())
	}
	o := s.wants("a film", &v, seen{1, false, "PT3600S", v.UUID + "-master.m3u8", 1})
	if want := []activitypub.Subtitle{{ID: "en", Name: "English", URL: at["en-US"]}, {ID: "fr", Name: "French", URL: at["fr"]}}; !slices.Equal(o.SubtitleLanguage, want) {
		t.Errorf("captions: %+v", o.SubtitleLanguage)
	}
}

// TestShortTexts: PeerTube refuses a video for a description of two characters.
func TestShortTexts(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	if o := s.object(s.live(catalog.NewLive{Description: "OK", Support: "€€"})); o.Content != "" || o.Support != "" {
		t.Errorf("it is described as %q, with %q", o.Content, o.Support)
	}
	if o := s.object(s.live(catalog.NewLive{Description: "Oh!", Support: "€ 5"})); o.Content != "Oh!" || o.Support != "€ 5" {
		t.Errorf("it is described as %q, with %q", o.Content, o.Support)
	}
}

func second[T any](_ T, err error) error { return err }

// TestVideoKeys holds the names in an object against those that PeerTube 6.3 sends, and 8 besides.
func TestVideoKeys(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	always := strings.Fields(`@context to cc type id name duration uuid views sensitive waitTranscoding state commentsEnabled commentsPolicy
		downloadEnabled published updated tag mediaType subtitleLanguage icon url likes dislikes shares comments hasParts attributedTo isLiveBroadcast
		liveSaveReplay permanentLive latencyMode`)
	sometimes := strings.Fields(`canReply originallyPublishedAt category licence language content support preview aspectRatio embedUrl audience dvrWindow`)
	v := s.live(catalog.NewLive{SaveReplay: true, Category: 3, Licence: 1, Language: "fr", Support: "Buy us a drink", Description: "Jazz"})
	for _, v := range []*catalog.Video{v, s.end(s.begin(v))} {
		o, err := s.Video(t.Context(), v)
		if err != nil {
			t.Fatal(err)
		}
		text, err := activitypub.Encode(o)
		if err != nil {
			t.Fatal(err)
		}
		var keys map[string]any
		if err := json.Unmarshal(text, &keys); err != nil {
			t.Fatal(err)
		}
		for _, k := range always {
			if _, ok := keys[k]; !ok {
				t.Errorf("%s is missing", k)
			}
			delete(keys, k)
		}
		for _, k := range sometimes {
			delete(keys, k)
		}
		if len(keys) > 0 {
			t.Errorf("PeerTube has no %v", slices.Sorted(maps.Keys(keys)))
		}
	}
}

// TestEmoji has texts that are long enough here, and too short as PeerTube counts.
func TestEmoji(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	v := s.live(catalog.NewLive{})
	v.Name, v.Description = "🎉🎉", "❤️❤️"
	if o, err := s.Video(t.Context(), v); err != nil || o.Name != "🎉🎉\u00A0" || o.Content != "" {
		t.Errorf("%+v, %v", o, err)
	}
}
