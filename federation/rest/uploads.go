package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"shoal/cluster/state"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/api/appliance"
	"shoal/internal/catalog"
	"shoal/internal/storage/uploads"
)

// Upload routes.
const (
	// ResumablePath accepts files in chunks. Its query parameter UploadKey identifies the upload as
	// ID.NODE, where NODE is the node that stores the data received so far.
	ResumablePath       = "/api/v1/videos/upload-resumable"
	UploadKey           = uploads.IDParam
	multipartUploadPath = "/api/v1/videos/upload"
	// TranscodingPath is the route for an upload's processing (transcoding) status. Only the node
	// that has the file can answer it.
	TranscodingPath = "/api/v1/videos/{id}/transcoding"
)

// IsUpload reports whether a request's body is a file upload. MaxBody does not apply to such a
// request, because its handler limits the size.
func IsUpload(r *http.Request) bool {
	path := strings.TrimSuffix(r.URL.Path, "/")
	isPutUpload := (path == ResumablePath || path == appliance.BundlePath) && r.Method == http.MethodPut
	isFormUpload := path == multipartUploadPath && r.Method == http.MethodPost
	return isPutUpload || isFormUpload
}

// Uploads receives files and processes them into videos. uploads.Uploads implements it, and
// uploadStatuses maps its errors to HTTP statuses.
type Uploads interface {
	Begin(ctx context.Context, user, size int64, v catalog.NewUpload) (id string, err error)
	// Have reports how many bytes of a file have been received, and the file's total size.
	Have(user int64, id string) (received, size int64, err error)
	Write(ctx context.Context, user int64, id string, at int64, r io.Reader) (received int64, err error)
	Complete(ctx context.Context, user int64, id string, v *catalog.NewUpload) (catalog.Video, error)
	Cancel(user int64, id string) error
	Progress(ctx context.Context, video string) (uploads.Progress, error)
	// Again retries the processing of an upload that failed.
	Again(ctx context.Context, video string) error
}

func (a *API) uploadOperations() []api.Operation {
	created := api.TypeOf[shape.CreatedVideo]()
	return []api.Operation{
		handle(api.Operation{
			ID:     "beginUpload",
			Method: "POST",
			Path:   "/videos/upload-resumable",
			Access: api.User,
			Status: http.StatusCreated,
			Summary: "Start a resumable upload. Set X-Upload-Content-Length to the file size. " +
				"The Location response header is the upload URL.",
		}, a.postUpload),
		{
			ID:        "continueUpload",
			Method:    "PUT",
			Path:      "/videos/upload-resumable",
			Access:    api.User,
			Query:     api.TypeOf[uploadQuery](),
			Reply:     created,
			ReplyType: api.TypeJSON,
			Status:    http.StatusOK,
			AltStatus: http.StatusPermanentRedirect,
			Summary: "Upload the chunk specified by Content-Range, or query progress with bytes */SIZE. " +
				"An incomplete upload returns 308 with the received bytes in the Range header.",
			Run: rawHandler(a.putUpload),
		},
		handle(api.Operation{
			ID:      "cancelUpload",
			Method:  "DELETE",
			Path:    "/videos/upload-resumable",
			Access:  api.User,
			Summary: "Cancel an upload.",
		}, a.cancelUpload),
		{
			ID:        "uploadVideo",
			Method:    "POST",
			Path:      "/videos/upload",
			Access:    api.User,
			Reply:     created,
			ReplyType: api.TypeJSON,
			Status:    http.StatusOK,
			Summary:   "Upload a video in one request: a multipart form with the fields of beginUpload and the file in videofile.",
			Run:       rawHandler(a.postMultipartUpload),
		},
		handle(api.Operation{
			ID:      "getTranscoding",
			Method:  "GET",
			Path:    "/videos/{id}/transcoding",
			Subject: api.VideoSubject,
			Access:  api.Owner,
			Summary: "Get an upload's processing stage, progress, estimated time remaining and node.",
		}, a.getTranscoding),
		handle(api.Operation{
			ID:      "createTranscoding",
			Method:  "POST",
			Path:    "/videos/{id}/transcoding",
			Subject: api.VideoSubject,
			Access:  api.Owner,
			Summary: "Retry processing a failed upload. The source file is kept for one day if disk space allows.",
		}, a.postTranscoding),
	}
}

// uploadQuery identifies an upload.
type uploadQuery struct {
	ID string `json:"upload_id" rule:"required,line,max=200"`
}

// checkUploadsEnabled returns an error if uploads are disabled.
func (a *API) checkUploadsEnabled() error {
	if a.Uploads == nil {
		return api.CodeErrorf(http.StatusForbidden, codeUploadsDisabled, "Uploads are disabled on this instance.")
	}
	return nil
}

