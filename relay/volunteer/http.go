package volunteer

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/netip"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/event/livecaptions"
	"shoal/internal/live/audience"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/relay"
	"shoal/relay/hls"
	"shoal/relay/volunteer/link"
)

// statusPath is the route for a relay's Status. The same route changes a relay's settings, and on a
// node it turns the server into a relay.
const statusPath = "/api/v1/shoal/relay"

// Status is the information on a relay's status page.
type Status struct {
	State       State  `json:"state"`
	Problem     string `json:"problem,omitempty"`
	Server      string `json:"server"` // the invitation's first address
	Version     string `json:"version"`
	UploadLimit int64  `json:"uploadLimit"`
	// Editable means that the settings are stored, instead of given on the command line.
	Editable bool `json:"editable"`
	link.Usage
	link.Reachability
	// LocalAddress is the IPv4 address to which the router must forward the port.
	LocalAddress string `json:"localAddress,omitempty"`
	// Router is the state of the request to forward the port: off, asking, failed, granted, or nested
	// if the router has granted it but is itself behind NAT.
	Router        string `json:"router"`
	RouterProblem string `json:"routerProblem,omitempty"`
	// Streams lists the public streams that are running.
	Streams []link.Stream `json:"streams"`
}

// Status returns the relay's current status.
func (r *Relay) Status() Status {
	s := Status{
		Server:      r.opts.Invitation.Addresses[0],
		Version:     r.opts.Version,
		UploadLimit: r.opts.UploadLimit,
		Usage:       r.usage(),
		Streams:     []link.Stream{},
	}
	s.Reachability, s.Router = r.port.reachability(), "off"
	if r.port != nil {
		r.port.describeRouter(&s)
	}
	var problem error
	if s.State, problem = r.state(); problem != nil {
		s.Problem = problem.Error()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.nodes[:min(1, len(r.nodes))] { // only the primary node, if there is one
		for _, stream := range n.directive.Streams {
			if !stream.Unlisted && stream.State != "ended" {
				s.Streams = append(s.Streams, link.Stream{ID: stream.ID, Title: stream.Title, State: stream.State})
			}
		}
	}
	return s
}

// Mount registers the relay's status route, and the few node API routes that the player needs. The
// Store is nil if the settings come from the command line.
func (r *Relay) Mount(mux *http.ServeMux, store *Store) {
	mux.HandleFunc("GET "+statusPath, func(w http.ResponseWriter, _ *http.Request) {
		s := r.Status()
		s.Editable = store != nil
		writeJSON(w, s)
	})
	if store != nil {
		mux.Handle("PUT "+statusPath, store.edit(r.opts.Invitation))
		mux.Handle("DELETE "+statusPath, store.edit(r.opts.Invitation))
	}
	mux.Handle("GET /api/v1/shoal/lives/{id}", allowOrigins(r.servePlayback))
	mux.Handle(livecaptions.FeedPattern, r.captions)
	mux.Handle("POST /api/v1/videos/{id}/views", allowOrigins(r.serveView))
	mux.Handle("OPTIONS /api/v1/videos/{id}/views", allowOrigins(servePreflight))
}

// allowOrigins opens a route to any origin, such as that of a player in a sandboxed frame.
func allowOrigins(next httpd.HandlerFunc) httpd.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		return next(w, r)
	}
}

// servePreflight allows a cross-origin request with a JSON body.
func servePreflight(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Access-Control-Allow-Headers", "Content-Type")
	w.Header().Set("Access-Control-Max-Age", "86400")
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// playback mimics a node's reply to GET /api/v1/shoal/lives/{id}. It has only the fields that the
// player needs for LL-HLS.
type playback struct {
	UUID          media.LiveID `json:"uuid"`
	Name          string       `json:"name"`
	State         string       `json:"state"`
	IsLive        bool         `json:"isLive"`
	Permanent     bool         `json:"permanent"` // keeps the player waiting for another broadcast
	StartedAt     *time.Time   `json:"startedAt"`
	LowLatencyURL string       `json:"lowLatencyUrl"`
	ClassicURL    string       `json:"classicUrl"`
	AudioURL      string       `json:"audioUrl"`
	Width         int          `json:"width"`
	Height        int          `json:"height"`
	Heights       []int        `json:"heights,omitempty"`
	Withheld      []int        `json:"withheldHeights,omitempty"`
	FrameRate     float64      `json:"frameRate"`
	VideoCodec    string       `json:"videoCodec"`
	AudioCodec    string       `json:"audioCodec"`
	Bitrate       int          `json:"bitrate"`
	Captions      []string     `json:"captions,omitempty"`
}

// servePlayback describes a stream to the player. It reports an unknown stream as waiting, so that
// a venue can open its page before the stream starts.
func (r *Relay) servePlayback(w http.ResponseWriter, req *http.Request) error {
	fullUUID, _ := catalog.ParseShortUUID(req.PathValue("id"))
	id, err := media.ParseLiveID(cmp.Or(fullUUID, req.PathValue("id")))
	if err != nil {
		return &httpd.Error{Status: http.StatusNotFound, Message: "stream not found"}
	}
	if r.Admit(id, "") == relay.Unavailable {
		return &httpd.Error{Status: http.StatusServiceUnavailable, Message: "the relay is not connected"}
	}
	dir := hls.Prefix + string(id) + "/"
	p := playback{
		UUID:          id,
		State:         "waiting",
		IsLive:        true,
		Permanent:     true,
		LowLatencyURL: dir + "master.m3u8",
		ClassicURL:    dir + "classic.m3u8",
	}
	if listed, ok := r.stream(id); ok {
		p.Name, p.State, p.Captions = listed.Title, listed.State, listed.Captions
		if s, err := r.Streams.Follow(req.Context(), id); err == nil && s.Info().Init != nil {
			info := s.Info()
			p.Bitrate, p.Heights, p.Withheld = info.Rates[media.Main].Average, info.Heights, info.WithheldHeights
			p.describe(info.Init, dir)
		}
	}
	writeJSON(w, p)
	return nil
}

func (p *playback) describe(init *media.Init, dir string) {
	if init.Data[media.AudioOnly] != nil {
		p.AudioURL = dir + "audio.m3u8"
	}
	if v := init.Track(media.Video); v != nil {
		p.Width, p.Height, p.FrameRate, p.VideoCodec = v.Width, v.Height, v.FrameRate, v.Codec.Name()
	}
	if a := init.Track(media.Audio); a != nil {
		p.AudioCodec = a.Codec.Name()
	}
}

// serveView counts a player's heartbeat.
func (r *Relay) serveView(w http.ResponseWriter, req *http.Request) error {
	var view struct {
		SessionID string `json:"sessionId"`
		ViewEvent string `json:"viewEvent"`
	}
	if err := readJSON(req, &view); err != nil {
		return err
	}
	if id := req.PathValue("id"); r.Admit(media.LiveID(id), "") == relay.Open {
		from, _ := netip.ParseAddrPort(req.RemoteAddr)
		heartbeat := audience.Heartbeat{Video: id, Session: view.SessionID, From: r.audience.Address(from.Addr()), Counted: true}
		if view.ViewEvent == "leave" {
			r.audience.Leave(heartbeat)
		} else {
			r.audience.Watch(heartbeat, time.Now())
		}
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func readJSON(r *http.Request, body any) error {
	if json.NewDecoder(r.Body).Decode(body) != nil {
		return &httpd.Error{Status: http.StatusBadRequest, Message: "the request body is not valid JSON"}
	}
	return nil
}

func writeJSON(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has gone
}
