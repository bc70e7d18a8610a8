package health

import (
	"context"
	"time"
)

// Check declares how one kind of promise is checked. A promise is something that an owner has turned
// on and expects to work, such as recording a stream.
type Check struct {
	// Name identifies the check in the API and in metrics, so it must never change.
	Name  string
	Scope Scope
	// Reasons lists the reasons that Observe can give. A node also needs them for its peers' results.
	Reasons []*Reason
	// Interval is the time between two observations, if that may be longer than 2 s.
	Interval time.Duration
	// Observe returns the results for the promises that this node knows. It returns none if nothing is
	// turned on. It is never called concurrently. After an error, all results are Unknown.
	Observe func(context.Context) ([]Result, error)
}

// Scope says what the subjects of a check's results are.
type Scope string

// The scopes.
const (
	// OfSite is for a node, the cluster or anything else that is no video.
	OfSite Scope = ""
	// OfVideo is for a replay, or for a stream apart from its current broadcast. The subject is its UUID.
	OfVideo Scope = "video"
	// OfBroadcast is like OfVideo, but its problems also change the stream's status and enter its summary.
	OfBroadcast Scope = "broadcast"
)

// Reason declares one way in which a promise can be broken, and who is told.
type Reason struct {
	// Code is the problem's kind in the API, so it must never change. It also selects the texts.
	Code string
	// Warning means that nothing has failed yet. A warning does not stop the heartbeat, the
	// periodic signal that tells an outside monitoring service that all is well.
	Warning bool
	// Grace is how long a result may be other than Good before it is reported. Until then it is Unknown.
	Grace time.Duration
	// Hold is how long the problem remains after it was last observed.
	Hold time.Duration
	// IsEvent is set for something that has happened. Its results have an Event, and are listed until
	// an administrator dismisses them.
	IsEvent bool
	// Dismissible lets a stream's crew silence the problem until it has been solved and recurs.
	Dismissible bool
	// LocalView is set if the problem depends on the node that observes it, such as an unreachable
	// peer. Other nodes then ignore the result.
	LocalView bool

	// Audience sees the problem on all pages of the studio. The overview lists every problem.
	Audience Audience
	// Page is the path of the page on which the problem can be solved. It may contain "{subject}".
	Page string
	// EmailedSince is the first release that sends the problem by email, or NeverEmailed.
	EmailedSince Release
	// EmailDelay is how long the problem must last before it is sent by email and before it stops
	// the heartbeat.
	EmailDelay time.Duration
}

// Audience says who sees a problem in the studio.
type Audience int

// The audiences.
const (
	Nobody Audience = iota
	Admins
	Owners // those who manage the video that is the problem's subject
	AllUsers
)

// Release identifies the reasons that a release sends by email. During an upgrade, the node that
// usually sends the emails may run an older release. A newer node then sends the reasons that the
// older release does not know.
type Release int

// The releases that added reasons.
const (
	NeverEmailed Release = iota
	Release030
	Release040
	Release050
	Release060
	Release070
	Release080

	LatestRelease = Release080
)

// StudioPage is the Reason.Page of a stream's studio.
const StudioPage = "/studio/{subject}"

// Unchecked is the reason of a result that has been Unknown for too long.
var Unchecked = &Reason{Code: "unchecked", Warning: true, EmailedSince: Release070, EmailDelay: 5 * time.Minute}
