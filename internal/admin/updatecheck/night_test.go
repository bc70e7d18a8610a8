package updatecheck

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm/fsmtest"
	"shoal/firmware/update"
	"shoal/firmware/update/rollout"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/updatetest"
)

// localState is a state without followers, so every read is consistent.
type localState struct{ *fsmtest.State }

func (localState) Consistent(context.Context) error { return nil }

// nightBoard is an idle board at 03:00, with the real helper and a release site that offers version 2.0.
type nightBoard struct {
	*Service
	*updatetest.Board
	t         *testing.T
	signer    *updatetest.Signer
	streaming atomic.Bool
}

func newNightBoard(t *testing.T) *nightBoard {
	signer, dir := updatetest.NewSigner(t), t.TempDir()
	signer.Publish(dir, "2.0", "News", signer.Bundle("pi", "2.0", 20_000))
	site := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(site.Close)
	address, log := site.URL+"/shoal-{board}.raucb", slog.New(slog.NewTextHandler(t.Output(), nil))

	b := &nightBoard{Board: signer.NewBoard("pi", "1.0"), t: t, signer: signer}
	rollouts := rollout.New(rollout.Options{
		Self: "self", Helper: b.Client().Helper, URL: address, State: localState{fsmtest.New(t, rollout.Register)},
		Members:    func(context.Context) ([]rollout.Member, error) { return []rollout.Member{{ID: "self"}}, nil },
		Alive:      func(string) bool { return true },
		Streaming:  b.streaming.Load,
		MayInstall: func(ctx context.Context) bool { return b.MayInstall(ctx) },
		Log:        log, Metrics: prometheus.NewRegistry(),
	})
	b.Service = New(Options{
		Fetch:     NewSource(address, signer.Keyring()).Fetch,
		Setting:   func(context.Context) (*Setting, error) { return &Setting{Mode: modeInstall, TimeZone: "UTC"}, nil },
		Rollouts:  rollouts,
		Clock:     func() (time.Time, bool) { return time.Date(2030, 1, 1, 3, 0, 0, 0, time.UTC), true },
		Streaming: b.streaming.Load,
		IsPlanned: func(context.Context, time.Time, time.Time) (bool, error) { return false, nil },
		Upgraded:  func() bool { return true },
		Log:       log,
	})
	b.lastBusy = b.lastBusy.Add(-margin)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = rollouts.Run(t.Context()) })
	return b
}

// pollUntil polls until the board's latest attempt has a state.
func (b *nightBoard) pollUntil(state update.State) {
	b.t.Helper()
	b.Await(string(state), func(s update.Status) bool {
		_ = b.poll(b.t.Context()) // Run also tries again after an error
		return s.Last != nil && s.Last.State == state
	})
}

func TestInstallsAtNight(t *testing.T) {
	t.Parallel()
	b := newNightBoard(t)
	b.Boot()
	b.pollUntil(update.Rebooting)
	b.AwaitReboot()
	b.Boot()
	assert.NoError(t, b.poll(t.Context()))
	if _, system := b.snapshot(); system.Version != "2.0" || b.problems(t.Context()) != nil {
		t.Errorf("the board runs %s, and has the problems %v", system.Version, b.problems(t.Context()))
	}
}

func TestStreamCancelsInstallation(t *testing.T) {
	t.Parallel()
	b := newNightBoard(t)
	b.Intercept = func(ctx context.Context, _ string) error {
		if s, _ := b.Client().Status(ctx); s.Busy() {
			b.streaming.Store(true)
		}
		return nil
	}
	b.Boot()
	b.pollUntil(update.Canceled)
	b.Boot() // a power cut during the stream
	if s := b.AwaitState(update.Canceled); s.Version != "1.0" {
		t.Errorf("the board runs %s", s.Version)
	}
}

func TestRollbackIsFinal(t *testing.T) {
	t.Parallel()
	b := newNightBoard(t)
	failToBoot := func() {
		b.BootWithoutHelper()
		b.BootWithoutHelper()
		b.Boot()
	}
	b.Boot()
	for _, version := range []string{"2.0", "1.5"} {
		b.Install(b.signer.Bundle("pi", version, 20_000))
		failToBoot()
	}
	assert.NoError(t, b.poll(t.Context()))
	problems := b.problems(t.Context())
	if !b.lastDownload.IsZero() || len(problems) != 1 || problems[0].Reason != updateFailed.Code {
		t.Errorf("downloaded at %v, with the problems %v", b.lastDownload, problems)
	}
}
