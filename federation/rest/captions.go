package rest

import (
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"regexp"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/media/captions"
	"shoal/internal/storage/trim"
)

const typeVTT = "text/vtt"

func (a *API) captionOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:       "listCaptions",
			Method:   "GET",
			Path:     "/videos/{id}/captions",
			Subject:  api.VideoSubject,
			Resource: captionsResource,
			Summary:  "List a video's captions.",
		}, a.getCaptions),
		{
			ID:       "putCaption",
			Method:   "PUT",
			Path:     "/videos/{id}/captions/{language}",
			Subject:  api.VideoSubject,
			Access:   api.Owner,
			Status:   http.StatusNoContent,
			Resource: captionsResource,
			Summary: "Add or replace captions for a language. " +
				"Send WebVTT or SubRip as the multipart field captionfile or as the request body.",
			Run: rawHandler(a.putCaption),
		},
		handle(api.Operation{
			ID:      "deleteCaption",
			Method:  "DELETE",
			Path:    "/videos/{id}/captions/{language}",
			Subject: api.VideoSubject,
			Access:  api.Owner,
			Summary: "Delete a video's captions for a language.",
		}, a.deleteCaption),
	}
}

// captionFileOperations lists the caption routes outside /api/v1.
func (a *API) captionFileOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:        "getCaptionFile",
			Method:    "GET",
			Path:      links.Captions + "{file}",
			CORS:      true,
			ReplyType: typeVTT,
			Summary:   "Get captions as WebVTT.",
		}, a.getCaptionFile),
	}
}

func (a *API) getCaptions(c *call, _ *None, _ *None) (reply shape.Page[shape.Caption], err error) {
	all, err := a.catalog.Captions(c.Context(), c.Video.UUID)
	if err != nil {
		return reply, err
	}
	// A remote video's captions are listed in its metadata instead of being stored here.
	if r := c.Video.Remote; r != nil {
		for _, caption := range r.Captions {
			all = append(all, catalog.Caption{Language: caption.Language, Updated: c.Video.Updated})
		}
	}
	query, err := c.tokenQuery(&c.Video)
	// This list is not paginated. Any Count above 0 makes pageReply return all of its items.
	return pageReply(&page{Count: 1}, withTotal, len(all), all, func(caption *catalog.Caption) shape.Caption {
		path := links.Caption(&c.Video, caption.Language) + query
		return shape.Caption{Language: shape.Spoken(caption.Language), Path: path, FileURL: c.absolute(path), UpdatedAt: caption.Updated}
	}), err
}

func (a *API) putCaption(c *call) error {
	if err := a.createLimiter.allow(c.User.ID, c.Now); err != nil {
		return err
	}
	text, err := c.captionText()
	if err != nil {
		return err
	}
	vtt, err := captions.Convert(text, c.Request.PathValue("language"))
	if errors.Is(err, captions.ErrFormat) {
		return api.Invalid("captionfile", "is invalid: "+err.Error())
	}
	if err != nil {
		return err
	}
	if vtt, err = c.mergeCaptions(vtt); err != nil {
		return err
	}
	packed, err := captions.Compress(vtt)
	if err != nil {
		return err
	}
	if err := a.catalog.PutCaption(c.Context(), c.Video.UUID, c.Request.PathValue("language"), packed); err != nil {
		return err
	}
	return c.Finish(None{})
}

// captionText reads the uploaded caption file from a multipart form or the raw body.
func (c *call) captionText() ([]byte, error) {
	boundary := multipartBoundary(c.Request)
	if boundary == "" {
		return api.ReadAtMost(c.Request.Body, captions.MaxFileSize)
	}
	form := multipart.NewReader(http.MaxBytesReader(c.Writer, c.Request.Body, captions.MaxFileSize+api.FormOverhead), boundary)
	for range api.MaxParts {
		part, err := form.NextRawPart()
		// A bare io.EOF marks the end of the form, whereas a wrapped EOF means a truncated body.
		if err == io.EOF { //nolint:errorlint // bare at the last boundary; wrapped where a body ends before it
			break
		}
		if err != nil {
			return nil, api.ConvertReadError(err)
		}
		if part.FormName() == "captionfile" {
			return api.ReadAtMost(part, captions.MaxFileSize)
		}
	}
	return nil, api.Invalid("captionfile", "is required")
}

