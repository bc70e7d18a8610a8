package recording

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"shoal/internal/media"
)

// A sample cache is a file in a recording's directory that lists the sizes and times of one
// rendition's samples. A progressive MP4 starts with those, and without the cache it has to collect
// them from all over the media files. The file may be missing, incomplete or damaged.
//
// It has one record per segment, in any order. The key is the start of the segment's SHA-256, so a
// record stays valid when runs are trimmed, merged or renamed. Offsets and sizes in bytes:
//
//	0   4   sampleRecordMagic
//	4   16  key
//	20  4   length of the samples
//	24  …   samples; see segmentSamples.append
//	…   4   CRC-32C of the above
const (
	sampleCacheExt = ".samples"

	sampleRecordMagic  = "Smp\x01"
	sampleKeyOffset    = 4
	sampleLengthOffset = 20
	sampleRecordHeader = 24
	maxSampleRecord    = 32 * maxSamples
)

// sampleFlushSize is how many bytes of records are collected before they are written. That is about
// a minute of video, which spares SD cards and is quick to collect again after a crash.
const sampleFlushSize = 16 << 10

type sampleKey [sampleLengthOffset - sampleKeyOffset]byte

// SampleCacheFile returns the name of a rendition's sample cache in the recording's directory.
func SampleCacheFile(id media.RenditionID) string { return string(id) + sampleCacheExt }

// isCacheFile reports whether a file in a recording's directory can be derived from the others.
func isCacheFile(name string) bool {
	return name == HashCacheFile || strings.HasSuffix(name, sampleCacheExt)
}

// RemoveCaches deletes the files in a recording's directory that can be derived from the others.
func RemoveCaches(dir string) {
	files, _ := os.ReadDir(dir) // nothing can be deleted from an unreadable directory
	for _, f := range files {
		if isCacheFile(f.Name()) {
			_ = os.Remove(filepath.Join(dir, f.Name()))
		}
	}
}

