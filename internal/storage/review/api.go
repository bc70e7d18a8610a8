package review

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/storage/trim"
)

// Routes serves the reviews. All fields are required.
type Routes struct {
	// Proposer and State include the changes that wait for quorum.
	Proposer state.Proposer
	State    state.Reader
	Trims    trim.Routes
}

// Operations implements api.Routes.
func (r Routes) Operations() []api.Operation {
	finishing := api.Handle(api.Operation{
		ID: "finishReview", Method: "POST", Path: "/videos/{id}/review", Subject: api.VideoSubject, Access: api.Owner,
		Since:   state.CommandSet080,
		Summary: "Trim a replay that waits for a review, and publish it or keep it private.",
	}, r.finish)
	finishing.Run = r.onHolder(finishing.Run)
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "listReviews", Method: "GET", Path: "/reviews", Access: api.User,
			Summary: "List your replays that stay private until someone has checked them for a refused talk.",
		}, r.list),
		finishing,
	}
}

// onHolder runs a handler on a node that has the video's recording, if one can be reached.
func (r Routes) onHolder(run func(*api.Call) error) func(*api.Call) error {
	return func(c *api.Call) error {
		if len(c.Video.Recordings) != 1 {
			return catalog.ErrReviewChanged
		}
		if r.Trims.Forward(c, []string{c.Video.Recordings[0].Session}) {
			return nil
		}
		return run(c)
	}
}

type reviewsQuery struct {
	Room string `json:"room" rule:"line,max=64" doc:"A stream's UUID. The default is every channel that you own or crew."`
}

type reviewList struct {
	Reviews []waitingReview `json:"reviews" doc:"Oldest first."`
}

type waitingReview struct {
	Video   reviewedVideo `json:"video"`
	Room    reviewedRoom  `json:"room"`
	Refused []refusedTalk `json:"refused"`
	Edge    string        `json:"edge" enum:"start,end,both,anywhere" doc:"Where to look, for all refused talks together."`
	Trim    reviewedTrim  `json:"trim"`
	Media   string        `json:"media" doc:"Path of the untrimmed recording as MP4 (getOriginal)."`
	Privacy int           `json:"privacy" enum:"1,2,4,5" doc:"The privacy that publishing gives the video."`
	Version string        `json:"version" doc:"For finishReview."`
}

type reviewedVideo struct {
	ID       int64   `json:"id"`
	UUID     string  `json:"uuid"`
	Name     string  `json:"name"`
	Duration float64 `json:"duration" doc:"In seconds, as trimmed."`
	HasVideo bool    `json:"hasVideo"`
}

type reviewedRoom struct {
	UUID string `json:"uuid" doc:"Empty if the room was deleted."`
	Name string `json:"name"`
}

type refusedTalk struct {
	Talk     string `json:"talk" doc:"Its ID in the program. Empty if it is unknown."`
	Title    string `json:"title" doc:"Empty if the program no longer has the talk."`
	Speakers string `json:"speakers"`
	Edge     string `json:"edge" enum:"start,end,anywhere"`
	Lifted   bool   `json:"lifted,omitempty" doc:"The talk has been allowed since the replay began to wait."`
}

type reviewedTrim struct {
	Start    int64 `json:"start" doc:"Milliseconds into the original."`
	End      int64 `json:"end"`
	Duration int64 `json:"duration" doc:"Of the original, in milliseconds."`
}

func (r Routes) list(c *api.Call, q *reviewsQuery, _ *api.None) (reviewList, error) {
	ctx := c.Context()
	condition := `v.channel_id IN (SELECT c.id FROM account a CROSS JOIN channel c ON c.account_id = a.id WHERE a.user_id = ?
		UNION SELECT value FROM json_each(?))`
	args := []any{c.User.ID, c.User.Crew.JSON()}
	if q.Room != "" {
		room, err := c.Server.Catalog.Video(ctx, q.Room)
		if err != nil {
			return reviewList{}, api.ConvertNotFound(err, "Room not found")
		}
		if !c.CanManage(&room) {
			return reviewList{}, api.Errorf(http.StatusForbidden, "You don't have permission to manage another user's content.")
		}
		condition, args = `x.room = ?`, []any{room.ID}
	}
	reply := reviewList{Reviews: []waitingReview{}}
	err := state.TableReader(r.State, talks.ReviewsTable).Read(ctx, func(db state.Querier) error {
		all, err := listWaiting(ctx, db, condition, args...)
		if err != nil {
			return err
		}
		for _, w := range all {
			v, err := catalog.ReadVideoOfRecording(ctx, db, w.recording)
			if err != nil {
				return err
			}
			if !c.CanManage(&v) { // it was moved out of the room's channel
				continue
			}
			review, err := w.describe(ctx, db, &v)
			if err != nil {
				return err
			}
			reply.Reviews = append(reply.Reviews, review)
		}
		return nil
	})
	return reply, err
}

