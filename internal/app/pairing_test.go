package app_test

import (
	"testing"

	"shoal/internal/app/apptest"
)

func TestPairingNeedsClustering(t *testing.T) {
	t.Parallel()
	c := logInAsRoot(t, apptest.Start(t, apptest.Config(t)))
	c.wantError("cluster_disabled", "POST", "/cluster/pairing", "")
}