// uploadStatuses maps the refusal codes of uploads to HTTP statuses.
var uploadStatuses = map[string]int{
	catalog.ErrQuota.Code:      http.StatusRequestEntityTooLarge,
	uploads.ErrTooLarge.Code:   http.StatusRequestEntityTooLarge,
	uploads.ErrNoDisk.Code:     http.StatusInsufficientStorage,
	uploads.ErrNoSpace.Code:    http.StatusInsufficientStorage,
	uploads.ErrTooMany.Code:    http.StatusTooManyRequests,
	uploads.ErrNotFound.Code:   http.StatusNotFound,
	uploads.ErrOffset.Code:     http.StatusConflict,
	uploads.ErrSuperseded.Code: http.StatusConflict,
	uploads.ErrFormat.Code:     http.StatusUnsupportedMediaType,
	uploads.ErrNoFFmpeg.Code:   http.StatusServiceUnavailable,
	uploads.ErrProcessing.Code: http.StatusConflict,
}

// uploadError converts an error listed in uploadStatuses to an API error. Other errors are returned
// unchanged.
func uploadError(err error) error {
	refusal := (*state.Refusal)(nil)
	if !errors.As(err, &refusal) || uploadStatuses[refusal.Code] == 0 {
		return err
	}
	apiErr := api.CodeErrorf(uploadStatuses[refusal.Code], refusal.Code, refusal.Text)
	if code, ok := peertubeCodes[refusal.Code]; ok {
		apiErr.Code = code
	}
	return apiErr
}

// postUpload starts a resumable upload.
func (a *API) postUpload(c *call, _ *None, b *shape.NewUpload) (None, error) {
	if err := a.checkUploadsEnabled(); err != nil {
		return None{}, err
	}
	invalidSize := api.Errorf(http.StatusBadRequest, "The X-Upload-Content-Length header must specify the file size in bytes.")
	size, err := strconv.ParseInt(c.Request.Header.Get("X-Upload-Content-Length"), 10, 64)
	if err != nil {
		return None{}, invalidSize
	}
	if size < 1 {
		return None{}, invalidSize
	}
	n, err := c.newUpload(b)
	if err != nil {
		return None{}, err
	}
	id, err := a.Uploads.Begin(c.Context(), c.User.ID, size, n)
	if err != nil {
		return None{}, uploadError(err)
	}
	c.Writer.Header().Set("Location", ResumablePath+"?"+UploadKey+"="+url.QueryEscape(id+"."+a.Node.Status().Node))
	return None{}, nil
}

// newUpload validates and converts the metadata of an upload.
func (c *call) newUpload(b *shape.NewUpload) (details catalog.NewUpload, err error) {
	if err := c.checkCanPublish(b.ChannelID); err != nil {
		return details, err
	}
	details = catalog.NewUpload{
		ChannelID: b.ChannelID, Name: b.Name, Description: b.Description.Value, Support: b.Support.Value, Category: b.Category.Value,
		Licence: b.Licence.Value, Language: b.Language.Value, Tags: b.Tags.Value, NSFW: valueOr(b.NSFW, false),
		Privacy: catalog.Privacy(valueOr(b.Privacy, int64(catalog.Public))), Comments: commentPolicyOf(&b.VideoText),
		NoDownload: !valueOr(b.DownloadEnabled, true), Original: b.OriginallyAt.Value,
		NameFromTags: valueOr(b.NameFromTags, false), AsMP3: valueOr(b.StoreAsMP3, false),
	}
	// hashPasswords requires a password only if a video changes to password protected. A new video
	// has no previous privacy, so pass Public to make it count as such a change.
	details.PasswordHashes, err = c.hashPasswords(b.VideoPasswords, catalog.Public, details.Privacy)
	return details, err
}

// uploadID returns the upload's ID from the query, without the node suffix.
func (c *call) uploadID() (string, error) {
	m := uploadName.FindStringSubmatch(c.Request.URL.Query().Get(UploadKey))
	if m == nil {
		return "", uploadError(uploads.ErrNotFound)
	}
	return m[1], nil
}

var (
	// uploadName matches ID.NODE, or only the ID, and captures the ID.
	uploadName = regexp.MustCompile(`^([0-9a-f-]{36})(?:\..*)?$`)
	// contentRange matches a Content-Range header (RFC 9110, section 14.4). A range of "*" queries
	// progress. The first group is the chunk's offset, which is empty for "*".
	contentRange = regexp.MustCompile(`^bytes (?:(\d{1,15})-(\d{1,15})|\*)/(\d{1,15}|\*)$`)
)

