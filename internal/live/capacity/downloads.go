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

// downloads tracks the responses that would take all available bandwidth. A download may be played
// as it arrives, so it is entitled to its video's bit rate, like one viewer. Beyond that, downloads
// get only the bandwidth that viewers leave.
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

// committedRate returns the bit rate that a new viewer cannot have: the viewers' traffic, plus the
// downloads' traffic up to their videos' bit rates. The caller holds mu.
func (l *Limiter) committedRate() int64 {
	return l.viewerRate() + min(l.downloads.meter.rate, l.downloads.bitRates.Load())
}

// downloadBudget returns the lower of the budgets for the uplink and for the hall (the local
// network), or 0 if there is neither. The caller holds mu.
func (l *Limiter) downloadBudget() int64 {
	uplink, hall := l.status.UplinkBudget, l.o.Hall()
	// The minimum is 0 if a budget is missing, and cmp.Or then picks the other one.
	return cmp.Or(min(uplink, hall), uplink, hall)
}

// updateDownloadRate gives downloads the part of the budget that viewers leave. While there are no
// viewers, downloads are not slowed, because they may be on the local network. The caller holds mu.
func (l *Limiter) updateDownloadRate() {
	budget, viewerRate := l.downloadBudget(), l.viewerRate()
	var limit int64 // 0 means no limit
	if budget > 0 && viewerRate >= minViewerBitRate {
		// Even if viewers leave nothing, each download may run at the bit rate of its video.
		limit = max(budget-viewerRate, l.downloads.bitRates.Load(), minViewerBitRate)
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
