package icecast

import (
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/live/titles"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
)

// coverFolder separates a stream's UUID from the file name of a cover.
const coverFolder = "/covers/"

var errNoCover = &httpd.Error{Status: http.StatusNotFound, Message: "no current or recent track has this cover"}

// titlesReply is the document at /listen/NAME.json.
type titlesReply struct {
	titles.Program
	Title    string        `json:"title"`
	Jingle   bool          `json:"jingle,omitempty"` // Title is a jingle, which Recent omits
	Recent   []recentTitle `json:"recent"`
	PlainURL string        `json:"plainUrl"`
	Mount    string        `json:"mount,omitempty"`
}

type recentTitle struct {
	Text   string    `json:"text"`
	At     time.Time `json:"at"`
	Artist string    `json:"artist,omitempty"`
	Title  string    `json:"title,omitempty"`
	Album  string    `json:"album,omitempty"`
	Cover  string    `json:"cover,omitempty"` // a path, which needs the same token as the stream
}

// visibleTitles returns a stream's current title, recent titles and program. It returns nothing for
// a stream that has ended, because the stream's privacy may have changed since.
func (s *Server) visibleTitles(id media.LiveID) (current string, recent []titles.Title, program titles.Program) {
	current, recent = s.opts.Titles.Get(id)
	program = s.opts.Titles.Program(id)
	if !s.opts.Titles.OnAir(id) {
		return "", nil, titles.Program{}
	}
	return current, recent, program
}

// plainURL returns a station's plain HTTP URL, for receivers that cannot use HTTPS. An HTTPS URL is
// kept if there is no plain port, or if the sender of r cannot reach that port.
func (s *Server) plainURL(r *http.Request, station Station) string {
	u := s.listenURL(r, station)
	hasOnlyHTTPS := s.opts.PlainPort == 0 || s.opts.HasOnlyHTTPS != nil && s.opts.HasOnlyHTTPS(r)
	if u.Scheme == "https" && !hasOnlyHTTPS {
		host := net.JoinHostPort(u.Hostname(), strconv.Itoa(int(s.opts.PlainPort)))
		u.Scheme, u.Host = "http", strings.TrimSuffix(host, ":80")
	}
	return u.String()
}

// serveTitles responds with a station's current and recent track titles, as JSON.
func (s *Server) serveTitles(w http.ResponseWriter, r *http.Request, station Station) {
	current, recent, program := s.visibleTitles(station.ID)
	reply := titlesReply{
		Program:  program,
		Title:    current,
		Jingle:   current != "" && len(recent) > 0 && recent[0].Track.Jingle,
		Recent:   []recentTitle{},
		PlainURL: s.plainURL(r, station),
		Mount:    station.Mount,
	}
	for _, t := range recent {
		if t.Track.Jingle {
			continue
		}
		entry := recentTitle{Text: t.Text, At: t.At, Artist: t.Track.Artist, Title: t.Track.Title, Album: t.Track.Album}
		if name := coverName(t.Track.Cover); name != "" {
			entry.Cover = Prefix + string(station.ID) + coverFolder + name
		}
		reply.Recent = append(reply.Recent, entry)
	}
	writeJSON(w, reply)
}

// coverName returns a file name that does not reveal the track's UUID, or "" without a cover.
func coverName(c titles.Cover) string {
	if c.Video == "" {
		return ""
	}
	sum := sha256.Sum256(fmt.Append(nil, c.Video, c.Version))
	return fmt.Sprintf("%x.jpg", sum[:8])
}

// splitCover splits the path of a cover into the stream's UUID and the file name. It returns any
// other path whole, because a station's name may contain slashes.
func splitCover(path string) (stream, cover string) {
	stream, cover, _ = strings.Cut(path, coverFolder)
	if _, err := media.ParseLiveID(stream); err != nil {
		return path, ""
	}
	if cover == "" {
		return path, ""
	}
	return stream, cover
}

// serveCover responds with the cover of a current or recent track. The track itself may be private.
// Its cover is served anyway, but only while the track is in the stream's list of recent titles.
func (s *Server) serveCover(w http.ResponseWriter, r *http.Request, id media.LiveID, name string) error {
	_, recent, _ := s.visibleTitles(id)
	i := slices.IndexFunc(recent, func(t titles.Title) bool { return coverName(t.Track.Cover) == name })
	if i < 0 || s.opts.Cover == nil {
		return errNoCover
	}
	image, err := s.opts.Cover(recent[i].Track.Cover, !r.URL.Query().Has("small"))
	if err != nil {
		s.opts.Log.Debug("failed to read cover", "live", id, "error", err)
		return errNoCover
	}
	w.Header().Set("Content-Type", "image/jpeg")
	w.Header().Set("Content-Length", strconv.Itoa(len(image)))
	w.Header().Set("Cache-Control", "private, max-age=60") // the cover can be withdrawn
	_, _ = w.Write(image)                                  // an error means that the client has disconnected
	return nil
}
