package cards

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/testkit/assert"
)

func TestPlaylist(t *testing.T) {
	s := newFixture(t)
	lists := playlists.New(s.state, s.state)
	s.cards.DescribePlaylists(lists, s.catalog)
	for _, tt := range []struct {
		list, video                catalog.Privacy
		byUUID, byID, hasThumbnail bool
	}{
		{catalog.Public, catalog.Public, true, true, true},
		{catalog.Public, catalog.Unlisted, true, true, false},
		{catalog.Unlisted, catalog.Private, true, false, false},
		{catalog.Private, catalog.Public, false, false, false},
	} {
		p, err := lists.Create(t.Context(), playlists.Playlist{Account: s.channel.Account.ID, Channel: s.channel.ID, Name: injection, Privacy: tt.list})
		assert.NoError(t, err)
		v := s.startStream("First", tt.video)
		_, err = lists.Add(t.Context(), p.ID, v.ID, nil, nil)
		assert.NoError(t, err)
		embed := base + "/video-playlists/embed/" + p.UUID
		for ref, shared := range map[string]bool{p.UUID: tt.byUUID, strconv.FormatInt(p.ID, 10): tt.byID} {
			r, w := httptest.NewRequest(http.MethodGet, OEmbed+"?url="+url.QueryEscape(base+"/w/p/"+ref), nil), httptest.NewRecorder()
			s.cards.ServeHTTP(w, r)
			head, oembed := s.cards.Playlist(r, ref), w.Body.String()
			if !shared {
				if head != "" || w.Code != http.StatusNotFound {
					t.Errorf("%+v by %s is described: %s %s", tt, ref, head, oembed)
				}
				continue
			}
			if got := parseHead(t, head); got["og:title"] != injection || got["og:video:url"] != embed || !strings.Contains(oembed, embed) {
				t.Errorf("%+v by %s: %v %s", tt, ref, got, oembed)
			}
			if strings.Contains(head, v.UUID) != tt.hasThumbnail || strings.Contains(oembed, v.UUID) != tt.hasThumbnail {
				t.Errorf("%+v by %s has the wrong thumbnail: %s %s", tt, ref, head, oembed)
			}
		}
	}
}
