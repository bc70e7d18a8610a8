package rest

import (
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"shoal/federation/rest/schema"
)

// slack allows for a form's overhead, such as field names and boundaries.
const slack = 64 << 10

// pictureFields are the form fields that hold an image.
var pictureFields = map[string]bool{"thumbnailfile": true, "previewfile": true, "avatarfile": true, "bannerfile": true}

// maxParts bounds the parts of a multipart body.
const maxParts = 200

// readQuery fills q from the request's query.
func (c *call) readQuery(q any) error {
	if c.op.query == nil {
		return nil
	}
	values, err := url.ParseQuery(c.r.URL.RawQuery)
	if err != nil {
		return refuse(http.StatusBadRequest, "The query string is malformed.")
	}
	tree, err := schema.FromValues(values)
	if err == nil {
		err = schema.Decode(tree, q, schema.Mode{Lenient: true, Form: true})
	}
	return misread(err, "query")
}

// misread converts validation errors to a fault. where is "body" or "query".
func misread(err error, where string) error {
	var m schema.Mistakes
	if errors.As(err, &m) {
		return mistaken(m, where)
	}
	return err
}

// readBody fills b from the request's body. The caller must call done when it no longer needs b.
func (c *call) readBody(b any) (done func(), err error) {
	done = func() {}
	if c.op.body == nil {
		return done, nil
	}
	kind, params, err := mime.ParseMediaType(c.r.Header.Get("Content-Type"))
	if err != nil && c.r.ContentLength != 0 {
		return done, c.wrongType()
	}
	limit := c.op.maxText()
	if c.op.images {
		limit += 2 * maxImage
	}
	// The server has its own limit. This one also counts the parts that are discarded.
	c.r.Body = http.MaxBytesReader(c.w, c.r.Body, limit+slack)
	if c.op.images && kind != typeJSON {
		if done, err = c.api.images.take(c.r.Context(), c.who().ID); err != nil {
			return done, err
		}
		c.readWithin(pictureTime)
	}
	err = c.decodeBody(kind, params["boundary"], b)
	if err != nil {
		done()
		return func() {}, misread(err, "body")
	}
	if c.op.images && kind != typeJSON {
		c.readWithin(restTime)
	}
	return done, nil
}

const (
	// pictureTime is the timeout for reading a body that holds an image slot: 8 MB at 8 Mbit/s.
	pictureTime = 8 * time.Second
	// restTime is the read timeout for the rest of the request, during which net/http keeps reading
	// to detect a disconnect.
	restTime = 30 * time.Second
)

// readWithin sets the connection's read deadline to d from now.
func (c *call) readWithin(d time.Duration) {
	// If the connection does not support deadlines, the server's timeouts apply.
	_ = http.NewResponseController(c.w).SetReadDeadline(time.Now().Add(d))
}

func (c *call) wrongType() error {
	return refuse(http.StatusUnsupportedMediaType, "Content-Type must be %s.", strings.Join(c.op.bodyTypes, " or "))
}

func (c *call) decodeBody(kind, boundary string, b any) error {
	if picture, ok := b.(*imageBody); ok {
		if !slices.Contains(imageTypes, kind) {
			return c.wrongType()
		}
		data, err := readAtMost(c.r.Body, maxImage)
		*picture = data
		return err
	}
	mode := schema.Mode{Strict: c.op.own, Lenient: !c.op.own}
	var tree any
	var err error
	switch {
	case c.r.ContentLength == 0 && kind == "":
		tree = map[string]any{}
	case kind == typeJSON:
		var data []byte
		if data, err = readAtMost(c.r.Body, c.op.maxText()); err == nil {
			tree, err = schema.FromJSON(data)
		}
	case c.op.own:
		return c.wrongType()
	case kind == typeForm:
		mode.Form = true
		tree, err = readForm(c.r.Body, c.op.maxText())
	case kind == typeMultipart && boundary != "":
		mode.Form = true
		tree, err = readMultipart(multipart.NewReader(c.r.Body, boundary), c.op.maxText(), c.op.images)
	default:
		return c.wrongType()
	}
	if err != nil {
		return err
	}
	return schema.Decode(tree, b, mode)
}

// readAtMost reads all of r, or fails if it is longer than limit.
func readAtMost(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, unread(err)
	}
	if int64(len(data)) > limit {
		return nil, &http.MaxBytesError{Limit: limit}
	}
	return data, nil
}

// unread converts an error from reading a body to a fault. A timeout becomes 408, so that the
// client may retry. A size limit error is returned unchanged.
func unread(err error) error {
	if tooLarge := (*http.MaxBytesError)(nil); errors.As(err, &tooLarge) {
		return err
	}
	status := http.StatusBadRequest
	if errors.Is(err, os.ErrDeadlineExceeded) {
		status = http.StatusRequestTimeout
	}
	return &fault{status: status, detail: "The request body is incomplete.", cause: err}
}

func readForm(r io.Reader, limit int64) (any, error) {
	data, err := readAtMost(r, limit)
	if err != nil {
		return nil, err
	}
	values, err := url.ParseQuery(string(data))
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "The form data is malformed.")
	}
	return schema.FromValues(values)
}

// readMultipart reads a multipart form with at most limit bytes of text. It keeps image files if
// images is set and discards all other files.
func readMultipart(r *multipart.Reader, limit int64, images bool) (any, error) {
	values := url.Values{}
	files := map[string]*schema.File{}
	var text int64
	for n := 0; ; n++ {
		part, err := r.NextRawPart()
		if err == io.EOF { //nolint:errorlint // bare at the last boundary; wrapped where a body ends before it
			break
		}
		if err != nil {
			return nil, unread(err)
		}
		if n == maxParts {
			return nil, refuse(http.StatusBadRequest, "The form has more than %d parts.", maxParts)
		}
		name := part.FormName()
		if name == "" {
			return nil, refuse(http.StatusBadRequest, "Every part of a multipart form must have a name.")
		}
		if part.FileName() == "" {
			data, err := readAtMost(part, limit-text)
			if err != nil {
				return nil, err
			}
			text += int64(len(data))
			values.Add(name, string(data))
			continue
		}
		if !images || !pictureFields[name] {
			if _, err := io.Copy(io.Discard, io.LimitReader(part, maxImage)); err != nil {
				return nil, unread(err)
			}
			continue
		}
		data, err := readAtMost(part, maxImage)
		if err != nil {
			return nil, err
		}
		files[name] = &schema.File{Name: part.FileName(), Type: part.Header.Get("Content-Type"), Data: data}
	}
	tree, err := schema.FromValues(values)
	if err != nil {
		return nil, err
	}
	for name, f := range files {
		tree.(map[string]any)[name] = f
	}
	return tree, nil
}
