package alerts

import (
	"encoding/json"
	"maps"
	"os"
	"strings"
	"sync"
	"time"

	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/health"
)

// reminderInterval is how often a lasting problem is sent again.
const reminderInterval = 24 * time.Hour

// eventReminderInterval is the same for an event that nobody dismisses.
const eventReminderInterval = 30 * reminderInterval

// history remembers when an email about each problem was last sent, by any node. It is saved to a
// file, so that a board that keeps rebooting does not send an email each time.
type history struct {
	file   string
	checks *health.Monitor

	mu     sync.Mutex
	sentAt map[string]time.Time
}

// loadHistory reads the saved history. It treats a missing or damaged file as empty; at worst, an
// email is then sent twice.
func loadHistory(file string, checks *health.Monitor) *history {
	h := &history{file: file, checks: checks, sentAt: map[string]time.Time{}}
	var saved map[string]time.Time
	if text, err := os.ReadFile(file); err == nil && json.Unmarshal(text, &saved) == nil {
		for key, at := range saved {
			// Derive the time from time.Now, so that it has a monotonic clock reading. It is never
			// in the future, even if the clock has been set back.
			h.sentAt[key] = time.Now().Add(-max(0, time.Since(at)))
		}
	}
	return h
}

// keyOf identifies a problem across nodes and over time. Each occurrence of an event, such as a
// repair, has its own key. Any other problem has the same key each time that it recurs.
func (h *history) keyOf(p Problem) string {
	if !h.checks.Reason(p.Kind).IsEvent {
		p.Event = ""
	}
	return p.key() + p.Item
}

// ages returns the seconds since each problem was sent, and removes the entries that are due for a
// reminder.
func (h *history) ages() map[string]int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.sentAt, func(key string, at time.Time) bool {
		if kind, _, _ := strings.Cut(key, "/"); h.checks.Reason(kind).IsEvent {
			return time.Since(at) >= eventReminderInterval
		}
		return time.Since(at) >= reminderInterval
	})
	ages := make(map[string]int64, len(h.sentAt))
	for key, at := range h.sentAt {
		ages[key] = int64(time.Since(at) / time.Second)
	}
	return ages
}

// mergeAges merges another node's history, as returned by its ages method, keeping the later time
// for each problem.
func (h *history) mergeAges(ages map[string]int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, seconds := range ages {
		// Ages are rounded down. Without the margin, times would creep forward with each exchange.
		if at := time.Now().Add(-time.Duration(seconds) * time.Second); at.Sub(h.sentAt[key]) > time.Minute {
			h.sentAt[key] = at
		}
	}
}

// record notes that problems were sent just now. It remembers them even if saving fails.
func (h *history) record(problems []Problem) error {
	h.mu.Lock()
	for _, p := range problems {
		h.sentAt[h.keyOf(p)] = time.Now()
	}
	text, err := json.Marshal(h.sentAt)
	h.mu.Unlock()
	if err != nil {
		return err
	}
	return atomicfile.Write(h.file, text, 0o600)
}
