package alerts

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"shoal/cluster/agent"
	"shoal/firmware/board"
	"shoal/ingest/limit"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/library"
	"shoal/internal/catalog/offline"
	"shoal/internal/event/calendar"
	"shoal/internal/event/livecaptions"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/capacity"
	"shoal/internal/live/deadair"
	"shoal/internal/live/status"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/network/acme"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/publishing"
	"shoal/internal/storage/retention"
)

// lowDiskBytes is the threshold for the low-disk warning, measured as free space above the reserve.
// That space is enough for three hours of recording at 2 Mbit/s. On a small disk, the threshold is
// a tenth of the disk's size instead.
const lowDiskBytes = 2_700_000_000

// Detector finds problems in the parts of a running node. It is not safe for concurrent use.
type Detector struct {
	Agent     *agent.Agent
	Lives     *broadcast.Lives
	Calendar  *calendar.Service
	DeadAir   *deadair.Monitor
	Library   *library.Library
	Store     *blob.Store
	Capacity  *capacity.Limiter
	Retention *retention.Enforcer
	Mistakes  *limit.Mistakes
	Trims     interface{ FailedSplits() map[string]error }
	Captions  interface{ Losses() []livecaptions.Loss }
	// NetworkFailures explains which network settings failed to start. It is "" if none did.
	NetworkFailures string
	Catalog         *catalog.Catalog
	Queue           *offline.Queue
	DataDir         string
	ACME            *acme.Manager     // nil unless certificates come from ACME
	Internet        *internet.Service // may be nil
	Review          *grants.Review
	// Backup returns the error of the last daily backup, or nil.
	Backup func() error
	// BucketFailing reports whether requests to the S3 bucket are failing.
	BucketFailing func() bool
	// Publishing holds the accounts and copies on other servers.
	Publishing *publishing.Store
	// Updates reports a newer release.
	Updates func(context.Context) []Problem
	// PublicServer returns the ID of the node at the other end of this one's uplink, or "".
	PublicServer func() string

	publishing      publishing.Problems
	publishingIndex uint64
	lastEvents      []Problem
	eventsReadAt    time.Time
}

// Detect returns what is wrong now with the node's streams, its machine and its cluster.
func (d *Detector) Detect(ctx context.Context) []Problem {
	return slices.Concat(
		d.streamProblems(),
		d.calendarProblems(ctx),
		d.encoderMistakes(),
		d.machineProblems(),
		d.storageProblems(),
		d.certificateProblems(),
		d.clusterProblems(ctx),
		d.publishingProblems(ctx),
		d.pendingReview(ctx),
		d.Updates(ctx),
		d.events(ctx),
	)
}

// pendingReview reports that grants from a restored backup wait for an administrator.
func (d *Detector) pendingReview(ctx context.Context) []Problem {
	waiting := d.Review.Waiting(ctx)
	if len(waiting) == 0 {
		return nil
	}
	return []Problem{{Kind: ReviewPending, Warning: true, Count: len(waiting)}}
}

// publishingProblems reports the remote accounts to which nothing can be published, and the copies
// that a withdrawal could not delete.
func (d *Detector) publishingProblems(ctx context.Context) (all []Problem) {
	if index := d.Catalog.Index(); index != d.publishingIndex {
		d.publishing, _ = d.Publishing.Problems(ctx) // machineProblems reports a failed database
		d.publishingIndex = index
	}
	for _, login := range d.publishing.ExpiredLogins {
		all = append(all, Problem{Kind: LoginExpired, Subject: login.ID, Name: login.Name})
	}
	for _, c := range d.publishing.OnlyCopies {
		all = append(all, Problem{Kind: OnlyCopy, Subject: c.Video, Name: c.Title, Detail: c.Account})
	}
	return all
}

// encoderMistakes reports the last encoder that was rejected for a wrong key or URL.
func (d *Detector) encoderMistakes() []Problem {
	m, ok := d.Mistakes.Latest()
	if !ok {
		return nil
	}
	detail := fmt.Sprintf("Incorrect %s over %s", m.Cause, m.Protocol)
	if m.IsEncoder {
		detail += " from " + m.From.String()
	}
	return []Problem{{Kind: WrongKey, Warning: true, Detail: detail}}
}

// certificateProblems reports the hosts whose certificate cannot be obtained or renewed.
func (d *Detector) certificateProblems() (all []Problem) {
	if d.Internet != nil {
		for _, f := range d.Internet.Failures() {
			// The prefix of the subject makes the UI link to the Internet page.
			all = append(all, Problem{
				Kind:    CertificateFailed,
				Warning: f.StillValid,
				Subject: "internet:" + f.Host,
				Name:    f.Host,
				Detail:  f.Err.Error(),
			})
		}
	}
	if d.ACME == nil {
		return all
	}
	for host, err := range d.ACME.RenewalErrors() {
		all = append(all, Problem{
			Kind:    CertificateFailed,
			Warning: d.ACME.HasCertificate(host),
			Subject: host,
			Name:    host,
			Detail:  err.Error(),
		})
	}
	return all
}

