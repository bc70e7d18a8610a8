package recording

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func TestFormats(t *testing.T) {
	const heAAC = "2b118800"
	specs := []runSpec{
		{avcC: avcC180},
		{avcC: avcC180, aac: aac48},
		{avcC: avcC180, aac: heAAC},
		{avcC: avcC360, aac: aac48},
	}
	for i := range specs {
		specs[i].epoch, specs[i].first, specs[i].segments = uint64(i+1), uint64(2*i+1), 2
	}
	rec, segments := record(t, specs...)
	for _, s := range segments[1:] {
		s[0].Init.Alternates = []media.Rendition{{ID: "180p", Tracks: []uint32{1, 2}}}
		s[0].Init.Data["180p"] = s[0].Init.Data[media.Main]
		write(t, rec.Dir(), "180p", s)
	}
	formats := rec.Formats()
	if got := fmt.Sprintf("%q", formats); got != `["H.264, AAC" "H.264, HE-AAC"]` {
		t.Fatalf("got formats %s", got)
	}
	for i, want := range []map[media.RenditionID][]uint64{
		{media.Main: {1, 2, 4}, "180p": {2, 4}},
		{media.Main: {1, 3}, "180p": {3}},
	} {
		view, err := rec.Section(Section{Format: formats[i]})
		assert.NoError(t, err)
		dir := tempDir(t)
		assert.NoError(t, view.CopyTo(dir, t.Context().Err))
		copied, err := Open(dir)
		assert.NoError(t, err)
		for id, epochs := range want {
			var got []uint64
			for _, run := range copied.Runs(id) {
				got = append(got, run.Epoch.N)
				if !bytes.Equal(read(t, dir, run.Name+mediaExt), read(t, rec.Dir(), run.Name+mediaExt)) {
					t.Errorf("%s was changed", run.Name)
				}
			}
			if !slices.Equal(got, epochs) || copied.Duration(id) != view.Duration(id) {
				t.Errorf("%s of %v has epochs %v and lasts %v, want %v and %v", id, formats[i], got, copied.Duration(id), epochs, view.Duration(id))
			}
		}
	}
}

func TestAACConfigs(t *testing.T) {
	const mono48, heAAC48 = "1188", "2b118800"
	source := func(aac string) runSpec { return runSpec{aac: aac} }
	fallback := func(aac string) runSpec { return runSpec{aac: aac, fallback: true} }
	for name, tt := range map[string]struct {
		specs []runSpec
		want  string // each format, and its number of runs
	}{
		"back and forth":    {[]runSpec{source(aac48), source(aac44), source(aac48), source(aac44)}, "{48000 2}: 2; {44100 2}: 2; "},
		"mono":              {[]runSpec{source(aac48), source(mono48)}, "{48000 2}: 1; {48000 1}: 1; "},
		"HE-AAC":            {[]runSpec{source(heAAC48)}, "{48000 2}: 1; "},
		"fallback":          {[]runSpec{source(aac48), fallback(aac44), source(aac48)}, "{48000 2}: 3; "},
		"fallback at first": {[]runSpec{fallback(aac44), source(aac48), source(aac44)}, "{48000 2}: 2; {44100 2}: 2; "},
	} {
		for i := range tt.specs {
			tt.specs[i].epoch, tt.specs[i].first, tt.specs[i].segments = uint64(i+1), uint64(i+1), 1
		}
		rec, _ := record(t, tt.specs...)
		got := ""
		for _, format := range rec.Formats() {
			view, err := rec.Section(Section{Format: format})
			assert.NoError(t, err)
			got += fmt.Sprintf("%v: %d; ", format.AAC, len(view.Runs(media.Main)))
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestFormatIsRetimed(t *testing.T) {
	rec, _ := record(t,
		runSpec{epoch: 1, aac: aac48, first: 1, segments: 1},
		runSpec{epoch: 2, aac: "2b118800", first: 2, segments: 1, start: time.Minute})
	view, err := rec.Section(Section{Format: rec.Formats()[1]})
	if err == nil {
		view, err = view.Retimed()
	}
	assert.NoError(t, err)
	if got := view.Shift(&view.Runs(media.Main)[0]); got != time.Minute {
		t.Errorf("decode times are shifted by %v, want 1m", got)
	}
}
