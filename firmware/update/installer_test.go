package update_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/firmware/helper"
	"shoal/firmware/update"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
	"shoal/internal/testkit/updatetest"
)

// fixture is a board that runs version 1, and a bundle with version 2.
type fixture struct {
	*testing.T
	*updatetest.Board
	signer *updatetest.Signer
	bundle []byte
}

func newFixture(t *testing.T, intercept func(ctx context.Context, command string) error) *fixture {
	signer := updatetest.NewSigner(t)
	f := &fixture{t, signer.NewBoard("pi", "1"), signer, signer.Bundle("pi", "2", 100_000)}
	f.Intercept = intercept
	f.Boot()
	return f
}

func (f *fixture) wantCode(err error, code string) {
	f.Helper()
	if e, ok := errors.AsType[*helper.Error](err); !ok || e == nil || e.Code != code {
		f.Fatalf("got error %#v, want code %s", err, code)
	}
}

func (f *fixture) send(bundle []byte) (update.Bundle, error) {
	return f.Client().Receive(f.Context(), int64(len(bundle)), bytes.NewReader(bundle))
}

func (f *fixture) startInstall() {
	f.Helper()
	b, err := f.send(f.bundle)
	assert.NoError(f, err)
	assert.NoError(f, f.Client().Install(f.Context(), "attempt", b.SHA256))
}

// installAndShutDown returns when the helper has requested the reboot.
func (f *fixture) installAndShutDown() {
	f.Helper()
	f.startInstall()
	f.AwaitState(update.Installed)
	assert.NoError(f, f.Client().Reboot(f.Context()))
	f.AwaitReboot()
}

func (f *fixture) reportUntil(state update.State, problem string) {
	f.Helper()
	f.Await(string(state), func(s update.Status) bool {
		assert.NoError(f, f.Client().Report(f.Context(), update.Health{Instance: "one", Problem: problem}))
		return s.Last.State == state
	})
}

// want checks the running version, the outcome and that no bundle is left.
func (f *fixture) want(version string, state update.State, code string) update.Status {
	f.Helper()
	s := f.AwaitState(state)
	if s.Version != version || s.Trial != (state == update.Trial) || s.Last.ID != "attempt" || s.Last.Version != "2" || s.Last.Previous != "1" {
		f.Errorf("status is %+v with attempt %+v, want version %s", s, s.Last, version)
	}
	if code != "" {
		f.wantCode(s.Last.Error, code)
	}
	f.wantFiles("attempt.json")
	return s
}

func (f *fixture) wantFiles(want ...string) {
	f.Helper()
	entries, err := os.ReadDir(f.Dir)
	assert.NoError(f, err)
	var got []string
	for _, e := range entries {
		got = append(got, e.Name())
	}
	if !slices.Equal(got, want) {
		f.Errorf("the helper's directory has %q, want %q", got, want)
	}
}

func TestBadBundlesAreRefused(t *testing.T) {
	f := newFixture(t, nil)
	good := f.bundle
	damaged := slices.Clone(good)
	damaged[len(damaged)-20] ^= 1
	for _, tc := range []struct {
		name    string
		content []byte
		size    int64 // if it is not the content's
		code    string
	}{
		{"empty", nil, 0, update.CodeNotBundle},
		{"card image", []byte("\xfd7zXZ\x00 and so on"), 0, update.CodeNotBundle},
		{"error page", []byte("<!doctype html>"), 0, update.CodeNotBundle},
		{"only the magic", good[:4], 0, update.CodeTruncated},
		{"half", good[:len(good)/2], 0, update.CodeTruncated},
		{"last byte missing", good[:len(good)-1], 0, update.CodeTruncated},
		{"preallocated download", append(slices.Clone(good[:5000]), make([]byte, len(good)-5000)...), 0, update.CodeTruncated},
		{"plausible signature size", append(slices.Clone(good[:50_000]), good[len(good)-8:]...), 0, update.CodeTruncated},
		{"transfer cut short", good[:5000], int64(len(good)), update.CodeTruncated},
		{"other key", updatetest.NewSigner(t).Bundle("pi", "2", 20_000), 0, update.CodeBadSignature},
		{"altered signature", damaged, 0, update.CodeBadSignature},
		{"other board", f.signer.Bundle("pi5", "2", 20_000), 0, update.CodeWrongBoard},
		{"too large", good, update.MaxBundleSize + 1, update.CodeTooLarge},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := &fixture{T: t, Board: f.Board}
			_, err := f.Client().Receive(t.Context(), max(tc.size, int64(len(tc.content))), bytes.NewReader(tc.content))
			f.wantCode(err, tc.code)
			f.wantFiles()
		})
	}
}

