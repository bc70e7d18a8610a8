package m3u8

import (
	"strings"
	"testing"
)

func TestClosedCaptions(t *testing.T) {
	const declaration = `#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID="cc",NAME="CC1",AUTOSELECT=YES,INSTREAM-ID="CC1",LANGUAGE="fr"`
	variants := []Variant{
		{URI: "audio.m3u8", Bandwidth: 1},
		{URI: "low.m3u8", Bandwidth: 2, ClosedCaptions: true, CaptionLanguage: "fr"},
		{URI: "main.m3u8", Bandwidth: 3, ClosedCaptions: true, CaptionLanguage: "fr"},
	}
	const want = "#EXTM3U\n#EXT-X-VERSION:6\n" + declaration + `
#EXT-X-STREAM-INF:BANDWIDTH=1
audio.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=2,CLOSED-CAPTIONS="cc"
low.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=3,CLOSED-CAPTIONS="cc"
main.m3u8
`
	if got := string(AppendMultivariant(nil, variants...)); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
	if got := string(AppendMultivariant(nil, variants[0])); strings.Contains(got, "CAPTIONS") {
		t.Errorf("a stream without captions declares them:\n%s", got)
	}

	pathways := []Pathway{{"a", ""}, {"b", "https://b.example/hls/"}}
	steered := string(AppendSteered(nil, "steering.json", pathways, variants...))
	if strings.Count(steered, declaration) != 1 || strings.Count(steered, `CLOSED-CAPTIONS="cc"`) != 4 {
		t.Errorf("want one declaration, and two references on each pathway:\n%s", steered)
	}
	if got, ok := AppendPathways(nil, []byte(want), "steering.json", pathways); !ok || string(got) != steered {
		t.Errorf("converted (%v):\n%s\nwant:\n%s", ok, got, steered)
	}
}
