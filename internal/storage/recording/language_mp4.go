package recording

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/text/language"

	"shoal/internal/media"
)

// A progressive MP4 can have languages as further audio tracks. Each is planned as a progressive MP4
// of its own, whose samples follow those of the main rendition. The positions of the main samples
// therefore still follow from the indexes.

// errLanguageDeleted ends a download that began before one of its languages was deleted.
var errLanguageDeleted = errors.New("the language has been deleted")

// languageTrack is a language within a progressive MP4.
type languageTrack struct {
	mp4        *MP4 // the language alone
	code, name string
	offset     int64 // of its samples, from the start of the containing file's media
}

// LanguageMP4 returns a progressive MP4 with only a language's audio, and the times of the main
// rendition's download. It returns ErrEmpty if nobody has interpreted the language in r.
func (r *Recording) LanguageMP4(id media.RenditionID) (*MP4, error) {
	main, err := r.planTimeline(media.Main)
	if err != nil {
		return nil, err
	}
	track, err := r.planLanguage(main, id)
	return track.mp4, err
}

// WithLanguages returns a copy of m, a progressive MP4 of r, with a track for each of r's Languages.
// It returns any other download as it is.
func (r *Recording) WithLanguages(m *MP4) (*MP4, error) {
	if m.progressive == nil {
		return m, nil
	}
	extended, p := *m, *m.progressive // copies, because m is immutable
	extended.progressive = &p
	mediaSize := m.size - p.headerSize
	for _, id := range r.languageIDs() {
		track, err := r.planLanguage(m, id)
		if errors.Is(err, ErrEmpty) {
			continue
		}
		if err != nil {
			return nil, err
		}
		track.offset = mediaSize
		mediaSize += track.mp4.size - track.mp4.progressive.headerSize
		p.headerSize += track.mp4.progressive.headerSize + int64(len(track.tagBox())+len(track.nameBox()))
		p.languages = append(p.languages, track)
	}
	extended.size = p.headerSize + mediaSize
	return &extended, nil
}

// planLanguage plans a language on the timeline of a download. It starts at time 0, and has silence
// wherever nothing was recorded of it.
func (r *Recording) planLanguage(download *MP4, id media.RenditionID) (languageTrack, error) {
	placed, err := r.placeLanguage(download, id)
	if err != nil {
		return languageTrack{}, fmt.Errorf("plan language %s: %w", id, err)
	}
	if !placed.hasInterpreter() {
		return languageTrack{}, fmt.Errorf("download %s: %w", id, ErrEmpty)
	}
	fragmented, err := placed.plan(download)
	if err != nil {
		return languageTrack{}, fmt.Errorf("plan language %s: %w", id, err)
	}
	m, err := placed.view.progressiveOf(id, fragmented)
	return languageTrack{mp4: m, code: LanguageCode(id), name: placed.name()}, err
}

// plan returns the fragmented MP4 from which the language's progressive one is derived.
func (p *placedLanguage) plan(download *MP4) (*MP4, error) {
	m := &MP4{
		dir:       p.view.dir,
		remote:    p.view.remote,
		movie:     &movie{},
		modified:  download.modified,
		isDeleted: func() bool { return p.view.isDeleted(p.id) },
	}
	for i, run := range p.view.runs {
		const mute = false
		piece, err := m.planRun(run, mute)
		if err != nil {
			return nil, err
		}
		if piece.segmentCount == 0 {
			continue
		}
		// Give the run the time shift of the main rendition's run that it accompanies. piece.start and
		// maxEnd are recorded times, and begin and end are the same times in the download.
		piece.shift = p.shifts[i]
		piece.begin, piece.end = piece.shift+piece.start, piece.shift+piece.last.maxEnd
		m.duration = max(m.duration, piece.end)
		m.pieces = append(m.pieces, *piece)
	}
	if len(m.pieces) == 0 {
		return nil, ErrEmpty
	}
	// With a previous piece that ends at time 0, the joiner also fills the start.
	joiner := audioJoiner{previous: &downloadPiece{}, fillsLongHoles: true}
	for i := range m.pieces {
		piece := &m.pieces[i]
		if piece.audio() == nil {
			return nil, fmt.Errorf("%s has no audio: %w", piece.run.Name, ErrDamaged)
		}
		span, err := p.view.audioSpanOf(piece)
		if err != nil {
			return nil, err
		}
		if err := joiner.add(piece, span, piece.init); err != nil {
			return nil, err
		}
	}
	if err := m.layOutFile(maxReferences); err != nil {
		return nil, err
	}
	return m, nil
}

