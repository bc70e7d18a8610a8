package catalog

import (
	"maps"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestSearchFoldingAcrossUpgrade(t *testing.T) {
	t.Parallel()
	s := fsmtest.NewAt(t, Register, state.Versions{Commands: state.CommandSetFirstRelease, Schemas: map[string]int{"catalog": 9}})
	c := New(s, s)
	user(t, c, "alice")
	words := map[string]string{
		"strasse": "Straße", "coeur": "cœur", "lodz": "Łódź", "tromso": "Tromsø", "isik": "ışık", "елка": "Ёлка",
		"ΚΟΣΜΟΣ": "κόσμος", "istanbul": "İstanbul", "Fuß": "FUSSBALL", "محمد": "مُحَمَّد", "live": "ＬＩＶＥ", "한국": "한국어", "МОЙ": "мой",
	}
	add := func() Video {
		description := ""
		for _, word := range words {
			description += word + " "
		}
		return makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "alice").ID, Name: "Words", Description: description, Privacy: Public})
	}
	find := func(query string, want int) {
		t.Helper()
		if _, got, err := c.Videos(t.Context(), VideoFilter{Search: query, States: []VideoState{WaitingForLive}}); err != nil || got != want {
			t.Errorf("%s finds %d videos, want %d: %v", query, got, want, err)
		}
	}
	old := add()
	for _, word := range words {
		find(word, 1)
	}
	for _, upgrade := range s.Machine().SchemaBehind() {
		_, err := s.Propose(t.Context(), upgrade)
		assert.NoError(t, err)
	}
	add()
	for query, word := range words {
		find(query, 2)
		find(word, 2)
	}
	find("мои", 0)
	find("cœur＂", 2)
	_, err := c.UpdateVideo(t.Context(), old.UUID, VideoChange{Description: new("Ærø")})
	assert.NoError(t, err)
	find("strasse", 1)
	find("aero", 1)
}

func TestChannelSearchFolds(t *testing.T) {
	t.Parallel()
	c, s := open(t)
	user(t, c, "alice")
	_, err := s.Propose(t.Context(), rawSQL{`UPDATE channel SET display = 'Télé Łódź'`})
	assert.NoError(t, err)
	for query, want := range map[string]int{"lodz TELE": 1, "lodz radio": 0} {
		if _, got, err := c.Channels(t.Context(), ChannelFilter{Search: query}); err != nil || got != want {
			t.Errorf("%s finds %d channels, want %d: %v", query, got, want, err)
		}
	}
}

func TestCaptionLanguageSpellings(t *testing.T) {
	t.Parallel()
	c, s := open(t)
	ctx := t.Context()
	user(t, c, "alice")
	v := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "alice").ID, Name: "Talk", Privacy: Public})
	for _, code := range []string{"fr", "FR", "DE", "it", "IT"} { // as earlier releases stored them
		_, err := s.Propose(ctx, putCaption{v.UUID, code, []byte("old")})
		assert.NoError(t, err)
	}
	for _, code := range []string{"fr", "de", "en", "EN", "PT-br", "ES"} {
		assert.NoError(t, c.PutCaption(ctx, v.UUID, code, []byte(code)))
	}
	assert.NoError(t, c.DropCaption(ctx, v.UUID, "IT"))
	assert.NoError(t, c.DropCaption(ctx, v.UUID, "ES"))
	tracks, err := c.Captions(ctx, v.UUID)
	assert.NoError(t, err)
	got := map[string]string{}
	for _, track := range tracks {
		body, err := c.Caption(ctx, v.UUID, track.Language)
		assert.NoError(t, err)
		got[track.Language] = string(body)
	}
	if want := (map[string]string{"fr": "fr", "FR": "old", "DE": "de", "it": "old", "en": "EN", "pt-BR": "PT-br"}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
