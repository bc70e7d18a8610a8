package flv

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
	flvfile "shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
)

func fixtureTags(t testing.TB, name string) (tags []flvfile.Tag) {
	t.Helper()
	file, err := os.ReadFile("testdata/" + name + ".flv")
	if err == nil {
		err = flvfile.ReadFLV(bytes.NewReader(file), func(tag flvfile.Tag) error {
			if tag.Type != flvfile.Script {
				tags = append(tags, tag)
			}
			return nil
		})
	}
	assert.NoError(t, err)
	return tags
}

func (p *Parser) appendTag(packets []ingest.Packet, tag flvfile.Tag) ([]ingest.Packet, error) {
	if tag.Type == flvfile.Video {
		return p.AppendVideo(packets, tag.Data, uint32(tag.Time), time.Time{})
	}
	return p.AppendAudio(packets, tag.Data, uint32(tag.Time), time.Time{})
}

// TestEnhancedFiles reads what ffmpeg 9 writes. The counts are ffprobe's.
func TestEnhancedFiles(t *testing.T) {
	for _, tt := range []struct {
		file      string
		noHeaders bool
		want      string
	}{
		{"h265-opus", false, "audio 0 opus 201/201; video 0 hvc1.1.6.L30.90 4/100"},
		{"h265-opus", true, "audio 0 opus 201/201"},
		{"av1-mp3", false, "audio 0 mp4a.40.34 155/155; video 0 av01.0.00M.08 4/100"},
		{"av1-mp3", true, "audio 0 mp4a.40.34 155/155; video 0 av01.0.00M.08 4/100"},
		{"multitrack", false, "audio 0 mp4a.40.2 189/189; video 0 avc1.42c00b 4/100; video 1 avc1.42c00a 4/100"},
	} {
		var p Parser
		var packets []ingest.Packet
		for _, tag := range fixtureTags(t, tt.file) {
			var err error
			if tt.noHeaders && tag.Data[0] == 0x90 {
				continue
			}
			packets, err = p.appendTag(packets, tag)
			assert.NoError(t, err)
		}
		codecs, frames, keys := map[string]media.Codec{}, map[string]int{}, map[string]int{}
		for _, p := range packets {
			track := fmt.Sprint(p.Kind, p.Track)
			if p.Codec != nil {
				codecs[track] = p.Codec
			} else if c := codecs[track]; c != nil {
				a, err := c.Access(p.Data)
				if err != nil || len(a.Payload) == 0 {
					t.Fatalf("%s: %s at %d ms: %v", tt.file, track, p.Time, err)
				}
				if frames[track]++; a.Key {
					keys[track]++
				}
			}
		}
		var got []string
		for _, track := range slices.Sorted(maps.Keys(codecs)) {
			got = append(got, fmt.Sprintf("%s %s %d/%d", track, codecs[track].RFC6381(), keys[track], frames[track]))
		}
		if got := strings.Join(got, "; "); got != tt.want {
			t.Errorf("%s, without headers %v:\n got %s\nwant %s", tt.file, tt.noHeaders, got, tt.want)
		}
	}
}

func TestMultitrack(t *testing.T) {
	avc, av1 := hexText("avc1"), hexText("av01")
	var p Parser
	for _, tt := range []struct{ name, tag, want string }{
		{"IDs are numbered as they appear", "96 10" + avc + "07 00002d" + avcC + "03 00002d" + avcC, "0 H.264;1 H.264;"},
		{"each track has its own offset", "96 11" + avc + "03 000004 000028 aa 07 000004 000050 bb", "1 +40 aa;0 +80 bb;"},
		{"many codecs", "96 21" + av1 + "09 000001 cc" + avc + "07 000004 000000 dd", "2 +0 cc;0 +0 dd;"},
		{"one track after a modifier", "97 02 000001 06 03" + avc + "03 ee", "1 +0 ee;"},
		{"only later tracks end", "96 12" + avc + "07 000000 03 000000", "1 end;"},
		{"metadata", "96 04" + avc + "07 02", ""},
		{"truncated track", "96 13" + avc + "07 000002 aa", "malformed"},
		{"truncated size", "96 13" + avc + "07 00", "malformed"},
		{"nested", "96 06" + avc + "07 00", "malformed"},
		{"unknown layout", "96 33" + avc + "07 aa", "malformed"},
	} {
		packets, err := p.AppendVideo(nil, unhex(tt.tag), 0, time.Time{})
		got := ""
		for _, p := range packets {
			switch {
			case p.End:
				got += fmt.Sprintf("%d end;", p.Track)
			case p.Codec != nil:
				got += fmt.Sprintf("%d %s;", p.Track, p.Codec.Name())
			default:
				got += fmt.Sprintf("%d %+d %x;", p.Track, p.Offset, p.Data)
			}
		}
		if errors.Is(err, ErrMalformed) {
			got, err = got+"malformed", nil
		}
		if got != tt.want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", tt.name, got, err, tt.want)
		}
	}
	p = Parser{}
	for id := range maxTracks + 1 {
		_, err := p.AppendVideo(nil, unhex(fmt.Sprintf("96 03 %s %02x aa", avc, id)), 0, time.Time{})
		if u, ok := errors.AsType[*UnsupportedError](err); (ok && u.Multitrack()) != (id == maxTracks) {
			t.Errorf("track %d: %v", id, err)
		}
	}
}

// FuzzEnhanced feeds a header and a frame to a parser, and the frame to its codec.
func FuzzEnhanced(f *testing.F) {
	for _, name := range []string{"h265-opus", "av1-mp3", "multitrack"} {
		tags := fixtureTags(f, name)
		for _, first := range tags[:2] {
			for _, second := range tags[2:9] {
				if first.Type == second.Type {
					f.Add(first.Type == flvfile.Video, first.Data, second.Data)
				}
			}
		}
	}
	f.Add(true, unhex("96 10"+hexText("avc1")+"07 00002d"+avcC), unhex("96 21"+hexText("av01")+"09 000001 cc"))
	f.Fuzz(func(t *testing.T, video bool, first, second []byte) {
		var p Parser
		tag := flvfile.Tag{Type: flvfile.Audio}
		if video {
			tag.Type = flvfile.Video
		}
		var packets []ingest.Packet
		for _, tag.Data = range [][]byte{first, second} {
			packets, _ = p.appendTag(packets, tag)
		}
		var codecs [maxTracks]media.Codec
		for _, p := range packets {
			switch {
			case p.Codec != nil && p.Codec.Kind() == p.Kind && p.Codec.RFC6381() != "" && p.Data == nil:
				codecs[p.Track] = p.Codec
			case p.Codec != nil || p.End == (len(p.Data) > 0):
				t.Fatalf("invalid packet %+v", p)
			case codecs[p.Track] != nil:
				_, _ = codecs[p.Track].Access(p.Data)
			}
		}
	})
}
