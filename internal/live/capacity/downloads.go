package capacity

import (
	"cmp"
	"context"
	"net/http"
	"sync/atomic"

	"shoal/internal/live"
)

// minViewerBitRate is the traffic below which nobody is taken to be watching or listening.
const minViewerBitRate = 32_000

// downloads tracks the responses that take whatever bandwidth there is. Each counts as one viewer
// of its video, because it may be played as it arrives. Beyond that, they get what viewers leave.
type downloads struct {
	sent     atomic.Int64 // the part of Limiter.Sent that went to downloads
	bitRates atomic.Int64 // the sum over the running downloads' videos
	pacer    *pacer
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

// downloadBudget returns the lower of the uplink's and the hall's budget, or 0 if there is neither.
// The caller holds mu.
func (l *Limiter) downloadBudget() int64 {
	uplink, hall := l.status.UplinkBudget, l.o.Hall()
	// The minimum is 0 if a budget is missing, and cmp.Or then picks the other one.
	return cmp.Or(min(uplink, hall), uplink, hall)
}

// updateDownloadRate gives downloads the rest of the budget. Without viewers they are not slowed,
// because they may be on the local network. The caller holds mu.
func (l *Limiter) updateDownloadRate() {
	budget, viewers := l.downloadBudget(), l.viewerRate()
	var limit int64 // 0 means no limit
	if budget > 0 && viewers >= minViewerBitRate {
		// Even if viewers leave nothing, each download may run at the bit rate of its video.
		limit = max(budget-viewers, l.downloads.bitRates.Load(), minViewerBitRate)
	}
	l.downloads.pacer.setBitRate(limit)
}

// PaceDownload returns a writer that yields to viewers, for the download of a video with the given
// bit rate, which is 0 if it is unknown. The caller must call done at the end of the response.
func (l *Limiter) PaceDownload(ctx context.Context, w http.ResponseWriter, bitRate int64) (paced http.ResponseWriter, done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.downloadBudget() == 0 {
		return w, func() {}
	}
	bitRate = cmp.Or(bitRate, live.DefaultBitRate)
	l.downloads.bitRates.Add(bitRate)
	l.updateDownloadRate()
	done = func() { l.downloads.bitRates.Add(-bitRate) }
	return &pacedWriter{ResponseWriter: w, ctx: ctx, downloads: &l.downloads}, done
}
