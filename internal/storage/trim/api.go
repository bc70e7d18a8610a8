package trim

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"reflect"
	"time"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
)

// Routes describes the routes under /api/v1/shoal/videos/{id}/trim and /cut.
type Routes struct {
	Editor   *Editor
	Replicas *replica.Manager
}

// trimChange is the request body that sets a trim.
type trimChange struct {
	Start         int64 `json:"start" rule:"min=0,max=31536000000" doc:"Milliseconds into the original. It moves forward to a keyframe."`
	End           int64 `json:"end" rule:"min=0,max=31536000000" doc:"Milliseconds into the original, or 0 for its end. It moves back to a segment boundary."`
	KeepThumbnail *bool `json:"keepThumbnail" doc:"By default an uploaded thumbnail is kept, and a captured frame is replaced."`
}

// trimReply describes a video's current trim and its possible cut points.
type trimReply struct {
	Start             int64   `json:"start" doc:"Milliseconds into the original."`
	End               int64   `json:"end"`
	Duration          int64   `json:"duration" doc:"Of the original, in milliseconds."`
	Starts            []int64 `json:"starts" doc:"The possible values of start."`
	Ends              []int64 `json:"ends" doc:"The possible values of end."`
	HasVideo          bool    `json:"hasVideo"`
	UploadedThumbnail bool    `json:"uploadedThumbnail"`
	Reviewed          bool    `json:"reviewed,omitempty" doc:"The video was checked for a refused talk. Showing more on that talk's side makes it private until the next review."`
}

// Operations implements api.Routes.
func (t Routes) Operations() []api.Operation {
	const path = "/videos/{id}/trim"
	all := []api.Operation{
		api.Handle(api.Operation{
			ID:      "getTrim",
			Method:  "GET",
			Path:    path,
			Summary: "Get the part of a recording that viewers see.",
		}, t.get),
		api.Handle(api.Operation{
			ID:       "putTrim",
			Method:   "PUT",
			Path:     path,
			Resource: resource,
			Summary:  "Trim a video. The original is kept: send 0 and 0 to restore it.",
		}, t.put),
		{
			ID:        "getOriginal",
			Method:    "GET",
			Path:      path + "/original.mp4",
			Summary:   "Get the untrimmed recording.",
			Status:    http.StatusOK,
			AltStatus: http.StatusPartialContent,
			Reply:     reflect.TypeFor[api.Raw](),
			ReplyType: api.TypeMP4,
			Run:       t.original,
		},
	}
	for i := range all {
		all[i].Subject, all[i].Access, all[i].Run = api.VideoSubject, api.Owner, t.proxyToHolder(all[i].Run)
	}
	return append(all, t.cutOperations()...)
}

// resource includes the recording, because a trim's times mean other media once a cut has moved.
func resource(c *api.Call) []api.Rows {
	rows := []api.Rows{{Table: "recording", Columns: "session duration", Where: "video_id", Value: c.Video.ID}}
	for _, r := range c.Video.Recordings {
		rows = append(rows, api.Rows{Table: "trim", Columns: "section modified start_at end_at", Where: "session", Value: r.Session})
	}
	return rows
}

// proxyToHolder wraps a handler, so that the request is proxied to another node if this node lacks
// all or part of the video's recording.
func (t Routes) proxyToHolder(run func(*api.Call) error) func(*api.Call) error {
	return func(c *api.Call) error {
		if len(c.Video.Recordings) != 1 {
			return api.Errorf(http.StatusConflict, "Only a replay or a processed upload can be trimmed.")
		}
		session := c.Video.Recordings[0].Session
		truncated := t.Replicas.Truncated(session) // this node lacks some of the recording
		_, err := t.Replicas.Open(session)
		// Use another node if this one cannot open the recording or lacks some of it, or if only
		// the other node's replica is complete (Better). Pass reports whether that node has replied.
		preferHolder := true
		if err == nil {
			preferHolder = truncated || t.Replicas.Better(session)
		}
		if preferHolder && t.Replicas.Pass(c.Writer, c.Request, []string{session}) {
			return nil
		}
		if truncated {
			return recordingUnavailable()
		}
		return run(c)
	}
}

