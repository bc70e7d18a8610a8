package icecast

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"strings"
	"unicode"

	"shoal/internal/catalog/stations"
	"shoal/internal/live/audience"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/relay"
)

// The URL paths that a Server handles.
const (
	// Prefix is followed by a station's name or a stream's UUID, and optionally by .mp3, .aac,
	// .m3u, .pls or .json. On the Icecast port, the prefix is optional.
	Prefix     = "/listen/"
	StatusPath = "/status-json.xsl"
)

// ServeHTTP serves Prefix and StatusPath.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Access-Control-Expose-Headers", "icy-name, icy-br, icy-metaint")
	w.Header().Set("Cache-Control", "no-store")
	var err error
	switch {
	case r.Method == http.MethodOptions:
		w.Header().Set("Access-Control-Allow-Headers", "Icy-MetaData, Range")
		w.WriteHeader(http.StatusNoContent)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD, OPTIONS")
		err = &httpd.Error{Status: http.StatusMethodNotAllowed, Message: "use GET on this URL"}
	case r.URL.Path == StatusPath:
		s.serveStatus(w, r)
	default:
		err = s.serveStream(w, r)
	}
	if err != nil {
		writeError(w, err)
	}
}

// serveStream checks access to a stream, and serves what the path asks for: the audio, a playlist
// file that points to the audio, the track titles as JSON, or a track's cover art.
func (s *Server) serveStream(w http.ResponseWriter, r *http.Request) error {
	// Ignore everything from the first ";". Players and directories append "/;" or "/;stream.mp3",
	// which makes SHOUTcast servers send audio.
	file, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, Prefix), ";")
	file, cover := splitCover(file)
	name, audioFormat, documentFormat := stations.SplitMount(file)
	// The name is either a stream's UUID or a station's name. If it is neither, id stays empty.
	id, err := media.ParseLiveID(name)
	if err != nil && s.opts.Resolve != nil {
		id = s.opts.Resolve(r.Context(), name)
	}
	if id == "" {
		return unknownNameError(name)
	}
	request := listenRequest(r, id)
	if err := s.opts.Source.Authorize(request); err != nil {
		return err
	}
	if cover != "" {
		return s.serveCover(w, r, id, cover)
	}
	// The Stream-Id header lets this instance recognize its own station when it pulls a URL as a
	// source.
	w.Header().Set("Stream-Id", string(id))
	station := s.opts.Describe(id)
	address := s.listenURL(r, station)
	if audioFormat == "mp3" {
		address.Path += ".mp3"
	}
	switch documentFormat {
	case "": // receivers rely on Content-Type, so MP3 is not converted for ".aac" or ".ogg"
		return s.serveAudio(w, r, request, audioFormat == "mp3")
	case "m3u":
		w.Header().Set("Content-Type", "audio/x-mpegurl")
		// Old receivers treat the first line as the URL, so there is no #EXTM3U header.
		_, _ = fmt.Fprintf(w, "%s\r\n", address)
	case "pls":
		w.Header().Set("Content-Type", "audio/x-scpls")
		_, _ = fmt.Fprintf(w, "[playlist]\nNumberOfEntries=1\nFile1=%s\nTitle1=%s\nLength1=-1\nVersion=2\n",
			address, oneLine(station.Name))
	case "json":
		s.serveTitles(w, r, station)
	}
	return nil
}

// unknownNameError explains why a name is neither a stream nor a station.
func unknownNameError(name string) error {
	message := "not found; listen at " + Prefix + " followed by a public station's name or a stream's UUID"
	if _, err := media.ParseLiveID(strings.TrimSuffix(name, path.Ext(name))); err == nil {
		message = "unknown format; use .mp3, .aac, .m3u, .pls or .json"
	}
	return &httpd.Error{Status: http.StatusNotFound, Message: message}
}

// listenRequest describes a client's request for the access check and the listener count.
func listenRequest(r *http.Request, id media.LiveID) relay.Request {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	// Cloning the query lets the rest of the request line be freed.
	request := relay.Request{Stream: id, Query: strings.Clone(r.URL.RawQuery), Transport: Transport, From: from.Addr()}
	request.Sender = httpd.SenderOf(r)
	// An empty Transport keeps a request out of the listener count. Shoal's player is already counted
	// by its requests to the REST API, and a relay is not a listener.
	if r.URL.Query().Has("heartbeat") || audience.IsRelay(r.UserAgent()) {
		request.Transport = ""
	}
	return request
}

// listenURL returns a station's audio URL. It reuses the request's scheme and host, because the
// client is known to support them. It also copies the request's access token.
func (s *Server) listenURL(r *http.Request, station Station) *url.URL {
	u := &url.URL{Scheme: "http", Host: r.Host, Path: Prefix + cmp.Or(station.Mount, string(station.ID))}
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" {
		u.Scheme = "https"
	}
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok && !httpd.IsHost(u.Host) {
		u.Host = local.String() // HTTP/1.0 needs no Host header
	}
	// A proxy on this machine may have replaced the Host header with the node's own address.
	if ip, _ := netip.ParseAddr(u.Hostname()); ip.IsLoopback() || u.Hostname() == "localhost" {
		if public, err := url.Parse(s.opts.PublicURL); err == nil && public.Host != "" {
			u.Scheme, u.Host = public.Scheme, public.Host
		}
	}
	if token := r.URL.Query().Get(m3u8.TokenKey); m3u8.IsToken(token) {
		u.RawQuery = m3u8.TokenKey + "=" + token
	}
	return u
}

// oneLine replaces each run of white space and control characters with one space.
func oneLine(s string) string {
	return strings.Join(strings.FieldsFunc(s, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
}

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	_ = json.NewEncoder(w).Encode(v) // an error means that the client has disconnected
}

func writeError(w http.ResponseWriter, err error) {
	status := 0
	switch {
	case errors.Is(err, relay.ErrNotLive):
		status = http.StatusNotFound
	case errors.Is(err, relay.ErrForbidden):
		status = http.StatusForbidden
	case errors.Is(err, errNoAudio), errors.Is(err, errNoConverter):
		status = http.StatusConflict
	case errors.Is(err, errConversion):
		// Drop ffmpeg's messages, which are meant for the log.
		status, err = http.StatusServiceUnavailable, errConversion
	case errors.Is(err, errFull), errors.Is(err, errStopping), errors.Is(err, relay.ErrUnavailable):
		w.Header().Set("Retry-After", "10")
		status = http.StatusServiceUnavailable
	}
	if status != 0 {
		err = &httpd.Error{Status: status, Message: err.Error()}
	}
	httpd.WriteError(w, err)
}