// lengthenOpus returns a silent Opus packet of 120 ms, the longest possible, given one of 20 ms. It
// has six frames of equal size (RFC 6716, section 3.2.5).
func lengthenOpus(s silence) silence {
	const frames, codeForFrameCount = 6, 3
	// Byte 0 describes the packet, and its code 3 means that a frame count follows. The rest of
	// s.frame is the data of the one frame.
	header := []byte{s.frame[0] | codeForFrameCount, frames}
	s.frame = append(header, bytes.Repeat(s.frame[1:], frames)...)
	s.frameTicks *= frames
	return s
}

// tagBox returns the elng box, which has the whole language tag (ISO/IEC 14496-12, section 8.4.6).
func (l *languageTrack) tagBox() []byte {
	return buildBox("elng", make([]byte, 4), []byte(l.code), []byte{0})
}

// nameBox returns the udta box with the track's name, or nil if it has none.
func (l *languageTrack) nameBox() []byte {
	if l.name == "" {
		return nil
	}
	return buildBox("udta", buildBox("name", []byte(l.name)))
}

// packedCode returns the language as mdhd stores it: the three letters of ISO 639-2/T in five bits each.
func (l *languageTrack) packedCode() (packed uint16) {
	letters := "und"
	if tag, err := language.Parse(l.code); err == nil {
		base, _, _ := tag.Raw()
		letters = base.ISO3()
	}
	for i := range len(letters) {
		packed = packed<<5 | uint16(letters[i]-0x60) // 'a' is 1
	}
	return packed
}

// label turns the trak box of the language's own MP4 into a further track with the given ID.
func (l *languageTrack) label(trak []byte, id uint32) ([]byte, error) {
	labeled, err := rewriteBox(trak, func(path string, b box) ([]byte, error) {
		data := bytes.Clone(b.data)
		switch path {
		case "/tkhd":
			at, err := trackIDOffset(b)
			if err != nil {
				return nil, err
			}
			binary.BigEndian.PutUint32(data[at:], id)
			data[boxHeaderSize+3] &^= 1 // clear track_enabled, so that players start with the original
		case "/mdia":
			return nil, nil // makes rewriteBox descend into the box
		case "/mdia/mdhd": // it ends with the language and two unused bytes
			binary.BigEndian.PutUint16(data[len(data)-4:], l.packedCode())
		case "/mdia/hdlr":
			data = append(data, l.tagBox()...) // the elng box follows hdlr
		}
		return data, nil
	})
	if err != nil {
		return nil, err
	}
	return buildBox("trak", labeled[boxHeaderSize:], l.nameBox()), nil
}

// languageAt returns the language whose samples include an offset in the file's media, or nil.
func (m *MP4) languageAt(offset int64) *languageTrack {
	if m.progressive == nil {
		return nil
	}
	for i := range slices.Backward(m.progressive.languages) {
		if l := &m.progressive.languages[i]; offset >= l.offset {
			return l
		}
	}
	return nil
}

// readLanguage reads at an offset in a language's samples.
func (r *Reader) readLanguage(p []byte, l *languageTrack, offset int64) (int, error) {
	if r.language == nil || r.language.mp4 != l.mp4 {
		r.closeLanguage()
		r.language = l.mp4.Open()
	}
	r.language.pos = l.mp4.mediaOffset() + offset
	return r.language.Read(p)
}

func (r *Reader) closeLanguage() {
	if r.language != nil {
		_ = r.language.Close() // never fails
		r.language = nil
	}
}
