package aircheck

import (
	"errors"
	"io"
	"net/http"
	"time"

	"shoal/internal/api"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/filename"
)

// maxProgressiveLength limits the length of a progressive (unfragmented) MP4 file, whose index
// needs about 10 MB of memory for each day. A longer file is fragmented.
const maxProgressiveLength = 24 * time.Hour

// download is a file that is generated while it is sent.
type download struct {
	*recording.MP4
	extension, contentType string
}

// open plans the file. MP3 stays MP3, and everything else becomes MP4.
func (f file) open() (download, error) {
	view := recording.Concat(f.passages())
	mp3, err := view.MP3(media.Main)
	if !errors.Is(err, recording.ErrNotMP3) {
		return download{MP4: mp3, extension: ".mp3", contentType: "audio/mpeg"}, err
	}
	plan := view.ProgressiveMP4
	if length, _ := totals(f.clips); length > maxProgressiveLength+clockTolerance {
		plan = view.MP4 // fragmented
	}
	mp4, err := plan(media.Main)
	if f.format.Video != "" {
		return download{MP4: mp4, extension: ".mp4", contentType: "video/mp4"}, err
	}
	return download{MP4: mp4, extension: ".m4a", contentType: "audio/mp4"}, err
}

type downloadQuery struct {
	rangeQuery
	File int `json:"file" rule:"min=0,max=100000" doc:"An index into the files of getArchiveRange. There is only one, unless the format changes."`
}

func (a *Archive) download(c *api.Call) error {
	var q downloadQuery
	if err := c.ReadQuery(&q); err != nil {
		return err
	}
	selected, err := a.selectComplete(c, q.rangeQuery)
	if err != nil {
		return err
	}
	files := filesOf(selected.clips)
	if q.File >= len(files) {
		return errEmpty
	}
	d, err := files[q.File].open()
	if err != nil {
		return err
	}
	content := &errorRecorder{Reader: d.Open()}
	defer content.Close()
	if err := content.Prepare(c.Context()); err != nil {
		return err
	}
	name, err := a.fileName(c, later(q.From, files[q.File].period().Start))
	if err != nil {
		return err
	}
	h := c.Writer.Header()
	h.Set("Content-Type", d.contentType)
	h.Set("Content-Disposition", filename.Attachment(name, d.extension))
	h.Set("Cache-Control", "private, no-store")
	h.Set("X-Accel-Buffering", "no") // or nginx copies it to a temporary file
	h.Set("ETag", `"`+d.Fingerprint()+`"`)
	http.ServeContent(c.Writer, c.Request, "", time.Time{}, content)
	if content.err != nil && c.Context().Err() == nil {
		a.opts.Log.Warn("archive download aborted", "live", c.Video.UUID, "error", content.err)
	}
	return nil
}

// fileName names a download after its station and its start, in the time zone of the station's schedule.
func (a *Archive) fileName(c *api.Call, start time.Time) (string, error) {
	stream, err := a.opts.Stations.Get(c.Context(), c.Video.LiveID())
	if err != nil {
		return "", err
	}
	zone := time.UTC
	if stream.Schedule != nil {
		if zone, err = stream.Schedule.Location(); err != nil {
			return "", err
		}
	}
	return c.Video.Name + start.In(zone).Format(" 2006-01-02 15.04 MST"), nil
}

// errorRecorder keeps a read error, which http.ServeContent does not report.
type errorRecorder struct {
	*recording.Reader
	err error
}

func (r *errorRecorder) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}
