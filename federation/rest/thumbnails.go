package rest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/media/poster"
	"shoal/internal/network/cachecontrol"
)

// Each video has an image in two sizes. These are the values of the "preview" argument that selects one.
const (
	thumbnailSize = false // 280 x 157
	previewSize   = true  // 850 x 480
)

func (a *API) thumbnailOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:        "getThumbnail",
			Method:    "GET",
			Path:      links.Thumbnails + "{file}",
			CORS:      true,
			ReplyType: api.TypeJPEG,
			Summary:   "Get a video's thumbnail (280 x 157).",
		}, a.thumbnailHandler(thumbnailSize)),
		handle(api.Operation{
			ID:        "getPreview",
			Method:    "GET",
			Path:      links.Previews + "{file}",
			CORS:      true,
			ReplyType: api.TypeJPEG,
			Summary:   "Get a video's preview image (850 x 480).",
		}, a.thumbnailHandler(previewSize)),
	}
}

// thumbnailPath returns the path of a video's thumbnail or preview for the caller. If a video's
// media requires a token, its images require the token too. The token is therefore appended to the
// path if the caller gained access with a token or password.
func (c *call) thumbnailPath(v *catalog.Video, preview bool) string {
	path := links.Thumbnail(v, preview)
	if c.Grant.Token != "" && v.UUID == c.Video.UUID {
		path += tokenQueryString(c.Grant.Token)
	}
	return path
}

// videoOfFile returns the video whose thumbnail or captions are requested. If the caller may not
// see the video, it returns the given not-found error, so that the video's existence stays secret.
func (c *call) videoOfFile(uuid string, notFound *api.Error) (catalog.Video, error) {
	v, err := c.api.catalog.Video(c.Context(), uuid)
	// A caller whose login does not give access to a restricted video must present a media token.
	if err == nil && auth.NeedsToken(&v) && auth.CanWatch(c.Caller(), &v) != auth.Open {
		err = c.api.auth.CheckMediaToken(c.Context(), &v, c.UnverifiedMediaToken())
		if errors.Is(err, auth.ErrInvalidMediaToken) {
			return v, notFound
		}
		return v, err
	}
	return v, api.ConvertNotFound(err, notFound.Detail)
}

var errNoImage = api.Errorf(http.StatusNotFound, "Image not found")

// thumbnailName matches a thumbnail's file name, and captures the video's UUID and the version.
var thumbnailName = regexp.MustCompile(`^([0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12})-(\d{1,18})\.jpg$`)

// thumbnailHandler returns the handler that serves thumbnails or previews.
func (a *API) thumbnailHandler(preview bool) func(*call, *None, *None) (api.Raw, error) {
	return func(c *call, _ *None, _ *None) (api.Raw, error) {
		m := thumbnailName.FindStringSubmatch(c.Request.PathValue("file"))
		if m == nil {
			return api.Raw{}, errNoImage
		}
		v, err := c.videoOfFile(m[1], errNoImage)
		if err != nil {
			return api.Raw{}, err
		}
		version, err := strconv.ParseInt(m[2], 10, 64)
		if err != nil {
			return api.Raw{}, errNoImage
		}
		// The current version (v.Poster) is always served, because the requested one may be outdated
		// or not yet replicated to this node. The request only decides how long the reply is cached.
		isCurrent := version == v.Poster
		isPlaceholder := version == 0
		canBeWithdrawn := v.Remote == nil // a local image's owner can remove it at any time
		cache := cachecontrol.OneMinute
		if isCurrent && !isPlaceholder && !canBeWithdrawn {
			cache = cachecontrol.Media
		}
		if auth.NeedsToken(&v) {
			cache = "private, no-cache"
		}
		if v.Remote != nil {
			return a.remoteThumbnail(c, &v, preview, cache)
		}
		data, err := a.Posters.Get(&v, v.Poster, preview)
		if err != nil {
			return api.Raw{}, fmt.Errorf("load thumbnail of %s: %w", v.UUID, err)
		}
		return api.Raw{Data: data, Cache: cache}, nil
	}
}