// streamProblems reports the streams that are silent, have lost their source or do not reach their
// viewers. It ignores streams that their owner has paused.
func (d *Detector) streamProblems() (all []Problem) {
	add := func(kind Kind, id media.LiveID) {
		if v, ok := d.Library.Video(string(id)); ok && !d.Lives.IsPaused(id) {
			all = append(all, Problem{Kind: kind, Subject: v.UUID, Name: v.Name})
		}
	}
	for _, id := range d.Lives.LostSources() {
		add(SourceLost, id)
	}
	for id, reason := range d.DeadAir.Active() {
		if reason == deadair.NoSource {
			add(SourceLost, id)
		} else {
			add(DeadAir, id)
		}
	}
	for _, s := range d.Lives.Local() {
		if s.RehearsalOf != "" || s.State != broadcast.Running {
			continue
		}
		p, isProblem := problemOf(status.Of(&s, nil, false).Problem)
		if v, ok := d.Library.Video(string(s.ID)); ok && isProblem {
			p.Subject, p.Name = v.UUID, v.Name
			all = append(all, p)
		}
	}
	return all
}

// problemOf converts a stream's worst finding, which may be nil. Warnings about the encoder are left
// to the stream's owner.
func problemOf(f *status.StreamFinding) (Problem, bool) {
	if f == nil {
		return Problem{}, false
	}
	p := Problem{Kind: StreamFailing, Warning: f.Severity != string(vitals.Error), Detail: f.Text}
	if strings.HasPrefix(f.Code, "internet_") {
		p.Kind = UplinkPoor
	}
	return p, p.Kind == UplinkPoor || !p.Warning
}

// machineProblems reports the problems with this node's disk, database, power supply and capacity.
func (d *Detector) machineProblems() (all []Problem) {
	status := d.Agent.Node().Status()
	switch disk := d.Store.Disk(); {
	case disk.Low || status.DiskFull:
		all = append(all, Problem{Kind: DiskFull})
	case disk.Err == nil && disk.Free-disk.Reserve < min(lowDiskBytes, disk.Total/10):
		all = append(all, Problem{Kind: DiskLow, Warning: true})
	}
	if status.Err != nil {
		all = append(all, Problem{Kind: NodeError, Detail: status.Err.Error()})
	}
	if d.NetworkFailures != "" {
		all = append(all, Problem{Kind: NetworkError, Detail: d.NetworkFailures})
	}
	if low := board.Undervoltage(os.DirFS("/")); low != nil && *low {
		all = append(all, Problem{Kind: Undervoltage})
	}
	if d.Capacity.Status().Full {
		all = append(all, Problem{Kind: NodeFull, Warning: true})
	}
	return all
}

// clusterProblems reports unreachable nodes, a lost quorum and an offline queue that fills up.
func (d *Detector) clusterProblems(ctx context.Context) (all []Problem) {
	if !d.Agent.Several() { // a single node has no peers or quorum to lose
		return nil
	}
	if filling, full := d.Queue.Fullness(); filling {
		all = append(all, Problem{Kind: QueueFilling, Warning: !full, Subject: d.Agent.ID(), Name: d.Agent.Name()})
	}
	if d.Agent.Rejected() { // the line works, and waiting will not help
		return append(all, Problem{Kind: NodeRejected, Subject: d.Agent.ID(), Name: d.Agent.Name()})
	}
	members, _ := d.Agent.Members(ctx) // machineProblems reports a failed database
	for _, m := range members {
		if !m.Expected && !d.Agent.Alive(m.ID) && !d.mayBeOff(ctx, m.ID) { // Expected: has never connected
			kind := NodeLost
			if m.ID == d.PublicServer() {
				kind = UplinkDown
			}
			all = append(all, Problem{Kind: kind, Subject: m.ID, Name: m.Name})
		}
	}
	if !d.Agent.Node().Quorum() {
		all = append(all, Problem{Kind: NoQuorum, Name: d.Agent.Name()})
	}
	return all
}

// mayBeOff reports whether a node is a venue's board that was not broadcasting when it disappeared.
func (d *Detector) mayBeOff(ctx context.Context, node string) bool {
	if !d.Agent.AtVenue(node) || d.Agent.AtVenue(d.Agent.ID()) || d.Lives.Awaits(node) {
		return false
	}
	abandoned, err := d.Catalog.HasAbandoned(ctx, node)
	return err == nil && !abandoned
}

// droppedChanges reports the changes that a board has made without its uplink and could not commit.
func (d *Detector) droppedChanges(ctx context.Context) (all []Problem) {
	// machineProblems reports a failed database.
	dropped, _ := offline.DroppedSince(ctx, d.Agent.Node(), d.Agent.Node().Now().Add(-failedRecordingLifetime))
	for _, c := range dropped {
		all = append(all, Problem{Kind: ChangeDropped, Subject: c.Video, Name: c.Title, Event: c.Queue, Detail: c.Reasons})
	}
	return all
}
