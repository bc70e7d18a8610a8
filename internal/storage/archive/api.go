// Package archive lets owners download their videos, singly or as one ZIP file with captions and an
// index. The ZIP file is generated while it is sent, so it needs no disk space.
package archive

import (
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/storage/trim"
	"shoal/internal/sys/filename"
)

const (
	typeZIP   = "application/zip"
	maxVideos = 500
)

// Routes serves the downloads. All fields are required.
type Routes struct {
	Talks *talks.Store
	Trims *trim.Store
	// ServeMP4 answers a GET or HEAD request with a file from any node, or else writes nothing and
	// returns an error.
	ServeMP4 func(http.ResponseWriter, *http.Request, MP4) error
	Log      *slog.Logger
}

type archiveQuery struct {
	Videos string `json:"videos" rule:"required,line,min=1" doc:"Up to 500 IDs or UUIDs, separated by commas."`

	IncludeMarked bool `json:"includeMarked" doc:"Include the videos that have mayContainRefusedTalk. By default videos.csv only lists them."`
}

type archivePlan struct {
	Bytes   int64    `json:"bytes" doc:"The size of the ZIP file with the available videos."`
	Videos  []int64  `json:"videos" doc:"The IDs of the available videos."`
	Missing []string `json:"missing" doc:"The titles of those that no reachable node has in full."`
	Marked  []string `json:"marked" doc:"The titles of those that may contain a refused talk, whether or not they are included."`
}

// Operations implements api.Routes.
func (r Routes) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "planArchive", Method: "GET", Path: "/archive", Access: api.User,
			Summary: "Check which of some videos can be downloaded, and get the size of their ZIP file.",
		}, r.describe),
		{
			ID: "downloadArchive", Method: "GET", Path: "/archive.zip", Access: api.User, Status: http.StatusOK, Run: r.download,
			Summary: "Download videos that you manage as one ZIP file, with their captions and a CSV index.",
			Query:   api.TypeOf[archiveQuery](), Reply: api.TypeOf[api.Raw](), ReplyType: typeZIP,
		},
		{
			ID: "downloadOwnVideo", Method: "GET", Path: "/videos/{id}/download", Subject: api.VideoSubject, Access: api.Owner,
			Summary: "Download a video that you manage, even if viewers may not.",
			Status:  http.StatusOK, Run: r.downloadOne, Reply: api.TypeOf[api.Raw](), ReplyType: api.TypeMP4,
		},
	}
}

// load returns the requested videos, if the caller may manage them all.
func (q *archiveQuery) load(c *api.Call) (videos []*catalog.Video, err error) {
	refs := strings.Split(q.Videos, ",")
	if len(refs) > maxVideos {
		return nil, api.Errorf(http.StatusBadRequest, "A ZIP file can have at most %d videos.", maxVideos)
	}
	for _, ref := range refs {
		v, err := c.Server.Catalog.Video(c.Context(), ref)
		if err != nil {
			return nil, api.ConvertNotFound(err, "Video not found")
		}
		if !c.CanManage(&v) {
			return nil, api.Errorf(http.StatusForbidden, "You don't have permission to manage another user's content.")
		}
		if !slices.ContainsFunc(videos, func(other *catalog.Video) bool { return other.ID == v.ID }) {
			videos = append(videos, &v)
		}
	}
	return videos, nil
}

func (r Routes) describe(c *api.Call, q *archiveQuery, _ *api.None) (archivePlan, error) {
	p, err := r.plan(c, q)
	if err != nil {
		return archivePlan{}, err
	}
	return archivePlan{
		Bytes:   zipSize(p.files),
		Videos:  api.EmptyIfNil(p.included),
		Missing: api.EmptyIfNil(p.missing),
		Marked:  api.EmptyIfNil(p.marked),
	}, nil
}

func (r Routes) download(c *api.Call) error {
	var q archiveQuery
	if err := c.ReadQuery(&q); err != nil {
		return err
	}
	p, err := r.plan(c, &q)
	if err != nil {
		return err
	}
	if len(p.missing) > 0 {
		return unavailable(p.missing[0])
	}
	h := c.Writer.Header()
	h.Set("Content-Type", typeZIP)
	h.Set("Content-Length", strconv.FormatInt(zipSize(p.files), 10))
	h.Set("Content-Disposition", filename.Attachment(p.title, ".zip"))
	h.Set("Cache-Control", "private, no-store")
	h.Set("X-Accel-Buffering", "no") // or nginx copies it to a temporary file
	if c.Request.Method == http.MethodHead {
		return nil
	}
	if err := writeZIP(c.Writer, p.files); err != nil {
		if c.Context().Err() == nil {
			r.Log.Warn("ZIP download aborted", "error", err)
		}
		panic(http.ErrAbortHandler) // a truncated file must not look complete
	}
	return nil
}

func (r Routes) downloadOne(c *api.Call) error {
	source, err := mp4Of(c, c.Video.UUID)
	if err != nil {
		return err
	}
	c.Writer.Header().Set("Content-Disposition", filename.Attachment(fileTitle(&c.Video), extension(&c.Video)))
	if r.ServeMP4(c.Writer, c.Request, source) != nil {
		c.Writer.Header().Del("Content-Disposition")
		return unavailable(c.Video.Name)
	}
	return nil
}

// fileTitle returns the title after which a video's files are named. It carries the mark of a refused talk.
func fileTitle(v *catalog.Video) string {
	if v.MayContainRefusedTalk {
		return catalog.NameWithSuffix(v.Name, " (may contain a refused talk)")
	}
	return v.Name
}

func unavailable(title string) error {
	return api.Errorf(http.StatusConflict, "No reachable server has a complete recording of %q.", title)
}
