package doctor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os/exec"
	"strings"
	"time"

	"shoal/internal/sys/sandbox"
)

// checkFFmpeg checks that ffmpeg and ffprobe are installed, and that ffmpeg is recent enough and
// has the required encoders.
func checkFFmpeg(ctx context.Context) result {
	const advice = `Install ffmpeg 4.4 or later ("apt install ffmpeg") and restart the node.`
	for _, name := range []string{"ffmpeg", "ffprobe"} {
		if _, err := exec.LookPath(name); err != nil {
			return newResult(levelWarning,
				"%s is missing; uploads, thumbnails, capture, transcoding and audio conversion need ffmpeg", name).
				withAdvice(advice)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, "ffmpeg", "-encoders").CombinedOutput()
	if err != nil {
		return newResult(levelFailure, "ffmpeg does not run: %v", err).withAdvice(advice)
	}
	var version string
	var major, minor int
	_, _ = fmt.Sscanf(string(out), "ffmpeg version %s", &version)
	// Some builds write the version as "n4.4". Development builds have no version number, so they
	// skip this check.
	_, err = fmt.Sscanf(strings.TrimPrefix(version, "n"), "%d.%d", &major, &minor)
	if err == nil && (major < 4 || major == 4 && minor < 4) {
		return newResult(levelWarning, "version %s is too old", version).withAdvice(advice)
	}
	for _, encoder := range []string{"libx264", "aac", "libopus", "libmp3lame"} {
		if !strings.Contains(string(out), " "+encoder+" ") {
			return newResult(levelWarning, "version %s lacks the %s encoder", version, encoder).
				withAdvice("Install a build that has it, such as Debian's.")
		}
	}
	return newResult(levelOK, "version %s", version)
}

// checkSandbox reports which sandbox protections are available to the calling user. A service's own
// restrictions can differ, and the node logs a warning if they weaken the sandbox.
func checkSandbox(ctx context.Context, dataDir string) result {
	r, err := sandbox.New(slog.New(slog.DiscardHandler), dataDir).Protections(ctx, "ffmpeg")
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return newResult(levelSkipped, "ffmpeg is missing")
	case err != nil:
		if exec.CommandContext(ctx, "ffmpeg", "-version").Run() != nil {
			return newResult(levelSkipped, "ffmpeg does not run") // checkFFmpeg has the remedy
		}
		return newResult(levelFailure, "ffmpeg runs, but not in the sandbox: %v", err).
			withAdvice("Allow the system calls setpriority, prctl and capset in the container's or service's seccomp profile.")
	case !r.DataProtected:
		return newResult(levelWarning, "ffmpeg can reach the data directory (%s)", strings.Join(r.Missing, "; ")).
			withAdvice("Enable Landlock or unprivileged user namespaces. Until then, let only trusted users upload.")
	}
	return newResult(levelOK, "for this user: %s", strings.Join(r.Active, ", "))
}
