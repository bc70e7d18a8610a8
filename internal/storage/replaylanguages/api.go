package replaylanguages

import (
	"errors"
	"io/fs"
	"net/http"
	"net/url"
	"regexp"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog/auth"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
)

// Routes describes the routes under /api/v1/shoal/videos/{id}/languages.
type Routes struct {
	Store    *Store
	Replicas *replica.Manager
	// FilePath returns the path of a language's audio, given the video's UUID.
	FilePath func(video string, id media.RenditionID) string
}

type replayLanguages struct {
	Languages []replayLanguage `json:"languages"`
}

type replayLanguage struct {
	Code        string              `json:"code" doc:"A language tag."`
	Name        string              `json:"name" doc:"Empty unless the owner has named the language."`
	URL         string              `json:"url" doc:"An MP4 file with only this audio, on the video's timeline."`
	Interpreted []interpretedPeriod `json:"interpreted" doc:"When an interpreter was connected. Play the original at other times."`
}

type interpretedPeriod struct {
	Start int64 `json:"start" doc:"Milliseconds into the video."`
	End   int64 `json:"end"`
}

// Operations implements api.Routes.
func (r Routes) Operations() []api.Operation {
	list := api.Handle(api.Operation{
		ID: "listReplayLanguages", Method: "GET", Path: "/videos/{id}/languages", Subject: api.VideoSubject, CORS: true,
		Summary: "List the languages that were recorded with a replay.",
	}, r.list)
	list.Run = r.proxyToHolder(list.Run)
	return []api.Operation{
		list,
		api.Handle(api.Operation{
			ID: "deleteReplayLanguage", Method: "DELETE", Path: "/videos/{id}/languages/{code}", Subject: api.VideoSubject,
			Access: api.Owner, Since: state.CommandSet070,
			Summary: "Delete a language from a replay. This cannot be undone.",
		}, r.delete),
	}
}

// sessionOf returns the recording of the call's video, or "" unless that is a replay.
func sessionOf(c *api.Call) string {
	if c.Video.IsLive || len(c.Video.Recordings) != 1 {
		return ""
	}
	return c.Video.Recordings[0].Session
}

// proxyToHolder lets another node answer if this one lacks the recording, or has a worse replica.
func (r Routes) proxyToHolder(run func(*api.Call) error) func(*api.Call) error {
	return func(c *api.Call) error {
		session := sessionOf(c)
		if session == "" {
			return run(c)
		}
		_, err := r.Replicas.Open(session)
		isMissing := err != nil
		// Better finds a reachable node with a complete replica, if this node's is incomplete. Truncated
		// also counts segments that another node may have, but has not registered yet.
		isWorse := isMissing || r.Replicas.Better(session) || r.Replicas.Truncated(session)
		if isWorse && r.Replicas.Pass(c.Writer, c.Request, []string{session}) {
			return nil
		}
		return run(c)
	}
}

func (r Routes) list(c *api.Call, _, _ *api.None) (replayLanguages, error) {
	reply := replayLanguages{Languages: []replayLanguage{}}
	languages, err := r.languagesOf(sessionOf(c))
	if err != nil {
		return reply, err
	}
	query := ""
	if len(languages) > 0 && auth.NeedsToken(&c.Video) {
		token, _, err := c.MediaToken(&c.Video)
		if err != nil {
			return reply, err
		}
		query = "?" + media.TokenKey + "=" + url.QueryEscape(token)
	}
	for _, l := range languages {
		item := replayLanguage{Code: recording.LanguageCode(l.ID), Name: l.Name, URL: r.FilePath(c.Video.UUID, l.ID) + query}
		for _, p := range l.Interpreted {
			item.Interpreted = append(item.Interpreted, interpretedPeriod{Start: p.Start.Milliseconds(), End: p.End.Milliseconds()})
		}
		reply.Languages = append(reply.Languages, item)
	}
	return reply, nil
}

// languagesOf returns the languages in the part of a recording that viewers see.
func (r Routes) languagesOf(session string) ([]recording.Language, error) {
	if session == "" {
		return nil, nil
	}
	rec, err := r.Replicas.OpenTrimmed(session)
	if errors.Is(err, blob.ErrNotFound) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, replica.ErrUnreachable) {
		return nil, api.Errorf(http.StatusServiceUnavailable, "The recording is on a server that cannot be reached. Try again later.")
	}
	if err != nil {
		return nil, err
	}
	return rec.Languages()
}

var codePattern = regexp.MustCompile(`^[a-z]{2,3}(-[A-Za-z0-9]{2,4}){0,2}$`)

// delete does not need the recording, so that a language can be withdrawn while its holder is off.
func (r Routes) delete(c *api.Call, _, _ *api.None) (api.None, error) {
	session, code := sessionOf(c), c.Request.PathValue("code")
	notFound := api.Errorf(http.StatusNotFound, "The replay has no such language.")
	if session == "" || !codePattern.MatchString(code) {
		return api.None{}, notFound
	}
	var bytes int64 // the size of the language's media; stays 0 if this node cannot open the recording
	if rec, err := r.Replicas.Open(session); err == nil {
		bytes = rec.Extent(recording.LanguageID(code)).Bytes
	}
	if err := r.Store.Delete(c.Context(), c.Video.UUID, session, code, bytes); err != nil {
		return api.None{}, err
	}
	r.Replicas.Wake()
	return api.None{}, nil
}