// putUpload receives a chunk of a resumable upload, or reports the upload's progress. Once the
// whole file has arrived, it creates the video.
func (a *API) putUpload(c *call) error {
	if err := a.checkUploadsEnabled(); err != nil {
		return err
	}
	id, err := c.uploadID()
	if err != nil {
		return err
	}
	var offset int64
	statusOnly := false
	if text := c.Request.Header.Get("Content-Range"); text != "" {
		m := contentRange.FindStringSubmatch(text)
		if m == nil {
			return api.Errorf(http.StatusBadRequest,
				"Invalid Content-Range header. Use the form bytes 0-1023/4096, or bytes */4096 to query progress.")
		}
		statusOnly = m[1] == ""
		offset, _ = strconv.ParseInt(m[1], 10, 64) // digits or empty
	}
	if !statusOnly {
		_, err = a.Uploads.Write(c.Context(), c.User.ID, id, offset, c.Request.Body)
		// nginx talks to the node with HTTP/1.0 by default, so that version also indicates a proxy.
		isProxied := !c.Request.ProtoAtLeast(1, 1) || c.Request.Header.Get("X-Forwarded-For") != ""
		if errors.Is(err, uploads.ErrFormat) && isProxied {
			// If the node stops reading, nginx sends its own 502 instead of the node's error. Read
			// and discard the rest of the chunk.
			const maxChunkFromWebUI = 8 << 20
			_, _ = io.CopyN(io.Discard, c.Request.Body, maxChunkFromWebUI)
		}
		// Two errors are handled below. After a wrong offset, the reply tells the client where to
		// continue. An upload that is not found may already have become a video.
		if err != nil && !errors.Is(err, uploads.ErrOffset) && !errors.Is(err, uploads.ErrNotFound) {
			return c.receiveError(err)
		}
	}
	received, size, err := a.Uploads.Have(c.User.ID, id)
	if err == nil && received < size {
		if received > 0 {
			c.Writer.Header().Set("Range", fmt.Sprintf("bytes=0-%d", received-1))
		}
		c.Writer.Header().Set("Cache-Control", "no-store")
		// Status 308 means "Resume Incomplete" in Google's resumable upload protocol, which
		// PeerTube's clients use.
		c.Writer.WriteHeader(http.StatusPermanentRedirect)
		return nil
	}
	// Either the whole file has arrived, or Have has failed, for example because the upload has
	// already become a video. Complete decides the reply in both cases. It needs no metadata, because
	// that was sent when the upload began.
	return c.completeUpload(id, nil)
}

// receiveError converts an error from receiving a file to an API error. An error listed in
// uploadStatuses gets its own status. If the request was canceled, the error is returned unchanged.
// Any other error is reported as an incomplete body.
func (c *call) receiveError(err error) error {
	mapped := uploadError(err)
	if apiErr := (*api.Error)(nil); errors.As(mapped, &apiErr) {
		return apiErr
	}
	if c.Context().Err() != nil {
		return err
	}
	return api.ConvertReadError(err)
}

// completeUpload finishes a fully received upload and responds with the new video. details is nil if
// the metadata was sent when the upload began.
func (c *call) completeUpload(id string, details *catalog.NewUpload) error {
	v, err := c.api.Uploads.Complete(c.Context(), c.User.ID, id, details)
	if err != nil {
		return uploadError(err)
	}
	return c.Respond(shape.CreatedVideo{Video: videoID(&v)})
}

func (a *API) cancelUpload(c *call, _ *uploadQuery, _ *None) (None, error) {
	if err := a.checkUploadsEnabled(); err != nil {
		return None{}, err
	}
	id, err := c.uploadID()
	if err == nil {
		err = uploadError(a.Uploads.Cancel(c.User.ID, id))
	}
	return None{}, err
}

// uploadChunkSize is the chunk size suggested to clients. It limits how much data is sent again
// after a broken connection.
const uploadChunkSize = 16 << 20

// uploadFailure returns the reason why processing an upload failed, or "" if it did not fail. It
// also returns "" if the caller cannot manage the video.
func (c *call) uploadFailure(v *catalog.Video) string {
	if v.State != catalog.ProcessingFailed || !c.CanManage(v) {
		return ""
	}
	u, err := c.api.catalog.Upload(c.Context(), v.UUID)
	if err != nil {
		return ""
	}
	return u.Error
}

func (a *API) getTranscoding(c *call, _, _ *None) (s shape.UploadProgress, err error) {
	if err := a.checkUploadsEnabled(); err != nil {
		return s, err
	}
	p, err := a.Uploads.Progress(c.Context(), c.Video.UUID)
	if err != nil {
		return s, uploadError(err)
	}
	s = shape.UploadProgress{
		Stage:       string(p.Stage),
		Percent:     int(100 * p.Done),
		SecondsLeft: int64(p.Left.Seconds()),
		Node:        p.Node,
		Reason:      c.uploadFailure(&c.Video),
	}
	if !p.Until.IsZero() {
		s.RetryUntil = &p.Until
	}
	return s, nil
}

func (a *API) postTranscoding(c *call, _ *None, _ *shape.NewTranscoding) (None, error) {
	if err := a.checkUploadsEnabled(); err != nil {
		return None{}, err
	}
	return None{}, uploadError(a.Uploads.Again(c.Context(), c.Video.UUID))
}
