package recording

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
)

// ErrNotMP3 means that a rendition has a track that is not MP3.
var ErrNotMP3 = errors.New("not MP3 audio")

// MP3 is like MP4, but the file consists of bare MP3 frames. An extra frame at the start holds the
// duration and a seek table. Players could not work those out from the bit rate, which differs
// between a station's tracks and presenters.
func (r *Recording) MP3(id media.RenditionID) (*MP4, error) {
	m, info, err := r.planMP3(id)
	if err != nil {
		return nil, err
	}
	if info.Offsets, err = m.seekTable(info); err != nil {
		return nil, fmt.Errorf("plan download: %w", err)
	}
	m.head = info.Frame()
	return m, nil
}

// MP3Size returns the size of the file that MP3 returns, or 0 if there is none.
func (r *Recording) MP3Size(id media.RenditionID) int64 {
	m, _, err := r.planMP3(id)
	if err != nil {
		return 0
	}
	return m.size
}

// planMP3 returns a download that still lacks its first frame, and that frame's contents without
// the seek table.
func (r *Recording) planMP3(id media.RenditionID) (m *MP4, info mpegaudio.Info, err error) {
	if slices.ContainsFunc(r.Runs(id), func(run Run) bool { return !run.isMP3() && r.Len(run) > 0 }) {
		return nil, info, ErrNotMP3
	}
	if m, err = r.planTimeline(id); err != nil {
		return nil, info, err
	}
	for i := range m.pieces {
		p := &m.pieces[i]
		if !p.run.isMP3() { // recorded since the check above
			return nil, info, ErrNotMP3
		}
		// A bare piece is served without MP4 boxes, so its size is just that of its samples.
		p.bare, p.offset, p.size = true, info.Bytes, p.last.total().payloadBytes
		info.Bytes += p.size
		info.Duration += p.mp3Duration(p.last.total())
	}
	track := m.pieces[0].run.Tracks[0]
	info.SampleRate, info.Channels = int(track.Timescale), track.Channels
	m.size = int64(len(info.Frame())) + info.Bytes
	return m, info, nil
}

func (r *Run) isMP3() bool {
	if codecNames[r.Codecs] != "MP3" || len(r.Tracks) != 1 {
		return false
	}
	sampleRate := r.Tracks[0].Timescale
	// MP3 has sample rates from 8 to 48 kHz.
	return sampleRate >= 8000 && sampleRate <= 48000
}

// mp3Duration returns the playing time of the frames counted in t. It excludes gaps.
func (p *downloadPiece) mp3Duration(t tally) time.Duration {
	return time.Duration(t.samples) * mpegaudio.FrameDuration(int(p.run.Tracks[0].Timescale))
}

// seekTable returns the byte offset at each percent of the duration, for mpegaudio.Info.Offsets.
// It returns nil if the bit rate is so even that the table, which has a resolution of 1/256 of the
// file, would make seeking less exact.
func (m *MP4) seekTable(info mpegaudio.Info) (*[100]int64, error) {
	var offsets [100]int64
	var start time.Duration // of pieces[0]
	pieces, even := m.pieces, true
	for percent := range offsets {
		at := info.Duration / 100 * time.Duration(percent)
		for len(pieces) > 1 && at >= start+pieces[0].mp3Duration(pieces[0].last.total()) {
			start, pieces = start+pieces[0].mp3Duration(pieces[0].last.total()), pieces[1:]
		}
		offset, err := pieces[0].mp3Offset(m.dir, at-start)
		if err != nil {
			return nil, err
		}
		deviation := offset - info.Bytes*int64(percent)/100
		offsets[percent] = offset
		// The bit rate is even if each offset is within half a table step of the linear estimate.
		even = even && max(deviation, -deviation) <= info.Bytes/512
	}
	if even {
		return nil, nil
	}
	return &offsets, nil
}

// mp3Offset returns the approximate position in the download of a time in the piece.
func (p *downloadPiece) mp3Offset(dir string, at time.Duration) (int64, error) {
	x, err := openIndex(dir, &p.run)
	if err != nil {
		return 0, err
	}
	defer x.close()
	// Find the segment that contains the time, which is the last one if no earlier one does. Then
	// interpolate within it.
	i, err := x.search(p.segmentCount-1, func(e *entry) bool { return p.mp3Duration(e.total()) > at })
	if err != nil {
		return 0, err
	}
	e, err := x.readEntry(i)
	share := float64(at-p.mp3Duration(e.priorCounts)) / float64(max(p.mp3Duration(e.counts), 1))
	return p.offsetOf(&e) + int64(share*float64(e.counts.payloadBytes)), err
}
