package rest

import (
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/api/schema"
	"shoal/internal/catalog"
)

// multipartBoundary returns the boundary of a multipart form, or "" if the body is not such a form.
func multipartBoundary(r *http.Request) string {
	mediaType, params, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil {
		return ""
	}
	if mediaType != api.TypeMultipart {
		return ""
	}
	return params["boundary"]
}

// postMultipartUpload accepts an upload as one multipart form. The fields may precede or follow the
// file.
func (a *API) postMultipartUpload(c *call) error {
	if err := a.checkUploadsEnabled(); err != nil {
		return err
	}
	boundary := multipartBoundary(c.Request)
	if boundary == "" {
		return api.Errorf(http.StatusUnsupportedMediaType, "Content-Type must be %s.", api.TypeMultipart)
	}
	size := c.Request.ContentLength
	if size < 0 {
		return api.Errorf(http.StatusLengthRequired, "Set the Content-Length header or use a resumable upload.")
	}
	// Begin the upload before reading the form, so that the limit on concurrent uploads also limits
	// the number of thumbnails held in memory.
	id, err := a.Uploads.Begin(c.Context(), c.User.ID, size, catalog.NewUpload{})
	if err != nil {
		return uploadError(err)
	}
	defer func() { _ = a.Uploads.Cancel(c.User.ID, id) }() // no effect once the upload is complete
	form, err := c.receiveUploadForm(id, boundary)
	if err != nil {
		return err
	}
	var body shape.NewUpload
	tree, err := schema.FromValues(form.values)
	if err == nil {
		err = schema.Decode(tree, &body, schema.Mode{Lenient: true, Form: true})
	}
	if err != nil {
		return api.ConvertDecodeError(err, "body")
	}
	if !form.hasFile {
		return api.Invalid("videofile", "is required")
	}
	video, err := c.newUpload(&body)
	if err != nil {
		return err
	}
	if len(form.thumbnail) > 0 {
		return c.completeWithThumbnail(id, &video, form.thumbnail)
	}
	return c.completeUpload(id, &video)
}

// uploadForm holds the parts of a multipart upload, except for the video file.
type uploadForm struct {
	values    url.Values
	textBytes int64 // total size of values
	thumbnail []byte
	hasFile   bool
}

// receiveUploadForm reads the request's form, and writes its video file to the upload with the given
// ID.
func (c *call) receiveUploadForm(id, boundary string) (*uploadForm, error) {
	form := &uploadForm{values: url.Values{}}
	parts := multipart.NewReader(c.Request.Body, boundary)
	for partCount := 0; ; partCount++ {
		part, err := parts.NextRawPart()
		// A bare io.EOF marks the end of the form, whereas a wrapped EOF means a truncated body.
		if err == io.EOF { //nolint:errorlint // bare at the last boundary; wrapped where a body ends before it
			return form, nil
		}
		if err != nil {
			return nil, api.ConvertReadError(err)
		}
		if partCount == api.MaxParts {
			return nil, api.Errorf(http.StatusBadRequest, "The form has more than %d parts.", api.MaxParts)
		}
		if err := c.receiveUploadPart(id, form, part); err != nil {
			return nil, err
		}
	}
}

func (c *call) receiveUploadPart(id string, form *uploadForm, part *multipart.Part) error {
	switch name := part.FormName(); {
	case name == "videofile" && !form.hasFile:
		form.hasFile = true
		if _, err := c.api.Uploads.Write(c.Context(), c.User.ID, id, 0, part); err != nil {
			return c.receiveError(err)
		}
	case name == "previewfile", name == "thumbnailfile" && len(form.thumbnail) == 0:
		// Only one image is kept, and previewfile takes precedence.
		image, err := api.ReadAtMost(part, api.MaxImageBytes)
		if err != nil {
			return err
		}
		form.thumbnail = image
	case part.FileName() != "": // any other file is skipped
		if _, err := io.Copy(io.Discard, io.LimitReader(part, api.MaxImageBytes)); err != nil {
			return api.ConvertReadError(err)
		}
	default:
		data, err := api.ReadAtMost(part, api.MaxTextBytes-form.textBytes)
		if err != nil {
			return err
		}
		form.textBytes += int64(len(data))
		form.values.Add(name, string(data))
	}
	return nil
}

// completeWithThumbnail is like completeUpload, with a thumbnail. It stores the image first, so
// that no video is created if the image is invalid. An upload's ID is the UUID of its video.
func (c *call) completeWithThumbnail(id string, details *catalog.NewUpload, image []byte) error {
	// Take one of the slots that limit how many images are decoded at once.
	release, err := c.api.server.Images.Acquire(c.Context(), c.User.ID)
	if err != nil {
		return err
	}
	const isCapturedFrame = false
	version, err := c.storeThumbnail(id, image, "thumbnailfile", isCapturedFrame)
	release()
	if err != nil {
		return err
	}
	details.Poster = &version
	v, err := c.api.Uploads.Complete(c.Context(), c.User.ID, id, details)
	if err != nil {
		return errors.Join(uploadError(err), c.api.Storage.RemovePosters(id))
	}
	return c.Respond(shape.CreatedVideo{Video: videoID(&v)})
}
