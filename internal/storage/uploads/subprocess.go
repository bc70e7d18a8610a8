package uploads

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"shoal/internal/sys/sandbox"
)

// maxOutput limits the output of a short-lived program, in bytes.
const maxOutput = 1 << 20

// subprocess is a program that reads an uploaded file.
type subprocess struct {
	*exec.Cmd
	stderr cappedBuffer
}

// commandFor prepares a program whose only input is the given file. The arguments must refer to the
// file as sandbox.Path(0).
func commandFor(ctx context.Context, file *os.File, name string, args []string) (*subprocess, error) {
	path, err := exec.LookPath(name)
	if err != nil {
		return nil, ErrNoFFmpeg
	}
	cmd := &subprocess{Cmd: exec.CommandContext(ctx, path, args...), stderr: cappedBuffer{limit: 4 << 10}}
	cmd.WaitDelay, cmd.Stderr, cmd.ExtraFiles = time.Second, &cmd.stderr, []*os.File{file}
	return cmd, nil
}

// Resource limits for converting a file and for probing a file. The memory is enough for 8K; 4K
// needs less than half as much.
var (
	convertLimits = sandbox.Limits{Memory: 1 << 30, Time: 4 * maxTimeLimit, Nice: 19}
	probeLimits   = sandbox.Limits{Memory: 1 << 30, Time: 2 * probeTimeout, Nice: 15}
)

// runForOutput runs a short-lived program on a file and returns its output.
func (u *Uploads) runForOutput(ctx context.Context, file *os.File, name string, args []string) ([]byte, error) {
	cmd, err := commandFor(ctx, file, name, args)
	if err != nil {
		return nil, err
	}
	out := &cappedBuffer{limit: maxOutput}
	cmd.Stdout = out
	p, err := u.Sandbox.Start(ctx, cmd.Cmd, probeLimits)
	if err != nil {
		return nil, err
	}
	if err := p.Wait(); err != nil {
		return nil, fmt.Errorf("%s: %w: %s", name, err, cmd.stderr.text())
	}
	if out.truncated {
		return nil, badFileError("The file contains too many tracks or too much metadata.")
	}
	return out.buf.Bytes(), nil
}

// runScheduled runs a program on a file and passes its output to the consume function. That
// function must either read to the end or return an error, which stops the program. The program may
// run for timeLimit, not counting the time that it is paused.
func (u *Uploads) runScheduled(
	ctx context.Context,
	file *os.File,
	name string,
	args []string,
	timeLimit time.Duration,
	consume func(context.Context, io.Reader) error,
) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	cmd, err := commandFor(ctx, file, name, args)
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return fmt.Errorf("start %s: %w", name, err)
	}
	process, err := u.Sandbox.Start(ctx, cmd.Cmd, convertLimits)
	if err != nil {
		return err
	}
	j := &job{worker: process, timeLimit: timeLimit, cancel: cancel}
	u.scheduler.add(j, u.Now())
	consumeErr := consume(ctx, countingReader{out, j})
	// Read the cause before canceling, so that it is the scheduler's reason, such as a time limit.
	cause := context.Cause(ctx)
	if consumeErr != nil {
		cancel(consumeErr)
	}
	u.scheduler.remove(j, u.Now())
	waitErr := process.Wait()
	switch {
	case consumeErr != nil:
		return errors.Join(cause, consumeErr, stderrError(cmd.stderr.text()))
	case waitErr != nil:
		return fmt.Errorf("%s: %w: %s", name, waitErr, cmd.stderr.text())
	}
	return nil
}

// stderrError turns ffmpeg's error output, if any, into an error for the log.
func stderrError(text string) error {
	if text == "" {
		return nil
	}
	return errors.New("ffmpeg: " + text)
}

// countingReader counts a job's output, so that a stall can be detected.
type countingReader struct {
	io.Reader
	job *job
}

func (c countingReader) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.job.bytes.Add(int64(n))
	return n, err
}

// cappedBuffer keeps the first limit bytes of a program's output.
type cappedBuffer struct {
	buf       bytes.Buffer // not embedded: io.Copy would use its ReadFrom and bypass the limit
	limit     int
	truncated bool
}

func (c *cappedBuffer) Write(p []byte) (int, error) {
	if room := c.limit - c.buf.Len(); len(p) > room {
		c.truncated = true
		c.buf.Write(p[:room])
		return len(p), nil
	}
	return c.buf.Write(p)
}

func (c *cappedBuffer) text() string {
	return strings.TrimSpace(strings.ToValidUTF8(c.buf.String(), "?"))
}
