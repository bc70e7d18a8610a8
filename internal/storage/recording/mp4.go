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

// MP4 is a virtual file that contains a whole rendition: ftyp, moov, a sidx index for seeking, and
// all segments, with decode times made continuous across runs. It is what users download. Its size
// is computed from the indexes, and its bytes are generated as they are read. It is immutable and
// safe for concurrent use, and excludes anything recorded after it was created.
type MP4 struct {
	dir      string
	remote   RemoteMedia // nil if the media is in dir
	head     []byte      // ftyp and moov
	sidx     []sidx      // one per track
	pieces   []downloadPiece
	size     int64
	duration time.Duration
	modified time.Time
}

// downloadPiece is a run and its place within a download. It is unrelated to Piece.
type downloadPiece struct {
	run          Run
	segmentCount int            // number of segments
	last         entry          // the run's last index entry
	start        time.Duration  // decode time of the first segment, as recorded
	mappings     []trackMapping // one per track
	paramSets    []byte         // parameter sets to insert before each keyframe
	bare         bool           // the download has the samples without any boxes

	// offset is the position of the first segment, in bytes from the start of the download's media.
	offset        int64
	size          int64         // bytes that the segments take up in the download
	firstSequence int64         // sequence number of the first fragment
	shift         time.Duration // added to decode times
	begin         time.Duration // start time within the download
	end           time.Duration // start time of the next piece; for the last piece, its end time

	segmentsPerRef int // segments per sidx reference
	firstReference int // index of its first sidx reference
}

// MP4 plans a download of the rendition as recorded so far. It reads only the init segment and two
// index entries of each run. It returns ErrEmpty if there are no segments, and an error wrapping
// ErrDamaged if a file is corrupt.
func (r *Recording) MP4(id media.RenditionID) (*MP4, error) { return r.mp4(id, maxReferences) }

// mp4 is like MP4, with a limit on the number of sidx references.
func (r *Recording) mp4(id media.RenditionID, referenceLimit int) (*MP4, error) {
	m := &MP4{dir: r.dir, remote: r.remote}
	var output movie
	for _, run := range r.Runs(id) {
		p, err := m.planRun(run, &output)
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
	mediaSize, err := m.layOut()
	if err != nil {
		return nil, fmt.Errorf("plan download: %w", err)
	}
	if m.head, err = output.header(m.duration); err != nil {
		return nil, fmt.Errorf("plan download: %w", err)
	}
	if r.section.Modified != 0 {
		m.modified = time.UnixMilli(r.section.Modified)
	}
	m.sidx = planSidx(m.pieces, output.tracks, referenceLimit)
	m.size = m.mediaOffset() + mediaSize
	return m, nil
}

// planRun reads a run's tracks and its first and last entries. For an empty run, the piece has no
// segments.
func (m *MP4) planRun(run Run, output *movie) (*downloadPiece, error) {
	idx, err := openIndex(m.dir, &run)
	if err != nil {
		return nil, err
	}
	defer idx.close()
	last, ok, err := idx.last()
	if err != nil || !ok {
		return &downloadPiece{}, err
	}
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
	p := &downloadPiece{run: run, segmentCount: idx.entryCount, last: last, start: first.Start}
	if p.mappings, err = output.addInit(parsed); err != nil {
		return nil, fmt.Errorf("%s: %w", run.Name, err)
	}
	return p, nil
}

// layOut computes each piece's byte offset and time shift, and returns the total size of the media.
func (m *MP4) layOut() (mediaSize int64, err error) {
	seq := int64(1)
	for i := range m.pieces {
		p := &m.pieces[i]
		p.chooseParamSets()
		sameEpoch := i > 0 && !p.run.Discontinuity && m.pieces[i-1].run.Epoch == p.run.Epoch
		if sameEpoch || i > 0 && p.continues(&m.pieces[i-1]) {
			p.shift = m.pieces[i-1].shift // continues on the same clock
		} else {
			p.shift = m.duration - p.last.minDTS
		}
		p.begin, p.end = p.shift+p.last.minDTS, p.shift+p.last.maxEnd
		if i > 0 {
			if p.continues(&m.pieces[i-1]) {
				p.begin = p.shift + p.start // match a replica that stores both pieces as one run
			}
			m.pieces[i-1].end = p.begin
		}
		totals := p.last.total()
		p.firstSequence, p.offset, p.size = seq, mediaSize, p.sizeOf(totals)
		seq += totals.mediaSegments
		mediaSize += p.size
		m.duration = max(m.duration, p.end)
		if p.size < 0 || mediaSize > math.MaxInt64/4 || m.duration > math.MaxInt64/4 || seq > math.MaxInt64/4 {
			return 0, fmt.Errorf("index of %s: totals out of range: %w", p.run.Name, ErrDamaged)
		}
		if endTime := p.last.Date.Add(p.last.Duration); endTime.After(m.modified) {
			m.modified = endTime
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
		return t.payloadBytes
	}
	return assemblySize(t, len(p.mappings), len(p.paramSets))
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
	if m.sidx == nil { // see MP3
		return int64(len(m.head))
	}
	return int64(len(m.head)) + m.sidx[0].size() + m.sidx[0].followingSize
}

// Size returns the size of the file in bytes.
func (m *MP4) Size() int64 { return m.size }

// Duration returns the playing time.
func (m *MP4) Duration() time.Duration { return m.duration }

// Modified returns the time for Last-Modified: the end of the last segment. For a section, it
// returns the time when the section was chosen.
func (m *MP4) Modified() time.Time { return m.modified }
