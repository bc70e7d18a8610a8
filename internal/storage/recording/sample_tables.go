package recording

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"shoal/internal/media"
)

// segmentsPerBlock is the number of segments whose entries in the long tables are encoded together.
const segmentsPerBlock = 64

// sampleTables holds what a progressive MP4's header needs to know about the samples. The "long
// tables", which can have an entry for every sample, take about 2 MB per hour of video. Only their
// sizes are therefore kept, block by block, and readers encode each block again when they reach it.
//
// All downloads of a rendition share its tables, and take turns to build them. Once isComplete is
// set, the tables are immutable.
type sampleTables struct {
	fingerprint string // identifies the download's contents; other contents need new tables
	rendition   media.RenditionID
	cache       sampleCache
	remoteCache RemoteSampleCaches // may be nil
	borrowed    []sampleCache      // see Recording.borrowedCaches

	stamp uint64 // Stamp of the recording's files when the tables were created

	isComplete atomic.Bool
	hasDamage  atomic.Bool   // a damaged segment was salvaged; see salvage.go
	turn       chan struct{} // holds a value while a download is building the tables

	tracks  []trackTables    // in the order of movie.tracks
	records []recordLocation // for each segment so far, where the sample cache lists its samples

	// These fields are needed only while building.
	cached        map[sampleKey]recordLocation
	encoders      []trackEncoder // of the last block, by track
	cacheHasGrown bool
}

// trackTables holds the tables of one track. Here, a chunk is the track's samples of one segment.
type trackTables struct {
	clock        trackClock // the count and times of the samples so far
	blocks       []tableBlock
	chunkOffsets []int64 // from the start of the media
	chunkLayouts []byte  // entries of stsc
	syncSamples  []byte  // entries of stss
}

// tableBlock describes a block of a track's long tables.
type tableBlock struct {
	start trackClock          // before the block's first sample
	sizes [longTableCount]int // in bytes
}

// sampleTablesOf returns the shared tables for a download of the given rendition.
func (r *Recording) sampleTablesOf(id media.RenditionID, m *MP4) *sampleTables {
	fingerprint := m.Fingerprint()
	stamp := Stamp(r.dir)
	// Keep the tables in the whole recording, because a section lasts for only one request.
	whole := r.Whole()
	whole.mu.Lock()
	defer whole.mu.Unlock()
	if t := whole.sampleTables[id]; t != nil && t.fingerprint == fingerprint && !t.mayBeRepaired(stamp) {
		return t
	}
	remoteCache, _ := whole.remote.(RemoteSampleCaches)
	t := &sampleTables{
		fingerprint: fingerprint,
		rendition:   id,
		cache:       r.sampleCache(id),
		stamp:       stamp,
		remoteCache: remoteCache,
		borrowed:    r.borrowedCaches,
		turn:        make(chan struct{}, 1),
		tracks:      make([]trackTables, len(m.movie.tracks)),
		encoders:    make([]trackEncoder, len(m.movie.tracks)),
	}
	if whole.sampleTables == nil {
		whole.sampleTables = map[media.RenditionID]*sampleTables{}
	}
	whole.sampleTables[id] = t
	return t
}

// mayBeRepaired reports whether the tables were built from a damaged segment, and the files have
// changed since. stamp is their current Stamp.
func (t *sampleTables) mayBeRepaired(stamp uint64) bool {
	return t.hasDamage.Load() && stamp != t.stamp
}

// isSalvaged reports whether the tables are complete, and list only a segment's readable samples.
func (t *sampleTables) isSalvaged(number int64) bool {
	return t.isComplete.Load() && number < int64(len(t.records)) && t.records[number].salvaged != nil
}

// build completes the tables of m. If it fails or ctx ends, the next call continues where it stopped.
func (t *sampleTables) build(ctx context.Context, m *MP4) error {
	if t.isComplete.Load() {
		return nil
	}
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if t.isComplete.Load() {
		return nil
	}
	if len(t.records) == 0 { // no earlier call has made progress
		if t.remoteCache != nil {
			_ = t.cache.fetch(t.remoteCache, t.rendition) // without it, the media is read
		}
		t.cached = t.locateRecords()
	}
	source := m.openSamples()
	defer source.close()
	for int64(len(t.records)) < m.progressive.segments {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := t.addSegment(source); err != nil {
			return err
		}
	}
	t.cached, t.encoders = nil, nil
	t.isComplete.Store(true)
	if t.cacheHasGrown && t.remoteCache != nil {
		t.remoteCache.KeepSampleCache(t.rendition)
	}
	return nil
}

