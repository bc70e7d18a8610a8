package hls

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
)

// Pathway is a node that serves the same streams and recordings, as a content steering pathway
// (draft-pantos-hls-rfc8216bis, section 7).
type Pathway struct {
	ID   string // must satisfy m3u8.IsPathwayID; the same on all nodes
	Node string // the node's ID in the cluster
	URL  string // public URL, such as "https://node.example.org"; "" if none
	Own  bool   // true for the local node
	Near bool   // the node is at the same site as this node
	Up   bool   // the node is reachable and not being drained
	// Leaving means that the node is reachable but being drained. Players use it as a last resort.
	Leaving bool
	// Load is the node's one-minute average load. At 0.9 or more, the node counts as busy.
	Load float64
	// Full reports that the node refuses new viewers. Its current viewers stay.
	Full bool
}

const (
	// steeringTTL is the TTL of a steering manifest, in seconds.
	steeringTTL = 10
	// At a load of busyLoad or more, one in every steerAwayRatio players is steered to another
	// node. Only some players move because the load is a one-minute average. If all of them moved
	// at once, they would overload the other node and all move back.
	busyLoad       = 0.9
	steerAwayRatio = 4
)

// Steer enables content steering: multivariant playlists list every pathway, and players ask the
// server which one to use. It must be called before the first request. Steering is inactive while
// fewer than two pathways have a URL. pathways is called for every multivariant playlist and
// steering manifest, and must answer from memory.
func (s *Server) Steer(pathways func() []Pathway) { s.renderer.steer.pathways = pathways }

// Steering produces steered playlists and steering manifests. It is safe for concurrent use.
type Steering struct {
	pathways     func() []Pathway // nil if steering is off
	busyRequests atomic.Uint32    // counts requests from busy pathways; one in steerAwayRatio moves

	mu               sync.Mutex
	livePathwayCache [2]*pathwayList // cached pathways of live streams, for HTTP and HTTPS
}

// NewSteering returns a Steering for content other than live streams in memory. See Server.Steer
// for pathways.
func NewSteering(pathways func() []Pathway) *Steering { return &Steering{pathways: pathways} }

// SteeringInput is the input of content steering. It describes the video being played and the
// player's HTTP request.
type SteeringInput struct {
	ID   media.LiveID
	File string // the name of its steering manifest
	// Holds reports whether a node has the video on its disk. Such nodes rank above nodes that
	// would have to fetch the video. Holds is nil if the video's location does not matter.
	Holds  func(*Pathway) bool
	Secure bool   // requested over TLS
	Token  string // the viewer's access token; "" for a public video
}

// pathwayList is the immutable list of pathways in a multivariant playlist. The same pointer is
// reused until the list changes.
type pathwayList struct{ pathways []m3u8.Pathway }

// candidate is a pathway that may be offered to a player.
type candidate struct {
	Pathway
	holdsVideo bool // the result of SteeringInput.Holds
}

// candidates returns the pathways that may be offered to a player. This node comes first, followed
// by the reachable nodes. Other nodes must use the request's scheme, because browsers block HTTP on
// an HTTPS page. The result is nil if the player would have no choice of pathways.
func (st *Steering) candidates(input *SteeringInput) []candidate {
	if st.pathways == nil {
		return nil
	}
	known := st.pathways()
	// A proxy may terminate TLS in front of this node, so also check the node's own URL.
	scheme := "http"
	if input.Secure || slices.ContainsFunc(known, func(p Pathway) bool { return p.Own && strings.HasPrefix(p.URL, "https:") }) {
		scheme = "https"
	}
	urlCount, hasSelf := 0, false
	candidates := make([]candidate, 0, len(known))
	for _, p := range known {
		if !m3u8.IsPathwayID(p.ID) {
			continue
		}
		pathwayScheme := originScheme(p.URL)
		if pathwayScheme == "http" || pathwayScheme == "https" {
			urlCount++
		}
		hasSelf = hasSelf || p.Own
		if p.Own || pathwayScheme == scheme {
			holdsVideo := input.Holds != nil && input.Holds(&p)
			candidates = append(candidates, candidate{Pathway: p, holdsVideo: holdsVideo})
		}
	}
	// Steering needs two nodes with a URL, two pathways that this player can use, and this node
	// among the pathways.
	if urlCount < 2 || len(candidates) < 2 || !hasSelf {
		return nil
	}
	slices.SortFunc(candidates, func(a, b candidate) int {
		return cmp.Or(
			trueFirst(a.Own, b.Own),
			trueFirst(a.Up, b.Up),
			trueFirst(a.Leaving, b.Leaving),
			trueFirst(a.holdsVideo, b.holdsVideo),
			cmp.Compare(a.ID, b.ID),
		)
	})
	return candidates
}

