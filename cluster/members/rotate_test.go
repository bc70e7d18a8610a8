package members

import (
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func withRotation(reg *state.Registry) {
	Register(reg)
	RegisterRotation(reg)
}

func TestRotation(t *testing.T) { rotation(t, fsmtest.New(t, withRotation)) }

// rotation replaces the CA while a node joins with a token from the old one.
func rotation(t *testing.T, s *fsmtest.State) {
	m, ctx := New(s, s), t.Context()
	assert.NoError(t, m.CreateCluster(ctx, Authority{"c", []byte("old"), []byte("sealed")}, nodeAt("1", 7, tables(), 0)))
	must[time.Time](t)(m.CreateToken(ctx, "T", []byte("key"), Media, time.Hour, 2))
	assert.NoError(t, m.Admit(ctx, "T", []byte("key"), []byte("mine"), nodeAt("2", 7, tables(), 0)))
	both := []string{"1", "2"}
	wantRefusal(t, m.ReplaceAuthority(ctx, []byte("sealed"), []byte("new"), []byte("resealed"), both[:1]), ErrRotationConflict)
	assert.NoError(t, m.ReplaceAuthority(ctx, []byte("sealed"), []byte("new"), []byte("resealed"), both))
	wantRefusal(t, m.ReplaceAuthority(ctx, []byte("sealed"), []byte("rival"), []byte("rival"), both), ErrRotationConflict)
	wantRefusal(t, m.Admit(ctx, "T", []byte("key"), []byte("mine"), nodeAt("3", 7, tables(), 0)), ErrNoToken)
	if a, _, err := m.Authority(ctx); err != nil || string(a.Certificate) != "new" || string(a.Sealed) != "resealed" {
		t.Errorf("CA is %+v, error %v", a, err)
	}
}
