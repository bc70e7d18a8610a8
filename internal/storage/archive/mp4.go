package archive

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
)

// MP4 names a video's file.
type MP4 struct {
	UUID   string
	Height int    // in pixels, or 0 for audio only
	Token  string // a media token, unless the video is public
}

// heightOf returns the height in pixels of a video's largest recording, or 0 for audio only.
func heightOf(v *catalog.Video) (height int) {
	for _, r := range v.Recordings {
		height = max(height, r.Height)
	}
	return height
}

func extension(v *catalog.Video) string {
	if heightOf(v) == 0 {
		return ".m4a"
	}
	return ".mp4"
}

// mp4Of looks a video up again, because its privacy can change during a long download.
func mp4Of(c *api.Call, uuid string) (MP4, error) {
	v, err := c.Server.Catalog.Video(c.Context(), uuid)
	if err != nil {
		return MP4{}, err
	}
	if !c.CanManage(&v) {
		return MP4{}, errors.New("the video has moved to another channel")
	}
	source := MP4{UUID: uuid, Height: heightOf(&v)}
	if auth.NeedsToken(&v) {
		source.Token, _, err = c.MediaToken(&v)
	}
	return source, err
}

// mp4File returns a video's entry, without a name or a date.
func (p *plan) mp4File(uuid string) (file, error) {
	header, err := p.request(http.MethodHead, uuid, io.Discard)
	if err != nil {
		return file{}, err
	}
	size, parseErr := strconv.ParseInt(header.Get("Content-Length"), 10, 64)
	write := func(w io.Writer) error {
		_, err := p.request(http.MethodGet, uuid, w)
		return err
	}
	return file{size: size, write: write}, parseErr
}

// request copies a video's file to body, and returns the header that came with it.
func (p *plan) request(method, uuid string, body io.Writer) (http.Header, error) {
	source, err := mp4Of(p.call, uuid)
	if err != nil {
		return nil, err
	}
	r := p.call.Request.Clone(p.call.Context())
	// Drop the client's headers, such as Range, because they refer to the ZIP file.
	r.Method, r.Header = method, http.Header{}
	w := &response{Writer: body, header: http.Header{}, status: http.StatusOK}
	err = p.routes.ServeMP4(w, r, source)
	if err == nil && w.status != http.StatusOK {
		err = fmt.Errorf("unexpected status %d", w.status)
	}
	return w.header, err
}

// response is an http.ResponseWriter that passes on only the body.
type response struct {
	io.Writer
	header http.Header
	status int
}

func (r *response) Header() http.Header    { return r.header }
func (r *response) WriteHeader(status int) { r.status = status }
