// Package alerts tells people about the problems that the checks of package health find. It lists them
// on the admin overview page and in the studio, and sends the urgent ones by email.
//
// Problems are not replicated, and sending writes nothing to the Raft log, so alerts also work
// without quorum and on a full disk. Instead, nodes query each other for their results and for the
// alerts that have been sent. Among the nodes that can reach each other, the node with the lowest
// ID sends the email.
package alerts

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"shoal/internal/sys/health"
)

// DoctorCheck is the kind of a finding of shoal doctor. The other kinds are the codes of the checks'
// reasons. Their texts are in the web UI's problems.json, and are also used in emails.
const DoctorCheck = "check"

// Problem is something that needs attention.
type Problem struct {
	Kind    string `json:"kind" doc:"Such as dead_air, source_lost, node_lost, no_quorum, disk_low, disk_full, disk_missing, disk_failed, recording_failed, repaired, certificate_failed, undervoltage, unchecked, or check for a finding of shoal doctor."`
	Warning bool   `json:"warning" doc:"Nothing has failed yet."`
	Subject string `json:"subject" doc:"The stream's UUID, the node's ID or the certificate's host. Empty for the whole cluster."`
	Name    string `json:"name" doc:"The name of the stream or node."`
	Item    string `json:"item,omitempty" doc:"Which part of the subject has the problem, such as a restream target or a language."`
	Check   string `json:"check,omitempty" doc:"The name of the doctor's check."`
	Detail  string `json:"detail,omitempty" doc:"In English."`
	Event   string `json:"event,omitempty" doc:"Identifies something that has happened and can be dismissed, such as a repair."`
	Count   int    `json:"count,omitempty" doc:"The number of recovered videos, or of grants that wait for review."`
	Page    string `json:"page,omitempty" doc:"The path of the page on which the problem can be solved."`
	// Scope lets a stream's studio leave out the problems of other videos.
	Scope health.Scope `json:"scope,omitempty" enum:"video,broadcast" doc:"Set if the problem is about a video or its current broadcast."`
	// Seconds is an age and not a time, because the nodes' clocks may be wrong.
	Seconds int64 `json:"seconds" doc:"How long the problem has lasted. 0 for a check."`
}

// problemOf converts a result that has a reason.
func problemOf(r *health.Result) Problem {
	return Problem{
		Kind:    r.Reason,
		Warning: r.Warning,
		Subject: r.Subject,
		Name:    r.Name,
		Item:    r.Label,
		Detail:  r.Detail,
		Event:   r.Event,
		Count:   r.Count,
		Page:    r.Page,
		Scope:   r.Scope,
		Seconds: r.Seconds,
	}
}

// problemsOf returns the problems among results. Several checks or nodes may find the same problem,
// which is then listed once. All of a subject's results that could not be checked also become one
// problem, because they usually have one cause.
func problemsOf(results []health.Result) []Problem {
	problems := []Problem{}
	for i := range results {
		if !results[i].IsProblem() {
			continue
		}
		p := problemOf(&results[i])
		if p.Kind == health.Unchecked.Code {
			p.Item = "" // the combined problem covers all items of its subject
		}
		j := slices.IndexFunc(problems, func(other Problem) bool { return other.key() == p.key() && other.Item == p.Item })
		if j < 0 {
			problems = append(problems, p)
		} else {
			problems[j].absorb(p)
		}
	}
	return problems
}

// absorb adds another report of the same problem.
func (p *Problem) absorb(other Problem) {
	p.Warning = p.Warning && other.Warning
	p.Seconds = max(p.Seconds, other.Seconds)
	if !strings.Contains(p.Detail, other.Detail) {
		p.Detail = strings.TrimSpace(p.Detail + "\n" + other.Detail)
	}
}

// key identifies an occurrence of a problem across nodes. Dismissals are stored under it.
func (p Problem) key() string { return p.Kind + "/" + p.Subject + "/" + p.Check + p.Event }

func (p Problem) age() time.Duration { return time.Duration(p.Seconds) * time.Second }

// merge sorts problems, failures first and then events, and removes the duplicates that arise when
// several nodes report the same problem.
func merge(all []Problem) []Problem {
	// Sort false before true. Among duplicates the oldest comes first, and so is the one kept.
	rank := map[bool]int{false: 0, true: 1}
	slices.SortStableFunc(all, func(a, b Problem) int {
		return cmp.Or(
			rank[a.Warning]-rank[b.Warning],
			rank[a.Event == ""]-rank[b.Event == ""],
			cmp.Compare(a.key(), b.key()),
			cmp.Compare(a.Item, b.Item),
			cmp.Compare(b.Seconds, a.Seconds),
		)
	})
	return slices.CompactFunc(all, func(a, b Problem) bool { return a.key() == b.key() && a.Item == b.Item && a.Detail == b.Detail })
}
