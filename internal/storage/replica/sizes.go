package replica

import (
	"context"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// bucketSizeInterval is the minimum interval between index downloads from S3 that serve only to
// compute file sizes. Without this limit, one RSS feed would cause a download for each of its
// recordings.
const bucketSizeInterval = 5 * time.Second

// FileSizes holds the lengths in bytes of a recording's MP4 downloads, or zeros if they
// are unknown.
type FileSizes struct {
	Main int64 `json:"main"`
	// Audio is the size of the audio-only download. It is 0 unless the main download has video.
	Audio int64 `json:"audio"`
	// ProgressiveMain and ProgressiveAudio are the sizes of the same downloads as progressive MP4
	// files. Releases before 0.7.0 do not report them.
	ProgressiveMain  int64 `json:"progressiveMain,omitempty"`
	ProgressiveAudio int64 `json:"progressiveAudio,omitempty"`
	// Qualities are the downloads in other resolutions.
	Qualities []recording.Quality `json:"qualities,omitempty"`
	// MP3 reports that the recording has MP3 without video.
	MP3 bool `json:"mp3,omitempty"`
	// MP3File is the size of the audio as an MP3 file. It is 0 for other codecs.
	MP3File int64 `json:"mp3File,omitempty"`
	// Mixed reports that the recording has several formats, and has yet to be split into one video
	// per format.
	Mixed bool `json:"mixed,omitempty"`
}

// cachedSizes is the result of a remote lookup. It stays valid until the recording's replicas or
// its section change.
type cachedSizes struct {
	FileSizes
	replicas  []Replica // a change to the recording also changes its replicas
	section   recording.Section
	fetchedAt time.Time
}

// Size returns the length in bytes of a recording's main download, or 0 if it is unknown.
func (m *MediaInfo) Size(session string) int64 { return m.Sizes(session).Main }

// Sizes returns the lengths of a recording's downloads as this node would serve them. It waits at
// most 2 s for another node or the bucket, and caches the answer until the recording changes.
func (m *MediaInfo) Sizes(session string) FileSizes {
	section, err := m.manager.section(session) // the part of the recording that remains after trimming
	if err != nil {
		return FileSizes{}
	}
	var local FileSizes
	if rec, err := m.manager.openSection(session, section); err == nil {
		if local = fileSizes(rec); local.Main > 0 && !m.manager.Better(session) {
			return local
		}
	}
	replicas := m.manager.cachedReplicas(session)
	m.mu.Lock()
	cached, ok := m.sizes[session]
	m.mu.Unlock()
	isCurrent := ok && cached.section == section && slices.Equal(cached.replicas, replicas)
	// ProgressiveMain is 0 after a failed lookup, or in an older release's answer. Such an entry
	// expires after unknownSizeTTL.
	if !isCurrent || cached.ProgressiveMain == 0 && m.manager.now().Sub(cached.fetchedAt) >= unknownSizeTTL {
		cached = cachedSizes{m.remoteSizes(session, section), replicas, section, m.manager.now()}
		m.mu.Lock()
		defer m.mu.Unlock()
		if len(m.sizes) >= maxCachedSizes {
			clear(m.sizes)
		}
		m.sizes[session] = cached
	}
	if cached.Main == 0 {
		return local
	}
	return cached.FileSizes
}

// remoteSizes gets the sizes from another node or the bucket.
func (m *MediaInfo) remoteSizes(session string, section recording.Section) FileSizes {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	if _, ok := m.manager.onlyInBucket(session); ok {
		return m.bucketSizes(ctx, session)
	}
	holders := m.manager.Holders([]string{session})
	if len(holders) == 0 && len(m.manager.cachedReplicas(session)) == 0 {
		// A new replay has no registered replicas yet.
		if node, _, err := m.manager.Best(ctx, session); err == nil {
			holders = []string{node}
		}
	}
	for _, node := range holders {
		sizes, err := queryNode[FileSizes](ctx, m.manager, node, request{Type: requestSizes, Session: session, Section: section})
		if err != nil { // the node may run an older release
			sizes.Main, err = queryNode[int64](ctx, m.manager, node, request{Type: requestDownloadSize, Session: session, Section: section})
		}
		if err == nil && sizes.Main > 0 {
			return sizes
		}
		m.manager.log.Debug("failed to get download size from node", "node", node, "session", session, "error", err)
	}
	return FileSizes{}
}

// bucketSizes computes the sizes from the bucket's indexes, at most once per bucketSizeInterval.
func (m *MediaInfo) bucketSizes(ctx context.Context, session string) FileSizes {
	if !m.bucketReads.Allow() {
		return FileSizes{}
	}
	// Viewers share the attempt to open the recording, so it cannot be canceled. The attempt ends
	// after bucketOpenTimeout or on shutdown at the latest.
	result := make(chan FileSizes, 1)
	go func() {
		defer close(result)
		if rec, err := m.manager.OpenTrimmed(session); err == nil && rec.Whole().IsRemote() {
			result <- fileSizes(rec)
		}
	}()
	select {
	case sizes := <-result:
		return sizes
	case <-ctx.Done():
		return FileSizes{}
	}
}

// queryNode sends one request to a node and decodes the JSON response.
func queryNode[T any](ctx context.Context, manager *Manager, node string, r request) (zero T, err error) {
	p, err := manager.dial(ctx, node)
	if err != nil {
		return zero, err
	}
	defer p.close()
	return requestJSON[T](p, r, maxResponse)
}

// fileSizes computes the sizes of an open recording.
func fileSizes(rec *recording.Recording) FileSizes {
	main, err := mainDownload(rec)
	if err != nil {
		return FileSizes{}
	}
	sizes := FileSizes{
		Main:            main.Size(),
		ProgressiveMain: main.ProgressiveSize(),
		Qualities:       rec.Qualities(),
		Mixed:           len(rec.Formats()) > 1,
	}
	sizes.MP3 = slices.ContainsFunc(rec.Runs(media.Main), func(run recording.Run) bool { return run.UsesTS() })
	if audio, err := rec.MP4(media.AudioOnly); err == nil && rec.Summary().HasVideo {
		sizes.Audio, sizes.ProgressiveAudio = audio.Size(), audio.ProgressiveSize()
	}
	sizes.MP3File = rec.MP3Size(media.AudioOnly)
	if sizes.MP3File == 0 {
		sizes.MP3File = rec.MP3Size(media.Main)
	}
	return sizes
}
