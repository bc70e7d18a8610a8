package jobs

import (
	"errors"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// No time passes between a change and the job's question, so the supervisor has not acted yet.
func TestJobIsNotAuthorizedAfterChange(t *testing.T) {
	for name, change := range map[string]func(*testCluster){
		"replaced": func(c *testCluster) { c.set("two") },
		"removed":  func(c *testCluster) { assert.NoError(c, c.store.Delete(c.Context(), "stream", "job")) },
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, Spec[string]{Node: func(string) string { return "a" }}, func(c *testCluster) {
				c.set("one")
				c.expect(time.Second, Running, "a:one")
				s := c.nodes["a"]
				s.mu.Lock()
				job := s.jobs[jobID{stream: "stream", name: "job"}]
				s.mu.Unlock()

				assert.NoError(c, c.store.Set(c.Context(), "stream", "other", "value", false))
				assert.NoError(c, job.Authorize(c.Context()))
				change(c)
				if err := job.Authorize(c.Context()); !errors.Is(err, errWithdrawn) {
					c.Errorf("got %v, want %v", err, errWithdrawn)
				}
			})
		})
	}
}
