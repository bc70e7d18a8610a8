package edge

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/network/fetch"
	"shoal/internal/network/httpd"
	"shoal/relay/hls"
)

// This file implements edge mode, in which this instance takes load off another server, the origin.
// The origin's nginx configuration redirects its viewers here, and the Proxy serves them from its
// cache. If the Proxy cannot or should not serve a request, it redirects the viewer back to the
// origin. Failures such as errDeclined and errReplaced stand for that redirect. Files are cached in
// pieces called blocks, and block 0 determines a file's size and version.

const (
	// directQuery marks a request that the proxy has redirected back to the origin. The origin's
	// nginx rules do not redirect requests that have a query.
	directQuery = "shoal=direct"
	// agentSuffix ends the User-Agent of the proxy's own requests, which lets it detect a loop.
	agentSuffix = " (edge mode)"
)

// ProxyOptions configure a Proxy.
type ProxyOptions struct {
	// Setting returns the normalized setting, or nil. It is called for every request.
	Setting func(context.Context) (*Setting, error)
	// Fetch configures the HTTP clients. The origin's nginx configuration expects a UserAgent
	// that begins with "Shoal/".
	Fetch   fetch.Options
	Cluster Cluster
	// Cache may be shared with an Edge. If it is nil, the Proxy creates a private cache of
	// CacheSize bytes.
	Cache     *Cache
	CacheSize int64
	// TotalsFile is the path of the file that preserves the byte counts across restarts.
	TotalsFile string
	Log        *slog.Logger

	// The remaining fields are optional.

	// Disk describes the disk cache, which also needs a call to Run.
	Disk func() Disk
	// LookupIP is like net.Resolver.LookupNetIP.
	LookupIP func(ctx context.Context, network, host string) ([]netip.Addr, error)
	// CertificateValid reports whether the node's certificate for a host is still valid.
	CertificateValid func(host string) bool
}

// Proxy serves the HLS files of allow-listed origins under ProxyPrefix. It is safe for concurrent
// use.
type Proxy struct {
	*store
	opts      ProxyOptions
	newClient func(fetch.Options) Client
	budget    budget
	disk      diskCache
	gzip      hls.Compressor
	origins   map[Origin]*upstream // keyed by Origin with only URL and Path set; guarded by mu
}

// NewProxy returns a Proxy, which the caller must close.
func NewProxy(o ProxyOptions) *Proxy {
	p := &Proxy{opts: o, origins: map[Origin]*upstream{}}
	p.disk.opts = &p.opts
	p.newClient = func(o fetch.Options) Client { return fetch.New(o) }
	const noHostLimit = 0
	p.store = newStore(cmp.Or(o.Cache, NewCache(o.CacheSize)), noHostLimit, sweepInterval, p.saveTotals)
	p.loadTotals()
	return p
}

// Close ends all fetches and saves the totals.
func (p *Proxy) Close() {
	p.close()
	p.saveTotals()
	for _, u := range p.upstreams() {
		if c, ok := u.client.(*fetch.Client); ok {
			c.Close()
		}
	}
}

// upstream returns the state of an origin. Each origin has its own connections.
func (p *Proxy) upstream(o Origin) *upstream {
	o = Origin{URL: o.URL, Path: o.Path}
	p.mu.Lock()
	defer p.mu.Unlock()
	u := p.origins[o]
	if u == nil {
		clientOpts := p.opts.Fetch
		clientOpts.UserAgent += agentSuffix
		clientOpts.PerHost, clientOpts.Private = maxOriginFetches, slices.Concat(clientOpts.Private, o.localNetworks())
		u = &upstream{Origin: o, client: p.newClient(clientOpts), pendingFetches: map[string]int{}}
		p.origins[o] = u
	}
	return u
}

// target is a file of an allow-listed origin, with the setting that applies to it.
type target struct {
	*upstream
	name, contentType string
	paused            bool
	budgetBitRate     int64 // Setting.Budget, in bit/s
}

// resolve checks a request's path against the allow list.
func (p *Proxy) resolve(ctx context.Context, urlPath string) (t target, f *failure) {
	s, err := p.opts.Setting(ctx)
	if err != nil {
		return t, &failure{Status: http.StatusServiceUnavailable, Message: "cannot read the list of origins"}
	}
	if s == nil {
		return t, errNotServed
	}
	// Choose the matching origin with the longest path. If none matches, t.name stays empty, and
	// contentType refuses that name.
	var best Origin
	for _, o := range s.Origins {
		if name, ok := strings.CutPrefix(urlPath, o.route()); ok && len(o.Path) > len(best.Path) {
			best, t.name = o, name
		}
	}
	if t.contentType, f = contentType(t.name); f == nil {
		t.upstream, t.paused, t.budgetBitRate = p.upstream(best), best.Paused, s.Budget
	}
	return t, f
}

// ServeHTTP answers requests under ProxyPrefix.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !acceptRead(w, r) {
		return
	}
	if dir, name := path.Split(r.URL.Path); strings.HasPrefix(name, checkName) {
		// This is the health check: the origin's nginx asks whether it may redirect a viewer here.
		p.serveCheck(w, r, dir, path.Ext(name))
		return
	}
	t, f := p.resolve(r.Context(), r.URL.Path)
	if f == nil {
		f = p.serve(w, r, t)
		if f == nil {
			t.noteRequest(r.URL.RawQuery)
		} else if f != errLoop && r.URL.RawQuery == checkedQuery {
			// checkedQuery marks a request that the origin redirected here after a health check.
			// Redirect the viewer back to the origin, where the request may still succeed.
			f = errDeclined
		}
	}
	if f == nil || r.Context().Err() != nil {
		return
	}
	t.writeFailure(w, r, f)
}

