package cards

import (
	"bytes"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/internal/catalog/avatars"
	"shoal/internal/testkit/assert"
)

// TestChannelAvatar checks that a channel's link preview shows its avatar.
func TestChannelAvatar(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	r := httptest.NewRequest(http.MethodGet, "/c/alice_channel", nil)
	if head := s.cards.Channel(r, "alice_channel"); strings.Contains(head, "og:image") {
		t.Errorf("without an avatar: %s", head)
	}
	var avatar bytes.Buffer
	assert.NoError(t, png.Encode(&avatar, image.NewGray(image.Rect(0, 0, 20, 20))))
	stored, err := avatars.New(s.state, s.state).Put(t.Context(), avatars.Slot{OwnerType: avatars.Channel, Owner: s.channel.ID, Kind: avatars.Avatar}, &avatar)
	assert.NoError(t, err)
	want := `<meta property="og:image" content="` + base + "/lazy-static/avatars/" + stored.Name + `-600.jpg">`
	if head := s.cards.Channel(r, "alice_channel"); !strings.Contains(head, want) || !strings.Contains(head, `og:image:width" content="600"`) {
		t.Errorf("%s; want %s", head, want)
	}
}
