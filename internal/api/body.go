package api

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

	"shoal/internal/api/schema"
)

// FormOverhead is the allowance, in bytes, for a form's field names and boundaries.
const FormOverhead = 64 << 10

// ImageFields are the form fields that hold an image.
var ImageFields = map[string]bool{"thumbnailfile": true, "previewfile": true, "avatarfile": true, "bannerfile": true}

// MaxParts bounds the parts of a multipart body.
const MaxParts = 200

// ReadQuery decodes and validates the request's query string into the given struct pointer.
func (c *Call) ReadQuery(dst any) error {
	if c.Op.Query == nil {
		return nil
	}
	values, err := url.ParseQuery(c.Request.URL.RawQuery)
	if err != nil {
		return Errorf(http.StatusBadRequest, "The query string is malformed.")
	}
	tree, err := schema.FromValues(values)
	if err == nil {
		err = schema.Decode(tree, dst, schema.Mode{Lenient: true, Form: true})
	}
	return ConvertDecodeError(err, "query")
}

// ConvertDecodeError converts validation errors to an Error, and returns other errors unchanged.
// The location argument is "body" or "query".
func ConvertDecodeError(err error, location string) error {
	if fields, ok := errors.AsType[schema.FieldErrors](err); ok {
		return InvalidFields(fields, location)
	}
	return err
}

// readBody decodes and validates the request's body into the given pointer. A body that may contain
// images takes one of the slots in Server.Images, which limit how many such bodies are in memory.
// The returned function releases that slot. The caller must call it when it no longer needs the
// decoded body.
func (c *Call) readBody(dst any) (done func(), err error) {
	done = func() {}
	if c.Op.Body == nil {
		return done, nil
	}
	contentType, params, err := mime.ParseMediaType(c.Request.Header.Get("Content-Type"))
	if err != nil && c.Request.ContentLength != 0 {
		return done, c.UnsupportedMediaType()
	}
	limit := c.Op.maxText()
	if c.Op.Images {
		limit += 2 * MaxImageBytes // a video's form may have a thumbnail and a preview
	}
	// Unlike the limits on single fields, this limit also counts the form parts that are discarded.
	c.Request.Body = http.MaxBytesReader(c.Writer, c.Request.Body, limit+FormOverhead)
	hasImages := c.Op.Images && contentType != TypeJSON
	if hasImages {
		if done, err = c.Server.Images.Acquire(c.Request.Context(), c.Caller().ID); err != nil {
			return done, err
		}
		c.setReadDeadline(time.Now().Add(ImageTimeout))
	}
	err = c.decodeBody(contentType, params["boundary"], dst)
	if err == nil && hasImages {
		// Read the rest of the body, and then clear the deadline. Otherwise net/http would cancel
		// the request if the deadline passed while the handler was processing the images.
		if _, err = io.Copy(io.Discard, c.Request.Body); err == nil {
			c.setReadDeadline(time.Time{})
		}
	}
	if err != nil {
		done()
		return func() {}, ConvertDecodeError(err, "body")
	}
	return done, nil
}

// ImageTimeout limits the time to read a body with images, during which the request holds one of
// Server.Images' slots. It allows for 8 MB at 8 Mbit/s.
const ImageTimeout = 8 * time.Second

func (c *Call) setReadDeadline(at time.Time) {
	// If the connection does not support deadlines, the server's timeouts apply.
	_ = http.NewResponseController(c.Writer).SetReadDeadline(at)
}

// UnsupportedMediaType returns the 415 error for a body of the wrong content type.
func (c *Call) UnsupportedMediaType() error {
	return Errorf(http.StatusUnsupportedMediaType, "Content-Type must be %s.", strings.Join(c.Op.BodyTypes, " or "))
}