func (w waiting) describe(ctx context.Context, q state.Querier, v *catalog.Video) (waitingReview, error) {
	refused, refusedErr := w.refusedTalks(ctx, q)
	trimmed, trimErr := readSpan(ctx, q, w.recording)
	audience, audienceErr := catalog.ReadWithheldAudience(ctx, q, w.recording)
	version, versionErr := readVersion(ctx, q, w.recording)
	if err := errors.Join(refusedErr, trimErr, audienceErr, versionErr); err != nil {
		return waitingReview{}, err
	}
	length := v.Recordings[0].Duration
	if trimmed.end == 0 {
		length = trimmed.start + v.Duration // without what was split off by codec
		trimmed.end = length
	}
	return waitingReview{
		Video:   reviewedVideo{ID: v.ID, UUID: v.UUID, Name: v.Name, Duration: v.Duration.Seconds(), HasVideo: v.Recordings[0].HasVideo},
		Room:    w.room,
		Refused: refused,
		Edge:    commonEdge(refused),
		Trim:    reviewedTrim{Start: trimmed.start.Milliseconds(), End: trimmed.end.Milliseconds(), Duration: length.Milliseconds()},
		Media:   "/api/v1/shoal/videos/" + v.UUID + "/trim/original.mp4",
		Privacy: int(audience.Privacy),
		Version: version,
	}, nil
}

// refusedTalks lists the talks to look for. Lifted refusals are named only if there are no others.
func (w waiting) refusedTalks(ctx context.Context, q state.Querier) ([]refusedTalk, error) {
	return state.List(ctx, q, "refused talks", func(row state.Row) (t refusedTalk, err error) {
		err = row.Scan(&t.Talk, &t.Title, &t.Speakers, &t.Edge, &t.Lifted)
		return t, err
	}, `SELECT x.talk, coalesce(e.value ->> 'title', ''), coalesce(e.value ->> 'speakers', ''), x.edge, x.lifted
		FROM replay_suspicion x LEFT JOIN talk_program p ON p.video_id = x.room
			LEFT JOIN json_each(p.talks) e ON e.value ->> 'id' = x.talk
		WHERE x.recording = ?1 AND NOT x.reviewed
			AND (x.marks OR NOT EXISTS (SELECT 1 FROM replay_suspicion WHERE recording = ?1 AND marks))
		ORDER BY x.edge DESC, x.talk`, w.recording)
}

func commonEdge(refused []refusedTalk) string {
	has := func(edge talks.Edge) bool {
		return slices.ContainsFunc(refused, func(t refusedTalk) bool { return t.Edge == string(edge) })
	}
	switch {
	case has(talks.Anywhere):
		return string(talks.Anywhere)
	case has(talks.AtStart) && has(talks.AtEnd):
		return "both"
	}
	return refused[0].Edge
}

type reviewDecision struct {
	Version string `json:"version" rule:"required,max=64" doc:"From listReviews."`
	Publish *bool  `json:"publish" rule:"required" doc:"False keeps the video private and marked, and takes it off the list."`
	Start   *int64 `json:"start" rule:"min=0,max=31536000000" doc:"As for putTrim. Omit it to keep the current start."`
	End     *int64 `json:"end" rule:"min=0,max=31536000000" doc:"As for putTrim. Omit it to keep the current end."`
}

type reviewResult struct {
	Privacy int `json:"privacy" enum:"1,2,3,4,5" doc:"The video's privacy after the review."`
}

func (r Routes) finish(c *api.Call, _ *api.None, in *reviewDecision) (reviewResult, error) {
	command := finish{Video: c.Video.UUID, Recording: c.Video.Recordings[0].Session, Version: in.Version, Publish: *in.Publish}
	var err error
	command.Trim, err = r.planTrim(c, in)
	if err != nil {
		return reviewResult{}, err
	}
	privacy, err := state.Do[catalog.Privacy](c.Context(), r.Proposer, command)
	if err == nil && command.Trim != nil {
		r.Trims.Editor.Thumbnails.Want(c.Video.UUID)
	}
	return reviewResult{Privacy: int(privacy)}, err
}

// planTrim returns the change that a decision makes to the video's trim, or nil if it names none.
func (r Routes) planTrim(c *api.Call, in *reviewDecision) (*trim.Change, error) {
	if in.Start == nil && in.End == nil {
		return nil, nil
	}
	current, err := r.Trims.Editor.Get(c.Context(), c.Video.Recordings[0].Session)
	if err != nil {
		return nil, err
	}
	request := trim.Request{Start: current.Start, End: current.End}
	if in.Start != nil {
		request.Start = time.Duration(*in.Start) * time.Millisecond
	}
	if in.End != nil {
		request.End = time.Duration(*in.End) * time.Millisecond
	}
	return r.Trims.Plan(c, request)
}
