package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"shoal/cluster/state"
	"shoal/federation/rest/schema"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/storage/uploads"
)

// Upload routes.
const (
	// ResumablePath accepts files in chunks. Its query parameter UploadKey identifies the upload as
	// ID.NODE, where NODE stores the data received so far.
	ResumablePath = "/api/v1/videos/upload-resumable"
	UploadKey     = "upload_id"
	wholePath     = "/api/v1/videos/upload"
	// MakingPath reports the processing status of an upload, whose file is on one node.
	MakingPath = "/api/v1/videos/{id}/transcoding"
)

// IsUpload reports whether a request's body is a file upload, whose size the handler limits.
func IsUpload(r *http.Request) bool {
	path := strings.TrimSuffix(r.URL.Path, "/")
	return (path == ResumablePath || path == bundlePath) && r.Method == http.MethodPut || path == wholePath && r.Method == http.MethodPost
}

// Uploads receives files and processes them into videos. uploads.Uploads implements it, and
// uploadStatuses maps its refusals.
type Uploads interface {
	Begin(ctx context.Context, user, size int64, v catalog.NewUpload) (id string, err error)
	Have(user int64, id string) (have, size int64, err error)
	Write(ctx context.Context, user int64, id string, at int64, r io.Reader) (have int64, err error)
	Complete(ctx context.Context, user int64, id string, v *catalog.NewUpload) (catalog.Video, error)
	Cancel(user int64, id string) error
	Progress(ctx context.Context, video string) (uploads.Progress, error)
	Again(ctx context.Context, video string) error
}

func (a *API) uploadCalls() []operation {
	created := typeOf[shape.CreatedVideo]()
	return []operation{
		answered(operation{
			id: "beginUpload", method: "POST", path: "/videos/upload-resumable", access: user, status: http.StatusCreated,
			summary: "Start a resumable upload. Set X-Upload-Content-Length to the file size. The Location response header is the upload URL.",
		}, a.postUpload),
		{
			id: "continueUpload", method: "PUT", path: "/videos/upload-resumable", access: user, query: typeOf[uploadQuery](), reply: created, replyType: typeJSON, status: http.StatusOK, also: http.StatusPermanentRedirect,
			summary: "Upload the chunk specified by Content-Range, or query progress with bytes */SIZE. " +
				"An incomplete upload returns 308 with the received bytes in the Range header.",
			run: a.putUpload,
		},
		answered(operation{id: "cancelUpload", method: "DELETE", path: "/videos/upload-resumable", access: user, summary: "Cancel an upload."}, a.cancelUpload),
		{
			id: "uploadVideo", method: "POST", path: "/videos/upload", access: user, reply: created, replyType: typeJSON, status: http.StatusOK,
			summary: "Upload a video in one request: a multipart form with the fields of beginUpload and the file in videofile.",
			run:     a.postWhole,
		},
		answered(operation{id: "getTranscoding", method: "GET", path: "/videos/{id}/transcoding", of: ofVideo, access: owner, summary: "Get an upload's processing stage, progress, estimated time remaining and node."}, a.getTranscoding),
		answered(operation{id: "createTranscoding", method: "POST", path: "/videos/{id}/transcoding", of: ofVideo, access: owner, summary: "Retry processing a failed upload. The source file is kept for one day if disk space allows."}, a.postTranscoding),
	}
}

// uploadQuery identifies an upload.
type uploadQuery struct {
	ID string `json:"upload_id" rule:"required,line,max=200"`
}

// noUploads returns an error if uploads are disabled.
func (a *API) noUploads() error {
	if a.Uploads == nil {
		return refuseAs(http.StatusForbidden, codeUploadsDisabled, "Uploads are disabled on this instance.")
	}
	return nil
}

// uploadStatuses maps the refusal codes of uploads to HTTP statuses.
var uploadStatuses = map[string]int{
	catalog.ErrQuota.Code: http.StatusRequestEntityTooLarge, uploads.ErrTooLarge.Code: http.StatusRequestEntityTooLarge,
	uploads.ErrRoom.Code: http.StatusInsufficientStorage, uploads.ErrMany.Code: http.StatusTooManyRequests, uploads.ErrNone.Code: http.StatusNotFound,
	uploads.ErrPlace.Code: http.StatusConflict, uploads.ErrTaken.Code: http.StatusConflict, uploads.ErrKind.Code: http.StatusUnsupportedMediaType,
	uploads.ErrNoFFmpeg.Code: http.StatusServiceUnavailable, uploads.ErrMaking.Code: http.StatusConflict,
}

// unuploaded converts an upload's refusal to a fault. Other errors are returned unchanged.
func unuploaded(err error) error {
	refusal := (*state.Refusal)(nil)
	if !errors.As(err, &refusal) || uploadStatuses[refusal.Code] == 0 {
		return err
	}
	f := refuseAs(uploadStatuses[refusal.Code], refusal.Code, refusal.Text)
	if code, ok := codes[refusal.Code]; ok {
		f.code = code
	}
	return f
}

