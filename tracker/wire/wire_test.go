package wire

import (
	"errors"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

const (
	hash  = `"info_hash":"\u0000\u00ff345678901234567890"`
	peer  = `"peer_id":"-PM0203-abcdefghijkl"`
	offer = `{"offer":{"type":"offer","sdp":"v=0"},"offer_id":"offer678901234567890"}`
)

// messages maps player messages to whether they are valid.
var messages = map[string]bool{
	`{"action":"announce",` + hash + `,` + peer + `,"numwant":5,"uploaded":0,"downloaded":0,"event":"started","offers":[` + offer + `]}`:                           true,
	`{"action":"announce",` + hash + `,` + peer + `,"event":"stopped"}`:                                                                                            true,
	`{"action":"announce",` + hash + `,` + peer + `,"left":null,"more":{"a":[1]}}`:                                                                                 true,
	`{"action":"announce",` + hash + `,` + peer + `,"to_peer_id":"-PM0203-xbcdefghijkl","offer_id":"offer678901234567890","answer":{"type":"answer","sdp":"v=0"}}`: true,
	`{"action":"scrape",` + hash + `}`:                                      true,
	`{"action":"scrape","info_hash":["12345678901234567890"]}`:              true,
	`{"action":"scrape","info_hash":[]}`:                                    false,
	`{"action":"scrape"}`:                                                   false,
	`{"action":"announce",` + hash + `}`:                                    false,
	`{"action":"announce",` + peer + `}`:                                    false,
	`{"action":"announce","info_hash":"short",` + peer + `}`:                false,
	`{"action":"announce","info_hash":"€2345678901234567890",` + peer + `}`: false,
	`{"action":"announce",` + hash + `,` + peer + `,"offers":[{"offer":{"type":"answer","sdp":"v=0"},"offer_id":"offer678901234567890"}]}`:                                      false,
	`{"action":"announce",` + hash + `,` + peer + `,"offers":[` + strings.Repeat(offer+",", MaxOffers) + offer + `]}`:                                                           false,
	`{"action":"announce",` + hash + `,` + peer + `,"answer":{"type":"answer","sdp":"v=0"}}`:                                                                                    false,
	`{"action":"announce",` + hash + `,` + peer + `,"offers":[{"offer":{"type":"offer","sdp":"` + strings.Repeat("a", maxSDPSize+1) + `"},"offer_id":"offer678901234567890"}]}`: false,
	`{"action":"other"}`:                   false,
	`[]`:                                   false,
	``:                                     false,
	strings.Repeat(" ", MaxMessage) + `{}`: false,
	`{"action":` + strings.Repeat("[", MaxMessage-100):           false,
	`{"action":"announce","x":` + strings.Repeat(`{"x":`, 10000): false,
}

func TestParse(t *testing.T) {
	for text, valid := range messages {
		m, err := Parse([]byte(text))
		if valid != (err == nil) || err != nil && !errors.Is(err, ErrMessage) {
			t.Errorf("%.200s: %+v, %v", text, m, err)
		}
	}
	m, err := Parse([]byte(`{"action":"announce",` + hash + `,` + peer + `,"left":0,"offers":[` + offer + `]}`))
	if err != nil || m.Swarm[0] != 0 || m.Swarm[1] != 0xff || m.Swarm[2] != '3' || string(m.Peer[:]) != "-PM0203-abcdefghijkl" || !m.Whole || m.Gone || len(m.Offers) != 1 {
		t.Errorf("%+v, %v", m, err)
	}
}

// TestReplies checks the exact text of replies.
func TestReplies(t *testing.T) {
	m, err := Parse([]byte(`{"action":"announce",` + hash + `,` + peer + `,"offers":[` + offer + `]}`))
	assert.NoError(t, err)
	a, err := Parse([]byte(`{"action":"announce",` + hash + `,` + peer + `,"to_peer_id":"-PM0203-xbcdefghijkl","offer_id":"offer678901234567890","answer":{"type":"answer","sdp":"v=0"}}`))
	assert.NoError(t, err)
	const named = `"info_hash":"\u0000ÿ345678901234567890"`
	for got, want := range map[string]string{
		string(AppendAnnounced(nil, m.Swarm, 30e9, Count{1, 2})):   `{"action":"announce","interval":30,` + named + `,"complete":1,"incomplete":2}`,
		string(AppendOffer(nil, m.Swarm, m.Peer, &m.Offers[0])):    `{"action":"announce",` + named + `,` + peer + `,"offer_id":"offer678901234567890","offer":{"type":"offer","sdp":"v=0"}}`,
		string(AppendAnswer(nil, a)):                               `{"action":"announce",` + named + `,` + peer + `,"offer_id":"offer678901234567890","answer":{"type":"answer","sdp":"v=0"}}`,
		string(AppendScraped(nil, []ID{m.Swarm}, []Count{{0, 3}})): `{"action":"scrape","files":{"\u0000ÿ345678901234567890":{"complete":0,"incomplete":3,"downloaded":0}}}`,
		string(AppendFailure(nil, nil, "no")):                      `{"action":"announce","failure reason":"no"}`,
	} {
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestSwarmOf(t *testing.T) {
	const playlist = "https://tube.example/static/streaming-playlists/hls/0b8a4d1c-55a2-4a07-93e5-2f0a1c9d7e11/classic.m3u8"
	if got := SwarmOf(playlist, 1).String(); got != "9d5359fdd3289398d1766375830ed8f28d51f51b" {
		t.Errorf("got %s", got)
	}
}

// FuzzParse parses arbitrary input, and reparses offers in the form in which they are forwarded.
func FuzzParse(f *testing.F) {
	for text := range messages {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := Parse(b)
		if err != nil {
			if !errors.Is(err, ErrMessage) {
				t.Errorf("the error is not ErrMessage: %v", err)
			}
			return
		}
		if len(m.Offers) > MaxOffers || len(m.Scrape) > maxScrapeSwarms {
			t.Errorf("limits exceeded: %+v", m)
		}
		for i := range m.Offers {
			again, err := Parse([]byte(strings.Replace(string(AppendOffer(nil, m.Swarm, m.Peer, &m.Offers[i])), `"offer":`, `"x":`, 1)))
			if err != nil || again.Swarm != m.Swarm || again.Peer != m.Peer {
				t.Errorf("a forwarded offer changed: %+v, %v", again, err)
			}
		}
	})
}
