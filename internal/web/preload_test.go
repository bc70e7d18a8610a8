package web

import "testing"

func TestMayPreload(t *testing.T) {
	const live = `{"state": "live", "videoCodec": "H.264"`
	for status, want := range map[string]bool{
		live + `}`:                                  true,
		live + `, "latencyMode": 1}`:                true,
		live + `, "latencyMode": 3}`:                false,
		live + `, "full": true}`:                    false,
		live + `, "mesh": {"ask": true}}`:           false,
		live + `, "cdn": "https://cdn.example"}`:    false,
		live + `, "line": "filling"}`:               false,
		live + `, "node": "a"}`:                     false,
		live + `, "fromVenue": true}`:               false,
		`{"state": "live", "audioCodec": "MP3"}`:    false,
		`{"state": "waiting", "videoCodec": "AV1"}`: false,
		``: false,
	} {
		if got := mayPreload([]byte(status)); got != want {
			t.Errorf("mayPreload(%s) = %v", status, got)
		}
	}
}