// posterQuery is the query for setting a thumbnail.
type posterQuery struct {
	Auto bool `json:"auto" default:"false" doc:"Marks an automatic choice, such as a captured frame. It is ignored if the video has a thumbnail or is a stream that is not public."`
}

func (a *API) putPoster(c *call, q *posterQuery, b *api.ImageBody) (shape.Poster, error) {
	cutoff, err := a.catalog.Cutoff(c.Context(), c.Video.UUID)
	if err != nil {
		return shape.Poster{}, err
	}
	// A frame that the client captured automatically (q.Auto) is ignored in three cases: the video
	// has a thumbnail, it is a stream that is not public (AllowsFrameCapture), or the frame might
	// show a talk that must not be recorded (ForbidsThumbnail).
	hasThumbnail := c.Video.Poster != 0
	acceptsAuto := !hasThumbnail && c.Video.AllowsFrameCapture() && !cutoff.ForbidsThumbnail()
	if q.Auto && !acceptsAuto {
		return shape.Poster{Poster: links.Thumbnail(&c.Video, previewSize)}, nil
	}
	const noField = "" // the image is the whole body
	version, err := c.storeThumbnail(c.Video.UUID, *b, noField, q.Auto)
	if err != nil {
		return shape.Poster{}, err
	}
	// Processing an uploaded file may set the file's cover image as the thumbnail, and that may
	// have happened while the frame was being stored. Read the video again, so that an automatic
	// frame does not replace the cover.
	if v, err := a.catalog.Video(c.Context(), c.Video.UUID); q.Auto && err == nil && v.Poster != 0 {
		return shape.Poster{Poster: links.Thumbnail(&v, previewSize)}, nil
	}
	v, err := a.catalog.UpdateVideo(c.Context(), c.Video.UUID, catalog.VideoChange{Poster: &version})
	if err != nil {
		return shape.Poster{}, err
	}
	return shape.Poster{Poster: links.Thumbnail(&v, previewSize), Changed: true}, nil
}

// frameStore is implemented by an Options.Posters that distinguishes captured frames from uploaded
// images.
type frameStore interface {
	PutFrame(uuid string, img io.Reader) (version int64, err error)
}

// storeThumbnail stores a video's thumbnail. The field argument is the image's field name in the
// request body, or "" if the image is the whole body. The last argument is true for a frame that
// was captured automatically.
func (c *call) storeThumbnail(video string, img []byte, field string, isCapturedFrame bool) (version int64, err error) {
	put := c.api.Posters.Put
	if frames, ok := c.api.Posters.(frameStore); ok && isCapturedFrame {
		put = frames.PutFrame
	}
	version, err = put(video, bytes.NewReader(img))
	for _, target := range []error{poster.ErrFormat, poster.ErrSize} {
		switch {
		case !errors.Is(err, target):
		case field == "":
			return 0, api.CodeErrorf(http.StatusBadRequest, api.CodeInvalidImage, "Invalid image: "+target.Error()+".")
		default:
			return 0, api.Invalid(field, "is invalid: "+target.Error())
		}
	}
	if err != nil {
		return 0, fmt.Errorf("save thumbnail of %s: %w", video, err)
	}
	return version, nil
}

// addThumbnailChange stores the thumbnail from a request, if the request has one, and records its
// version in the VideoChange.
func (c *call) addThumbnailChange(change *catalog.VideoChange, metadata *shape.VideoText, video string) error {
	file, field := metadata.Preview, "previewfile"
	if file == nil {
		file, field = metadata.Thumbnail, "thumbnailfile"
	}
	if file == nil {
		return nil
	}
	const isCapturedFrame = false
	version, err := c.storeThumbnail(video, file.Data, field, isCapturedFrame)
	if err == nil {
		change.Poster = &version
	}
	return err
}