// decodeBody reads the body as an image, JSON or a form, according to contentType, validates it,
// and stores it in the given pointer.
func (c *Call) decodeBody(contentType, boundary string, dst any) error {
	if image, ok := dst.(*ImageBody); ok {
		if !slices.Contains(imageTypes, contentType) {
			return c.UnsupportedMediaType()
		}
		data, err := ReadAtMost(c.Request.Body, MaxImageBytes)
		*image = data
		return err
	}
	// Shoal's own ("native") routes accept only strict JSON. PeerTube's routes also accept forms.
	mode := schema.Mode{Strict: c.Op.Native, Lenient: !c.Op.Native}
	var tree any
	var err error
	switch {
	case c.Request.ContentLength == 0 && contentType == "":
		tree = map[string]any{}
	case contentType == TypeJSON:
		tree, err = readJSONTree(c.Request.Body, c.Op.maxText())
	case c.Op.Native:
		return c.UnsupportedMediaType()
	case contentType == TypeForm:
		mode.Form = true
		tree, err = readForm(c.Request.Body, c.Op.maxText())
	case contentType == TypeMultipart && boundary != "":
		mode.Form = true
		tree, err = readMultipart(multipart.NewReader(c.Request.Body, boundary), c.Op.maxText(), c.Op.Images)
	default:
		return c.UnsupportedMediaType()
	}
	if err != nil {
		return err
	}
	return schema.Decode(tree, dst, mode)
}

// ReadAtMost reads all of r, or fails if it is longer than limit.
func ReadAtMost(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, ConvertReadError(err)
	}
	if int64(len(data)) > limit {
		return nil, &http.MaxBytesError{Limit: limit}
	}
	return data, nil
}

// ConvertReadError converts an error from reading a body to an Error. A timeout becomes 408, so
// that the client may retry. A size limit error is returned unchanged.
func ConvertReadError(err error) error {
	if tooLarge := (*http.MaxBytesError)(nil); errors.As(err, &tooLarge) {
		return err
	}
	status := http.StatusBadRequest
	if errors.Is(err, os.ErrDeadlineExceeded) {
		status = http.StatusRequestTimeout
	}
	return &Error{Status: status, Detail: "The request body is incomplete.", Cause: err}
}

// readJSONTree parses JSON of at most limit bytes into a tree for schema.Decode.
func readJSONTree(r io.Reader, limit int64) (any, error) {
	data, err := ReadAtMost(r, limit)
	if err != nil {
		return nil, err
	}
	return schema.FromJSON(data)
}

// readForm parses a URL-encoded form of at most limit bytes into a tree for schema.Decode.
func readForm(r io.Reader, limit int64) (any, error) {
	data, err := ReadAtMost(r, limit)
	if err != nil {
		return nil, err
	}
	values, err := url.ParseQuery(string(data))
	if err != nil {
		return nil, Errorf(http.StatusBadRequest, "The form data is malformed.")
	}
	return schema.FromValues(values)
}

// readMultipart reads a multipart form with at most limit bytes of text. If keepImages is true, it
// keeps the files of ImageFields. It discards all other files.
func readMultipart(r *multipart.Reader, limit int64, keepImages bool) (any, error) {
	values := url.Values{}
	files := map[string]*schema.File{}
	var textBytes int64
	for n := 0; ; n++ {
		part, err := r.NextRawPart()
		if err == io.EOF { //nolint:errorlint // bare at the last boundary; wrapped where a body ends before it
			break
		}
		if err != nil {
			return nil, ConvertReadError(err)
		}
		if n == MaxParts {
			return nil, Errorf(http.StatusBadRequest, "The form has more than %d parts.", MaxParts)
		}
		name := part.FormName()
		if name == "" {
			return nil, Errorf(http.StatusBadRequest, "Every part of a multipart form must have a name.")
		}
		if part.FileName() == "" {
			data, err := ReadAtMost(part, limit-textBytes)
			if err != nil {
				return nil, err
			}
			textBytes += int64(len(data))
			values.Add(name, string(data))
			continue
		}
		if !keepImages || !ImageFields[name] {
			if _, err := io.Copy(io.Discard, io.LimitReader(part, MaxImageBytes)); err != nil {
				return nil, ConvertReadError(err)
			}
			continue
		}
		data, err := ReadAtMost(part, MaxImageBytes)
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
