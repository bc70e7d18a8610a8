package follows

import (
	"testing"

	"shoal/internal/testkit/assert"
)

func TestCanChangeDomain(t *testing.T) {
	f, _ := open(t)
	s, ctx := fixture{t, f}, t.Context()
	assert.NoError(s, f.RecordDomain(ctx, "live.example"))
	if can, err := f.CanChangeDomain(ctx); !can || err != nil {
		t.Errorf("without follows: got %v, %v", can, err)
	}
	s.followed(instance("a.example"), localActor, "https://a.example/f/1", nil, Accepted, Accepted)
	if can, err := f.CanChangeDomain(ctx); can || err != nil {
		t.Errorf("with a follower: got %v, %v", can, err)
	}
}
