package recording

import (
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"shoal/internal/media"
)

// ErrEmpty means that a rendition has no recorded segments.
var ErrEmpty = errors.New("nothing was recorded")

// MP4 is a virtual file that contains a whole rendition, with decode times made continuous across
// runs. Its fragmented form has ftyp, moov, a sidx index for seeking, and all segments. Users
// download its progressive form; see Recording.ProgressiveMP4. Its size is computed from the
// indexes, and its bytes are generated as they are read. It is immutable and safe for concurrent
// use, and excludes anything recorded after it was created.
type MP4 struct {
	dir      string
	remote   RemoteMedia // nil if the media is in dir
	movie    *movie
	head     []byte // ftyp and moov; only ftyp in a progressive MP4
	sidx     []sidx // one per track
	pieces   []downloadPiece
	size     int64
	duration time.Duration
	modified time.Time

	progressive *progressive // nil unless the file is a progressive MP4
	isDeleted   func() bool  // nil unless the file is a language
}

// downloadPiece is a run (a recorded file of consecutive segments) and its place within a download.
// It is unrelated to Piece.
type downloadPiece struct {
	run          Run
	segmentCount int            // number of segments
	last         entry          // the run's last index entry
	start        time.Duration  // decode time of the first segment, as recorded; see also begin
	init         []byte         // the run's init segment
	mappings     []trackMapping // one per track
	silence      silence        // fills the hole before the run's audio
	paramSets    []byte         // parameter sets to insert before each keyframe
	bare         bool           // the download has the samples without any boxes

	// offset is the position of the first segment, in bytes from the start of the download's media.
	offset        int64
	size          int64         // bytes that the segments take up in the download
	firstSequence int64         // sequence number of the first fragment
	shift         time.Duration // added to decode times
	begin         time.Duration // start time within the download, after the shift
	end           time.Duration // start time of the next piece; for the last piece, its end time

	segmentsPerRef int // segments per sidx reference
	firstReference int // index of its first sidx reference
}

// MP4 plans a fragmented MP4 of the rendition so far. It reads the init segment and two index
// entries of each run. If runs have to be joined, it also reads the chunk headers at their ends,
// once. It returns ErrEmpty if there are no segments, and an error wrapping ErrDamaged if a file is
// corrupt.
func (r *Recording) MP4(id media.RenditionID) (*MP4, error) { return r.mp4(id, maxReferences) }

// mp4 is like MP4, with a limit on the number of sidx references.
func (r *Recording) mp4(id media.RenditionID, referenceLimit int) (*MP4, error) {
	m, err := r.planTimeline(id)
	if err != nil {
		return nil, err
	}
	if err := r.joinAudio(m); err != nil {
		return nil, fmt.Errorf("plan download: %w", err)
	}
	if err := m.layOutFile(referenceLimit); err != nil {
		return nil, fmt.Errorf("plan download: %w", err)
	}
	return m, nil
}

// layOutFile computes the header and the size of a fragmented MP4 whose pieces have their times.
func (m *MP4) layOutFile(referenceLimit int) error {
	mediaSize, err := m.layOutBytes()
	if err != nil {
		return err
	}
	if m.head, err = m.movie.header(m.duration); err != nil {
		return err
	}
	m.sidx = planSidx(m.pieces, m.movie.tracks, referenceLimit)
	m.size = m.mediaOffset() + mediaSize
	return nil
}

// planTimeline returns a download whose pieces have their times and tracks, but no byte offsets.
func (r *Recording) planTimeline(id media.RenditionID) (*MP4, error) {
	m := &MP4{dir: r.dir, remote: r.remote, movie: &movie{}}
	runs := r.Runs(id)
	audio := r.downloadAudio(runs)
	for _, run := range runs {
		p, err := m.planRun(run, run.isMutedIn(audio))
		if err != nil {
			return nil, fmt.Errorf("plan download: %w", err)
		}
		if p.segmentCount > 0 {
			m.pieces = append(m.pieces, *p)
		}
	}
	if len(m.pieces) == 0 {
		return nil, fmt.Errorf("download %s: %w", id, ErrEmpty)
	}
	if err := m.layOutTimes(); err != nil {
		return nil, fmt.Errorf("plan download: %w", err)
	}
	if r.section.Modified != 0 {
		m.modified = time.UnixMilli(r.section.Modified)
	}
	return m, nil
}

// planRun reads a run's tracks and its first and last entries. For an empty run, the piece has no
// segments.
func (m *MP4) planRun(run Run, mute bool) (*downloadPiece, error) {
	idx, err := openIndex(m.dir, &run)
	if err != nil {
		return nil, err
	}
	defer idx.close()
	last, ok, err := idx.last()
	if err != nil {
		return &downloadPiece{}, err
	}
	if !ok {
		return &downloadPiece{}, nil
	}
	// If the run's start is trimmed, the index lacks the exact first decode time, so read it from
	// the media.
	if run.cut != nil && run.cut.skipped > 0 {
		if last.minDTS, err = run.cut.minDTS(m.dir, m.remote, run.Name); err != nil {
			return nil, err
		}
	}
	init, err := m.readInit(&run)
	if err != nil {
		return nil, err
	}
	parsed, err := parseInit(init)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", run.Name, err)
	}
	first, err := idx.readEntry(0)
	if err != nil {
		return nil, err
	}
	p := &downloadPiece{run: run, segmentCount: idx.entryCount, last: last, start: first.Start, init: init}
	if p.mappings, err = m.movie.addInit(parsed, mute); err != nil {
		return nil, fmt.Errorf("%s: %w", run.Name, err)
	}
	return p, nil
}

