// Package ffmpeg runs a sandboxed ffmpeg that reads and writes live media through pipes.
package ffmpeg

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/internal/sys/sandbox"
)

// ErrNotInstalled is returned if ffmpeg is not in PATH.
var ErrNotInstalled = errors.New("ffmpeg is not installed on the server; install it with \"apt install ffmpeg\"")

// NoTimeLimit is the CPU time limit for a process that runs as long as a stream does.
const NoTimeLimit = 10 * 365 * 24 * time.Hour

// Check returns ErrNotInstalled if ffmpeg is missing.
func Check() error {
	if _, err := exec.LookPath("ffmpeg"); err != nil {
		return ErrNotInstalled
	}
	return nil
}

// Command describes one run of ffmpeg.
type Command struct {
	Args   []string
	Limits sandbox.Limits
	// Input, if set, supplies standard input. Closing it ends the input.
	Input <-chan []byte
	// Output reads standard output until io.EOF. If it returns an error, ffmpeg is killed.
	Output func(io.Reader) error
}

// Run runs ffmpeg until it exits or ctx ends. If ffmpeg fails, the error quotes its last messages.
func Run(ctx context.Context, box *sandbox.Sandbox, c Command) error {
	runCtx, kill := context.WithCancel(ctx)
	defer kill()
	cmd := exec.CommandContext(runCtx, "ffmpeg", slices.Concat([]string{"-v", "error", "-nostdin"}, c.Args)...)
	if cmd.Err != nil {
		return ErrNotInstalled
	}
	var stderr logTail
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Second
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	defer out.Close()
	process, err := box.Start(runCtx, cmd, c.Limits)
	if err != nil {
		return err
	}
	var writer sync.WaitGroup
	writer.Go(func() { writeInput(runCtx, in, c.Input) })

	output := &eofReader{Reader: out}
	readErr := c.Output(output)
	// If Output gave up early, ffmpeg would block on its full pipe, so kill it. After EOF, let it
	// exit by itself, because its own error explains the failure better.
	if readErr != nil && !output.eof {
		kill()
	}
	exitErr := process.Wait()
	kill() // ends writeInput
	writer.Wait()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case exitErr != nil && (readErr == nil || output.eof): // it failed by itself, and was not killed above
		return fmt.Errorf("ffmpeg failed: %s", cmp.Or(stderr.String(), exitErr.Error()))
	}
	return readErr
}

// writeInput copies input to w, and closes w at the end. With a nil input, it closes w at once.
func writeInput(ctx context.Context, w io.WriteCloser, input <-chan []byte) {
	defer w.Close()
	for input != nil {
		select {
		case b, ok := <-input:
			if !ok {
				return
			}
			if _, err := w.Write(b); err != nil {
				return // the exit status has the cause
			}
		case <-ctx.Done():
			return
		}
	}
}

// eofReader records whether ffmpeg closed its output. In that case, ffmpeg's error explains a
// truncated stream better than the parser's error does.
type eofReader struct {
	io.Reader
	eof bool
}

func (r *eofReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.eof = r.eof || errors.Is(err, io.EOF)
	return n, err
}

// logTail keeps the end of ffmpeg's log.
type logTail struct{ log []byte }

const (
	tailBytes = 2048
	tailLines = 3
)

var (
	logPrefix = regexp.MustCompile(`\[[^\]]* @ 0x[0-9a-f]+\] `)
	// logFollowUp matches the generic lines that ffmpeg 7 prints after the actual cause of a
	// failure.
	logFollowUp = regexp.MustCompile(`^(Error (opening input|muxing|submitting|writing trailer|closing)|` +
		`Task finished|Terminating thread|Nothing was written)`)
)

func (t *logTail) Write(p []byte) (int, error) {
	t.log = append(t.log, p...)
	t.log = t.log[max(len(t.log)-tailBytes, 0):]
	return len(p), nil
}

// String returns the last few lines, joined into one. It removes ffmpeg's "[name @ address]"
// prefixes and consecutive duplicates. It also omits the generic follow-up lines, unless there are
// no others.
func (t *logTail) String() string {
	text := string(bytes.TrimSpace(logPrefix.ReplaceAll(t.log, nil)))
	lines := slices.Compact(strings.Split(strings.ToValidUTF8(text, ""), "\n"))
	if causes := slices.DeleteFunc(slices.Clone(lines), logFollowUp.MatchString); len(causes) > 0 {
		lines = causes
	}
	return strings.Join(lines[max(len(lines)-tailLines, 0):], "; ")
}
