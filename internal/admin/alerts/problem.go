// Package alerts tracks the problems that need an administrator's attention. It lists them on the
// admin overview page, and sends the urgent ones by email.
//
// Problems are not replicated, and sending writes nothing to the Raft log, so alerts also work
// without quorum and on a full disk. Instead, nodes query each other for their problems and for the
// alerts that have been sent. Among the nodes that can reach each other, the node with the lowest
// ID sends the email.
package alerts

import (
	"cmp"
	"slices"
	"time"
)

// Kind is a type of problem. The texts for each kind are in the web UI's problems.json, and are
// also used in emails.
type Kind string

// The kinds of problems.
const (
	DeadAir      Kind = "dead_air"    // a live stream is silent
	SourceLost   Kind = "source_lost" // a live stream has lost its source
	NodeLost     Kind = "node_lost"   // another node is unreachable
	NoQuorum     Kind = "no_quorum"
	DiskLow      Kind = "disk_low"  // free space is close to the reserve
	DiskFull     Kind = "disk_full" // the media store or the database is out of space
	Undervoltage Kind = "undervoltage"
	NodeFull     Kind = "node_full"     // the node has no capacity for more viewers
	NodeError    Kind = "node_error"    // the node's replicated state has failed
	NetworkError Kind = "network_error" // some network settings failed to start
	EmailFailed  Kind = "email_failed"
	DoctorCheck  Kind = "check" // a finding of shoal doctor

	DiskMissing       Kind = "disk_missing"      // the recordings disk is not mounted
	DiskFailed        Kind = "disk_failed"       // it is dead or read-only
	RecordingStopped  Kind = "recording_stopped" // a live stream is not being recorded
	QuotaExceeded     Kind = "quota_exceeded"    // it gets no replay because of its owner's quota
	RecordingFailed   Kind = "recording_failed"  // a broadcast has ended without its replay
	ReplayIncomplete  Kind = "replay_incomplete"
	VideosRecovered   Kind = "videos_recovered"  // unknown recordings have become private videos
	Repaired          Kind = "repaired"          // the node has repaired a damaged state file
	RepairUnverified  Kind = "repair_unverified" // it has done so, but may have lost its last change
	FileLost          Kind = "file_lost"         // it has started without one that it could not repair
	BackupFailed      Kind = "backup_failed"
	BucketFailed      Kind = "bucket_failed"      // the S3 bucket is full or unreachable
	CertificateFailed Kind = "certificate_failed" // a certificate cannot be obtained or renewed

	StreamFailing Kind = "stream_failing" // a live stream has a source, but viewers cannot play it
	UplinkPoor    Kind = "uplink_poor"    // the line to the public server does not carry a stream
	UplinkDown    Kind = "uplink_down"    // the public server is unreachable
	ChangeDropped Kind = "change_dropped" // a change that was made meanwhile has been refused
	QueueFilling  Kind = "queue_filling"  // a board is running out of room for such changes
	NodeRejected  Kind = "node_rejected"  // the cluster was restored or promoted without this node, or has removed it

	SourceMissing    Kind = "source_missing"    // a scheduled stream is due, but has no source
	ClockUnconfirmed Kind = "clock_unconfirmed" // it cannot start, because the time may be wrong

	EpisodesAtRisk Kind = "episodes_at_risk" // a limit is about to delete a station's episodes
	LoginExpired   Kind = "login_expired"    // a remote account needs its password again
	OnlyCopy       Kind = "only_copy"        // a withdrawn video's copy is kept, because its recording cannot be read
	SplitFailed    Kind = "split_failed"     // a replay cannot be split at its codec changes
	WrongKey       Kind = "wrong_key"        // an encoder has sent a wrong key or URL

	CaptionsDropped Kind = "captions_dropped" // some live captions were lost to a limit
	CaptionsWaiting Kind = "captions_waiting" // a replay's captions do not fit in its owner's space

	ReviewPending Kind = "review_pending" // grants from a restored backup wait for an administrator

	UpdateAvailable Kind = "update_available" // a newer release has been published
	UpdateFailed    Kind = "update_failed"    // a board has failed to install it
)

// kindSet is the version of the set of kinds that this release sends by email. Increase it in a
// release that adds some, so that they are also sent while an older node is the cluster's sender.
const kindSet = 3

// audience says who sees a kind of problem in the studio.
type audience int

const (
	nobody audience = iota
	admins
	owners // those who manage the stream that is the problem's subject
	allUsers
)

// policy sets whether and when a kind of problem is sent by email, and how long it is listed.
type policy struct {
	sendsEmail bool
	delay      time.Duration // how long the problem must last before it is emailed
	holdTime   time.Duration // how long it stays listed after it was last seen
	// localViewOnly is set if the problem depends on which node observes it. For example, a peer
	// may be unreachable from only one node. A node ignores other nodes' reports of such a problem.
	localViewOnly bool
	// isEvent is set for something that has happened. It has no daily reminder, and is listed until
	// an administrator dismisses it.
	isEvent bool
	kindSet int // the first kindSet with this kind
	studio  audience
	page    string // the path that emails link to, besides the overview
}

