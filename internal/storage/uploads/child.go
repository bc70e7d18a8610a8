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

// maxSaid is the maximum output, in bytes, that ask accepts.
const maxSaid = 1 << 20

// child is a program that reads an uploaded file.
type child struct {
	*exec.Cmd
	complaint said
}

// reads prepares a program whose only input is file, which args must name as sandbox.Path(0).
func reads(ctx context.Context, file *os.File, name string, args []string) (*child, error) {
	path, err := exec.LookPath(name)
	if err != nil {
		return nil, ErrNoFFmpeg
	}
	c := &child{Cmd: exec.CommandContext(ctx, path, args...), complaint: said{most: 4 << 10}}
	c.WaitDelay, c.Stderr, c.ExtraFiles = time.Second, &c.complaint, []*os.File{file}
	return c, nil
}

// Resource limits for converting a file and for probing one. The memory is enough for 8K; 4K needs
// less than half.
var (
	making  = sandbox.Limits{Memory: 1 << 30, Time: 4 * slownessMost, Nice: 19}
	looking = sandbox.Limits{Memory: 1 << 30, Time: 2 * lookFor, Nice: 15}
)

// ask runs a short-lived program on a file and returns its output.
func (u *Uploads) ask(ctx context.Context, file *os.File, name string, args []string) ([]byte, error) {
	c, err := reads(ctx, file, name, args)
	if err != nil {
		return nil, err
	}
	out := &said{most: maxSaid}
	c.Stdout = out
	p, err := u.Sandbox.Start(ctx, c.Cmd, looking)
	if err != nil {
		return nil, err
	}
	if err := p.Wait(); err != nil {
		return nil, fmt.Errorf("%s: %w: %s", name, err, c.complaint.text())
	}
	if out.cut {
		return nil, errSource("The file contains too many tracks or too much metadata.")
	}
	return out.buf.Bytes(), nil
}

// run runs a program on a file and passes its output to take, which must read to the end or return
// an error to stop it. The program may run for most, not counting the time that it is paused.
func (u *Uploads) run(ctx context.Context, file *os.File, name string, args []string, most time.Duration, take func(context.Context, io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c, err := reads(ctx, file, name, args)
	if err != nil {
		return err
	}
	out, err := c.StdoutPipe()
	if err != nil {
		return fmt.Errorf("start %s: %w", name, err)
	}
	p, err := u.Sandbox.Start(ctx, c.Cmd, making)
	if err != nil {
		return err
	}
	j := &job{worker: p, most: most, cancel: cancel}
	u.shifts.join(j, u.Now())
	taken := take(ctx, counted{out, j})
	cause := context.Cause(ctx)
	if taken != nil {
		cancel(taken)
	}
	u.shifts.leave(j, u.Now())
	ended := p.Wait()
	switch {
	case taken != nil:
		return errors.Join(cause, taken, errSaid(c.complaint.text()))
	case ended != nil:
		return fmt.Errorf("%s: %w: %s", name, ended, c.complaint.text())
	}
	return nil
}

// errSaid turns ffmpeg's error output, if any, into an error for the log.
func errSaid(text string) error {
	if text == "" {
		return nil
	}
	return errors.New("ffmpeg: " + text)
}

// counted counts a job's output, so that a stall can be detected.
type counted struct {
	io.Reader
	of *job
}

func (c counted) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.of.bytes.Add(int64(n))
	return n, err
}

// said keeps the first most bytes of a program's output.
type said struct {
	buf  bytes.Buffer // not embedded: io.Copy would use its ReadFrom and bypass the limit
	most int
	cut  bool
}

func (s *said) Write(p []byte) (int, error) {
	if room := s.most - s.buf.Len(); len(p) > room {
		s.cut = true
		s.buf.Write(p[:room])
		return len(p), nil
	}
	return s.buf.Write(p)
}

func (s *said) text() string { return strings.TrimSpace(strings.ToValidUTF8(s.buf.String(), "?")) }
