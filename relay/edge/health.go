package edge

import (
	"net/http"
	"time"
)

// An origin is a remote server whose videos this instance caches. Before its nginx redirects a viewer
// here, it requests a health check. If the check fails, the origin serves the viewer itself.

const (
	// checkName, followed by a file extension, names the health check in each origin's directory. No
	// file that is served has such a name.
	checkName = ".up"
	// checkedQuery marks a request that an origin redirected after a health check.
	checkedQuery = "shoal=checked"
	// checkedWaitTimeout limits how long such a request waits before it is redirected back to the
	// origin, so that the player can still get the segment before its buffer runs out.
	checkedWaitTimeout = 4 * time.Second
	// originBackoff is how long the check fails after the origin could not be reached.
	originBackoff = 4 * time.Second
	// outdatedPeriod is how long a request without checkedQuery marks the origin's nginx
	// configuration as outdated.
	outdatedPeriod = 10 * time.Minute
)

// serveCheck tells an origin's nginx whether to redirect files with the given extension. A refusal
// is a 403, because nginx logs other statuses as errors.
func (p *Proxy) serveCheck(w http.ResponseWriter, r *http.Request, dir, extension string) {
	// The check is not about a particular file, so resolve a made-up name with that extension.
	t, f := p.resolve(r.Context(), dir+"file"+extension)
	if f == nil {
		t.checked.Store(true) // this origin uses the health check
	}
	w.Header().Set("Cache-Control", "no-store")
	var refusal string
	switch {
	case f != nil:
		refusal = f.Message
	case t.paused || !p.charge(t.budgetBitRate, 0): // charging 0 bytes only checks the bandwidth budget
		refusal = errDeclined.Message
	case isWithin(t.failedAt.Load(), originBackoff):
		refusal = errUnreachable.Message
	case p.opts.CertificateValid != nil && r.TLS != nil && !p.opts.CertificateValid(r.TLS.ServerName):
		refusal = "browsers would reject this server's certificate"
	case isReplay(t.name) && p.disk.status(r.Context()).State != diskOn:
		refusal = "replays need the disk cache"
	default:
		w.WriteHeader(http.StatusNoContent)
		return
	}
	http.Error(w, refusal, http.StatusForbidden)
}

// noteRequest records whether the origin ran the health check before it redirected a request that
// was served. If it did not, Status reports the origin's nginx configuration as outdated.
func (u *upstream) noteRequest(query string) {
	if query == checkedQuery {
		u.checked.Store(true)
	} else if !isWithin(u.uncheckedAt.Load(), time.Second) {
		// This runs for every request, so the shared time is rewritten at most once a second.
		u.uncheckedAt.Store(new(time.Now()))
	}
}

func isWithin(t *time.Time, d time.Duration) bool { return t != nil && time.Since(*t) < d }
