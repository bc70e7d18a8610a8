package feeds

import (
	"bytes"
	"fmt"
	"html"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"net/http"
	"strings"
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/podcasts"
	"shoal/internal/testkit/assert"
)

func (s *fixture) podcast() element {
	s.Helper()
	channel := validator{s.T}.rss(parse(s.T, s.get(fmt.Sprintf("/feeds/podcast/videos.xml?videoChannelId=%d", s.channel.ID)).Body.Bytes()))
	validator{s.T}.podcast(channel)
	return channel
}

func TestEpisodes(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.sizes = [2]int64{5000, 700}
	s.end(s.begin(s.createStream("Talk", catalog.Public, true)))
	for _, tt := range []struct {
		audioOnly                  bool
		medium, kind, length, tail string
	}{
		{false, "video", "video/mp4", "5000", ".mp4"},
		{true, "podcast", "audio/x-m4a", "700", ".m4a"},
	} {
		set := podcasts.Settings{Category: "Kids & Family", Subcategory: "Pets & Animals", AudioOnly: tt.audioOnly}
		assert.NoError(t, podcasts.New(s.state, s.state).Set(t.Context(), s.channel.ID, set))
		channel := s.podcast()
		item, category := channel.all("item")[0], channel.all("itunes:category")[0]
		e := item.all("enclosure")[0]
		if channel.text("podcast:medium") != tt.medium || e.attr("type") != tt.kind || e.attr("length") != tt.length ||
			!strings.HasSuffix(e.attr("url"), tt.tail) || len(item.all("podcast:alternateEnclosure")) != 2 {
			t.Errorf("audio only = %v: %+v", tt.audioOnly, item)
		}
		if category.attr("text") != set.Category || category.all("itunes:category")[0].attr("text") != set.Subcategory {
			t.Errorf("category = %+v", category)
		}
	}
}

func TestOwner(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	name := "Radio Ahoy"
	_, err := s.catalog.UpdateChannel(t.Context(), s.channel.Name, catalog.ChannelChange{DisplayName: &name})
	assert.NoError(t, err)
	if channel := s.podcast(); channel.text("itunes:author") != name || len(channel.all("itunes:owner")) != 0 {
		t.Errorf("without an owner: %+v", channel)
	}
	set := podcasts.Settings{Category: "Music", OwnerEmail: "r&d@example.org"}
	assert.NoError(t, podcasts.New(s.state, s.state).Set(t.Context(), s.channel.ID, set))
	if owner := s.podcast().all("itunes:owner"); len(owner) != 1 || owner[0].text("itunes:email") != set.OwnerEmail || owner[0].text("itunes:name") != name {
		t.Errorf("owner = %+v", owner)
	}
}

func TestDescriptionStaysText(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	for _, text := range []string{injection, "Write &amp; for an ampersand", "Rock & roll, it's \"live\""} {
		_, err := s.catalog.UpdateChannel(t.Context(), s.channel.Name, catalog.ChannelChange{Description: &text})
		assert.NoError(t, err)
		got := s.podcast().text("description")
		if strings.Contains(got, "<") || html.UnescapeString(got) != text || strings.HasPrefix(text, "Rock") && got != text {
			t.Errorf("description of %q = %q", text, got)
		}
	}
}

func TestArtworkInBrandColor(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	plain, _, _ := s.feeds.artworkOf(t.Context(), &s.channel)
	s.feeds.Accent = func() (color.RGBA, bool) { return color.RGBA{0xff, 0x90, 0x90, 0xff}, true }
	branded := s.get(plain).Header().Get("Location")
	if branded == "" {
		t.Fatal("the URL is unchanged, so directories would keep the old artwork")
	}
	img, err := jpeg.Decode(s.get(branded).Body)
	assert.NoError(t, err)
	for _, y := range []int{0, img.Bounds().Dy() - 1} { // the background and the stripe
		if r, g, _, _ := img.At(0, y).RGBA(); r <= g {
			t.Errorf("row %d is %v, want a shade of red", y, img.At(0, y))
		}
	}
}

func TestArtwork(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	artwork := func() string {
		t.Helper()
		path := strings.TrimPrefix(s.podcast().all("itunes:image")[0].attr("href"), base)
		w := s.get(path)
		if c, err := jpeg.DecodeConfig(w.Body); err != nil || c.Width != 1400 || c.Height != 1400 || w.Header().Get("Last-Modified") == "" {
			t.Errorf("%s: %d, %+v, %v", path, w.Code, c, err)
		}
		return path
	}
	card := artwork()
	var avatar bytes.Buffer
	assert.NoError(t, png.Encode(&avatar, image.NewGray(image.Rect(0, 0, 30, 20))))
	_, err := avatars.New(s.state, s.state).Put(t.Context(), avatars.Slot{OwnerType: avatars.Channel, Owner: s.channel.ID}, &avatar)
	assert.NoError(t, err)
	if avatar := artwork(); s.get(card).Header().Get("Location") != avatar {
		t.Errorf("%s does not redirect to %s", card, avatar)
	}
	for _, name := range []string{"", "x.jpg", "99-a.jpg"} {
		if w := s.get(artworkPrefix + name); w.Code != http.StatusNotFound {
			t.Errorf("%q: status %d", name, w.Code)
		}
	}
}
