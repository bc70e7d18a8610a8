package recording

import (
	"crypto/sha256"
	"errors"
	"fmt"
)

// audioSpan is the period that a run's audio covers, in the track's timescale. It is read from the
// media, because the index has only the times of both tracks together.
type audioSpan struct {
	start, end int64
	// segments is the number of the run's segments, not counting gaps, up to and including the
	// first one with audio. It is 0 if the run has no audio.
	segments int64
}

// cachedSpan is the audioSpan of a run whose last segment has the given hash.
type cachedSpan struct {
	audioSpan
	last [sha256.Size]byte
}

// audioSpanOf returns the period that a piece's audio covers. A piece is one run (a file of
// consecutive segments) within a download, and must have an audio track here. The result is cached
// until the run's last segment changes.
func (r *Recording) audioSpanOf(p *downloadPiece) (audioSpan, error) {
	// Keep the cache in the whole recording, because r may be a trimmed view of it (a section),
	// which lasts for only one request.
	whole := r.Whole()
	whole.mu.Lock()
	cached, ok := whole.audioSpans[p.run.Name]
	whole.mu.Unlock()
	if ok && cached.last == p.last.SHA256 {
		return cached.audioSpan, nil
	}
	span, err := r.readAudioSpan(p)
	if err != nil {
		return span, fmt.Errorf("find the audio of %s: %w", p.run.Name, err)
	}
	whole.mu.Lock()
	defer whole.mu.Unlock()
	if whole.audioSpans == nil {
		whole.audioSpans = map[string]cachedSpan{}
	}
	whole.audioSpans[p.run.Name] = cachedSpan{audioSpan: span, last: p.last.SHA256}
	return span, nil
}

// readAudioSpan searches a piece from both ends. It normally reads the chunk headers of two segments.
func (r *Recording) readAudioSpan(p *downloadPiece) (span audioSpan, err error) {
	x, err := openIndex(r.dir, &p.run)
	if err != nil {
		return span, err
	}
	defer x.close()
	f, err := r.Media(p.run)
	if err != nil {
		return span, err
	}
	defer f.Close()
	scan, track := &scanner{file: f}, p.audio().id
	// Search forward for the first segment with audio, and then backward for the last one. A segment
	// without audio has a span whose field segments is 0.
	next := 0 // the first segment that the forward search has not read
	for ; next < p.segmentCount && span.segments == 0; next++ {
		if span, err = segmentAudio(x, scan, next, track); err != nil {
			return span, err
		}
	}
	for last := p.segmentCount - 1; last >= next; last-- {
		final, err := segmentAudio(x, scan, last, track)
		if err != nil {
			return span, err
		}
		if final.segments > 0 {
			span.end = final.end
			break
		}
	}
	return span, nil
}

// segmentAudio returns the span of a track in a run's segment i. It ignores corrupt chunks, so that
// the download fails only when it reaches them.
func segmentAudio(x *index, scan *scanner, i int, track uint32) (span audioSpan, err error) {
	e, err := x.readEntry(i)
	for at := e.Offset; at < e.end() && err == nil; {
		var c scannedChunk
		c, err = scan.readChunkHeader(at, e.end())
		at += c.size
		if err != nil {
			continue
		}
		if c.track != track {
			continue
		}
		if span.segments == 0 {
			span.start = c.dts
			// Count the segments so far that are not gaps.
			span.segments = min(e.total().mediaSegments, int64(i+1))
		}
		span.end = c.dts + c.duration
	}
	if errors.Is(err, ErrDamaged) {
		err = nil
	}
	return span, err
}
