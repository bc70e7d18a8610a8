package update

import (
	"context"
	"io"
	"slices"
	"testing"
)

func TestInstallOutput(t *testing.T) {
	for _, tc := range []struct {
		script   string
		progress []int
		err      string
	}{
		{`printf 'installing\n  0%% Installing\n 4'; printf '6%% Copying image\n100%% Installing done.\nidle\n'`, []int{0, 46, 100}, ""},
		{`printf ' 20%% Checking bundle\nLastError: Failed mounting bundle\nidle\n'; exit 1`, []int{20}, "rauc: Failed mounting bundle"},
		{"echo 'Failed to contact rauc service' >&2; echo 'D-Bus error while installing `x`' >&2; exit 2", nil, "rauc: Failed to contact rauc service"},
		{"exit 3", nil, "exit status 3"},
	} {
		var progress []int
		shell := func(ctx context.Context, w io.Writer, _ string, _ ...string) error {
			return Follow(ctx, w, "sh", "-c", tc.script)
		}
		got := ""
		if err := raucInstall(t.Context(), shell, "x", func(p int) { progress = append(progress, p) }); err != nil {
			got = err.Error()
		}
		if got != tc.err || !slices.Equal(progress, tc.progress) {
			t.Errorf("%s: progress %v and error %q, want %v and %q", tc.script, progress, got, tc.progress, tc.err)
		}
	}
}

func FuzzInstallOutput(f *testing.F) {
	f.Add([]byte("  0% Installing\n100% Installing failed.\nLastError: cause\n"), uint(3))
	f.Fuzz(func(t *testing.T, text []byte, cut uint) {
		progress := func(percent int) {
			if percent < 0 || percent > 100 {
				t.Errorf("progress is %d%%", percent)
			}
		}
		whole, split := installOutput{progress: progress}, installOutput{progress: progress}
		cut %= uint(len(text) + 1)
		_, _ = whole.Write(text)
		_, _ = split.Write(text[:cut])
		_, _ = split.Write(text[cut:])
		if whole.cause != split.cause || len(whole.cause) > maxLineBytes {
			t.Errorf("cause is %q in one write and %q in two", whole.cause, split.cause)
		}
	})
}
