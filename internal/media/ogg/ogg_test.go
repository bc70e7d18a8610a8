package ogg

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func readAll(data []byte) (pages []Page, packets [][]byte, err error) {
	var a Assembler
	for r := NewReader(bytes.NewReader(data)); ; {
		p, err := r.Next()
		if err != nil {
			return pages, packets, err
		}
		pages, packets = append(pages, p), append(packets, a.Packets(p)...)
	}
}

func TestEncoderOutput(t *testing.T) {
	// The long comment spans pages, as cover art does.
	args := strings.Fields("-v error -f lavfi -i sine=r=48000 -t 1 -c:a libopus -page_duration 200000 -f ogg -metadata Title=Été=1 -metadata")
	file, err := testenv.Command(t, "ffmpeg", append(args, "art="+strings.Repeat("x", 70000), "-")...).Output()
	assert.NoError(t, err)
	pages, packets, err := readAll(file)
	if !errors.Is(err, io.EOF) || !bytes.Equal(slices.Concat(pages...), file) || len(packets) != 2+51 {
		t.Fatalf("got %d pages and %d packets, error %v", len(pages), len(packets), err)
	}
	comments := packets[1][len("OpusTags"):]
	if title, art := Comment(comments, "TITLE"), Comment(comments, "art"); title != "Été=1" || len(art) != 70000 || Comment(comments, "artist") != "" {
		t.Errorf("got title %q and %d bytes of art", title, len(art))
	}
	if got := NewPage(First, pages[0].Serial(), 0, 0, packets[0]); !bytes.Equal(got, pages[0]) {
		t.Errorf("NewPage returned %x, want %x", got, pages[0])
	}

	// Cutting the comment's first page short must lose that packet and nothing else.
	damaged := slices.Concat(pages[0], Page("OggS\x00junk"), pages[1][:60000], slices.Concat(pages[2:]...), make(Page, maxPageSize))
	if _, got, _ := readAll(damaged); !slices.EqualFunc(got, slices.Delete(packets, 1, 2), bytes.Equal) {
		t.Errorf("after damage: got %d packets", len(got))
	}
}

func TestJunkIsBounded(t *testing.T) {
	fake := append([]byte("OggS\x00"), bytes.Repeat([]byte{255}, 300)...)
	if _, _, err := readAll(bytes.Repeat(fake, 400)); !errors.Is(err, ErrNoPages) {
		t.Errorf("got %v", err)
	}
}

func FuzzReader(f *testing.F) {
	f.Add([]byte(NewPage(First, 1, 0, 0, []byte("OpusHead"))), []byte("\x00\x00\x00\x00\x01\x00\x00\x00\x07\x00\x00\x00TITLE=a"))
	f.Fuzz(func(t *testing.T, junk, packet []byte) {
		Comment(packet, "title")
		if len(packet) == 0 || len(packet) > MaxPagePacket {
			return
		}
		page := NewPage(0, 1, 7, 0, packet)
		if _, packets, _ := readAll(slices.Concat(page, junk)); len(packets) == 0 || !bytes.Equal(packets[0], packet) {
			t.Fatalf("the packet did not survive a round trip: %x", packets)
		}
		// The fuzzer cannot find checksums, so this assembles pages without checking them.
		var a Assembler
		for r := NewReader(bytes.NewReader(junk)); ; {
			p, err := r.peek()
			if p == nil || err != nil {
				return
			}
			a.Packets(p)
			_, _ = r.in.Discard(len(p))
		}
	})
}
