package admission

import (
	"context"
	"net/http"
	"net/netip"

	"shoal/internal/api"
	"shoal/internal/network/httpd"
	"shoal/internal/network/linemeter"
	"shoal/relay/vod"
)

// Pace slows a handler's responses to clients outside the local network, so that viewers of streams
// have priority on the node's Internet line. Administrators are exempt, because they may be on
// their way to lift a limit.
func (p *Policy) Pace(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from := api.RemoteAddr(r)
		if !p.Line.Meter.IsOutside(from) {
			next.ServeHTTP(w, r)
			return
		}
		// Mark the connection as bulk traffic now, and remove the mark when the response ends.
		defer p.Line.Meter.Mark(peerOf(r), linemeter.Bulk)()
		if p.Crew.IsAdmin(httpd.SenderOf(r)) {
			p.Line.Meter.Favor(from)
		} else {
			w = p.Limiter.PaceOnLine(r.Context(), w, from)
		}
		next.ServeHTTP(w, r)
	})
}

// PaceDownload implements vod.DownloadPacer. The caller must call the returned function when the
// response ends.
func (p *Policy) PaceDownload(ctx context.Context, w http.ResponseWriter, bitRate int64) (http.ResponseWriter, func()) {
	peer := vod.DownloadPeer(ctx)
	unmark := p.Line.Meter.Mark(peer, linemeter.Bulk)
	// Without an uplink budget, a download that crosses the Internet line is paced by that line.
	// PaceOnLine gives the zero address the lowest priority.
	if p.Limiter.Status().UplinkBudget == 0 && p.Line.Meter.IsOutside(peer.Addr()) {
		return p.Limiter.PaceOnLine(ctx, w, netip.Addr{}), unmark
	}
	paced, done := p.Limiter.PaceDownload(ctx, w, bitRate)
	return paced, func() {
		done()
		unmark()
	}
}

func peerOf(r *http.Request) netip.AddrPort {
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero value matches no connection
	return peer
}
