package aircheck

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/gallery"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/retention"
	"shoal/internal/storage/trim"
)

// maxRange bounds the work of one request.
const maxRange = 366 * 24 * time.Hour

var (
	errEmpty       = api.CodeErrorf(http.StatusNotFound, "archive_empty", "The archive has nothing from this time. Choose another range.")
	errUnavailable = api.CodeErrorf(http.StatusServiceUnavailable, "archive_unavailable",
		"No reachable server has all recordings of this time. Choose a shorter range, or connect the server that recorded them.")
)

// Options holds an Archive's dependencies. All fields are required.
type Options struct {
	Self      string // this node's ID
	State     state.Reader
	Proposer  state.Proposer
	Catalog   *catalog.Catalog
	Stations  *stations.Store
	Trims     *trim.Store
	Files     *blob.Store
	Replicas  *replica.Manager
	Retention *retention.Enforcer
	Gallery   *gallery.Gallery // generates the thumbnails of episodes
	Now       func() time.Time
	Log       *slog.Logger
}

// Archive serves the archives of all stations. It is safe for concurrent use.
type Archive struct {
	opts     Options
	episodes chan episode
}

// New returns an Archive. The caller must start Run.
func New(o Options) *Archive {
	return &Archive{opts: o, episodes: make(chan episode, maxWaitingEpisodes)}
}

// Operations implements api.Routes.
func (a *Archive) Operations() []api.Operation {
	op := func(id, method, path, summary string) api.Operation {
		return api.Operation{
			ID: id, Method: method, Path: "/lives/{id}/archive/" + path, Summary: summary, Subject: api.LiveSubject, Access: api.Owner,
		}
	}
	download := op("downloadArchiveRange", "GET", "download", "Download what a station broadcast in a range of time, without the gaps.")
	download.Query, download.Reply, download.ReplyType = api.TypeOf[downloadQuery](), api.TypeOf[api.Raw](), "audio/*"
	download.Status, download.Run = http.StatusOK, a.download
	create := op("createArchiveEpisode", "POST", "episodes", "Copy a range of a station's archive into a private video, in the background.")
	create.Status, create.Since = http.StatusAccepted, state.CommandSet070
	setting := api.Setting[stations.Archive, stations.Archive, stations.Archive]{
		Name: stations.ArchiveSetting, Summary: "days of output to keep", Grant: api.NoGrant, Since: state.CommandSet070, Save: a.saveDays,
	}
	return slices.Concat(setting.Operations(), []api.Operation{
		api.Handle(op("getArchiveSpace", "GET", "space", "Predict how many days of a station's output fit."), a.getSpace),
		a.onHolder(api.Handle(op("getArchiveRange", "GET", "range", "Get what a station's archive has of a range of time."), a.getRange)),
		a.onHolder(download),
		a.onHolder(api.Handle(create, a.createEpisode)),
	})
}

func (a *Archive) saveDays(ctx context.Context, r api.SettingRequest, in stations.Archive, _ *stations.Archive) (stations.Archive, error) {
	stream, err := a.opts.Stations.Get(ctx, r.Video.LiveID())
	if err != nil {
		return in, err
	}
	if stream.Station == nil {
		return in, api.Errorf(http.StatusConflict, "This stream is not a radio station.")
	}
	return in, nil
}

func (a *Archive) getSpace(c *api.Call, _, _ *api.None) (retention.Forecast, error) {
	if err := c.CheckConfigure(); err != nil {
		return retention.Forecast{}, err
	}
	return a.opts.Retention.Forecast(c.Context(), c.Video.LiveID())
}

type rangeQuery struct {
	From time.Time `json:"from" rule:"required" doc:"The media starts up to one segment (2 s) earlier."`
	To   time.Time `json:"to" rule:"required" doc:"At most a year later. The media ends up to one segment after it."`
}

func (a *Archive) selectRange(c *api.Call, q rangeQuery) (*selection, error) {
	if length := q.To.Sub(q.From); length <= 0 || length > maxRange {
		return nil, api.Invalid("to", "must be after the start, and at most a year later")
	}
	// Require the right to configure the stream. A moderator may manage it, but must not get media
	// that it never published.
	if err := c.CheckConfigure(); err != nil {
		return nil, err
	}
	return a.selectPeriod(c.Context(), c.Video.ID, Period{Start: q.From, End: q.To})
}

// selectComplete is like selectRange, but fails if this node lacks a recording. A download or an episode
// would leave that media out without notice. It also fails if the range may contain a refused talk.
func (a *Archive) selectComplete(c *api.Call, q rangeQuery) (*selection, error) {
	selected, err := a.selectRange(c, q)
	if err != nil {
		return nil, err
	}
	if !selected.isComplete() {
		return nil, errUnavailable
	}
	if slices.ContainsFunc(selected.clips, func(c clip) bool { return c.source.isMarked }) {
		return nil, catalog.ErrRefusedTalk
	}
	return selected, nil
}

// onHolder wraps an operation on a range of time. If this node lacks some of the range's
// recordings, the request is forwarded to a node that holds them all.
func (a *Archive) onHolder(op api.Operation) api.Operation {
	run := op.Run
	op.Run = func(c *api.Call) error {
		if a.forward(c) {
			return nil
		}
		return run(c)
	}
	return op
}

// forward passes the request to another node if this one lacks recordings, and reports whether that
// node has answered. It returns false for a bad request, so that the operation itself reports the
// error.
func (a *Archive) forward(c *api.Call) bool {
	var q downloadQuery
	if c.ReadQuery(&q) != nil {
		return false
	}
	selected, err := a.selectRange(c, q.rangeQuery)
	if err != nil {
		return false
	}
	return !selected.isComplete() && a.opts.Replicas.Pass(c.Writer, c.Request, selected.required)
}

type rangeReply struct {
	Files   []fileReply `json:"files" doc:"A new one starts wherever the format changes. Empty if nothing was recorded."`
	Gaps    []Gap       `json:"gaps" doc:"Those of at least 2 s, up to now."`
	Trimmed int64       `json:"trimmed" doc:"Milliseconds that are trimmed from replays. A download has them, but an episode does not."`
}

type fileReply struct {
	Period
	Duration  int64  `json:"duration" doc:"In milliseconds."`
	Bytes     int64  `json:"bytes"`
	Extension string `json:"extension" enum:".mp3,.m4a,.mp4"`
}

func (a *Archive) getRange(c *api.Call, q *rangeQuery, _ *api.None) (rangeReply, error) {
	selected, err := a.selectRange(c, *q)
	if err != nil {
		return rangeReply{}, err
	}
	publishable, err := a.withoutTrimmed(selected.clips)
	if err != nil {
		return rangeReply{}, err
	}
	whole, _ := totals(selected.clips)
	afterTrims, _ := totals(publishable)
	reply := rangeReply{
		Files:   []fileReply{},
		Gaps:    api.EmptyIfNil(selected.gaps(a.opts.Now())),
		Trimmed: (whole - afterTrims).Milliseconds(),
	}
	for _, f := range filesOf(selected.clips) {
		d, err := f.open()
		if err != nil {
			return rangeReply{}, err
		}
		length, _ := totals(f.clips)
		reply.Files = append(reply.Files, fileReply{
			Period:    f.period(),
			Duration:  length.Milliseconds(),
			Bytes:     d.Size(),
			Extension: d.extension,
		})
	}
	return reply, nil
}
