package update

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"

	"shoal/firmware/helper"
	"shoal/internal/sys/retry"
)

// Follow runs a program and streams its output to w. It is the production value of Options.Follow.
func Follow(ctx context.Context, w io.Writer, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = w, w, 5*time.Second
	return cmd.Run()
}

// raucInfo verifies a bundle's signature against the system's keyring and returns its version and
// board. RAUC verifies the rest of the content while it installs.
func raucInfo(ctx context.Context, run helper.Runner, path string) (Bundle, error) {
	out, err := run(ctx, "rauc", "info", "--output-format=json", path)
	if err != nil {
		// The cause is read from the message, because RAUC has one exit status for all failures.
		// That is safe in any locale, because RAUC does not translate its messages.
		switch text := err.Error(); {
		case strings.Contains(text, "signature verification failed"):
			return Bundle{}, Errorf(CodeBadSignature, "The bundle is not signed with the key that this image trusts (%s).",
				text[strings.LastIndex(text, "signature verification failed"):])
		case strings.Contains(text, "Invalid bundle format"), strings.Contains(text, "Signature size"),
			strings.Contains(text, "Signature data"), strings.Contains(text, "failed to parse signature"):
			// The file's first bytes were already checked, and the signature is at its end, so the
			// file is probably truncated.
			return Bundle{}, Errorf(CodeTruncated, "The bundle is incomplete or damaged. Download it again.")
		}
		return Bundle{}, fmt.Errorf("verify bundle: %w", err)
	}
	var info struct{ Compatible, Version string }
	if err := json.Unmarshal(out, &info); err != nil {
		return Bundle{}, fmt.Errorf("read output of rauc info: %w", err)
	}
	return Bundle{Version: info.Version, Board: strings.TrimPrefix(info.Compatible, compatiblePrefix)}, nil
}

// raucInstall writes a bundle to the inactive slot and makes that slot the next one to boot.
func raucInstall(
	ctx context.Context,
	follow func(context.Context, io.Writer, string, ...string) error,
	path string,
	progress func(percent int),
) error {
	out := &installOutput{progress: progress}
	err := follow(ctx, out, "rauc", "install", path)
	if err != nil && out.cause != "" {
		return fmt.Errorf("rauc: %s", out.cause)
	}
	return err
}

// raucWait returns once RAUC's service is idle, or has not answered for about a minute.
func raucWait(ctx context.Context, run helper.Runner) error {
	const pollInterval, maxFailures = time.Second, 60
	for failures := 0; ; {
		out, err := run(ctx, "busctl", "get-property", "de.pengutronix.rauc", "/", "de.pengutronix.rauc.Installer", "Operation")
		if err != nil {
			failures++
		}
		if failures == maxFailures || bytes.Contains(out, []byte(`"idle"`)) {
			return err
		}
		if err := retry.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// maxLineBytes limits a line of RAUC's output, in bytes. The rest of the line is dropped.
const maxLineBytes = 500

var progressLine = regexp.MustCompile(`^(\d{1,2}|100)% `)

// installOutput parses the output of rauc install, with lines such as " 40% Checking slot rootfs.1"
// and "LastError: Failed mounting bundle".
type installOutput struct {
	progress     func(percent int)
	line         []byte
	cause        string // the LastError line, or else the last line that does not report progress
	sawLastError bool
}

func (o *installOutput) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		o.line = append(o.line, part[:min(len(part), maxLineBytes-len(o.line))]...)
		if part[len(part)-1] == '\n' {
			o.parse(strings.TrimSpace(string(o.line)))
			o.line = o.line[:0]
		}
	}
	return len(p), nil
}

func (o *installOutput) parse(line string) {
	if m := progressLine.FindStringSubmatch(line); m != nil {
		percent, _ := strconv.Atoi(m[1])
		o.progress(percent)
	} else if cause, ok := strings.CutPrefix(line, "LastError: "); ok {
		o.cause, o.sawLastError = cause, true
	} else if line != "" && !o.sawLastError && !strings.Contains(strings.ToLower(line), "installing `") {
		// The test above skips lines such as "D-Bus error while installing `FILE`", which would
		// replace the real cause in the line before.
		o.cause = line
	}
}
