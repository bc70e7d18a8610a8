// Package program serves the program of a conference room, and imports it from CSV, iCalendar and
// the schedule XML of frab and pretalx. Package talks stores it.
//
// An import has two requests. In the first, an importer reads the file, and replies with its rooms, its
// rows, and questions about its guesses. A CSV file is a "list", with a row for each talk, or a "grid",
// with a row for each time and a column for each room. The second request merges those rooms into the
// stored programs (see mergeFile).
//
// An entry with DoNotRecord is either a break (see talks.Talk.IsBreak) or a "refusal": its speaker has refused a
// recording. A refusal must follow its talk through edits and imports, even to another room or title.
// A talk that may be the refused one is "in doubt", and its replay stays private until a person has
// decided. If it is another talk, the two are "told apart", and the doubt is "settled".
//
// A talk is also in doubt if a file says anything about recording it other than a clear yes or no. The
// first request returns that as the talk's statement, and saving the talk stores it.
package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	lru "github.com/hashicorp/golang-lru/v2"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/offline"
	"shoal/internal/event/calendar"
	"shoal/internal/event/eventname"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/sys/keyed"
)

// Options holds the dependencies of Routes. All fields are required.
type Options struct {
	Store   *talks.Store
	Names   *eventname.Store
	Starter *talks.Starter
	Holds   *talks.Holds // the unrecorded talks that were started on this node but are not stored yet
	Lives   *broadcast.Lives
	Queue   *offline.Queue // gives the version of the replicated state
	Clock   *calendar.Clock
	// Event returns a stream's settings, including those that wait for quorum.
	Event func(ctx context.Context, uuid string) (catalog.Event, error)
	// Forward passes a request to the stream's ingest node, and reports whether that is another node.
	Forward func(*api.Call) (bool, error)
	// ClusterTime returns the time with which sessions are dated.
	ClusterTime func() time.Time
}

// Routes serves /api/v1/shoal/lives/{id}/talks.
type Routes struct {
	o         Options
	cache     cache
	firstSeen sightings
	practices *lru.Cache[int64, practice] // by stream
	crewTimes *lru.Cache[int64, crewTime]
	changes   *keyed.Limiter[int64] // by user
	imports   *keyed.Limiter[int64]
	importing chan struct{} // limits the files in memory
}

// NewRoutes returns the routes.
func NewRoutes(o Options) *Routes {
	const maxUsers = 1024
	// Each limiter allows a user a burst of requests, and then one per interval.
	return &Routes{
		o:         o,
		firstSeen: newSightings(),
		practices: newPractices(),
		crewTimes: newCrewTimes(),
		changes:   keyed.NewLimiter[int64](30, time.Second, maxUsers),
		imports:   keyed.NewLimiter[int64](10, 3*time.Second, maxUsers),
		importing: make(chan struct{}, 2),
	}
}

type programChange struct {
	Revision int64      `json:"revision" doc:"The revision that was edited; 0 for a new program. Not needed with If-Match."`
	Talks    []fileTalk `json:"talks" rule:"max=120" doc:"Empty to remove the program."`
}

type talkChoice struct {
	Talk string `json:"talk" rule:"max=64" doc:"The ID of the talk to start, or empty to finish the current one."`
}

// Current is what guests see as Now and Next.
type Current struct {
	Now      *Entry `json:"now"`
	Next     *Entry `json:"next"`
	Count    int    `json:"count" doc:"The number of talks in the program."`
	Practice bool   `json:"practice,omitempty" doc:"As in getTalks."`
	Revision int64  `json:"-"`
}

// Entry is a talk or a break, without its abstract.
type Entry struct {
	talks.Talk
	Break bool `json:"break,omitempty" doc:"It is saved privately, although it has doNotRecord."`
}

type talkList struct {
	Revision int64             `json:"revision"`
	Talks    []talks.Talk      `json:"talks"`
	Now      *talks.Talk       `json:"now"`
	Next     *talks.Talk       `json:"next" doc:"It is a break only while a talk is running."`
	Breaks   []string          `json:"breaks" doc:"The IDs of the breaks. They have doNotRecord, but are saved privately like any time between talks."`
	Practice bool              `json:"practice,omitempty" doc:"The stream waits for Go live. Only the crew sees now and next as they are here, and Go live resets them."`
	Replays  []talkReplay      `json:"replays" doc:"Oldest first. Guests get only the replays that are listed for them."`
	Doubts   []talks.OpenDoubt `json:"doubts,omitempty" doc:"The talks that are recorded privately until decideTalk is called. Only for those who run the stream."`
}