func TestStoredBundle(t *testing.T) {
	f := newFixture(t, nil)
	c, ctx := f.Client(), t.Context()
	b, err := f.send(f.bundle)
	assert.NoError(f, err)
	if want := (update.Bundle{Version: "2", Board: "pi", Size: int64(len(f.bundle)), SHA256: fmt.Sprintf("%x", sha256.Sum256(f.bundle))}); b != want {
		t.Errorf("bundle is %+v, want %+v", b, want)
	}
	_, err = f.send([]byte("a wrong file does not replace it"))
	f.wantCode(err, update.CodeNotBundle)
	r, err := c.Export(ctx, b.SHA256)
	assert.NoError(f, err)
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, f.bundle) {
		t.Errorf("exported %d of %d bytes: %v", len(got), len(f.bundle), err)
	}
	_, err = c.Export(ctx, "../attempt.json")
	f.wantCode(err, update.CodeNoBundle)
	f.wantCode(c.Install(ctx, "attempt", "another checksum"), update.CodeNoBundle)
	f.wantCode(c.Reboot(ctx), helper.CodeInvalid)
	f.wantCode(c.Cancel(ctx), helper.CodeInvalid)
	assert.NoError(f, c.Discard(ctx))
	f.wantFiles()

	_, err = f.send(f.bundle)
	assert.NoError(f, err)
	assert.NoError(f, os.WriteFile(filepath.Join(f.Dir, ".attempt.json.123"), nil, 0o600))
	f.Boot()
	f.wantFiles()
	f.wantCode(c.Install(ctx, "attempt", b.SHA256), update.CodeNoBundle)
}

func TestNoSpace(t *testing.T) {
	smalldisk.Run(t, 4<<20, func(t *testing.T, dir string) {
		f := newFixture(t, nil)
		f.Dir = dir
		f.Boot()
		_, err := f.send(f.bundle)
		f.wantCode(err, update.CodeNoSpace)
		f.wantFiles()
	})
}

func TestCommit(t *testing.T) {
	proceed, markFailures := make(chan struct{}), 1
	f := newFixture(t, func(ctx context.Context, command string) error {
		if command == "rauc install" {
			select {
			case <-proceed:
			case <-ctx.Done():
			}
		} else if command == "rauc status mark-good" && markFailures > 0 {
			markFailures--
			return errors.New("the service is starting")
		}
		return nil
	})
	f.startInstall()
	f.Await("progress is reported", func(s update.Status) bool { return s.Last.Percent == 46 })
	_, err := f.send(f.bundle)
	f.wantCode(err, update.CodeBusy)
	close(proceed)
	f.want("1", update.Installed, "")
	f.StartHelper()
	f.want("1", update.Installed, "")
	assert.NoError(f, f.Client().Reboot(t.Context()))
	f.AwaitReboot()

	f.Boot()
	f.want("2", update.Trial, "")
	_, err = f.send(f.bundle)
	f.wantCode(err, update.CodeBusy) // it would overwrite the only good slot
	f.reportUntil(update.Committed, "")
	f.StartHelper() // the kernel command line still says that this is a trial
	f.want("2", update.Committed, "")
	f.Boot()
	f.Boot()
	f.want("2", update.Committed, "")
}

func TestUnhealthySlotRollsBack(t *testing.T) {
	f := newFixture(t, nil)
	f.installAndShutDown()
	f.TrialTimeout = 50 * time.Millisecond
	f.Boot()
	f.AwaitReboot()
	// A helper that restarts during the shutdown must not commit the slot that it has marked bad.
	f.TrialTimeout = time.Hour
	f.StartHelper()
	f.AwaitReboot()
	f.Boot()
	if s := f.want("1", update.RolledBack, update.CodeUnhealthy); !strings.Contains(s.Last.Error.Message, "Shoal did not start") {
		t.Errorf("the cause is %q", s.Last.Error.Message)
	}
}

func TestFailedAndCanceledInstall(t *testing.T) {
	failures := 1
	f := newFixture(t, func(_ context.Context, command string) error {
		if failures--; failures == 0 {
			return errors.New("Failed updating slot rootfs.1: Input/output error")
		}
		return nil
	})
	f.startInstall()
	if s := f.want("1", update.Failed, update.CodeInstallFailed); !strings.HasSuffix(s.Last.Error.Message, "rootfs.1: Input/output error") {
		t.Errorf("the cause is %q", s.Last.Error.Message)
	}
	f.startInstall()
	f.AwaitState(update.Installed)
	assert.NoError(f, f.Client().Cancel(t.Context()))
	f.AwaitState(update.Canceled)
	f.Boot()
	f.want("1", update.Canceled, "")
}