func (a *API) deleteCaption(c *call, _ *None, _ *None) (None, error) {
	err := a.catalog.DropCaption(c.Context(), c.Video.UUID, c.Request.PathValue("language"))
	return None{}, api.ConvertNotFound(err, "Video caption not found")
}

// captionName matches a caption file's name, and captures the video's UUID and the language.
var captionName = regexp.MustCompile(`^([0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12})-([a-zA-Z0-9-]{1,10})\.vtt$`)

type captionFileQuery struct {
	Segment string `json:"segment" rule:"max=64" doc:"Selects the part that an HLS playlist lists."`
}

// getCaptionFile serves a video's captions in one language as WebVTT. The captions of a remote
// video are fetched from its instance. Local captions are adjusted to the video's trim and, if the
// query names an HLS segment, reduced to that segment's time range.
func (a *API) getCaptionFile(c *call, q *captionFileQuery, _ *None) (api.Raw, error) {
	notFound := api.Errorf(http.StatusNotFound, "Captions not found")
	m := captionName.FindStringSubmatch(c.Request.PathValue("file"))
	if m == nil {
		return api.Raw{}, notFound
	}
	uuid, language := m[1], m[2]
	v, err := c.videoOfFile(uuid, notFound)
	if err != nil {
		return api.Raw{}, err
	}
	if v.Remote != nil && a.Assets != nil {
		text, err := a.Assets.Caption(c.Context(), v.Remote.CaptionURL(language))
		if err != nil {
			return api.Raw{}, notFound
		}
		return api.Raw{Data: text, Cache: "public, no-cache"}, nil
	}
	packed, err := a.catalog.Caption(c.Context(), v.UUID, language)
	if err != nil {
		return api.Raw{}, api.ConvertNotFound(err, notFound.Detail)
	}
	text, err := captions.Decompress(packed)
	if err == nil {
		text, err = c.trimCaptions(&v, text)
	}
	if err == nil && q.Segment != "" {
		segment, ok := captions.ParseSegment(q.Segment)
		if !ok {
			return api.Raw{}, api.Invalid("segment", "must be taken from the video's playlist")
		}
		text = segment.Cut(text)
	}
	cache := "public, no-cache"
	if auth.NeedsToken(&v) {
		cache = "private, no-cache"
	}
	return api.Raw{Data: text, Cache: cache}, err
}

// trimOf returns a video's trim, which describes the part of the recording that viewers see. It
// returns the zero Trim for an untrimmed video.
func (c *call) trimOf(v *catalog.Video) (trim.Trim, error) {
	if c.api.Trims == nil || len(v.Recordings) == 0 {
		return trim.Trim{}, nil
	}
	return c.api.Trims.Get(c.Context(), v.Recordings[0].Session)
}

// trimCaptions converts the timestamps of stored captions from the untrimmed to the trimmed video.
func (c *call) trimCaptions(v *catalog.Video, vtt []byte) ([]byte, error) {
	t, err := c.trimOf(v)
	return t.Captions(vtt), err
}

// mergeCaptions returns the file to store for an upload. It keeps the stored cues that trimCaptions
// leaves out.
func (c *call) mergeCaptions(upload []byte) ([]byte, error) {
	t, err := c.trimOf(&c.Video)
	if err != nil {
		return nil, err
	}
	packed, err := c.api.catalog.CaptionToReplace(c.Context(), c.Video.UUID, c.Request.PathValue("language"))
	if err != nil {
		return nil, err
	}
	stored, _ := captions.Decompress(packed) // an upload also repairs a file that cannot be read
	merged := t.ReplaceCaptions(stored, upload)
	if len(merged) > captions.MaxTrackSize {
		return nil, api.Invalid("captionfile", "is too large together with the captions that the trim hides")
	}
	return merged, nil
}
