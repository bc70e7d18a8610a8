package rest

import (
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"regexp"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/media/captions"
)

const typeVTT = "text/vtt"

func (a *API) captionCalls() []operation {
	return []operation{
		answered(operation{id: "listCaptions", method: "GET", path: "/videos/{id}/captions", of: ofVideo, summary: "List a video's captions."}, a.getCaptions),
		{
			id: "putCaption", method: "PUT", path: "/videos/{id}/captions/{language}", of: ofVideo, access: owner, status: http.StatusNoContent,
			summary: "Add or replace captions for a language. Send WebVTT or SubRip as the multipart field captionfile or as the request body.",
			run:     a.putCaption,
		},
		answered(operation{id: "deleteCaption", method: "DELETE", path: "/videos/{id}/captions/{language}", of: ofVideo, access: owner, summary: "Delete a video's captions for a language."}, a.deleteCaption),
	}
}

// captionFileCalls lists the caption routes outside /api/v1.
func (a *API) captionFileCalls() []operation {
	return []operation{
		answered(operation{id: "getCaptionFile", method: "GET", path: links.Captions + "{file}", open: true, replyType: typeVTT, summary: "Get captions as WebVTT."}, a.getCaptionFile),
	}
}

func (a *API) getCaptions(c *call, _ *none, _ *none) (shape.Page[shape.Caption], error) {
	page := shape.Page[shape.Caption]{Data: []shape.Caption{}}
	all, err := a.catalog.Captions(c.ctx(), c.video.UUID)
	if err != nil {
		return page, err
	}
	if r := c.video.Remote; r != nil {
		for _, p := range r.Captions {
			all = append(all, catalog.Caption{Language: p.Language, Updated: c.video.Updated})
		}
	}
	query, err := c.tokenQuery(&c.video)
	if err != nil {
		return page, err
	}
	for _, p := range all {
		path := links.Caption(&c.video, p.Language) + query
		page.Data = append(page.Data, shape.Caption{Language: shape.Spoken(p.Language), Path: path, FileURL: c.absolute(path), UpdatedAt: p.Updated})
	}
	total := len(page.Data)
	page.Total = &total
	return page, nil
}

func (a *API) putCaption(c *call) error {
	if err := a.making.take(c.user.ID, c.now); err != nil {
		return err
	}
	text, err := c.captionText()
	if err != nil {
		return err
	}
	clean, err := captions.Convert(text, c.r.PathValue("language"))
	if errors.Is(err, captions.ErrFormat) {
		return mistake("captionfile", "is invalid: "+err.Error())
	}
	if err != nil {
		return err
	}
	if clean, err = c.untrimCaptions(clean); err != nil {
		return err
	}
	packed, err := captions.Pack(clean)
	if err != nil {
		return err
	}
	if err := a.catalog.PutCaption(c.ctx(), c.video.UUID, c.r.PathValue("language"), packed); err != nil {
		return err
	}
	if err := c.note(); err != nil {
		return err
	}
	return c.answer(none{})
}

// captionText reads the uploaded caption file from a multipart form or the raw body.
func (c *call) captionText() ([]byte, error) {
	kind, params, err := mime.ParseMediaType(c.r.Header.Get("Content-Type"))
	if err != nil || kind != typeMultipart || params["boundary"] == "" {
		return readAtMost(c.r.Body, captions.MaxText)
	}
	form := multipart.NewReader(http.MaxBytesReader(c.w, c.r.Body, captions.MaxText+slack), params["boundary"])
	for range maxParts {
		part, err := form.NextRawPart()
		if err == io.EOF { //nolint:errorlint // bare at the last boundary; wrapped where a body ends before it
			break
		}
		if err != nil {
			return nil, unread(err)
		}
		if part.FormName() == "captionfile" {
			return readAtMost(part, captions.MaxText)
		}
	}
	return nil, mistake("captionfile", "is required")
}

func (a *API) deleteCaption(c *call, _ *none, _ *none) (none, error) {
	return none{}, missing(a.catalog.DropCaption(c.ctx(), c.video.UUID, c.r.PathValue("language")), "Video caption not found")
}

var captionName = regexp.MustCompile(`^([0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12})-([a-zA-Z0-9-]{1,10})\.vtt$`)

func (a *API) getCaptionFile(c *call, _ *none, _ *none) (raw, error) {
	none := refuse(http.StatusNotFound, "Captions not found")
	m := captionName.FindStringSubmatch(c.r.PathValue("file"))
	if m == nil {
		return raw{}, none
	}
	v, err := a.catalog.Video(c.ctx(), m[1])
	if err != nil {
		return raw{}, missing(err, none.detail)
	}
	switch ok, err := c.mayHavePicture(&v); { // captions have the same access rules as thumbnails
	case err != nil:
		return raw{}, err
	case !ok:
		return raw{}, none
	}
	if v.Remote != nil && a.Assets != nil {
		text, err := a.Assets.Caption(c.ctx(), v.Remote.CaptionURL(m[2]))
		if err != nil {
			return raw{}, none
		}
		return raw{data: text, cache: "public, no-cache"}, nil
	}
	packed, err := a.catalog.Caption(c.ctx(), v.UUID, m[2])
	if errors.Is(err, catalog.ErrNotFound) {
		return raw{}, none
	}
	if err != nil {
		return raw{}, err
	}
	text, err := captions.Unpack(packed)
	if err == nil {
		text, err = c.trimCaptions(&v, text)
	}
	cache := "public, no-cache"
	if auth.NeedsToken(&v) {
		cache = "private, no-cache"
	}
	return raw{data: text, cache: cache}, err
}
