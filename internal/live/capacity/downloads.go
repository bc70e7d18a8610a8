package capacity

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync/atomic"

	"golang.org/x/time/rate"

	"shoal/internal/live"
)

const (
	downloadChunkBytes = 16 << 10
	// downloadBurstBytes makes up for timers that fire late.
	downloadBurstBytes = 8 * downloadChunkBytes
	// minViewerBitRate is the traffic below which nobody is taken to be watching or listening.
	minViewerBitRate = 32_000
)

// downloads tracks the responses that take whatever bandwidth there is. Each counts as one viewer
// of its video, because it may be played as it arrives. Beyond that, they get what viewers leave.
type downloads struct {
	sent     atomic.Int64 // the part of Limiter.Sent that went to downloads
	bitRates atomic.Int64 // the sum over the running downloads' videos
	pacer    *rate.Limiter
	meter    rateMeter // guarded by Limiter.mu
}

// viewerRate returns the expected bit rate of everything but downloads. The caller holds mu.
func (l *Limiter) viewerRate() int64 {
	return max(0, l.uplink.expectedRate()-l.downloads.meter.rate)
}

// committedRate returns the bit rate that a new viewer cannot have. The caller holds mu.
func (l *Limiter) committedRate() int64 {
	return l.viewerRate() + min(l.downloads.meter.rate, l.downloads.bitRates.Load())
}

// updateDownloadRate gives downloads the rest of the budget. Without viewers they are not slowed,
// because they may be on the local network. The caller holds mu.
func (l *Limiter) updateDownloadRate() {
	budget, viewers := l.status.UplinkBudget, l.viewerRate()
	limit := rate.Inf
	if budget > 0 && viewers >= minViewerBitRate {
		limit = rate.Limit(max(budget-viewers, l.downloads.bitRates.Load(), minViewerBitRate) / 8)
	}
	l.downloads.pacer.SetLimit(limit)
}

// PaceDownload returns a writer that yields to viewers, for the download of a video with the given
// bit rate, which is 0 if it is unknown. The caller must call done at the end of the response.
func (l *Limiter) PaceDownload(ctx context.Context, w http.ResponseWriter, bitRate int64) (paced http.ResponseWriter, done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.status.UplinkBudget == 0 {
		return w, func() {}
	}
	bitRate = cmp.Or(bitRate, live.DefaultBitRate)
	l.downloads.bitRates.Add(bitRate)
	l.updateDownloadRate()
	done = func() { l.downloads.bitRates.Add(-bitRate) }
	return &pacedWriter{ResponseWriter: w, ctx: ctx, downloads: &l.downloads}, done
}

type pacedWriter struct {
	http.ResponseWriter
	ctx       context.Context
	downloads *downloads
}

func (w *pacedWriter) Write(p []byte) (written int, err error) {
	for chunk := range slices.Chunk(p, downloadChunkBytes) {
		if err := w.downloads.pacer.WaitN(w.ctx, len(chunk)); err != nil {
			return written, err
		}
		n, err := w.ResponseWriter.Write(chunk)
		written += n
		w.downloads.sent.Add(int64(n))
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// Unwrap is for http.ResponseController.
func (w *pacedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
