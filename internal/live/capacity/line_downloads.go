package capacity

import (
	"context"
	"net/http"

	"golang.org/x/time/rate"
)

const (
	// usablePercent of the line is handed out. The rest is for keyframes and for a wrong estimate.
	usablePercent = 90
	// Downloads get at least 1/minDownloadDivisor of the line, so that a newcomer's page can load.
	minDownloadDivisor = 10
)

// SpareLine returns the part of the Internet line that viewers leave unused, in bit/s. It can be
// negative. The second result is false if the line's speed is unknown.
func (l *Limiter) SpareLine() (int64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	status := l.lineStatus()
	return l.spareLine(status), status.Speed > 0
}

func (l *Limiter) spareLine(status LineStatus) int64 {
	return status.Speed/100*usablePercent - max(0, status.Used-l.line.downloads.meter.rate)
}

// updateLineDownloadRate gives paced responses most of the spare line. The caller holds mu.
func (l *Limiter) updateLineDownloadRate() {
	status, pacer := l.lineStatus(), l.line.downloads.pacer
	isWatched := status.Used-l.line.downloads.meter.rate >= minViewerBitRate
	if !l.line.Automatic || status.Speed == 0 || !isWatched {
		pacer.SetLimit(rate.Inf)
		return
	}
	bytesPerSecond := max(l.spareLine(status)/3*2, status.Speed/minDownloadDivisor) / 8
	pacer.SetLimit(rate.Limit(bytesPerSecond))
	// A larger burst would fill a slow router's queue.
	pacer.SetBurst(int(min(max(bytesPerSecond/10, downloadChunkBytes), downloadBurstBytes)))
}

// PaceOnLine returns a writer that yields to outside viewers, for a response that crosses the line.
// On a slow line, one newcomer's page is worth several seconds of the stream.
func (l *Limiter) PaceOnLine(ctx context.Context, w http.ResponseWriter) http.ResponseWriter {
	return &pacedWriter{ResponseWriter: w, ctx: ctx, downloads: l.line.downloads}
}
