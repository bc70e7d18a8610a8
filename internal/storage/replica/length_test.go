package replica

import (
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// TestDividedReplica completes one replica from another, which divides it into three files.
func TestDividedReplica(t *testing.T) {
	const whole = 2*length*time.Second + segmentOverlap
	for name, cataloged := range map[string]time.Duration{"exact": whole, "with the overlap of 0.7.0": whole + 2*segmentOverlap} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "a", "b")
			b := c.begin()
			c.record(c.nodes["a"], b.session, overlappingEpoch, 3, 4)
			c.record(c.nodes["b"], b.session, overlappingEpoch, 0, length)
			c.end(b, cataloged)
			c.rounds(4)
			for id, n := range c.nodes {
				rec, err := n.Open(b.session)
				assert.NoError(t, err)
				if got := rec.Summary().Duration; got != whole || n.Truncated(b.session) {
					t.Errorf("%s has %v of %v, and Truncated is %v", id, got, whole, n.Truncated(b.session))
				}
				n.verify(t.Context(), b.session)
				n.inspect(t.Context())
				c.expectFaults(id)
			}
			if got, err := c.catalog.Recording(t.Context(), b.session); got.Duration != cataloged {
				t.Errorf("the catalog has %v, want %v; error %v", got.Duration, cataloged, err)
			}
		})
	}
}