type talkReplay struct {
	UUID     string  `json:"uuid"`
	Talk     string  `json:"talk" doc:"Empty for the time between talks."`
	Name     string  `json:"name"`
	Private  bool    `json:"private"`
	Duration float64 `json:"duration" doc:"In seconds."`
	HasCut   bool    `json:"hasCut" doc:"It directly follows another replay; see moveCut."`

	MayContainRefusedTalk bool `json:"mayContainRefusedTalk,omitempty" doc:"As for a video."`
}

// Operations implements api.Routes.
func (r *Routes) Operations() []api.Operation {
	const path = "/lives/{id}/talks"
	start := api.Handle(api.Operation{
		ID:      "startTalk",
		Method:  "PUT",
		Path:    path + "/now",
		Access:  api.Owner,
		Summary: "Start or finish a talk, and cut the recording there. Before Go live, this is only practice.",
	}, r.start)
	run := start.Run
	// A talk is started on the stream's ingest node, so the request is forwarded if that is another
	// node.
	start.Run = func(c *api.Call) error {
		forwarded, err := r.o.Forward(c)
		if err != nil {
			return err
		}
		if forwarded {
			return nil
		}
		return run(c)
	}
	all := []api.Operation{
		api.Handle(api.Operation{
			ID:      "getTalks",
			Method:  "GET",
			Path:    path,
			Summary: "Get a stream's program of talks, and their replays.",
		}, r.list),
		api.Handle(api.Operation{
			ID:       "putTalks",
			Method:   "PUT",
			Path:     path,
			Access:   api.Owner,
			Resource: resource,
			Summary:  "Replace a stream's program of talks. The stream becomes permanent.",
		}, r.save),
		api.Handle(api.Operation{
			ID:      "getCurrentTalk",
			Method:  "GET",
			Path:    path + "/now",
			Summary: "Get the current talk and the next one.",
		}, r.current),
		start,
		api.Handle(api.Operation{
			ID:      "getTalkPrompt",
			Method:  "GET",
			Path:    path + "/prompt",
			Access:  api.Owner,
			Summary: "Get what the crew should press now, according to the program.",
		}, r.getPrompt),
		api.Handle(api.Operation{
			ID:      "decideTalk",
			Method:  "POST",
			Path:    path + "/decision",
			Access:  api.Owner,
			Since:   state.CommandSet070,
			Summary: "Say whether talks that are in doubt may be published.",
		}, r.decide),
		r.importOperation("importTalks", path+"/import", api.Owner),
	}
	for i := range all {
		all[i].Subject = api.LiveSubject
	}
	return append(all, r.importOperation("readProgram", "/program/import", api.User), r.mergeOperation())
}

func (r *Routes) importOperation(id, path string, access api.Access) api.Operation {
	return api.Operation{
		ID: id, Method: "POST", Path: path, Access: access, Status: http.StatusOK, Run: r.importFile,
		Summary: "Read the rooms and talks in a CSV, iCalendar or schedule XML file, which may be zipped. Nothing is saved.",
		Query:   api.TypeOf[importQuery](), Body: api.TypeOf[api.FileBody](), BodyTypes: []string{api.TypeBinary},
		Reply: api.TypeOf[importedProgram](), ReplyType: api.TypeJSON,
	}
}

// load returns a stream's program. If this node has started an unrecorded talk but could not store
// that yet (see Options.Holds), that talk is the current one.
func (r *Routes) load(ctx context.Context, stream int64) (*snapshot, error) {
	// Holds.Talk returns nil once the talk's start is stored. Reading the program first could therefore
	// miss the talk in both places.
	held := r.o.Holds.Talk(stream)
	p, err := r.cache.get(ctx, r.o.Store, stream, r.o.Queue.Index())
	if err != nil {
		return p, err
	}
	if held == nil {
		return p, nil
	}
	p = new(*p) // a copy, because the cached snapshot is shared
	p.SetCurrent(held)
	p.skipBreaks()
	return p, nil
}

