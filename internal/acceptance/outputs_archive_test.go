//go:build linux

package acceptance

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// archiveWithdrawals take media from a station's replay, of which an episode has a copy.
var archiveWithdrawals = []*withdrawal{
	{
		name:         "delete an episode's source",
		phases:       []phase{fromArchive},
		hides:        []mark{earlyMedia},
		from:         everywhere | ownArchive,
		apply:        func(s *subject) { s.call(http.MethodDelete, "/videos/"+s.excerpt.source, nil, nil) },
		worksOffline: true,
	},
	{
		name:         "trim an episode's source",
		phases:       []phase{fromArchive},
		hides:        []mark{earlyMedia},
		from:         replayFiles,
		apply:        trimSourceOfEpisode,
		worksOffline: true,
	},
}

// excerpt is a range of a station's archive.
type excerpt struct {
	download        string // its path
	source, episode string // UUIDs of the replay that has the range, and of the episode with its copy
}

// publishExcerpt makes a public episode of all that the station has played.
func (s *subject) publishExcerpt() {
	now := time.Now().UTC()
	query := "?" + url.Values{"from": {now.Add(-time.Hour).Format(time.RFC3339)}, "to": {now.Format(time.RFC3339)}}.Encode()
	s.excerpt.download = "/api/v1/shoal/lives/" + s.uuid + "/archive/download" + query
	s.excerpt.source = s.replays()[0]
	s.await("a mark in the owner's download", func() bool { return slices.Contains(s.ownersDownload(s.site.source.node), earlyMedia) })

	var created struct{ Video string }
	s.call(http.MethodPost, "/shoal/lives/{uuid}/archive/episodes"+query, map[string]any{"title": "Best of " + s.name}, &created)
	s.excerpt.episode = created.Video
	s.owner.awaitVideo(created.Video, "an episode", isReplay)
	s.call(http.MethodPut, "/videos/"+created.Video, map[string]any{"privacy": 1}, nil)
}

func (s *subject) ownersDownload(n *node.Node) []mark {
	_, file, err := s.owner.At(n).Do(waitContext(s.t), http.MethodGet, s.excerpt.download, nil)
	assert.NoError(s.t, err)
	return s.marksIn(file)
}

// awaitEpisodeMarks makes sure that the marks do not all come from the source.
func (s *subject) awaitEpisodeMarks(n *node.Node) {
	s.await("a mark in the episode", func() bool {
		s.crawl(n, s.before)
		return slices.ContainsFunc(slices.Collect(maps.Keys(s.oldLinks)), func(path string) bool {
			return strings.Contains(path, s.excerpt.episode)
		})
	})
}

// lookAtArchive requests the range as a guest and as the owner.
func (s *subject) lookAtArchive(n *node.Node, into sightings) {
	path := s.excerpt.download
	into.add("a guest's range", replayFiles, path, s.marksIn(s.fetch(n, routeRequest{path: path})))
	into.add("the owner's range", ownArchive, path, s.ownersDownload(n))
}

// trimSourceOfEpisode leaves the rest of the source public, although that has marks too.
func trimSourceOfEpisode(s *subject) {
	s.call(http.MethodPut, "/shoal/videos/"+s.excerpt.source+"/trim", map[string]any{"start": 1000}, nil)
	s.exempt = append(s.exempt, s.excerpt.source)
	maps.DeleteFunc(s.oldLinks, func(path string, _ bool) bool { return strings.Contains(path, s.excerpt.source) })
}