// writeFailure answers with an error, or with a redirect back to the origin. Only the redirect needs a
// target that was resolved.
func (t target) writeFailure(w http.ResponseWriter, r *http.Request, f *failure) {
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	if f.Status == http.StatusTemporaryRedirect {
		t.redirected.Add(1)
		h.Set("Location", t.Base()+t.name+"?"+strings.TrimPrefix(r.URL.RawQuery+"&"+directQuery, "&"))
		w.WriteHeader(f.Status)
		return
	}
	// Write the error by hand, because httpd.WriteError would log an origin's failure once per viewer.
	h.Set("Content-Type", "application/problem+json")
	w.WriteHeader(f.Status)
	_, _ = w.Write(httpd.Problem(f.Status, f.Message))
}

// serve sends a file. On failure, it writes nothing and returns the reason.
func (p *Proxy) serve(w http.ResponseWriter, r *http.Request, t target) *failure {
	if strings.HasSuffix(r.URL.RawQuery, directQuery) || strings.HasSuffix(r.UserAgent(), agentSuffix) {
		return errLoop
	}
	if t.paused || !p.charge(t.budgetBitRate, 0) { // charging 0 bytes only checks the bandwidth budget
		return errDeclined
	}
	timeout := viewerWaitTimeout
	if r.URL.RawQuery == checkedQuery {
		timeout = checkedWaitTimeout // shorter, so that the viewer can still get the file from the origin
	}
	firstBlock, f := p.get(r.Context(), t.upstream, block{Name: t.name}, timeout)
	if f != nil {
		return f
	}
	// A live stream with byte ranges appends to its file, so the cached size may be out of date. If
	// the range ends beyond that size, errReplaced redirects the viewer back to the origin. This
	// applies only to requests with checkedQuery, which the origin redirected here after a health
	// check.
	if r.URL.RawQuery == checkedQuery && rangeEndsBeyond(r, firstBlock.Version.Size) {
		firstBlock.release()
		return errReplaced
	}
	wantsWholeFile := r.Method == http.MethodGet && r.Header.Get("Range") == ""
	if firstBlock.gzipped != nil && wantsWholeFile && hls.AcceptsGzip(r.Header.Get("Accept-Encoding")) {
		defer firstBlock.release()
		p.serveGzipped(w, r, t, firstBlock)
		return nil
	}
	out := &transfer{
		ResponseWriter: w, current: firstBlock, blockSize: blockSize, charge: p.chargeFunc(r.Context(), &t.budgetBitRate),
		nextBlock: func(b block) (*entry, *failure) { return p.laterBlock(r, &t, b) },
		countSent: func(n int) { t.sent.Add(int64(n)) },
	}
	const gzipped = false
	size := t.setHeaders(firstBlock, gzipped, w.Header().Set)
	return out.serve(r, size)
}

// rangeEndsBeyond reports whether a request's Range header names a last byte that a file of the given
// size lacks.
func rangeEndsBeyond(r *http.Request, size int64) bool {
	_, text, _ := strings.Cut(r.Header.Get("Range"), "-")
	last, err := strconv.ParseInt(text, 10, 64)
	return err == nil && last >= size
}

// serveGzipped sends a whole playlist or hash list in compressed form.
func (p *Proxy) serveGzipped(w http.ResponseWriter, r *http.Request, t target, e *entry) {
	const gzipped = true
	size := t.setHeaders(e, gzipped, w.Header().Set)
	if r.Header.Get("If-None-Match") == w.Header().Get("Etag") {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	p.charge(t.budgetBitRate, size) // the caller has checked the budget
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	n, _ := w.Write(e.gzipped)
	t.sent.Add(int64(n))
}

// laterBlock returns any block of a file other than block 0. It fails if the file has changed or is
// no longer served, which aborts a long download. It also updates the target's budget.
func (p *Proxy) laterBlock(r *http.Request, t *target, b block) (*entry, *failure) {
	current, f := p.resolve(r.Context(), r.URL.Path)
	if f != nil {
		return nil, f
	}
	t.budgetBitRate = current.budgetBitRate
	firstBlock, f := p.get(r.Context(), t.upstream, block{Name: b.Name}, viewerWaitTimeout)
	if f != nil {
		return nil, f
	}
	firstBlock.release()
	if firstBlock.Version != b.Version {
		return nil, errReplaced
	}
	return p.get(r.Context(), t.upstream, b, viewerWaitTimeout)
}

// setHeaders sets the header fields of a file, given its first block, and returns its size.
func (t target) setHeaders(firstBlock *entry, gzipped bool, set func(name, value string)) (size int64) {
	v, cacheControl := firstBlock.Version, "public, max-age="+viewerMaxAge
	if isText(t.name) {
		// A playlist has been rewritten, so its size differs from that of the origin's file.
		v.Size, cacheControl = int64(len(firstBlock.data)), "no-cache"
		set("Vary", "Accept-Encoding")
	}
	if gzipped {
		v.Size, v.Sum = int64(len(firstBlock.gzipped)), ^v.Sum // another encoding needs another ETag
		set("Content-Encoding", "gzip")
	}
	set("Content-Type", t.contentType)
	set("Content-Security-Policy", sandboxPolicy)
	set("Cache-Control", cacheControl)
	set("Etag", fmt.Sprintf(`"%x-%x-%x"`, v.Size, v.Sum, v.Validator))
	return v.Size
}
