package recording

import (
	"slices"
	"time"
)

// Tags describes a download to media players. Empty fields are left out.
type Tags struct {
	Title, Artist, Album, Description string
	Date                              time.Time
	// Modified is when the tags last changed.
	Modified time.Time
}

// WithTags returns a copy of an MP4 download that has iTunes-style metadata. An MP3 download is
// returned as it is.
func (m *MP4) WithTags(t Tags) (*MP4, error) {
	tagged, userData := *m, t.userData()
	switch {
	case m.progressive != nil:
		p := *m.progressive
		p.userData = userData
		p.headerSize += int64(len(userData))
		tagged.progressive = &p
	case m.sidx != nil:
		// Nothing else has to change, because all offsets in a fragmented MP4 are relative.
		moov, err := findBox(m.head, "moov")
		if err != nil {
			return nil, err
		}
		ftyp := m.head[:len(m.head)-len(moov.data)]
		tagged.head = slices.Concat(ftyp, buildBox("moov", moov.body(), userData))
	default:
		return m, nil
	}
	tagged.size += int64(len(userData))
	if t.Modified.After(m.modified) {
		tagged.modified = t.Modified
	}
	return &tagged, nil
}

// userData returns the udta box.
func (t Tags) userData() []byte {
	var items [][]byte
	add := func(name, text string) {
		utf8AnyLocale := []byte{0, 0, 0, 1, 0, 0, 0, 0}
		if text != "" {
			items = append(items, buildBox(name, buildBox("data", utf8AnyLocale, []byte(text))))
		}
	}
	add("\xa9nam", t.Title)
	add("\xa9ART", t.Artist)
	add("\xa9alb", t.Album)
	add("desc", t.Description)
	if !t.Date.IsZero() {
		add("\xa9day", t.Date.UTC().Format(time.RFC3339))
	}
	versionAndFlags := make([]byte, 4)
	// The handler type "mdir" and the vendor "appl" mark iTunes metadata. The other fields are
	// zero.
	handler := buildBox("hdlr", versionAndFlags, make([]byte, 4), []byte("mdirappl"), make([]byte, 9))
	return buildBox("udta", buildBox("meta", versionAndFlags, handler, buildBox("ilst", items...)))
}
