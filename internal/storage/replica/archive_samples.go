package replica

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// sampleReadSize is the number of bytes of a sample cache that one request downloads.
const sampleReadSize = 4 << 20

// samplesObject returns the name of a rendition's sample cache in the bucket. That file lists the
// sizes and times of the rendition's samples. It is outside the recording's prefix, because releases
// up to 0.6.0 take any other object there for damage.
func samplesObject(session string, id media.RenditionID) string {
	return samplesPrefix + session + "/" + recording.SampleCacheFile(id)
}

// addSampleCache gives the recording of a sample cache an entry in c, without counting any bytes. An
// earlier release leaves the cache behind when it deletes a recording, and the entry lets the audit
// delete it. addSampleCache is a callback for Bucket.List.
func (c bucketContents) addSampleCache(name string, _ int64) error {
	if session := path.Base(path.Dir(name)); c[session] == nil {
		c[session] = &bucketUsage{}
	}
	return nil
}

// putSampleCaches uploads a recording's sample caches. Without them, a node would have to download
// all media before it could start to send a progressive MP4.
func (m *Manager) putSampleCaches(ctx context.Context, session string, rec *recording.Recording) error {
	for _, id := range rec.Renditions() {
		rec.FillSampleCache(ctx, id)
		err := m.putSampleCache(ctx, samplesObject(session, id), filepath.Join(rec.Dir(), recording.SampleCacheFile(id)))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a full disk has no room for a cache
			return err
		}
	}
	return nil
}

func (m *Manager) putSampleCache(ctx context.Context, object, file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.Size() == 0 {
		return nil
	}
	return m.archive.do(ctx, opWrite, func(ctx context.Context) error {
		return m.archive.bucket.Put(ctx, object, f, info.Size(), m.paceUpload)
	})
}

// CopySampleCache implements recording.RemoteSampleCaches.
func (br *bucketRecording) CopySampleCache(w io.Writer, id media.RenditionID) error {
	a, object := br.archive, samplesObject(br.session, id)
	ctx, cancel := context.WithTimeout(a.ctx, blockTimeout)
	defer cancel()
	var size int64 // stays 0 if an earlier release uploaded the recording
	err := a.list(ctx, object, func(name string, n int64) error {
		if name == object {
			size = n
		}
		return nil
	})
	for offset := int64(0); err == nil && offset < size; offset += sampleReadSize {
		err = a.copyRange(w, object, offset, min(sampleReadSize, size-offset))
	}
	return err
}

// copyRange downloads a range of an object and writes it to w.
func (a *archive) copyRange(w io.Writer, object string, offset, size int64) error {
	ctx, cancel := context.WithTimeout(a.ctx, blockTimeout)
	defer cancel()
	var data []byte
	err := a.do(ctx, opRead, func(ctx context.Context) (err error) {
		data, err = a.bucket.Get(ctx, object, offset, size)
		return err
	})
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}

// KeepSampleCache implements recording.RemoteSampleCaches. The node's copy lasts only until it
// restarts, so the cache is queued for upload.
func (br *bucketRecording) KeepSampleCache(id media.RenditionID) {
	a := br.archive
	a.mu.Lock()
	a.collectedSamples[sampleCacheID{session: br.session, rendition: id}] = true
	a.mu.Unlock()
	a.wakeUp()
}

// sampleCacheID identifies a sample cache.
type sampleCacheID struct {
	session   string
	rendition media.RenditionID
}

// uploadCollectedSamples uploads the sample caches that KeepSampleCache has queued. This node filled
// them from the bucket's media while a user downloaded the video. After a failure, the next pass
// continues.
func (m *Manager) uploadCollectedSamples(ctx context.Context) error {
	a := m.archive
	a.mu.Lock()
	collected := slices.Collect(maps.Keys(a.collectedSamples))
	a.mu.Unlock()
	// Waiting for 0 bytes only checks whether replays may be sent over the current Internet connection.
	if len(collected) == 0 || a.backingOff(opWrite) || m.uplink.Wait(ctx, 0) != nil {
		return nil
	}
	for _, id := range collected {
		file := filepath.Join(a.indexDir, id.session, recording.SampleCacheFile(id.rendition))
		err := m.putSampleCache(ctx, samplesObject(id.session, id.rendition), file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // the file is deleted when the recording is closed
			return err
		}
		// The recording may have been deleted before the upload ended. If not, this does nothing.
		if err := m.deleteFromBucket(ctx, id.session); err != nil {
			return err
		}
		a.mu.Lock()
		delete(a.collectedSamples, id)
		a.mu.Unlock()
	}
	return nil
}
