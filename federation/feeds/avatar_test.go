package feeds

import (
	"bytes"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"shoal/internal/catalog/avatars"
	"shoal/internal/testkit/assert"
)

func TestChannelAvatar(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	var avatar bytes.Buffer
	assert.NoError(t, png.Encode(&avatar, image.NewGray(image.Rect(0, 0, 20, 20))))
	stored, err := avatars.New(s.state, s.state).Put(t.Context(), avatars.Slot{OwnerType: avatars.Channel, Owner: s.channel.ID, Kind: avatars.Avatar}, &avatar)
	assert.NoError(t, err)
	for path, want := range map[string]string{
		"/feeds/videos.xml?videoChannelName=alice_channel":                                "<url>" + base + "/lazy-static/avatars/" + stored.Name + "-600.jpg</url>",
		"/feeds/podcast/videos.xml?videoChannelId=" + strconv.FormatInt(s.channel.ID, 10): `<itunes:image href="` + base + artworkPrefix + strconv.FormatInt(s.channel.ID, 10) + "-" + stored.Name + `.jpg"`,
	} {
		w := httptest.NewRecorder()
		s.feeds.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s; want %s", path, w.Code, w.Body, want)
		}
	}
}
