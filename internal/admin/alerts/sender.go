package alerts

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/sys/health"
	"shoal/internal/sys/retry"
)

// Every node runs the sender, but each problem should be emailed by only one of them. Nodes may run
// different releases, and a newer release emails more kinds of problems. A "kind set" is a number
// for the kinds that a release emails, and a higher set includes the lower ones. A node emails only
// the kinds above the set that other nodes already "cover".

const (
	sendInterval = 5 * time.Second
	// minEmailInterval is the shortest time between two emails. Problems that arise during this
	// interval are combined into one email.
	minEmailInterval = time.Minute
	// maxRetryDelay limits the wait after a failure. Frequent failed logins can lock an account.
	maxRetryDelay = 15 * time.Minute
)

// runSender emails the cluster's due problems whenever this node is the sender, until ctx ends.
func (m *Monitor) runSender(ctx context.Context) {
	minInterval := cmp.Or(m.opts.EmailInterval, minEmailInterval)
	var (
		notBefore time.Time // earliest time for the next email
		backoff   = minInterval
		wasDue    bool // problems were already due at the previous tick
	)
	for range retry.Every(ctx, min(sendInterval, minInterval)) {
		setting, err := m.opts.Setting(ctx)
		if err != nil {
			continue
		}
		// Stop backing off if the setting has changed since the last failure, or that is a day old.
		if m.clearFailure(setting) {
			notBefore, backoff = time.Time{}, minInterval
		}
		isEmailOff := setting == nil
		if isEmailOff || len(m.confirmedRecipients(ctx, setting)) == 0 {
			continue
		}
		// Leave the sending to another node if that node emails every kind of problem.
		covered := m.coveredKindSet(ctx)
		if covered >= kindSetOf(health.LatestRelease) {
			continue
		}
		due := m.dueProblems(m.collect(ctx, query{}).Problems, setting, covered)
		// Send nothing before notBefore. Also wait one more tick after problems first become due,
		// so that problems with one cause, such as a lost node and lost quorum, share an email.
		if len(due) == 0 || !wasDue || time.Now().Before(notBefore) {
			wasDue = len(due) > 0
			continue
		}
		if m.sendAlert(ctx, setting, due) {
			backoff, wasDue = minInterval, false
			notBefore = time.Now().Add(backoff)
		} else {
			notBefore = time.Now().Add(backoff)
			backoff = min(2*backoff, maxRetryDelay)
		}
	}
}

// coveredKindSet returns the highest kind set (see kindSetOf) that another node emails, or -1 if
// there is none. A kind of problem is emailed by the node with the lowest ID among those that know
// the kind and are able to send. If no node is able to send, every node keeps trying.
func (m *Monitor) coveredKindSet(ctx context.Context) int {
	covered := -1
	// If this node cannot send, it yields to any node that can, whatever that node's ID.
	selfCannotSend := m.report(query{}).cannotSend()
	for _, node := range slices.Sorted(slices.Values(m.opts.Peers())) {
		coversAllKinds := covered >= kindSetOf(health.LatestRelease)
		// The peers are sorted, so from the first higher ID on, this node precedes all the rest.
		selfTakesPrecedence := node > m.opts.Self && !selfCannotSend
		if coversAllKinds || selfTakesPrecedence {
			break
		}
		if r, ok := m.queryPeer(ctx, node, query{KindSet: true}); ok && !r.cannotSend() {
			covered = max(covered, r.KindSet)
		}
	}
	return covered
}

