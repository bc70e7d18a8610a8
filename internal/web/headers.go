package web

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"shoal/internal/network/httpd"
)

// contentSecurityPolicy returns the Content-Security-Policy. By default, a page may load only from
// its own origin, and may run no inline script except the boot script. The page may also load media
// from the given origins and connect to them. The sockets are WebSocket and WebTransport addresses
// to which it may connect as well. Media from blob: URLs is allowed for the player's MediaSource.
func (h *Handler) contentSecurityPolicy(origins []string, sockets ...string) string {
	// The empty first element gives each origin a leading space.
	originList := strings.Join(append([]string{""}, origins...), " ")
	rules := []string{
		"default-src 'self'",
		"script-src 'self' " + h.files.bootSource,
		"media-src 'self' blob:" + originList,
		"img-src 'self' data:",
		"object-src 'none'",
		"base-uri 'none'",
		"form-action 'none'",
	}
	if len(origins) > 0 {
		rules = append(rules, strings.Join(append([]string{"connect-src 'self'" + originList}, sockets...), " "))
	}
	return strings.Join(rules, "; ")
}

// policy returns the Content-Security-Policy for a request. It collects the other origins that the
// page may use: those of mediaURLs, this node's WebTransport endpoint, and the cluster's other
// nodes. It skips malformed URLs.
func (h *Handler) policy(r *http.Request, mediaURLs []string) string {
	webTransport := ""
	if h.opts.WebTransportOrigin != nil {
		webTransport = h.opts.WebTransportOrigin(r)
		mediaURLs = append(mediaURLs, webTransport)
	}
	var sockets []string
	for _, text := range h.serverURLs(r) {
		u, err := url.Parse(text)
		if err != nil {
			continue
		}
		if !httpd.IsHost(u.Host) {
			continue
		}
		mediaURLs = append(mediaURLs, text)
		sockets = append(sockets, strings.Replace(u.Scheme, "http", "ws", 1)+"://"+u.Host)
		if webTransport != "" && !strings.Contains(u.Hostname(), ":") {
			// Allow any port for WebTransport, because only that node knows which one it uses. A
			// policy cannot name an IPv6 address.
			sockets = append(sockets, "https://"+u.Hostname()+":*")
		}
	}
	if h.opts.MediaURLs != nil {
		mediaURLs = append(mediaURLs, h.opts.MediaURLs()...)
	}
	slices.Sort(sockets)
	return h.contentSecurityPolicy(originsOf(mediaURLs), slices.Compact(sockets)...)
}

// originsOf returns the distinct origins of the valid HTTP and HTTPS URLs, sorted.
func originsOf(urls []string) []string {
	var origins []string
	for _, text := range urls {
		u, err := url.Parse(text)
		if err == nil && (u.Scheme == "http" || u.Scheme == "https") && httpd.IsHost(u.Host) {
			origins = append(origins, u.Scheme+"://"+u.Host)
		}
	}
	slices.Sort(origins)
	return slices.Compact(origins)
}

func (h *Handler) serverURLs(r *http.Request) []string {
	if h.opts.ServerURLs == nil {
		return nil
	}
	return h.opts.ServerURLs(r)
}

// setHeaders sets the headers that all responses share.
func (h *Handler) setHeaders(header http.Header, r *http.Request) {
	header.Set("Content-Security-Policy", h.policy(r, nil)+noFraming)
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Referrer-Policy", "same-origin")
	header.Set("Permissions-Policy", "camera=(), microphone=(), geolocation=()")
}

// allowCapture lets a page ask the user for the camera and microphone.
func allowCapture(header http.Header) {
	header.Set("Permissions-Policy", "camera=(self), microphone=(self), geolocation=()")
}

// noFraming forbids embedding the page in a frame.
const noFraming = "; frame-ancestors 'none'"

// allowMedia lets the page load the media of the given remote videos.
func (h *Handler) allowMedia(w http.ResponseWriter, r *http.Request, refs ...string) {
	if h.opts.RemoteMediaURLs == nil {
		return
	}
	var urls []string
	for _, ref := range refs {
		urls = append(urls, h.opts.RemoteMediaURLs(r.Context(), ref)...)
	}
	if len(urls) == 0 {
		return
	}
	csp := h.policy(r, urls)
	// Keep the ban on framing if the policy that is being replaced has it.
	if strings.HasSuffix(w.Header().Get("Content-Security-Policy"), noFraming) {
		csp += noFraming
	}
	w.Header().Set("Content-Security-Policy", csp)
	// Avoid a 304, after which the browser would keep its old policy.
	r.Header.Del("If-None-Match")
}

// allowFraming lets any page embed this page in a frame. It omits frame-ancestors from the policy,
// because "frame-ancestors *" would still refuse pages opened from a file.
func (h *Handler) allowFraming(header http.Header, r *http.Request) {
	header.Set("Content-Security-Policy", h.policy(r, nil))
	if r.Method == http.MethodHead {
		// ui/boot.ts makes this request before it reloads the page, also from a sandboxed frame.
		header.Set("Access-Control-Allow-Origin", "*")
	}
}
