package controllink

import (
	"net/http"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/auth"
	"shoal/internal/event/program"
	"shoal/internal/sys/keyed"
)

const (
	// doublePressTime keeps a button that is pressed twice from skipping a talk, as in the studio.
	doublePressTime = time.Second
	// Each action is a write, so a stream gets a burst of actionBurst and then one action a second.
	actionBurst = 30
	maxStreams  = 256 // that the limiters track
)

// Options holds the dependencies of Routes. All fields are required.
type Options struct {
	Programs *program.Routes
	// Forward passes a request to the stream's ingest node, and reports whether that is another node.
	Forward func(*api.Call) (bool, error)
}

// Routes serves the link's setting, its actions and its status.
type Routes struct {
	opts       Options
	actions    *keyed.Limiter[int64] // by stream
	talkStarts *keyed.Limiter[int64]
}

// NewRoutes returns the routes.
func NewRoutes(o Options) *Routes {
	return &Routes{
		opts:       o,
		actions:    keyed.NewLimiter[int64](actionBurst, time.Second, maxStreams),
		talkStarts: keyed.NewLimiter[int64](1, doublePressTime, maxStreams),
	}
}

// Operations implements api.Routes. The routes suit Bitfocus Companion, a program for hardware
// buttons. Its generic HTTP module appends each button's text to a base URL and sends "{}", so the
// action comes last in the path and the body is ignored.
func (r *Routes) Operations() []api.Operation {
	op := func(id, method, path, summary string) api.Operation {
		return api.Operation{
			ID: id, Method: method, Path: "/control/{id}" + path, Summary: summary,
			Subject: linkSubject, SkipAuth: true, CORS: true, Cache: "private, no-store",
		}
	}
	return append(Link.Routes.Operations(),
		api.Handle(op("getControlStatus", "GET", "", "Get the status of a control link's stream."), r.status),
		api.Handle(op("controlGoLive", "POST", "/go-live", "Go live."), r.action("goLive")),
		api.Handle(op("controlBreak", "POST", "/break", "Start a break."), r.startBreak),
		api.Handle(op("controlResume", "POST", "/resume", "End the break."), r.action("deleteBreakSetting")),
		r.onIngestNode(api.Handle(op("controlNextTalk", "POST", "/next-talk", "Start the next talk."), r.nextTalk)),
		api.Handle(op("controlEnd", "POST", "/end", "End the broadcast."), r.action("endLive")),
	)
}

// onIngestNode makes an operation run on the node that receives the stream.
func (r *Routes) onIngestNode(op api.Operation) api.Operation {
	run := op.Run
	op.Run = func(c *api.Call) error {
		forwarded, err := r.opts.Forward(c)
		if err != nil {
			return err
		}
		if forwarded {
			return nil
		}
		return run(c)
	}
	return op
}

// press invokes an operation that changes the stream, if the limiter allows it.
func press(c *api.Call, limiter *keyed.Limiter[int64], operationID string, body any) (api.None, error) {
	if !limiter.Allow(c.Video.ID, c.Now) {
		return api.None{}, &auth.ThrottledError{RetryAfter: time.Second}
	}
	return api.None{}, invoke(c, operationID, body, nil)
}

// action returns a handler that invokes an operation without a body.
func (r *Routes) action(operationID string) func(*api.Call, *api.None, *api.None) (api.None, error) {
	return func(c *api.Call, _, _ *api.None) (api.None, error) {
		return press(c, r.actions, operationID, nil)
	}
}

type breakQuery struct {
	Message string `json:"message" rule:"line,max=200" doc:"Shown to viewers."`
}

func (r *Routes) startBreak(c *api.Call, q *breakQuery, _ *api.None) (api.None, error) {
	return press(c, r.actions, "putBreakSetting", q)
}

func (r *Routes) nextTalk(c *api.Call, _, _ *api.None) (api.None, error) {
	talks, err := r.opts.Programs.CrewCurrent(c.Context(), &c.Video)
	if err != nil {
		return api.None{}, err
	}
	if talks.Next == nil {
		return api.None{}, api.CodeErrorf(http.StatusConflict, "no_next_talk", "The stream's program has no next talk.")
	}
	return press(c, r.talkStarts, "startTalk", map[string]string{"talk": talks.Next.ID})
}