// dueProblems returns the problems that should be emailed now. A problem is due if it is new, if it
// has recurred after the repeat interval, or if it needs a reminder.
func (m *Monitor) dueProblems(problems []Problem, s *Setting, coveredKindSet int) []Problem {
	ages := m.history.ages()
	isDue := func(p Problem) bool {
		reason := m.reason(p)
		// This node emails a kind only if it is emailed at all and no other node covers it.
		isOurs := reason.EmailedSince != health.NeverEmailed && kindSetOf(reason.EmailedSince) > coveredKindSet
		if !isOurs || p.age() < reason.EmailDelay {
			return false
		}
		secondsSinceSent, wasSent := ages[m.history.keyOf(p)]
		if !wasSent {
			return true
		}
		// Omit a problem that has already been emailed if it is a one-time event, if the email was
		// too recent, or if the problem has lasted without a break since the email. A lasting
		// problem becomes due again when its history entry expires (see reminderInterval).
		isTooSoon := secondsSinceSent < s.RepeatMinutes*60
		hasLasted := p.Seconds >= secondsSinceSent // p.Seconds is the problem's age
		return !reason.IsEvent && !isTooSoon && !hasLasted
	}
	return slices.DeleteFunc(problems, func(p Problem) bool { return !isDue(p) })
}

// confirmedRecipients returns the recipients of s that may get alerts now. A recipient gets none once it
// has been removed, or while it waits for review after a restore from a backup.
func (m *Monitor) confirmedRecipients(ctx context.Context, s *Setting) []string {
	waiting := m.opts.Review.Waiting(ctx)
	current, _ := m.opts.Setting(ctx) // nil after a failure
	if current == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.To), func(to string) bool {
		const anySubject = ""
		return !slices.Contains(current.To, to) || waiting.Has(RecipientGrants.Name, anySubject, to)
	})
}

// sendAlert emails the problems, and reports whether any recipient received the email.
// It records delivered problems in the history, and stores the outcome for the email health check.
func (m *Monitor) sendAlert(ctx context.Context, s *Setting, problems []Problem) bool {
	confirmed := *s
	confirmed.To = m.confirmedRecipients(ctx, s)
	if len(confirmed.To) == 0 {
		return false
	}
	err := m.send(ctx, &confirmed, m.compose(ctx, s, problems))
	if ctx.Err() != nil && err != nil {
		return false // the node is stopping, so this is not recorded as the mail server's failure
	}
	failure, _ := errors.AsType[*sendError](err)
	delivered := err == nil || failure != nil && failure.partial
	if delivered {
		m.opts.Log.Info("alert email sent", "problems", len(problems))
		if err := m.history.record(problems); err != nil {
			m.opts.Log.Warn("failed to save the alert history", "error", err)
		}
	}
	if err != nil {
		m.opts.Log.Warn("failed to send alert email", "error", err)
		m.failure.Store(&emailFailure{err: err, isWarning: delivered, setting: s, at: time.Now()})
		m.working.Store(nil)
	} else {
		m.working.Store(s)
		m.failure.Store(nil)
	}
	return delivered
}

// compose writes the email about problems, or the test email if there are none.
func (m *Monitor) compose(ctx context.Context, s *Setting, problems []Problem) message {
	texts, site := m.opts.Texts(s.Language), m.opts.SiteName(ctx)
	text := func(key string, p Problem) string {
		return health.Fill(texts[key], p.Name, p.Item, p.Count)
	}
	origin := strings.TrimSuffix(m.opts.PublicURL, "/")
	subject, paragraphs := texts["email.test.title"], []string{texts["email.test.text"]}
	if len(problems) > 0 {
		subject, paragraphs = text("problem."+problems[0].Kind+".title", problems[0]), nil
	}
	if len(problems) > 1 {
		subject += " (+" + strconv.Itoa(len(problems)-1) + ")"
	}
	for _, p := range problems {
		key := "problem." + p.Kind
		paragraph := text(key+".title", p) + "\n" + text(key+".advice", p)
		if p.Page != "" && origin != "" {
			paragraph += "\n" + origin + p.Page
		}
		if origin != "" {
			paragraph += "\n" + origin + "/help?topic=" + key
		}
		paragraphs = append(paragraphs, paragraph)
	}
	if origin != "" {
		paragraphs = append(paragraphs, origin+"/admin")
	}
	paragraphs = append(paragraphs, text("email.footer", Problem{Name: m.opts.NodeName()}))
	return message{sender: site, subject: "[" + site + "] " + subject, body: strings.Join(paragraphs, "\n\n") + "\n"}
}
