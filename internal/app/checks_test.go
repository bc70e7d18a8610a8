package app_test

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
	"shoal/internal/web"
)

// fault is one way to break what a check watches. It breaks the real thing, never the check.
type fault struct {
	check  string // the check's name
	name   string // what goes wrong
	reason string // the code that the readers must show
	// grants names the kinds of grant that this shows to be watched.
	grants []string
	// flags are added to those of the node.
	flags []string
	// arrange turns the feature on, and returns once it works.
	arrange func(*checkSite) scene
}

// scene is a working feature that a test can break.
type scene struct {
	// stream is the UUID of the stream that is on the air, if the fault is one of its promises.
	stream string
	// finding is the code in the studio's status and the summary, if that is not the fault's reason.
	finding string
	// alarm is the kind in the overview, if another check raises the alarm for this one.
	alarm string
	// isQuiet means that the fault is shown only in the stream's studio.
	isQuiet bool
	// delay is added to the readers' time, if the feature itself acts only at long intervals.
	delay time.Duration

	// isFinal means that the fault is intended, so there is nothing to repair or dismiss.
	isFinal bool

	breakIt func()
	// repair is nil for an event, which the test dismisses instead.
	repair func()
}

// faults lists every fault.
func faults() []fault { return slices.Concat(ordinaryFaults(), rootFaults) }

// ordinaryFaults lists the faults that do not need root. Each area has its own file.
func ordinaryFaults() []fault {
	return slices.Concat(
		streamFaults, jobFaults, deviceFaults, peopleFaults, viewerFaults, outgoingFaults, storageFaults, replayFaults, siteFaults,
		talkFaults,
	)
}

// TestEverythingIsChecked fails for a check that no test breaks, and for a grant that acts by itself
// without a check. A job cannot be registered without one.
func TestEverythingIsChecked(t *testing.T) {
	t.Parallel()
	if len(rootFaults) == 0 {
		t.Skip("some faults need Linux")
	}
	n := apptest.Start(t, apptest.Config(t))
	for _, check := range n.Checks().Names() {
		if !slices.ContainsFunc(faults(), func(f fault) bool { return f.check == check }) {
			t.Errorf("the check %q needs a fault in TestEveryCheck", check)
		}
	}
	for _, kind := range n.Grants().Kinds {
		isWatched := slices.ContainsFunc(faults(), func(f fault) bool { return slices.Contains(f.grants, kind.Name) })
		if kind.ActsByItself && !isWatched {
			t.Errorf("the grant %q acts by itself, so it needs a check and a fault in TestEveryCheck", kind.Name)
		}
	}
}

func TestReasonsHaveTexts(t *testing.T) {
	t.Parallel()
	n := apptest.Start(t, apptest.Config(t))
	english, french := web.ProblemTexts("en"), web.ProblemTexts("fr")
	for _, reason := range n.Checks().Reasons() {
		for _, key := range []string{"problem." + reason.Code + ".title", "problem." + reason.Code + ".advice"} {
			if english[key] == "" || french[key] == english[key] {
				t.Errorf("%s is missing in English or French", key)
			}
		}
		// An email's subject must say what it is about.
		title := english["problem."+reason.Code+".title"]
		if reason.EmailedSince != health.NeverEmailed && !strings.Contains(title, "{") {
			t.Errorf("the title %q names no subject", title)
		}
	}
}

// TestVideoChecksHaveNames fails for a check that the studio's strip would show under its code.
func TestVideoChecksHaveNames(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("../web/ui/locales/en/promises.json")
	assert.NoError(t, err)
	var texts map[string]string
	assert.NoError(t, json.Unmarshal(data, &texts))
	checks := apptest.Start(t, apptest.Config(t)).Checks().NamesOfVideoChecks()
	if !slices.Contains(checks, "restream") {
		t.Fatalf("the checks %v lack restream", checks)
	}
	for _, check := range checks {
		if texts["promise."+check] == "" {
			t.Errorf("promises.json needs the text promise.%s", check)
		}
	}
}

// concurrentFaults is how many faults are tried at once. They mostly wait.
const concurrentFaults = 12

// TestEveryCheck breaks and repairs each fault on its own node. Every reader of the results must be
// quiet before, show the problem within 30 s, and clear it within 30 s of the repair.
//
//shoal:test e2e norace
func TestEveryCheck(t *testing.T) {
	tryFaults(t, startRemoteSite(t), ordinaryFaults())
}

func tryFaults(t *testing.T, remote remoteSite, faults []fault) {
	slots := make(chan struct{}, concurrentFaults)
	var wg sync.WaitGroup
	for _, f := range faults {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			t.Run(f.check+"/"+f.name, func(t *testing.T) { startCheckSite(t, remote, f.flags...).try(f) })
		})
	}
	wg.Wait()
}
