package hallcheck

import (
	"cmp"
	"net"
	"net/http"
	"time"

	"shoal/internal/api"
)

// A hall check estimates how many phones the venue's local network (the hall) can carry. An
// administrator opens a check, which creates a link. Volunteers open the link on their phones at
// different places (spots), and the node measures their downloads. The "budget" is the limit on
// local viewers that the administrator can then set.

const defaultBitRate = 1_000_000

var (
	errOnAir = api.CodeErrorf(http.StatusConflict, "hall_check_on_air",
		"The check would disturb a running broadcast. Try again when it has ended.")
	errNotReady = api.CodeErrorf(http.StatusConflict, "hall_check_not_ready",
		"The check needs at least one phone that is waiting. Scan its code with a phone first.")
)

// Status describes the latest check.
type Status struct {
	Phase    Phase    `json:"phase" enum:"closed,waiting,alone,together,server,done"`
	OnAir    bool     `json:"onAir" doc:"A broadcast is running, so nothing can be measured."`
	Key      string   `json:"key" doc:"The secret in the volunteers' link; empty once the link has ended."`
	Progress float64  `json:"progress" doc:"Of the running measurement, from 0 to 1."`
	Spots    []Spot   `json:"spots"`
	Limits   []Limit  `json:"limits" doc:"The estimate, with the lowest limit first; empty until the check is done."`
	Failure  *Failure `json:"failure"`

	Broadcasts  []string           `json:"broadcasts" doc:"The names of the broadcasts that prevent a measurement."`
	WeakSpots   []WeakSpot         `json:"weakSpots" doc:"The spots that the limits do not cover."`
	Unconnected []UnconnectedPhone `json:"unconnected" doc:"The phones whose WebSocket did not open."`
}

type statusQuery struct {
	BitRate int64 `json:"bitRate" rule:"min=16000,max=100000000" doc:"The stream's bit rate for the estimate, in bit/s. The default is 1000000."`
}

type measureBody struct {
	Qualities []int64 `json:"qualities" rule:"max=4" item:"min=72,max=1080" doc:"The heights of the lower qualities that the stream will transcode."`
}

type budgetReply struct {
	Value *Budget `json:"value"`
}

// Operations implements api.Routes.
func (s *Service) Operations() []api.Operation {
	command := func(id, method, path, summary string, run func(*api.Call) error) api.Operation {
		op := api.Operation{ID: id, Method: method, Path: path, Access: api.Admin, Summary: summary}
		return api.Handle(op, func(c *api.Call, _, _ *api.None) (api.None, error) { return api.None{}, run(c) })
	}
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "getHallCheck", Method: "GET", Path: "/hall-check", Access: api.Admin,
			Summary: "Get this node's hall check. A request by its author extends the link by five minutes.",
		}, func(c *api.Call, q *statusQuery, _ *api.None) (Status, error) {
			return s.status(c.User.ID, cmp.Or(q.BitRate, defaultBitRate)), nil
		}),
		command("openHallCheck", "POST", "/hall-check", "Create a link for volunteers' phones.", func(c *api.Call) error {
			s.open(c.User.ID)
			return nil
		}),
		command("closeHallCheck", "DELETE", "/hall-check", "End the link and its measurement.", func(*api.Call) error {
			s.close()
			return nil
		}),
		api.Handle(api.Operation{
			ID: "measureHall", Method: "POST", Path: "/hall-check/measure", Access: api.Admin,
			Summary: "Start measuring the phones and the CPU.",
		}, func(_ *api.Call, _ *api.None, body *measureBody) (api.None, error) {
			return api.None{}, s.start(body.Qualities)
		}),
		api.Handle(api.Operation{
			ID: "getHallBudget", Method: "GET", Path: "/hall-check/budget", Access: api.User,
			Summary: "Get the limit on this node's local viewers.",
		}, func(*api.Call, *api.None, *api.None) (budgetReply, error) {
			return budgetReply{Value: s.o.Budget.active.Load()}, nil
		}),
		api.Handle(api.Operation{
			ID: "setHallBudget", Method: "PUT", Path: "/hall-check/budget", Access: api.Admin,
			Summary: "Limit this node's local viewers to a number of phones, and to their traffic, while it is in this hall.",
		}, func(c *api.Call, _ *api.None, budget *Budget) (api.None, error) {
			local, _ := c.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr) // nil gives the zero address
			return api.None{}, s.o.Budget.set(*budget, local.AddrPort().Addr().Unmap())
		}),
		command("deleteHallBudget", "DELETE", "/hall-check/budget", "Remove the limit on local viewers.", func(*api.Call) error {
			return s.o.Budget.Remove()
		}),
	}
}

// status describes the latest check. If the user has created the check, status also extends the
// lifetime (lease) of the link through which the volunteers' phones join.
func (s *Service) status(user, bitRate int64) Status {
	broadcasts := s.o.Broadcasts()
	status := Status{
		Phase:       Closed,
		OnAir:       len(broadcasts) > 0,
		Broadcasts:  append([]string{}, broadcasts...),
		Spots:       []Spot{},
		Limits:      []Limit{},
		WeakSpots:   []WeakSpot{},
		Unconnected: []UnconnectedPhone{},
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.check
	// A finished check keeps its result after its link has ended.
	if c != nil && c.result != nil {
		status.Phase = Done
		status.Spots = c.result.Spots
		status.Limits = c.result.Limits(bitRate)
		status.WeakSpots = c.result.WeakSpots(bitRate)
		status.Unconnected = append(status.Unconnected, c.unconnected...)
		return status
	}
	// c.link is a context that ends when the link is closed or expires. The phase is then Closed.
	if c == nil || c.link.Err() != nil {
		return status
	}
	if user == c.author {
		c.lease.Reset(leaseTime)
	}
	status.Phase = c.phase
	status.Key = c.key
	status.Failure = c.failure
	status.Unconnected = append(status.Unconnected, c.unconnected...)
	// List the connected phones while waiting, and otherwise those in the running measurement.
	phones := c.phones
	if c.phase != Waiting {
		phones = c.measured
		// The total time is an estimate, so stay below 100% until the result is there.
		status.Progress = min(0.99, time.Since(c.startedAt).Seconds()/s.timing.total(len(phones)).Seconds())
	}
	for _, p := range phones {
		status.Spots = append(status.Spots, p.spot)
	}
	return status
}
