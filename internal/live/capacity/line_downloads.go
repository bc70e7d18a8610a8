package capacity

import (
	"context"
	"net/http"
	"net/netip"
	"time"
)

// The line is the node's Internet connection. Pages and downloads that cross it are paced, so that
// they use only what viewers leave. A repair is media that the node sends to a viewer because the
// peer-to-peer mesh did not deliver it.

const (
	// usablePercent of the line is handed out. The rest is for keyframes and for a wrong estimate.
	usablePercent = 90
	// repairMarginPercent of the line is also withheld from repairs. It leaves room for the mesh's
	// signaling, which ends the need for repairs. The measured speed overstates what the line
	// carries in such small packets.
	repairMarginPercent = 10
	// Downloads get at least 1/minDownloadDivisor of the line, so that a newcomer's page can load.
	minDownloadDivisor = 10
	// retestPercent of the line is handed out while its speed is tested again.
	retestPercent = 120
	// yieldPeriod is how long YieldLine slows downloads. It is long enough for repairs to show in
	// the measured rates.
	yieldPeriod = 2 * time.Second
)

// SpareLine returns the bit rate that is available for repairs: the part of the line that viewers
// leave, less the downloads' minimum and the margin. It can be negative. The second result is false
// if the line's speed is unknown.
func (l *Limiter) SpareLine() (int64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	status := l.lineStatus()
	keptByDownloads := min(l.line.downloads.meter.rate, status.Speed/minDownloadDivisor)
	margin := status.Speed / 100 * repairMarginPercent
	return l.spareLine(status) - keptByDownloads - margin, status.Speed > 0
}

// spareLine returns the usable part of the line, less all traffic other than paced responses, in
// bit/s. The caller holds mu.
func (l *Limiter) spareLine(status LineStatus) int64 {
	return status.Speed/100*usablePercent - max(0, status.Used-l.line.downloads.meter.rate)
}

// updateLineDownloadRate gives paced responses most of the spare line. The caller holds mu.
func (l *Limiter) updateLineDownloadRate() {
	status, pacer := l.lineStatus(), l.line.downloads.pacer
	isWatched := status.Used-l.line.downloads.meter.rate >= minViewerBitRate
	isLimited := l.isLimitedByLine(Viewer{Outside: true}) && status.Speed > 0
	if !isLimited || !isWatched {
		pacer.setBitRate(0) // no limit
		return
	}
	bitRate := status.Speed / minDownloadDivisor
	switch {
	case time.Since(l.line.yieldedAt) < yieldPeriod: // viewers are waiting for media, so stay at the minimum
	case l.measurement().Retesting:
		// Hand out more than the measured speed, to find out whether the line is still that slow.
		bitRate = max(bitRate, l.spareLine(status)+status.Speed/100*(retestPercent-usablePercent))
	default:
		// Viewers who were just admitted do not show in the meters yet.
		reserved := l.line.sustained.expectedRate() - l.line.sustained.rate
		// Paced responses get two thirds of what viewers leave.
		bitRate = max(bitRate, (l.spareLine(status)-reserved)/3*2)
	}
	pacer.setBitRate(bitRate)
}

// YieldLine slows paced responses to their minimum at once, because viewers are waiting for media.
func (l *Limiter) YieldLine() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.line.yieldedAt = time.Now()
	l.updateLineDownloadRate()
}

// PaceOnLine returns a writer that yields to outside viewers, for a response that crosses the line.
// On a slow line, one newcomer's page has as many bytes as several seconds of the stream. A
// visitor's pages and scripts precede those of later visitors. For a download, the caller passes
// the zero address, which puts it behind all visitors.
func (l *Limiter) PaceOnLine(ctx context.Context, w http.ResponseWriter, visitor netip.Addr) http.ResponseWriter {
	return &pacedWriter{ResponseWriter: w, ctx: ctx, downloads: l.line.downloads, visitor: visitor}
}
