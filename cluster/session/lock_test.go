package session

import (
	"errors"
	"os/exec"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestLock(t *testing.T) {
	dir := t.TempDir()
	unlock, err := Lock(dir)
	assert.NoError(t, err)
	if _, err := Lock(dir); !errors.Is(err, ErrLocked) {
		t.Errorf("a second node: %v", err)
	}
	unlock()
	again, err := Lock(dir)
	assert.NoError(t, err)
	again()
}

func TestUnlockWhileStartingProcesses(t *testing.T) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 30 {
			if err := exec.Command("true").Run(); err != nil {
				t.Error(err)
			}
		}
	}()
	defer func() { <-done }()
	for dir := t.TempDir(); ; {
		unlock, err := Lock(dir)
		assert.NoError(t, err)
		unlock()
		select {
		case <-done:
			return
		default:
		}
	}
}
