package app_test

import (
	"testing"

	"shoal/internal/app/apptest"
)

func TestLivenessNeedsTheDatabase(t *testing.T) {
	n := apptest.Start(t, apptest.Config(t))
	if err := n.CheckLiveness(t.Context()); err != nil {
		t.Errorf("running node: %v", err)
	}
	n.Stop()
	if n.CheckLiveness(t.Context()) == nil {
		t.Error("the check passes with a closed database")
	}
}