// policies holds the policy for each kind of problem. A kind without an entry is listed but never
// emailed.
var policies = map[Kind]policy{
	DeadAir:    {sendsEmail: true}, // no delay, because the stream's dead-air setting has its own
	SourceLost: {sendsEmail: true, delay: 15 * time.Second},
	NodeLost:   {sendsEmail: true, delay: time.Minute, localViewOnly: true},
	NoQuorum:   {sendsEmail: true, delay: time.Minute, localViewOnly: true},
	DiskLow:    {sendsEmail: true},
	DiskFull:   {sendsEmail: true},
	// The sensor reports a voltage dip for only two seconds.
	Undervoltage: {sendsEmail: true, holdTime: 10 * time.Minute},

	DiskMissing:      {sendsEmail: true, kindSet: 1, studio: allUsers},
	DiskFailed:       {sendsEmail: true, kindSet: 1, studio: allUsers},
	RecordingStopped: {sendsEmail: true, kindSet: 1, studio: owners},
	QuotaExceeded:    {sendsEmail: true, kindSet: 1, studio: owners},
	RecordingFailed:  {sendsEmail: true, kindSet: 1, studio: owners, isEvent: true},
	ReplayIncomplete: {sendsEmail: true, kindSet: 1, studio: owners, isEvent: true},
	VideosRecovered:  {sendsEmail: true, kindSet: 1, studio: admins, isEvent: true, page: "/my/videos"},
	Repaired:         {sendsEmail: true, kindSet: 1, studio: admins, isEvent: true},
	RepairUnverified: {sendsEmail: true, kindSet: 1, studio: admins, isEvent: true},
	FileLost:         {sendsEmail: true, kindSet: 1, studio: admins, isEvent: true},
	BackupFailed:     {sendsEmail: true, kindSet: 1, studio: admins},
	// The delay covers the first retries, which come after one and three minutes.
	CertificateFailed: {sendsEmail: true, kindSet: 1, studio: admins, delay: 5 * time.Minute},

	StreamFailing: {sendsEmail: true, kindSet: 1, delay: time.Minute},
	ChangeDropped: {sendsEmail: true, kindSet: 1, studio: owners, isEvent: true},
	UplinkPoor:    {sendsEmail: true, kindSet: 1, delay: time.Minute},
	UplinkDown:    {sendsEmail: true, kindSet: 1, delay: time.Minute, localViewOnly: true},

	// The delays give a board time to reach its camera and a time server after it has booted.
	SourceMissing:    {sendsEmail: true, kindSet: 2, studio: owners, delay: time.Minute},
	ClockUnconfirmed: {sendsEmail: true, kindSet: 2, studio: owners, delay: 5 * time.Minute},

	EpisodesAtRisk: {sendsEmail: true, kindSet: 2, studio: owners, isEvent: true, page: "/admin/storage"},
	BucketFailed:   {sendsEmail: true, kindSet: 2, delay: 10 * time.Minute, page: "/admin/storage"},
	LoginExpired:   {sendsEmail: true, kindSet: 2, studio: admins, page: "/my/publishing"},
	SplitFailed:    {sendsEmail: true, kindSet: 2, studio: owners, delay: 5 * time.Minute},
	WrongKey:       {studio: allUsers}, // anyone can cause it, so it is not emailed

	CaptionsDropped: {studio: owners, isEvent: true},
	CaptionsWaiting: {studio: owners},

	QueueFilling: {sendsEmail: true, kindSet: 3, studio: allUsers},
	OnlyCopy:     {sendsEmail: true, kindSet: 3, studio: owners, delay: time.Minute, page: "/my/publishing"},
	NodeRejected: {sendsEmail: true, kindSet: 3, studio: admins, delay: time.Minute, localViewOnly: true},

	UpdateAvailable: {sendsEmail: true, kindSet: 3, isEvent: true, page: "/admin/updates"},
	UpdateFailed:    {sendsEmail: true, kindSet: 3, isEvent: true, page: "/admin/updates"},
}

// Problem is something that needs attention.
type Problem struct {
	Kind    Kind   `json:"kind" doc:"Such as dead_air, source_lost, node_lost, no_quorum, disk_low, disk_full, disk_missing, disk_failed, recording_failed, repaired, certificate_failed, undervoltage, or check for a finding of shoal doctor."`
	Warning bool   `json:"warning" doc:"Nothing has failed yet."`
	Subject string `json:"subject" doc:"The stream's UUID, the node's ID or the certificate's host. Empty for the whole cluster."`
	Name    string `json:"name" doc:"The name of the stream or node."`
	Check   string `json:"check,omitempty" doc:"The name of the doctor's check."`
	Detail  string `json:"detail,omitempty" doc:"In English."`
	Event   string `json:"event,omitempty" doc:"Identifies something that has happened and can be dismissed, such as a repair."`
	Count   int    `json:"count,omitempty" doc:"The number of recovered videos, or of grants that wait for review."`
	// Seconds is an age and not a time, because the nodes' clocks may be wrong.
	Seconds int64 `json:"seconds" doc:"How long the problem has lasted. 0 for a check."`
}

// key identifies a problem across nodes and over time.
func (p Problem) key() string { return string(p.Kind) + "/" + p.Subject + "/" + p.Check + p.Event }

func (p Problem) age() time.Duration { return time.Duration(p.Seconds) * time.Second }

// merge sorts problems, failures first and then events, and removes the duplicates that arise when
// several nodes report the same problem.
func merge(all []Problem) []Problem {
	rank := map[bool]int{false: 0, true: 1}
	slices.SortStableFunc(all, func(a, b Problem) int {
		return cmp.Or(
			rank[a.Warning]-rank[b.Warning],
			rank[a.Event == ""]-rank[b.Event == ""],
			cmp.Compare(a.key(), b.key()),
			cmp.Compare(b.Seconds, a.Seconds),
		)
	})
	return slices.CompactFunc(all, func(a, b Problem) bool { return a.key() == b.key() && a.Detail == b.Detail })
}
