package fsm

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestWriteCopyRejectsDamagedValue(t *testing.T) {
	k := newTestMachine(t)
	k.must(do{What: "new", N: 1, Text: "title", Blob: []byte("intact value")})
	assert.NoError(t, k.Close())
	k.open(Options{})
	raw, err := os.ReadFile(k.path)
	if err == nil {
		err = os.WriteFile(k.path, bytes.ReplaceAll(raw, []byte("intact value"), []byte("intact valud")), 0o600)
	}
	assert.NoError(t, err)
	var out bytes.Buffer
	if _, err := k.WriteCopy(&out); !errors.Is(err, ErrDamaged) || out.Len() > 0 {
		t.Errorf("WriteCopy wrote %d bytes and returned %v, want none and ErrDamaged", out.Len(), err)
	}
}