func (r *Routes) current(c *api.Call, q *viewQuery, _ *api.None) (Current, error) {
	if q.wantsPractice(c) {
		return r.CrewCurrent(c.Context(), &c.Video)
	}
	return r.Current(c.Context(), c.Video.ID)
}

// Current returns a stream's current and next talk. It does not check access.
func (r *Routes) Current(ctx context.Context, stream int64) (Current, error) {
	p, err := r.load(ctx, stream)
	if err != nil {
		return Current{}, err
	}
	return p.current(), nil
}

func (s *snapshot) current() Current {
	return Current{Now: entryOf(s.Now), Next: entryOf(s.Next), Count: len(s.Talks), Practice: s.isPractice, Revision: s.Revision}
}

func entryOf(t *talks.Talk) *Entry {
	if t == nil {
		return nil
	}
	return &Entry{Talk: *withoutAbstract(t), Break: t.IsBreak()}
}

// withoutAbstract keeps the state that is pushed to every guest small.
func withoutAbstract(t *talks.Talk) *talks.Talk {
	if t == nil {
		return nil
	}
	short := *t
	short.Abstract = ""
	return &short
}

func (r *Routes) list(c *api.Call, q *viewQuery, _ *api.None) (talkList, error) {
	p, err := r.loadView(c.Context(), &c.Video, q.wantsPractice(c))
	if err != nil {
		return talkList{}, err
	}
	reply := talkList{
		Revision: p.Revision,
		Talks:    api.EmptyIfNil(p.Talks),
		Now:      p.Now,
		Next:     p.Next,
		Breaks:   p.breaks,
		Practice: p.isPractice,
		Replays:  []talkReplay{},
	}
	for _, v := range p.replays {
		isListed := v.Privacy.IsListedFor(c.User != nil)
		if isListed || c.CanManage(&c.Video) {
			reply.Replays = append(reply.Replays, talkReplay{
				UUID:     v.UUID,
				Talk:     v.Talk,
				Name:     v.Name,
				Private:  v.Privacy == catalog.Private,
				Duration: v.Duration.Seconds(),
				HasCut:   v.HasCut,

				MayContainRefusedTalk: v.MayContainRefusedTalk,
			})
		}
	}
	if p.Revision > 0 && c.CanHoldKey(&c.Video) {
		reply.Doubts, err = r.o.Store.OpenDoubts(c.Context(), c.Video.ID)
	}
	return reply, err
}

// admit checks that the caller is within a rate limit. If the route is about a stream, it first
// checks that the caller may configure that stream.
func admit(c *api.Call, limiter *keyed.Limiter[int64]) error {
	if c.Op.Subject != nil {
		if err := c.CheckConfigure(); err != nil {
			return err
		}
	}
	return throttle(c, limiter)
}

func throttle(c *api.Call, limiter *keyed.Limiter[int64]) error {
	if user, now := c.Caller().ID, time.Now(); !limiter.Allow(user, now) {
		return &auth.ThrottledError{RetryAfter: limiter.Delay(user, now)}
	}
	return nil
}

// admitWithdrawal is like admit for an edit or the start of a talk, but waives the rate limit if
// withdraws reports that the request forbids some recording. That cannot be used to flood the node,
// because allowing the recording again is rate limited.
func (r *Routes) admitWithdrawal(c *api.Call, withdraws func(*snapshot) bool) error {
	admitErr := admit(c, r.changes)
	if _, isThrottled := errors.AsType[*auth.ThrottledError](admitErr); !isThrottled {
		return admitErr
	}
	if p, err := r.load(c.Context(), c.Video.ID); err == nil && withdraws(p) {
		return nil
	}
	return admitErr
}

func isUnrecorded(all []talks.Talk, id string) bool {
	return slices.ContainsFunc(all, func(t talks.Talk) bool { return t.ID == id && t.IsRefused() })
}