// appendSampleRecord appends the record of the segment with index entry e.
func appendSampleRecord(b []byte, e *entry, samples *segmentSamples) []byte {
	start := len(b)
	key := sampleKey(e.SHA256[:])
	b = append(b, sampleRecordMagic...)
	b = append(b, key[:]...)
	b = append(b, 0, 0, 0, 0) // the length is not known yet
	b = samples.append(b)
	binary.LittleEndian.PutUint32(b[start+sampleLengthOffset:], uint32(len(b)-start-sampleRecordHeader))
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

// sampleRecordSize returns the size of the record that starts with header, or 0 if none does.
func sampleRecordSize(header []byte) int {
	length := binary.LittleEndian.Uint32(header[sampleLengthOffset:])
	if string(header[:sampleKeyOffset]) != sampleRecordMagic || length > maxSampleRecord-sampleRecordHeader-crc32.Size {
		return 0
	}
	return sampleRecordHeader + int(length) + crc32.Size
}

// isSampleRecord reports whether b is one intact record.
func isSampleRecord(b []byte) bool {
	if len(b) < sampleRecordHeader || sampleRecordSize(b) != len(b) {
		return false
	}
	end := len(b) - crc32.Size
	return crc32.Checksum(b[:end], castagnoli) == binary.LittleEndian.Uint32(b[end:])
}

// recordLocation is the place of a record in a sample cache. It is zero for a missing record.
type recordLocation struct {
	offset int64
	size   int
	// borrowed is another recording's cache that has the record, as for the result of Concat. It is
	// noSampleCache if the record is in the recording's own cache.
	borrowed sampleCache

	salvaged []byte // if not nil, the encoded samples of a damaged segment, which replace the record
}

// locateSampleRecords finds the intact records in a sample cache, up to any read error.
func locateSampleRecords(cache io.Reader) map[sampleKey]recordLocation {
	found := map[sampleKey]recordLocation{}
	in := bufio.NewReaderSize(cache, maxSampleRecord)
	for offset := int64(0); ; {
		header, err := in.Peek(sampleRecordHeader)
		if err != nil {
			return found
		}
		record, _ := in.Peek(sampleRecordSize(header)) // a short result is not a record
		step := 1                                      // after a partly written record, search for the next one
		if isSampleRecord(record) {
			step = len(record)
			found[sampleKey(record[sampleKeyOffset:])] = recordLocation{offset: offset, size: step}
		}
		_, _ = in.Discard(step) // the bytes are buffered
		offset += int64(step)
	}
}

// sampleCache is the path of a sample cache. Its methods hide errors, because whatever is missing
// from the file is read from the media instead.
type sampleCache string

// noSampleCache is a cache that is always empty, because no file has its path.
const noSampleCache sampleCache = ""

func (r *Recording) sampleCache(id media.RenditionID) sampleCache {
	if !r.CachesSamples() {
		return noSampleCache
	}
	return sampleCacheOf(r.dir, id)
}

// CachesSamples reports whether the recording may write sample caches.
func (r *Recording) CachesSamples() bool { return !r.Whole().withoutSampleCache }

// OpenWithoutSampleCache is like Open, with Options.WithoutSampleCache.
func OpenWithoutSampleCache(dir string) (*Recording, error) {
	return OpenWith(dir, Options{WithoutSampleCache: true})
}

// CreateWithoutSampleCache is like Create, but the Writer writes no sample cache.
func CreateWithoutSampleCache(dir string, run Run, init []byte) (*Writer, error) {
	return createRun(dir, run, init, noSampleCache)
}

func sampleCacheOf(dir string, id media.RenditionID) sampleCache {
	return sampleCache(filepath.Join(dir, SampleCacheFile(id)))
}

// locate returns the locations of all records.
func (c sampleCache) locate() map[sampleKey]recordLocation {
	f, err := os.Open(string(c))
	if err != nil {
		return nil
	}
	defer f.Close()
	return locateSampleRecords(f)
}

// append adds records to the file, and returns the offset of the first. ok is false if that failed.
func (c sampleCache) append(records []byte) (offset int64, ok bool) {
	f, err := os.OpenFile(string(c), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o640)
	if err != nil {
		return 0, false
	}
	defer f.Close()
	if _, err := f.Write(records); err != nil {
		return 0, false
	}
	end, err := f.Seek(0, io.SeekCurrent)
	return end - int64(len(records)), err == nil
}

// RemoteSampleCaches is a RemoteMedia that may also have the recording's sample caches.
type RemoteSampleCaches interface {
	// CopySampleCache writes a rendition's sample cache to w, or nothing if there is none.
	CopySampleCache(w io.Writer, id media.RenditionID) error
	// KeepSampleCache requests that the cache in the recording's directory replace the remote one. It
	// does not block.
	KeepSampleCache(id media.RenditionID)
}

// fetch copies the file from remote storage, unless it exists.
func (c sampleCache) fetch(remote RemoteSampleCaches, id media.RenditionID) error {
	f, err := os.OpenFile(string(c), os.O_WRONLY|os.O_CREATE|os.O_EXCL|os.O_APPEND, 0o640)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if err := remote.CopySampleCache(f, id); err != nil {
		return errors.Join(err, os.Remove(string(c)))
	}
	return nil
}

// sampleCacheWriter fills a sample cache while a run is being written.
type sampleCacheWriter struct {
	cache   sampleCache
	open    segmentSamples // of the segment that is being written
	pending []byte         // records that are not in the file yet
}

// endSegment adds the record of the open segment, whose index entry is e.
func (w *sampleCacheWriter) endSegment(e *entry) {
	w.pending = appendSampleRecord(w.pending, e, &w.open)
	if len(w.pending) >= sampleFlushSize {
		w.flush()
	}
}

func (w *sampleCacheWriter) flush() {
	if len(w.pending) > 0 {
		w.cache.append(w.pending)
		w.pending = w.pending[:0]
	}
}

// FillSampleCache adds the segments that a rendition's sample cache lacks, so that the first
// download does not have to. It skips damaged segments, and stops at a read error or when ctx ends.
func (r *Recording) FillSampleCache(ctx context.Context, id media.RenditionID) {
	cache := r.sampleCache(id)
	if cache == noSampleCache {
		return
	}
	cached := cache.locate()
	w := sampleCacheWriter{cache: cache}
	defer w.flush()
	for _, run := range r.Runs(id) {
		if err := r.cacheSamplesOf(ctx, run, cached, &w); err != nil {
			return
		}
	}
}

// cacheSamplesOf passes the run's segments to w, except those that are cached.
func (r *Recording) cacheSamplesOf(ctx context.Context, run Run, cached map[sampleKey]recordLocation, w *sampleCacheWriter) error {
	x, err := openIndex(r.dir, &run)
	if err != nil {
		return err
	}
	defer x.close()
	f, err := r.Media(run)
	if err != nil {
		return err
	}
	defer f.Close()
	scan := &scanner{file: f}
	for i := 0; i < x.entryCount && ctx.Err() == nil; i++ {
		e, err := x.readEntry(i)
		if err != nil {
			return err
		}
		if _, ok := cached[sampleKey(e.SHA256[:])]; ok || e.Size == 0 {
			continue
		}
		err = w.open.scan(scan, &e)
		if errors.Is(err, ErrDamaged) {
			continue
		}
		if err != nil {
			return err
		}
		w.endSegment(&e)
	}
	return ctx.Err()
}