// open returns the untrimmed recording of the call's video.
func (t Routes) open(c *api.Call) (*recording.Recording, error) {
	rec, err := t.Replicas.Open(c.Video.Recordings[0].Session)
	if errors.Is(err, blob.ErrNotFound) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, replica.ErrUnreachable) {
		return nil, recordingUnavailable()
	} else if err != nil {
		return nil, err
	}
	current, err := t.Editor.Store.Get(c.Context(), c.Video.Recordings[0].Session)
	if err != nil {
		return nil, err
	}
	return current.original(rec)
}

func recordingUnavailable() error {
	return api.Errorf(http.StatusServiceUnavailable,
		"The recording is still being copied, or is on a server that cannot be reached. Try again later.")
}

// get returns the video's current trim and its possible cut points.
func (t Routes) get(c *api.Call, _, _ *api.None) (reply trimReply, err error) {
	rec, err := t.open(c)
	if err != nil {
		return reply, err
	}
	points, end, err := rec.CutPoints()
	if err != nil {
		return reply, fmt.Errorf("read cut points: %w", err)
	}
	reply = trimReply{
		End: end.Milliseconds(), Duration: end.Milliseconds(), Starts: []int64{0},
		HasVideo: c.Video.Recordings[0].HasVideo, UploadedThumbnail: t.Editor.Thumbnails.IsUploaded(&c.Video),
	}
	// The first point is the start of the recording, which Starts already has and which cannot be an
	// end.
	for _, p := range points[1:] {
		reply.Ends = append(reply.Ends, p.Time.Milliseconds())
		if p.Keyframe {
			reply.Starts = append(reply.Starts, p.Time.Milliseconds())
		}
	}
	reply.Ends = append(reply.Ends, reply.Duration)
	reply.Reviewed, err = state.Get(c.Context(), t.Editor.reader, func(q state.Querier) (bool, error) {
		return catalog.IsReviewed(c.Context(), q, c.Video.Recordings[0].Session)
	})
	if err != nil {
		return reply, err
	}
	current, err := t.Editor.Store.Get(c.Context(), c.Video.Recordings[0].Session)
	reply.Start = current.Start.Milliseconds()
	if current.End > 0 {
		reply.End = current.End.Milliseconds()
	}
	return reply, err
}

// put changes the video's trim, and replies like get.
func (t Routes) put(c *api.Call, _ *api.None, body *trimChange) (trimReply, error) {
	rec, err := t.open(c)
	if err != nil {
		return trimReply{}, err
	}
	request := Request{
		Start:         time.Duration(body.Start) * time.Millisecond,
		End:           time.Duration(body.End) * time.Millisecond,
		KeepThumbnail: body.KeepThumbnail,
	}
	if err := t.Editor.Set(c.Context(), &c.Video, rec, request); err != nil {
		return trimReply{}, invalidIfEmpty(err)
	}
	return t.get(c, nil, nil)
}

// Plan returns the Change that trims the call's video, without applying it.
func (t Routes) Plan(c *api.Call, request Request) (*Change, error) {
	if t.Replicas.Truncated(c.Video.Recordings[0].Session) {
		return nil, recordingUnavailable()
	}
	rec, err := t.open(c)
	if err != nil {
		return nil, err
	}
	change, err := t.Editor.plan(c.Context(), &c.Video, rec, request)
	return &change, invalidIfEmpty(err)
}

func invalidIfEmpty(err error) error {
	if errors.Is(err, ErrEmpty) {
		return api.Invalid("start", "must be followed by a keyframe and a whole segment before the end")
	}
	return err
}

// original serves the untrimmed recording as an MP4 file.
func (t Routes) original(c *api.Call) error {
	rec, err := t.open(c)
	if err != nil {
		return err
	}
	m, err := rec.MP4(media.Main)
	if err != nil {
		return fmt.Errorf("open original: %w", err)
	}
	content := m.Open()
	defer content.Close()
	c.Writer.Header().Set("Content-Type", api.TypeMP4)
	c.Writer.Header().Set("Cache-Control", "private, no-store")
	http.ServeContent(c.Writer, c.Request, "", time.Time{}, content)
	return nil
}