func (r *Routes) save(c *api.Call, _ *api.None, body *programChange) (talkList, error) {
	addsDoNotRecord := func(p *snapshot) bool {
		edited := plainTalks(body.Talks)
		return slices.ContainsFunc(p.Talks, func(t talks.Talk) bool { return !t.DoNotRecord && isUnrecorded(edited, t.ID) })
	}
	if err := r.admitWithdrawal(c, addsDoNotRecord); err != nil {
		return talkList{}, err
	}
	if err := normalize(body.Talks); err != nil {
		return talkList{}, err
	}
	if c.HasRevision() && body.Revision == 0 {
		p, err := r.load(c.Context(), c.Video.ID)
		if err != nil {
			return talkList{}, err
		}
		body.Revision = p.Revision
	}
	return r.saveEdit(c, body.Revision, body.Talks)
}

func resource(c *api.Call) []api.Rows {
	return []api.Rows{{Table: "talk_program", Columns: "revision talks", Where: "video_id", Value: c.Video.ID}}
}

// saveEdit replaces a stream's program. If that fails, it still tries to stop the recording of a running
// talk that the edit marks as DoNotRecord.
func (r *Routes) saveEdit(c *api.Call, revision int64, edited []fileTalk) (talkList, error) {
	event, err := r.o.Store.Event(c.Context(), c.Video.Channel.ID)
	var change eventChange
	if err == nil {
		change = importedEditOf(event, talks.Room{ID: c.Video.ID, UUID: c.Video.UUID, Revision: revision}, edited)
		err = saveChange(c.Context(), r.o.Store, event, change)
	}
	if err != nil {
		return talkList{}, cmp.Or(r.stopRecordingIfMarked(c, plainTalks(edited)), err)
	}
	if err := moveStartTimes(c, event, change); err != nil {
		return talkList{}, err
	}
	return r.list(c, &viewQuery{Preview: true}, nil)
}

// stopRecordingIfMarked is called after an edit could not be saved. If the edit marks the running
// talk as DoNotRecord, it starts that talk again with the mark, which stops the recording all the
// same. Only the stream's ingest node can do that, so other nodes do nothing.
func (r *Routes) stopRecordingIfMarked(c *api.Call, edited []talks.Talk) error {
	p, err := r.load(context.WithoutCancel(c.Context()), c.Video.ID)
	if err != nil {
		return err
	}
	if p.Now == nil || p.InUnrecordedTalk() || !r.o.Lives.IsLocal(c.Video.LiveID()) {
		return nil
	}
	for _, talk := range edited {
		if talk.ID == p.Now.ID && talk.IsRefused() && !p.Now.IsBreak() {
			return r.startTalk(c, talk)
		}
	}
	return nil
}

func (r *Routes) startTalk(c *api.Call, talk talks.Talk) error {
	err := r.o.Starter.Start(c.Context(), &c.Video, talk)
	if errors.Is(err, talks.ErrHeld) {
		return api.CodeErrorf(http.StatusServiceUnavailable, "talk_not_saved",
			"Recording has stopped, but the change could not be saved yet. Shoal keeps trying. "+
				"If a server restarts, check that this talk is still the current one.")
	}
	return err
}

// normalize validates and sorts a program, and gives new talks an ID.
func normalize(all []fileTalk) error {
	seen := map[string]bool{}
	for i := range all {
		t := &all[i]
		invalid := func(field, text string) error { return api.Invalid(fmt.Sprintf("talks[%d].%s", i, field), text) }
		t.ID, t.Title, t.Speakers = cmp.Or(t.ID, uuid.NewString()), strings.TrimSpace(t.Title), strings.TrimSpace(t.Speakers)
		t.Abstract = cleanAbstract(t.Abstract)
		t.Start, t.End = t.Start.UTC(), t.End.UTC()
		switch {
		case seen[t.ID]:
			return invalid("id", "is used by another talk")
		case t.Title == "":
			return invalid("title", "must not be empty")
		case !plausible(t.Start):
			return invalid("start", "must be between 1970 and 2200")
		case t.End.Before(t.Start) || !plausible(t.End):
			return invalid("end", "must be between the start and 2200")
		}
		seen[t.ID] = true
	}
	sortFileTalks(all)
	return nil
}

func plausible(t time.Time) bool { return t.Year() >= 1970 && t.Year() <= 2200 }