func TestPowerCuts(t *testing.T) {
	t.Run("while installing", func(t *testing.T) {
		f := newFixture(t, func(ctx context.Context, _ string) error { <-ctx.Done(); return ctx.Err() })
		f.startInstall()
		f.Await("the slot is being written", func(s update.Status) bool { return s.Last.Percent > 0 })
		f.Boot()
		f.want("1", update.Interrupted, update.CodeInterrupted)
	})
	t.Run("before the installation is recorded", func(t *testing.T) {
		f := newFixture(t, func(ctx context.Context, _ string) error { <-ctx.Done(); return nil })
		f.startInstall()
		f.Await("the slot is being written", func(s update.Status) bool { return s.Last.Percent > 0 })
		f.Boot()
		f.want("2", update.Trial, "")
	})
	t.Run("before the helper starts", func(t *testing.T) {
		f := newFixture(t, nil)
		f.installAndShutDown()
		f.BootWithoutHelper()
		f.BootWithoutHelper()
		f.Boot()
		f.want("1", update.RolledBack, update.CodeBootFailed)
	})
	t.Run("on trial", func(t *testing.T) {
		f := newFixture(t, nil)
		f.installAndShutDown()
		f.Boot()
		f.Boot()
		f.want("2", update.Trial, "")
		f.Boot()
		f.want("1", update.RolledBack, update.CodeTrialInterrupted)
	})
	t.Run("before the commit is recorded", func(t *testing.T) {
		f := newFixture(t, nil)
		f.installAndShutDown()
		f.Boot()
		path := filepath.Join(f.Dir, "attempt.json")
		onTrial, err := os.ReadFile(path)
		assert.NoError(f, err)
		f.reportUntil(update.Committed, "")
		assert.NoError(f, os.WriteFile(path, onTrial, 0o600))
		f.Boot()
		f.want("2", update.Committed, "")
	})
	t.Run("damaged record", func(t *testing.T) {
		f := newFixture(t, nil)
		f.installAndShutDown()
		assert.NoError(f, os.WriteFile(filepath.Join(f.Dir, "attempt.json"), []byte(`{"sta`), 0o600))
		f.Boot()
		f.reportUntil(update.Committed, "")
	})
}

func TestHelperRestartsWhileInstalling(t *testing.T) {
	result := make(chan error)
	f := newFixture(t, func(ctx context.Context, command string) error {
		if command != "rauc install" {
			return nil
		}
		select {
		case err := <-result:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	restart := func(outcome error) {
		f.startInstall()
		f.Await("the slot is being written", func(s update.Status) bool { return s.Last.Percent > 0 })
		f.StartHelper()
		_, err := f.send(f.bundle)
		f.wantCode(err, update.CodeBusy)
		f.wantFiles("attempt.json", "bundle.raucb")
		result <- outcome
	}
	restart(errors.New("RAUC's service was stopped too"))
	f.want("1", update.Interrupted, update.CodeInterrupted)
	restart(nil)
	f.want("1", update.Installed, "")
	f.Boot()
	f.want("2", update.Trial, "")
}

func TestUnreadableBootState(t *testing.T) {
	// onSlotB returns a board that has just committed version 2.
	onSlotB := func(t *testing.T, oldScript bool) *fixture {
		signer := updatetest.NewSigner(t)
		f := &fixture{t, signer.NewBoard("pi", "1"), signer, signer.Bundle("pi", "2", 20_000)}
		f.NoBootStateCopy = oldScript
		f.Boot()
		f.installAndShutDown()
		f.Boot()
		f.reportUntil(update.Committed, "")
		return f
	}
	t.Run("the copy has the commit", func(t *testing.T) {
		f := onSlotB(t, false)
		f.DamageBootState(false)
		f.Boot()
		f.want("2", update.Committed, "")
	})
	t.Run("the copy is unreadable too", func(t *testing.T) {
		f := onSlotB(t, false)
		f.DamageBootState(true)
		f.Boot()
		f.AwaitReboot()
		f.Boot()
		f.want("2", update.Committed, "")
	})
	t.Run("old script", func(t *testing.T) {
		f := onSlotB(t, true)
		f.DamageBootState(false)
		f.Boot()
		f.want("2", update.Committed, "") // at once: the release in slot A may be unable to leave it

		// An update in slot A must not be kept without its trial.
		f.Install(f.signer.Bundle("pi", "3", 20_000))
		f.DamageBootState(false)
		f.Boot()
		f.AwaitReboot()
		f.Boot()
		if s := f.AwaitState(update.RolledBack); s.Version != "2" {
			t.Errorf("status is %+v, want version 2", s)
		}
	})
	t.Run("while running", func(t *testing.T) {
		f := newFixture(t, nil)
		f.DamageBootState(true)
		f.installAndShutDown()
		f.Boot()
		f.DamageBootState(true)
		f.reportUntil(update.Committed, "")
		f.Boot()
		f.want("2", update.Committed, "")
	})
}
