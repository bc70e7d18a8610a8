package livecaptions

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/event/secretlink"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
)

const (
	// SettingName names the per-stream setting that holds the caption link.
	SettingName = "captions"
	// postPath is where captions are posted. YouTube and Zoom use the same path, and some captioning
	// programs assume it.
	postPath = "/closedcaption"
)

var (
	errBadLink     = &httpd.Error{Status: http.StatusForbidden, Message: "the caption link is invalid or has been revoked"}
	errNoStream    = &httpd.Error{Status: http.StatusNotFound, Message: "stream not found"}
	errUnavailable = &httpd.Error{
		Status:     http.StatusServiceUnavailable,
		Message:    "captions are temporarily unavailable: try again in a moment",
		RetryAfter: time.Second,
	}
)

type linkRequest struct {
	Language string `json:"language" rule:"required,line,max=35" doc:"Language of the text that is posted without a lang parameter."`
	secretlink.Request
}

type captionLink struct {
	Language string `json:"language"`
	Key      string `json:"key" doc:"The secret in /closedcaption?cid=KEY and /captioner#KEY."`
}

// storedLink is the stored setting.
type storedLink struct {
	Language string `json:"language" narrow:"none"`
	secretlink.Secret
}

// Link is the caption link.
var Link = secretlink.New(secretlink.Spec[linkRequest, storedLink, captionLink]{
	Name:    SettingName,
	Summary: "link for posting live captions",
	Since:   state.CommandSet040,
	Show:    func(s storedLink) captionLink { return captionLink{Language: s.Language, Key: s.Key} },
	Edit:    setLanguage,

	KindName: "caption link",
	AdviceIfKept: grants.Advice{
		Item: "captions",
		Text: "Revoke the streams' caption links. Until then, the thief can post captions.",
	},
})

func setLanguage(in linkRequest, link *storedLink) error {
	language, ok := parseLanguage(in.Language)
	if !ok {
		return api.Invalid("language", "must be a language code, such as en")
	}
	link.Language = language
	return nil
}

// linkOf returns the caption link of a stream or its rehearsal, or nil. Every page view calls it, so
// the links are cached until the replicated state changes.
// It also returns nil if the links cannot be read.
func (s *Service) linkOf(ctx context.Context, id media.LiveID) *captionLink {
	cache := s.links.Load()
	if index := s.opts.Catalog.Index(); cache == nil || cache.index != index {
		entries, err := s.opts.Settings.List(ctx, SettingName)
		if err != nil {
			return nil
		}
		cache = &linkCache{index: index, links: map[media.LiveID]*captionLink{}}
		for _, e := range entries {
			if link := new(captionLink); e.Decode(link) == nil {
				cache.links[e.Stream], cache.links[catalog.RehearsalID(e.Stream)] = link, link
			}
		}
		s.links.Store(cache)
	}
	return cache.links[id]
}

type linkCache struct {
	index uint64
	links map[media.LiveID]*captionLink
}

// Mount registers the routes for captioners and viewers. They are outside the JSON API.
func (s *Service) Mount(handle func(pattern string, h http.Handler)) {
	handle(FeedPattern, s.Feeds)
	handle("POST "+postPath, s.withLink(s.servePost))
	handle("GET "+postPath, s.withLink(s.serveStatus))
	handle("GET "+postPath+"/seq", s.withLink(s.serveSeq))
}

// withLink checks a request's key, and passes an empty post for its stream to the handler.
func (s *Service) withLink(serve func(http.ResponseWriter, *http.Request, post) error) httpd.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Access-Control-Allow-Origin", "*") // for captioning software that runs in a browser
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Content-Type", api.TypeText)
		key := r.URL.Query().Get("cid")
		link, stream, err := secretlink.Find(r.Context(), Link, s.opts.Settings, key)
		if err != nil {
			return errUnavailable
		}
		if link == nil {
			return errBadLink
		}
		return serve(w, r, post{Stream: stream, Language: link.Language})
	}
}

func badRequest(message string) error {
	return &httpd.Error{Status: http.StatusBadRequest, Message: message}
}

// read fills p from a request's seq and lang parameters and its body.
func (p *post) read(r *http.Request) error {
	query := r.URL.Query()
	if query.Has("seq") {
		seq, err := strconv.ParseUint(query.Get("seq"), 10, 64)
		if err != nil {
			return badRequest("seq must be a whole number")
		}
		p.Seq = &seq
	}
	if code := query.Get("lang"); code != "" {
		var ok bool
		p.Language, ok = parseLanguage(code)
		if !ok {
			return badRequest("lang must be a language code, such as en-US")
		}
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBodyBytes+1))
	if len(body) > maxBodyBytes {
		return &httpd.Error{Status: http.StatusRequestEntityTooLarge, Message: "the request exceeds 8 KiB"}
	} else if err != nil {
		return badRequest("the request body is incomplete")
	}
	if p.Fragments, err = parseBody(body); err != nil {
		return badRequest(err.Error())
	}
	return nil
}

// servePost accepts captions. It reports success even if the stream is off the air and the text is
// dropped. Captioning programs retry after any error, and so would publish the text of a rehearsal
// when the stream goes live.
func (s *Service) servePost(w http.ResponseWriter, r *http.Request, p post) error {
	if err := p.read(r); err != nil {
		return err
	}
	receipt, err := s.submit(r.Context(), p)
	switch {
	case err != nil:
		return errUnavailable
	case receipt.Result == tooFast:
		return &httpd.Error{Status: http.StatusTooManyRequests, Message: "captions are arriving too fast", RetryAfter: time.Second}
	case receipt.Result == tooManyLanguages:
		return badRequest(fmt.Sprintf("a stream can have captions in at most %d languages", maxLanguages))
	}
	w.Header().Set("Caption-State", string(receipt.Result))
	_, err = io.WriteString(w, time.Now().UTC().Format(timeLayout))
	return err
}

// serveStatus describes the stream to the typing page. The post has no text, so submitting it only
// fetches the state from the ingest node.
func (s *Service) serveStatus(w http.ResponseWriter, r *http.Request, p post) error {
	p.FromPage = true
	receipt, err := s.submit(r.Context(), p)
	v, ok := s.opts.Library.Video(string(p.Stream))
	if err != nil {
		return errUnavailable
	}
	if !ok {
		return errUnavailable
	}
	w.Header().Set("Content-Type", api.TypeJSON)
	return json.NewEncoder(w).Encode(map[string]any{"name": v.Name, "language": p.Language, "state": receipt.Result})
}

// serveSeq returns the sequence number of the last accepted post, as Zoom's API does. The post p has
// no text, so submitting it only fetches that number from the ingest node.
func (s *Service) serveSeq(w http.ResponseWriter, r *http.Request, p post) error {
	receipt, err := s.submit(r.Context(), p)
	if err != nil {
		return errUnavailable
	}
	_, err = fmt.Fprint(w, receipt.LastSeq)
	return err
}