// originScheme returns the scheme of a URL that consists of only a scheme and a host. For any other
// text, it returns "".
func originScheme(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return ""
	}
	hasExtras := u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != ""
	if !httpd.IsHost(u.Host) || hasExtras {
		return ""
	}
	return u.Scheme
}

// trueFirst is a comparison function that sorts true before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// toPathways converts candidates to playlist pathways. If id is "", their URLs end before the ID.
func toPathways(all []candidate, id media.LiveID) []m3u8.Pathway {
	out := make([]m3u8.Pathway, len(all))
	for i := range all {
		out[i].ID = all[i].ID
		if !all[i].Own { // this node keeps the URL that the player already uses
			out[i].Base = strings.TrimRight(all[i].URL, "/") + Prefix
			if id != "" {
				out[i].Base += string(id) + "/"
			}
		}
	}
	return out
}

// livePathways returns the current pathways for live streams, or nil if playlists should not be
// steered.
func (st *Steering) livePathways(secure bool) *pathwayList {
	all := st.candidates(&SteeringInput{Secure: secure})
	if all == nil {
		return nil
	}
	current := toPathways(all, "") // all streams share the list; appendMaster adds the stream's ID
	st.mu.Lock()
	defer st.mu.Unlock()
	last := &st.livePathwayCache[boolIndex(secure)]
	if *last == nil || !slices.Equal((*last).pathways, current) {
		*last = &pathwayList{current}
	}
	return *last
}

// appendMaster renders a live stream's multivariant playlist. l may be nil.
func (l *pathwayList) appendMaster(id media.LiveID, variants []m3u8.Variant) []byte {
	if l == nil {
		return m3u8.AppendMultivariant(nil, variants...)
	}
	all := slices.Clone(l.pathways)
	for i := range all {
		if all[i].Base != "" {
			all[i].Base += string(id) + "/"
		}
	}
	return m3u8.AppendSteered(nil, steeringFile, all, variants...)
}

// Steers reports whether there is a choice of pathways.
func (st *Steering) Steers(input *SteeringInput) bool { return st.candidates(input) != nil }

// Playlist adds the pathways to a playlist from m3u8.AppendMultivariant. If there is no choice, it
// returns the playlist unchanged.
func (st *Steering) Playlist(input *SteeringInput, playlist []byte) []byte {
	candidates := st.candidates(input)
	if candidates == nil {
		return playlist
	}
	steered, ok := m3u8.AppendPathways(nil, playlist, input.File, toPathways(candidates, input.ID))
	if !ok {
		return playlist
	}
	return steered
}

// ManifestType is the media type of a steering manifest.
const ManifestType = "application/vnd.apple.steering-list"

// Manifest returns the steering manifest for a request with the given query, or false if there is
// no choice of pathways.
func (st *Steering) Manifest(input *SteeringInput, query string) ([]byte, bool) {
	return st.manifest(input, pathwayOf(query))
}

