package rest

import (
	"strings"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
)

// qualityIDShift is used to build the ID of a file in another resolution: the file's height,
// shifted left by this many bits, plus the video's ID. Such IDs are unique and fit in the 53 bits
// of a JavaScript number.
const qualityIDShift = 36

// QualityDownloads is a Downloads that also knows a replay's files in other resolutions.
type QualityDownloads interface {
	Qualities(v *catalog.Video) []links.Quality
}

// qualities returns a replay's files in other resolutions, or nil if Options.Downloads does not
// know them.
func (c *call) qualities(v *catalog.Video) []links.Quality {
	if d, ok := c.api.Downloads.(QualityDownloads); ok {
		return d.Qualities(v)
	}
	return nil
}

// addDownloads adds the download URLs of a replay's other resolutions, if the caller may download
// the replay.
func (c *call) addDownloads(l *shape.Live, v *catalog.Video) {
	if l.DownloadURL == "" || v.Remote != nil {
		return
	}
	for _, q := range c.qualities(v) {
		// The URL differs from the main download's URL only in its file name.
		url := strings.Replace(l.DownloadURL, links.FileStem(v), links.FileStem(q.Of(v)), 1)
		l.Downloads = append(l.Downloads, shape.Download{Height: q.Height, URL: url})
	}
}