func (a *API) postUpload(c *call, _ *none, b *shape.NewUpload) (none, error) {
	if err := a.noUploads(); err != nil {
		return none{}, err
	}
	size, err := strconv.ParseInt(c.r.Header.Get("X-Upload-Content-Length"), 10, 64)
	if err != nil || size < 1 {
		return none{}, refuse(http.StatusBadRequest, "The X-Upload-Content-Length header must specify the file size in bytes.")
	}
	n, err := c.newUpload(b)
	if err != nil {
		return none{}, err
	}
	id, err := a.Uploads.Begin(c.ctx(), c.user.ID, size, n)
	if err != nil {
		return none{}, unuploaded(err)
	}
	c.w.Header().Set("Location", ResumablePath+"?"+UploadKey+"="+url.QueryEscape(id+"."+a.Node.Status().Node))
	return none{}, nil
}

// newUpload validates and converts the metadata of an upload.
func (c *call) newUpload(b *shape.NewUpload) (n catalog.NewUpload, err error) {
	if err := c.mayPublish(b.ChannelID); err != nil {
		return n, err
	}
	n = catalog.NewUpload{
		ChannelID: b.ChannelID, Name: b.Name, Description: b.Description.Value, Support: b.Support.Value, Category: b.Category.Value,
		Licence: b.Licence.Value, Language: b.Language.Value, Tags: b.Tags.Value, NSFW: is(b.NSFW),
		Privacy: catalog.Privacy(or(b.Privacy, int64(catalog.Public))), Comments: commentsOf(&b.VideoText),
		NoDownload: b.DownloadEnabled != nil && !*b.DownloadEnabled, Original: b.OriginallyAt.Value,
	}
	change := catalog.VideoChange{Privacy: &n.Privacy}
	if err := c.passwords(&change, b.VideoPasswords, catalog.Public); err != nil {
		return n, err
	}
	if change.PasswordHashes != nil {
		n.PasswordHashes = *change.PasswordHashes
	}
	return n, nil
}

// uploadID returns the upload's ID from the query, without the node suffix.
func (c *call) uploadID() (string, error) {
	m := uploadName.FindStringSubmatch(c.r.URL.Query().Get(UploadKey))
	if m == nil {
		return "", unuploaded(uploads.ErrNone)
	}
	return m[1], nil
}

var (
	uploadName = regexp.MustCompile(`^([0-9a-f-]{36})(?:\..*)?$`)
	// contentRange matches a Content-Range header (RFC 9110, section 14.4). A range of "*" queries
	// progress.
	contentRange = regexp.MustCompile(`^bytes (?:(\d{1,15})-(\d{1,15})|\*)/(\d{1,15}|\*)$`)
)

func (a *API) putUpload(c *call) error {
	if err := a.noUploads(); err != nil {
		return err
	}
	id, err := c.uploadID()
	if err != nil {
		return err
	}
	var at int64
	asks := false
	if text := c.r.Header.Get("Content-Range"); text != "" {
		m := contentRange.FindStringSubmatch(text)
		if m == nil {
			return refuse(http.StatusBadRequest, "Invalid Content-Range header. Use the form bytes 0-1023/4096, or bytes */4096 to query progress.")
		}
		asks = m[1] == ""
		at, _ = strconv.ParseInt(m[1], 10, 64) // digits or empty
	}
	if !asks {
		_, err = a.Uploads.Write(c.ctx(), c.user.ID, id, at, c.r.Body)
		if err != nil && !errors.Is(err, uploads.ErrPlace) && !errors.Is(err, uploads.ErrNone) {
			return c.cutShort(err)
		}
	}
	have, size, err := a.Uploads.Have(c.user.ID, id)
	if err == nil && have < size {
		if have > 0 {
			c.w.Header().Set("Range", fmt.Sprintf("bytes=0-%d", have-1))
		}
		c.w.Header().Set("Cache-Control", "no-store")
		// means "Resume Incomplete" in Google's resumable upload protocol
		c.w.WriteHeader(http.StatusPermanentRedirect)
		return nil
	}
	return c.complete(id, nil)
}

// cutShort converts an error from receiving a file to a fault.
func (c *call) cutShort(err error) error {
	known := unuploaded(err)
	if f := (*fault)(nil); errors.As(known, &f) {
		return f
	}
	if c.ctx().Err() != nil {
		return err
	}
	return unread(err)
}

// complete finishes a fully received upload and responds with the new video.
func (c *call) complete(id string, n *catalog.NewUpload) error {
	v, err := c.api.Uploads.Complete(c.ctx(), c.user.ID, id, n)
	if err != nil {
		return unuploaded(err)
	}
	return c.answer(shape.CreatedVideo{Video: videoID(&v)})
}

func (a *API) cancelUpload(c *call, _ *uploadQuery, _ *none) (none, error) {
	if err := a.noUploads(); err != nil {
		return none{}, err
	}
	id, err := c.uploadID()
	if err == nil {
		err = unuploaded(a.Uploads.Cancel(c.user.ID, id))
	}
	return none{}, err
}