func sortTalks(all []talks.Talk) {
	slices.SortStableFunc(all, func(a, b talks.Talk) int { return a.Start.Compare(b.Start) })
}

func sortFileTalks(all []fileTalk) {
	slices.SortStableFunc(all, func(a, b fileTalk) int { return a.Start.Compare(b.Start) })
}

// start starts the chosen talk. An empty choice finishes the current talk.
func (r *Routes) start(c *api.Call, q *pressQuery, body *talkChoice) (talkList, error) {
	stopsRecording := func(p *snapshot) bool {
		return isUnrecorded(p.Talks, body.Talk) && !p.InUnrecordedTalk()
	}
	if err := r.admitWithdrawal(c, stopsRecording); err != nil {
		return talkList{}, err
	}
	p, err := r.load(c.Context(), c.Video.ID)
	if err != nil {
		return talkList{}, err
	}
	var talk talks.Talk
	if i := slices.IndexFunc(p.Talks, func(t talks.Talk) bool { return t.ID == body.Talk }); i >= 0 {
		talk = p.Talks[i]
	} else if body.Talk != "" {
		return talkList{}, api.Invalid("talk", "is not in the program")
	}
	if err := r.checkExpected(c, q.Expect, talk); err != nil {
		return talkList{}, err
	}
	if err := r.press(c, p, talk); err != nil {
		return talkList{}, err
	}
	return r.list(c, &viewQuery{Preview: true}, nil)
}

// acquireImport takes one of the slots that limit the files in memory.
func (r *Routes) acquireImport() (release func(), err error) {
	select {
	case r.importing <- struct{}{}:
		return func() { <-r.importing }, nil
	default:
		return nil, api.CodeErrorf(http.StatusServiceUnavailable, api.CodeServerBusy,
			"Other programs are being imported. Try again in a moment.")
	}
}

type importQuery struct {
	TimeZone    string `json:"timeZone" rule:"max=64" default:"UTC" doc:"IANA name of the zone for times that have none."`
	Date        string `json:"date" rule:"max=10" doc:"YYYY-MM-DD. The first day of a CSV file that has weekdays, day numbers or no dates. A date without a year is taken to be near it."`
	MonthFirst  bool   `json:"monthFirst" doc:"Read 05/06/2030 as May 6, unless the file's other dates show the order."`
	Clock24     bool   `json:"clock24" doc:"Read a start such as 1:30 as written, instead of moving it to the afternoon."`
	TitleColumn int    `json:"titleColumn" rule:"min=-1,max=256" doc:"The column of a CSV file that holds the titles, counted from 1. With -1, each column is a room. The default is to guess."`
	Year        int    `json:"year" rule:"min=0,max=2199" doc:"Move every talk to this year."`
	Partial     bool   `json:"partial" doc:"Leave out the rows that cannot be read instead of refusing the file, even if no talk remains."`
	Rows        string `json:"rows" rule:"max=4000" doc:"What rows are, as in 4:break,7:left_out. A talk or a break in a CSV file may get a start, as in 9:talk:14:30."`
	NewDays     string `json:"newDays" rule:"max=1000" doc:"The IDs of the rows of a CSV file with which the next day starts, separated by commas."`
	Columns     string `json:"columns" rule:"max=4000" doc:"The roles of columns, as in 3:speakers,4:ignored. They count before titleColumn."`
}

func (r *Routes) importFile(c *api.Call) error {
	var q importQuery
	if err := cmp.Or(admit(c, r.imports), c.ReadQuery(&q)); err != nil {
		return err
	}
	choices, err := q.defaults(time.Now())
	if err != nil {
		return err
	}
	if c.Request.ContentLength > maxFileBytes {
		return &http.MaxBytesError{Limit: maxFileBytes}
	}
	release, err := r.acquireImport()
	if err != nil {
		return err
	}
	defer release()
	data, err := api.ReadAtMost(c.Request.Body, maxFileBytes)
	if err != nil {
		return err
	}
	imported, err := parse(data, choices)
	if err != nil {
		return api.CodeErrorf(http.StatusBadRequest, "invalid_program", "The program could not be read: %v.", err)
	}
	return c.Finish(imported)
}
