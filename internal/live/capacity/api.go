package capacity

import (
	"context"
	"net/http"

	"shoal/internal/api"
	"shoal/internal/catalog/siteconfig"
)

const uplinkSetting = "uplink"

// Uplink is the instance-wide setting for a node's upload bandwidth budget. It applies to each node
// that has no budget in its configuration file.
type Uplink struct {
	BitRate      int64 `json:"bitRate" narrow:"none" rule:"required,min=100000,max=1000000000000" doc:"In bit/s."`
	InternetOnly bool  `json:"internetOnly,omitempty" narrow:"none" doc:"The bit rate is the speed of the Internet line. Viewers on the local network are neither counted nor refused."`
}

// UplinkDeclaration tells package siteconfig which values of the setting publish less ("are
// narrower"). The narrow tags of Uplink say that none does.
var UplinkDeclaration = siteconfig.Declare[Uplink](uplinkSetting)

// Report describes one node's budgets and their use.
type Report struct {
	Node             string     `json:"node" doc:"The node's name; empty outside a cluster."`
	Full             bool       `json:"full" doc:"Whether new viewers are refused."`
	MemoryBudget     int64      `json:"memoryBudget" doc:"In bytes."`
	MemoryUsed       int64      `json:"memoryUsed" doc:"In bytes."`
	UplinkBudget     int64      `json:"uplinkBudget" doc:"In bit/s; 0 if there is none."`
	UplinkUsed       int64      `json:"uplinkUsed" doc:"In bit/s, over the last 10 seconds."`
	UplinkConfigured bool       `json:"uplinkConfigured" doc:"Whether the node's configuration overrides the instance's setting."`
	Window           float64    `json:"window" doc:"The longest live window that the memory budget allows, in seconds."`
	Line             LineStatus `json:"line" doc:"The node's Internet line."`
}

// UplinkBudget implements Options.Uplink. A positive budget from the node's configuration takes
// precedence over the instance's setting.
func UplinkBudget(configured int64, settings *siteconfig.Store) func(context.Context) int64 {
	stored := siteconfig.Cached[Uplink](settings, uplinkSetting)
	return func(ctx context.Context) int64 {
		if configured > 0 {
			return configured
		}
		if u, _ := stored(ctx); u != nil && !u.InternetOnly { // a failed read must not refuse viewers
			return u.BitRate
		}
		return 0
	}
}

// LineSpeed returns a function for LineSample.Entered: the speed of the Internet line that the
// owner has entered, or 0. A positive budget from the node's configuration overrides that setting.
func LineSpeed(configured int64, settings *siteconfig.Store) func(context.Context) int64 {
	stored := siteconfig.Cached[Uplink](settings, uplinkSetting)
	return func(ctx context.Context) int64 {
		u, _ := stored(ctx) // a failed read must not refuse viewers
		if configured > 0 || u == nil || !u.InternetOnly {
			return 0
		}
		return u.BitRate
	}
}

// RemoveUplink removes the instance's setting if it is of the given kind: UplinkLimit or EnteredLine.
func RemoveUplink(ctx context.Context, settings *siteconfig.Store, kind Kind) error {
	u, err := siteconfig.Get[Uplink](ctx, settings, uplinkSetting)
	if err != nil {
		return err
	}
	// The stored setting is an EnteredLine if it has InternetOnly, and otherwise an UplinkLimit.
	removesEnteredLine := kind == EnteredLine
	if u == nil || u.InternetOnly != removesEnteredLine {
		return nil
	}
	return settings.Delete(ctx, uplinkSetting)
}

// Routes serves the uplink setting and the status of a node's budgets.
type Routes struct {
	Limiter          *Limiter
	NodeName         func() string // returns "" outside a cluster
	UplinkConfigured bool          // the node's configuration overrides the instance's setting
}

// Operations implements api.Routes.
func (r Routes) Operations() []api.Operation {
	return append(api.SiteSetting[Uplink, Uplink, Uplink]{
		Name: uplinkSetting, Summary: "uplink budget of each node", Grant: api.NoGrant,
		Save: func(_ context.Context, in Uplink, _ *Uplink) (Uplink, error) { return in, nil },
	}.Operations(), api.AdminCall[api.None, Report]{
		ID: "getCapacity", Method: "GET", Path: "/capacity", Summary: "Get this node's memory and uplink budgets and their use.",
		Run: func(*http.Request, api.None) (Report, error) {
			s := r.Limiter.Status()
			return Report{
				Node: r.NodeName(), Full: s.Full, Window: s.Window.Seconds(), MemoryBudget: s.MemoryBudget, MemoryUsed: s.MemoryUsed,
				UplinkBudget: s.UplinkBudget, UplinkUsed: s.UplinkUsed, UplinkConfigured: r.UplinkConfigured, Line: s.Line,
			}, nil
		},
	}.Operations()...)
}