// postWhole accepts an upload as one multipart form. The fields may precede or follow the file.
func (a *API) postWhole(c *call) error {
	if err := a.noUploads(); err != nil {
		return err
	}
	kind, params, err := mime.ParseMediaType(c.r.Header.Get("Content-Type"))
	if err != nil || kind != typeMultipart || params["boundary"] == "" {
		return refuse(http.StatusUnsupportedMediaType, "Content-Type must be %s.", typeMultipart)
	}
	size := c.r.ContentLength
	if size < 0 {
		return refuse(http.StatusLengthRequired, "Set the Content-Length header or use a resumable upload.")
	}
	// Beginning first makes the limit on concurrent uploads also bound the thumbnails in memory.
	id, err := a.Uploads.Begin(c.ctx(), c.user.ID, size, catalog.NewUpload{})
	if err != nil {
		return unuploaded(err)
	}
	defer func() { _ = a.Uploads.Cancel(c.user.ID, id) }() // no effect once the upload is complete
	values, hasFile := url.Values{}, false
	var thumbnail []byte
	text := int64(0)
	for form, n := multipart.NewReader(c.r.Body, params["boundary"]), 0; ; n++ {
		part, err := form.NextRawPart()
		if err == io.EOF { //nolint:errorlint // bare at the last boundary; wrapped where a body ends before it
			break
		}
		if err != nil {
			return unread(err)
		}
		switch {
		case n == maxParts:
			return refuse(http.StatusBadRequest, "The form has more than %d parts.", maxParts)
		case part.FormName() == "videofile" && !hasFile:
			hasFile = true
			if _, err := a.Uploads.Write(c.ctx(), c.user.ID, id, 0, part); err != nil {
				return c.cutShort(err)
			}
		case part.FormName() == "previewfile", part.FormName() == "thumbnailfile" && len(thumbnail) == 0:
			if thumbnail, err = readAtMost(part, maxImage); err != nil {
				return err
			}
		case part.FileName() != "":
			if _, err := io.Copy(io.Discard, io.LimitReader(part, maxImage)); err != nil {
				return unread(err)
			}
		default:
			data, err := readAtMost(part, maxText-text)
			if err != nil {
				return err
			}
			text += int64(len(data))
			values.Add(part.FormName(), string(data))
		}
	}
	var b shape.NewUpload
	tree, err := schema.FromValues(values)
	if err == nil {
		err = schema.Decode(tree, &b, schema.Mode{Lenient: true, Form: true})
	}
	if err != nil {
		return misread(err, "body")
	}
	if !hasFile {
		return mistake("videofile", "is required")
	}
	video, err := c.newUpload(&b)
	if err != nil {
		return err
	}
	if len(thumbnail) > 0 {
		return c.completeWithThumbnail(id, &video, thumbnail)
	}
	return c.complete(id, &video)
}

// completeWithThumbnail stores the image first, so that an invalid one leaves no video behind. An
// upload's ID is the UUID of its video.
func (c *call) completeWithThumbnail(id string, n *catalog.NewUpload, image []byte) error {
	release, err := c.api.images.take(c.ctx(), c.user.ID)
	if err != nil {
		return err
	}
	version, err := c.keepPicture(id, image, "thumbnailfile", false)
	release()
	if err != nil {
		return err
	}
	n.Poster = &version
	v, err := c.api.Uploads.Complete(c.ctx(), c.user.ID, id, n)
	if err != nil {
		return errors.Join(unuploaded(err), c.api.Storage.RemovePosters(id))
	}
	return c.answer(shape.CreatedVideo{Video: videoID(&v)})
}

// uploadPiece is the chunk size suggested to clients. It limits what is resent after a broken
// connection.
const uploadPiece = 16 << 20

// unmade returns the reason why processing an upload failed, or "" if it did not fail or the caller
// cannot manage the video.
func (c *call) unmade(v *catalog.Video) string {
	if v.State != catalog.Unmade || !c.manages(v) {
		return ""
	}
	u, err := c.api.catalog.Upload(c.ctx(), v.UUID)
	if err != nil {
		return ""
	}
	return u.Error
}

func (a *API) getTranscoding(c *call, _, _ *none) (s shape.UploadProgress, err error) {
	if err := a.noUploads(); err != nil {
		return s, err
	}
	p, err := a.Uploads.Progress(c.ctx(), c.video.UUID)
	if err != nil {
		return s, unuploaded(err)
	}
	s = shape.UploadProgress{Stage: string(p.Stage), Percent: int(100 * p.Done), SecondsLeft: int64(p.Left.Seconds()), Node: p.Node, Reason: c.unmade(&c.video)}
	if !p.Until.IsZero() {
		s.RetryUntil = &p.Until
	}
	return s, nil
}

func (a *API) postTranscoding(c *call, _ *none, _ *shape.NewTranscoding) (none, error) {
	if err := a.noUploads(); err != nil {
		return none{}, err
	}
	return none{}, unuploaded(a.Uploads.Again(c.ctx(), c.video.UUID))
}