func (st *Steering) manifest(input *SteeringInput, pathway string) ([]byte, bool) {
	candidates := st.candidates(input)
	if candidates == nil {
		return nil, false
	}
	order := st.rank(candidates, pathway)
	reload := input.File
	if best := &order[0]; !candidates[0].Up && !best.Own {
		// This node (candidates[0]) is being drained, so the player should also reload the manifest
		// from the best other node.
		reload = strings.TrimRight(best.URL, "/") + Prefix + string(input.ID) + "/" + input.File
	}
	if input.Token != "" {
		reload += "?" + m3u8.TokenKey + "=" + input.Token
	}
	m := m3u8.SteeringManifest{TTL: steeringTTL, Reload: reload}
	for i := range order {
		m.Priority = append(m.Priority, order[i].ID)
	}
	return m3u8.AppendSteeringManifest(nil, &m), true
}

// answerSteering responds with a steering manifest.
func (s *Server) answerSteering(t *target) Answer {
	data, ok := s.renderer.steer.manifest(&SteeringInput{ID: t.live, File: steeringFile, Secure: t.secure, Token: t.token}, t.pathway)
	if !ok {
		a := noFile.answer(t.kind)
		a.tryArchive = true
		return a
	}
	return Answer{
		Status: http.StatusOK, Fields: steeringFields, ContentLength: []string{decimal(int64(len(data)))},
		Body: bytesBody(data), kind: t.kind,
	}
}

// rank orders the pathways for a player, best first. The criteria, in order, are that the node is
// not full, has the video, is at this site, and has a low load. Draining nodes come last.
//
// The player's current pathway ("" if unknown) stays first if a higher load is its only
// disadvantage. The exception is a busy node (see busyLoad): if the best node is not busy, some of
// the players are moved there.
func (st *Steering) rank(candidates []candidate, current string) []candidate {
	var up, leaving []candidate
	for _, c := range candidates {
		switch {
		case c.Up:
			up = append(up, c)
		case c.Leaving:
			leaving = append(leaving, c)
		}
	}
	// A full node refuses only new viewers, so the player's current node never counts as full.
	compare := func(a, b candidate) int {
		return cmp.Or(
			trueFirst(!a.Full || a.ID == current, !b.Full || b.ID == current),
			trueFirst(a.holdsVideo, b.holdsVideo),
			trueFirst(a.Near, b.Near),
			cmp.Compare(a.Load, b.Load),
			trueFirst(a.Own, b.Own),
			cmp.Compare(a.ID, b.ID),
		)
	}
	slices.SortFunc(up, compare)
	slices.SortFunc(leaving, compare)
	if len(up)+len(leaving) == 0 {
		return candidates[:1] // this node, which must be reachable because it received the request
	}
	i := slices.IndexFunc(up, func(c candidate) bool { return c.ID == current })
	if i > 0 && st.keepsPlayer(up[i], up[0]) {
		kept := up[i]
		up = slices.Delete(up, i, i+1)
		up = slices.Insert(up, 0, kept)
	}
	return append(up, leaving...)
}

// keepsPlayer decides whether a player stays on its current pathway although another ranks first.
// It stays if its pathway ranks lower only because of its load, unless the player is chosen to
// leave a busy node.
func (st *Steering) keepsPlayer(current, best candidate) bool {
	if current.holdsVideo != best.holdsVideo || current.Near != best.Near {
		return false
	}
	// Moving the player helps only if its node is busy and the best node is not.
	if current.Load < busyLoad || best.Load >= busyLoad {
		return true
	}
	return st.busyRequests.Add(1)%steerAwayRatio != 0
}

// pathwayOf returns the pathway that a player reports in its query, or ""
// (draft-pantos-hls-rfc8216bis, section 7.1).
func pathwayOf(query string) string {
	for query != "" {
		var pair string
		pair, query, _ = strings.Cut(query, "&")
		if value, ok := strings.CutPrefix(pair, "_HLS_pathway="); ok {
			value, err := url.QueryUnescape(value)
			if err != nil {
				return ""
			}
			value = strings.Trim(value, `"`)
			if !m3u8.IsPathwayID(value) {
				return ""
			}
			return value
		}
	}
	return ""
}

// steeringFields holds the header fields of steering manifests, which are specific to each player.
var steeringFields = newFields("Content-Type", ManifestType, "Cache-Control", cachePrivatePlaylist)