// layOutTimes computes each piece's time shift, and the download's duration.
func (m *MP4) layOutTimes() error {
	for i := range m.pieces {
		p := &m.pieces[i]
		// A piece on the same clock as the previous piece keeps its shift, which preserves the time
		// between them. Any other piece is shifted to start where the download so far ends.
		if i > 0 && p.sharesClockWith(&m.pieces[i-1]) {
			p.shift = m.pieces[i-1].shift
		} else {
			p.shift = m.duration - p.last.minDTS
		}
		// The last entry's minDTS and maxEnd cover the whole run, and all of its tracks.
		p.begin, p.end = p.shift+p.last.minDTS, p.shift+p.last.maxEnd
		if i > 0 {
			// Another replica may store these two pieces as one run. Use the segment's start as the
			// boundary, as that replica does, so that both produce the same download.
			if p.continues(&m.pieces[i-1]) {
				p.begin = p.shift + p.start
			}
			m.pieces[i-1].end = p.begin
		}
		m.duration = max(m.duration, p.end)
		// Reject times from a corrupt index before further sums can overflow.
		if m.duration > math.MaxInt64/4 {
			return fmt.Errorf("index of %s: times out of range: %w", p.run.Name, ErrDamaged)
		}
		if endTime := p.last.Date.Add(p.last.Duration); endTime.After(m.modified) {
			m.modified = endTime
		}
	}
	return nil
}

// sharesClockWith reports whether p's decode times go on from those of the previous piece. They do
// not after missing segments, whose time a playlist leaves out too.
func (p *downloadPiece) sharesClockWith(previous *downloadPiece) bool {
	isNext := p.run.First <= previous.last.Number+1
	isUnbroken := isNext && !p.run.Discontinuity && previous.run.Epoch == p.run.Epoch
	return isUnbroken || p.continues(previous)
}

// layOutBytes computes each piece's byte offset, and returns the total size of the media.
func (m *MP4) layOutBytes() (mediaSize int64, err error) {
	seq := int64(1) // fragments are numbered from 1
	for i := range m.pieces {
		p := &m.pieces[i]
		p.chooseParamSets()
		totals := p.last.total()
		p.firstSequence, p.offset, p.size = seq, mediaSize, p.sizeOf(totals)
		seq += totals.mediaSegments
		mediaSize += p.size
		if p.size < 0 || mediaSize > math.MaxInt64/4 || seq > math.MaxInt64/4 {
			return 0, fmt.Errorf("index of %s: totals out of range: %w", p.run.Name, ErrDamaged)
		}
	}
	return mediaSize, nil
}

// chooseParamSets decides whether keyframes get in-band parameter sets. Each fragment names its
// sample entry, but ffmpeg (and therefore Chromium) ignores that field. After a seek, the decoder
// thus keeps the parameter sets from its previous position. If the video has several sample
// entries, every keyframe of every run must therefore carry its own parameter sets.
func (p *downloadPiece) chooseParamSets() {
	for _, mapping := range p.mappings {
		if len(mapping.track.entries) > 1 && mapping.paramSets != nil {
			p.paramSets = mapping.paramSets
		}
	}
}

// sizeOf returns the size in the download of the segments counted in t.
func (p *downloadPiece) sizeOf(t tally) int64 {
	if p.bare {
		return t.payloadBytes + t.keyframes*int64(len(p.paramSets)) + p.silence.framesIn(t)*int64(len(p.silence.frame))
	}
	return assemblySize(t, len(p.mappings), len(p.paramSets)) + p.silence.sizeIn(t)
}

// offsetOf returns a segment's offset from the start of the download's media.
func (p *downloadPiece) offsetOf(e *entry) int64 { return p.offset + p.sizeOf(e.priorCounts) }

func (m *MP4) readInit(run *Run) ([]byte, error) {
	f, err := openMedia(m.dir, m.remote, run.Name)
	if err != nil {
		return nil, fmt.Errorf("open recorded file: %w", err)
	}
	defer f.Close()
	b := make([]byte, run.InitSize)
	if _, err := f.ReadAt(b, 0); err != nil {
		return nil, fmt.Errorf("read init segment of %s: %w", run.Name, eofAsDamaged(err))
	}
	return b, nil
}

// eofAsDamaged converts an unexpected end of file to ErrDamaged.
func eofAsDamaged(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

// mediaOffset returns the offset at which the media starts.
func (m *MP4) mediaOffset() int64 {
	if m.progressive != nil {
		return m.progressive.headerSize
	}
	if m.sidx == nil { // an MP3 download has no sidx boxes
		return int64(len(m.head))
	}
	// The media follows the head, the first sidx box and the other sidx boxes.
	return int64(len(m.head)) + m.sidx[0].size() + m.sidx[0].followingSize
}

// Size returns the size of the file in bytes.
func (m *MP4) Size() int64 { return m.size }

// Duration returns the playing time.
func (m *MP4) Duration() time.Duration { return m.duration }

// Modified returns the time for Last-Modified: the end of the last segment. For a section, it
// returns the time when the section was chosen.
func (m *MP4) Modified() time.Time { return m.modified }
