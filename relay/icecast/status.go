package icecast

import (
	"net/http"
	"strings"
	"time"

	"shoal/internal/catalog/stations"
	"shoal/internal/media"
	"shoal/internal/media/audiopipe"
)

// iso8601 is Icecast's time layout, which has no colon in the zone offset.
const iso8601 = "2006-01-02T15:04:05-0700"

// status has the fields of Icecast's status-json.xsl that apply to Shoal.
type status struct {
	Host     string `json:"host"`
	ServerID string `json:"server_id"`
	Start    string `json:"server_start"`
	StartISO string `json:"server_start_iso8601"`
	// Source is omitted if there are no streams. It is an object for one stream and an array for
	// several, as Icecast clients expect.
	Source any `json:"source,omitempty"`
}

type sourceStatus struct {
	ListenURL   string `json:"listenurl"`
	Listeners   int    `json:"listeners"`
	Name        string `json:"server_name"`
	Description string `json:"server_description"`
	Type        string `json:"server_type,omitempty"` // unknown until this node relays the stream
	Start       string `json:"stream_start"`
	StartISO    string `json:"stream_start_iso8601"`
	Title       string `json:"title,omitempty"`
}

func (s *Server) serveStatus(w http.ResponseWriter, r *http.Request) {
	var sources []sourceStatus
	mount := r.URL.Query().Get("mount")
	name, _, _ := stations.SplitMount(strings.TrimPrefix(mount, Prefix))
	for _, station := range s.opts.Public() {
		u := s.listenURL(r, station)
		if mount != "" && !strings.EqualFold(name, station.Mount) && name != string(station.ID) {
			continue
		}
		source := sourceStatus{
			ListenURL:   u.String(),
			Listeners:   station.Audience,
			Name:        station.Name,
			Description: station.Description,
			Start:       station.Started.UTC().Format(time.RFC1123Z),
			StartISO:    station.Started.UTC().Format(iso8601),
		}
		if station.Init != nil {
			track := station.Init.Track(media.Audio)
			if track == nil {
				continue
			}
			const mp3Only = false // ListenURL has no .mp3 extension
			source.Type = contentType(audiopipe.FormatOf(listenerCodec(track.Codec, mp3Only)))
		}
		source.Title, _ = s.opts.Titles.Get(station.ID)
		sources = append(sources, source)
	}
	out := status{
		Host:     s.listenURL(r, Station{}).Hostname(),
		ServerID: "Shoal",
		Start:    s.startedAt.UTC().Format(time.RFC1123Z),
		StartISO: s.startedAt.UTC().Format(iso8601),
	}
	if len(sources) == 1 {
		out.Source = sources[0]
	} else if len(sources) > 1 {
		out.Source = sources
	}
	writeJSON(w, map[string]status{"icestats": out})
}
