package fsm

import (
	"flag"
	"os"
	"testing"

	"go.uber.org/goleak"
)

// update records what the corpus lacks.
var update = flag.Bool("update", false, "record the scripts that have no recording yet")

func TestMain(m *testing.M) {
	if path := os.Getenv(childPath); path != "" {
		os.Exit(child(path))
	}
	goleak.VerifyTestMain(m)
}
