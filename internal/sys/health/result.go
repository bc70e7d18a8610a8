package health

import (
	"net/url"
	"strings"
	"time"
)

// A "promise" is something that an owner has turned on and expects to work, such as recording a
// stream or restreaming it. A check observes whether each promise is kept or broken. A promise is
// identified by its check, its "subject" (a video, a node or a host) and, if the subject has
// several, its "item" (such as one restream). A Reason is one way in which a promise can be broken.

// State says whether a promise is kept.
type State string

// The states.
const (
	Good    State = "good"
	Bad     State = "bad"
	Unknown State = "unknown"
)

// Result is the state of one promise. Nodes exchange results, and the API returns them.
type Result struct {
	// A check sets the following fields.

	State State `json:"state" enum:"good,bad,unknown"`
	// A result without a subject and a name is about this node. A video's name may be left out.
	Subject string `json:"subject" doc:"A video's UUID, a node's ID or a host. Empty for the whole cluster."`
	Name    string `json:"name" doc:"The subject's name."`
	// Item, Label and Detail are shown to a stream's crew, so they must not contain secrets.
	Item    string             `json:"item,omitempty" doc:"Tells a subject's promises apart, such as two restreams."`
	Label   string             `json:"label,omitempty" doc:"The item's name, such as a host or a language."`
	Reason  string             `json:"reason,omitempty" doc:"The kind of problem. Empty if there is none, or none is confirmed yet."`
	Warning bool               `json:"warning,omitempty" doc:"Nothing has failed yet."`
	Detail  string             `json:"detail,omitempty" doc:"In English."`
	Count   int                `json:"count,omitempty"`
	Values  map[string]float64 `json:"values,omitempty" doc:"What was observed, such as lateSeconds."`
	Event   string             `json:"event,omitempty" doc:"Identifies an occurrence that can be dismissed."`
	Finding string             `json:"finding,omitempty" doc:"The code under which the studio's status already reports the problem."`
	Page    string             `json:"page,omitempty" doc:"The path of the page on which the problem can be solved."`
	Idle    bool               `json:"idle,omitempty" doc:"Nothing is due now, such as during a break."`
	Quiet   bool               `json:"quiet,omitempty" doc:"The problem is shown only in its stream's studio, and raises no alert."`
	// Elsewhere marks a promise that this node expects another one to report; see Merger.
	Elsewhere bool `json:"elsewhere,omitempty" doc:"The node that observes the promise has not reported it."`

	// The Monitor and the readers set the following fields.

	Check string `json:"check" doc:"Such as source, recording, restream or viewers."`
	Scope Scope  `json:"scope,omitempty" enum:"video,broadcast"`
	// Seconds is an age and not a time, because the nodes' clocks may be wrong.
	Seconds     int64  `json:"seconds" doc:"How long the state has lasted."`
	Text        string `json:"text,omitempty" doc:"The problem and its remedy, in English."`
	AllSubjects bool   `json:"allSubjects,omitempty" doc:"The whole check has not reported. The subject is its node."`
	Dismissed   bool   `json:"dismissed,omitempty"`
}

// Kept returns the result for a promise that was observed to be kept.
func Kept(subject string) Result { return Result{State: Good, Subject: subject} }

// NotDue returns the result for a promise that requires nothing at the moment.
func NotDue(subject string) Result { return Result{State: Good, Subject: subject, Idle: true} }

// Pending returns the result for a promise that has not been observed yet. It becomes a problem if
// it lasts for 20 s.
func Pending(subject string) Result { return Result{State: Unknown, Subject: subject} }

// Expected returns the result for a promise that another node must report.
func Expected(subject string) Result {
	return Result{State: Unknown, Subject: subject, Elsewhere: true}
}

// Broken returns the result for a promise that is broken for this reason. The detail may be empty.
func (r *Reason) Broken(subject, detail string) Result {
	return Result{State: Bad, Subject: subject, Reason: r.Code, Warning: r.Warning, Detail: detail}
}

// If returns the only result of a check of this node: Broken if isBroken is true, and otherwise Kept.
func (r *Reason) If(isBroken bool) []Result {
	if isBroken {
		return []Result{r.Broken("", "")}
	}
	return []Result{Kept("")}
}

// IfError is like If, with the error as the detail.
func (r *Reason) IfError(err error) []Result {
	if err != nil {
		return []Result{r.Broken("", err.Error())}
	}
	return []Result{Kept("")}
}

// PageOf returns the reason's Page for a subject.
func (r *Reason) PageOf(subject string) string {
	return strings.ReplaceAll(r.Page, "{subject}", url.QueryEscape(subject))
}

// For returns the result with an item and its label.
func (r Result) For(item, label string) Result {
	r.Item, r.Label = item, label
	return r
}

// Named returns the result with its subject's name.
func (r Result) Named(name string) Result {
	r.Name = name
	return r
}

// IsProblem reports whether the result needs someone's attention.
func (r *Result) IsProblem() bool { return r.Reason != "" && !r.Quiet && !r.Dismissed }

// IsPending reports whether the result is unknown, but has not been for long enough to be a problem.
// A Quiet result raises no alert, and never counts as pending.
func (r *Result) IsPending() bool { return r.State == Unknown && r.Reason == "" && !r.Quiet }

// Concerns reports whether the result is about a promise of the given video.
// A result with AllSubjects stands for a whole check that has not reported. It concerns every video
// if that check is about broadcasts, and otherwise none.
func (r *Result) Concerns(uuid string) bool {
	if r.AllSubjects {
		return r.Scope == OfBroadcast
	}
	return r.Scope != OfSite && r.Subject == uuid
}

// Age returns how long the state has lasted.
func (r *Result) Age() time.Duration { return time.Duration(r.Seconds) * time.Second }

// promise identifies what a result is about, across nodes and over time.
type promise struct{ check, subject, item string }

func (r *Result) promise() promise { return promise{r.Check, r.Subject, r.Item} }