// locateRecords returns the locations of the records in all caches.
func (t *sampleTables) locateRecords() map[sampleKey]recordLocation {
	if len(t.borrowed) == 0 {
		return t.cache.locate()
	}
	all := map[sampleKey]recordLocation{}
	for _, cache := range t.borrowed {
		for key, location := range cache.locate() {
			location.borrowed = cache
			all[key] = location
		}
	}
	return all
}

// addSegment adds the next segment to the tables, and to the cache if that lacks it.
func (t *sampleTables) addSegment(source *sampleSource) error {
	if err := source.seek(int64(len(t.records))); err != nil {
		return err
	}
	location, err := t.loadSegment(source)
	if err != nil {
		return err
	}
	if len(t.records)%segmentsPerBlock == 0 {
		t.startBlock()
	}
	t.records = append(t.records, location)
	piece := source.files.piece
	offset := piece.offsetOf(&source.entry)
	for i := range source.segment.tracks {
		chunk := &source.segment.tracks[i]
		if track := chunk.mapping.track; track != mutedTrack && len(chunk.samples) > 0 {
			t.addChunk(track.index(), chunk, piece, offset)
		}
		for _, s := range chunk.samples {
			offset += int64(s.size)
		}
	}
	return nil
}

// loadSegment loads the source's current segment, and returns where to find its samples again.
func (t *sampleTables) loadSegment(source *sampleSource) (recordLocation, error) {
	location := t.cached[sampleKey(source.entry.SHA256[:])]
	wasCached, err := source.load(location)
	if errors.Is(err, ErrDamaged) {
		// The result stays out of the cache, because another replica may repair the segment.
		t.hasDamage.Store(true)
		location.salvaged, err = source.salvage()
		if err != nil {
			return location, err
		}
		_, err = source.load(location)
		return location, err
	}
	if err != nil {
		return location, err
	}
	if wasCached {
		return location, nil
	}
	record := appendSampleRecord(nil, &source.entry, &source.recorded)
	if offset, ok := t.cache.append(record); ok {
		location = recordLocation{offset: offset, size: len(record)}
		t.cacheHasGrown = true
	}
	return location, nil
}

func (t *sampleTables) startBlock() {
	for i := range t.tracks {
		track := &t.tracks[i]
		track.blocks = append(track.blocks, tableBlock{start: track.clock})
		t.encoders[i].restart(track.clock)
	}
}

// chunkLayoutSize is the size of an entry in stsc: the number of the first chunk that it applies
// to, the samples per chunk, and their sample description (ISO/IEC 14496-12, section 8.7.4).
const chunkLayoutSize = 12

// addChunk adds a segment's samples of one track, which start at the given offset in the media.
func (t *sampleTables) addChunk(trackIndex int, chunk *assembledTrack, piece *downloadPiece, offset int64) {
	track, encoder := &t.tracks[trackIndex], &t.encoders[trackIndex]
	track.chunkOffsets = append(track.chunkOffsets, offset)
	layout := appendUint32s(nil, uint32(len(chunk.samples)), chunk.mapping.description)
	// An entry applies to all following chunks, so add one only if the layout changes.
	if !bytes.HasSuffix(track.chunkLayouts, layout) {
		track.chunkLayouts = appendUint32s(track.chunkLayouts, uint32(len(track.chunkOffsets)))
		track.chunkLayouts = append(track.chunkLayouts, layout...)
	}
	if chunk.mapping.track.handler == videoHandler {
		for i, s := range chunk.samples {
			if s.flags&nonSync == 0 {
				track.syncSamples = binary.BigEndian.AppendUint32(track.syncSamples, uint32(track.clock.samples)+uint32(i)+1)
			}
		}
	}
	encoder.add(chunk, piece)
	track.clock = encoder.clock
	for kind, table := range encoder.tables {
		track.blocks[len(track.blocks)-1].sizes[kind] = len(table)
	}
}

// encodeBlock encodes a block of a track's long tables into e. The tables must be complete.
func (t *sampleTables) encodeBlock(e *trackEncoder, source *sampleSource, track *outTrack, block int) error {
	planned := &t.tracks[track.index()].blocks[block]
	e.restart(planned.start)
	first := block * segmentsPerBlock
	for number := first; number < min(first+segmentsPerBlock, len(t.records)); number++ {
		if err := source.seek(int64(number)); err != nil {
			return err
		}
		if _, err := source.load(t.records[number]); err != nil {
			return err
		}
		i := slices.IndexFunc(source.segment.tracks, func(chunk assembledTrack) bool { return chunk.mapping.track == track })
		if i >= 0 {
			e.add(&source.segment.tracks[i], source.files.piece)
		}
	}
	for kind, table := range e.tables {
		if len(table) != planned.sizes[kind] {
			return fmt.Errorf("the samples have changed: %w", ErrDamaged)
		}
	}
	return nil
}
