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

// maxSaid bounds what a program says, in bytes.
const maxSaid = 1 << 20

// child is a program that reads a file of somebody's.
type child struct {
	*exec.Cmd
	complaint said
}

// reads prepares a program that reads a file and nothing else: its arguments call that sandbox.Path(0).
func reads(ctx context.Context, file *os.File, name string, args []string) (*child, error) {
	path, err := exec.LookPath(name)
	if err != nil {
		return nil, ErrNoFFmpeg
	}
	c := &child{Cmd: exec.CommandContext(ctx, path, args...), complaint: said{most: 4 << 10}}
	c.WaitDelay, c.Stderr, c.ExtraFiles = time.Second, &c.complaint, []*os.File{file}
	return c, nil
}

// What programs may take: that which makes videos, with memory enough for 8K, where 4K needs less than half; and that which looks into files.
var (
	making  = sandbox.Limits{Memory: 1 << 30, Time: 4 * slownessMost, Nice: 19}
	looking = sandbox.Limits{Memory: 1 << 30, Time: 2 * lookFor, Nice: 15}
)

// ask gives what a program says of a file.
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

// run has a program read a file and write to take, which reads to the end. It may work for most, while it has its turn. An error of take
// ends it.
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

// errSaid is what ffmpeg said, for the log.
func errSaid(text string) error {
	if text == "" {
		return nil
	}
	return errors.New("ffmpeg: " + text)
}

// counted is an output that must go on.
type counted struct {
	io.Reader
	of *job
}

func (c counted) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.of.bytes.Add(int64(n))
	return n, err
}

// said keeps the beginning of what a program says.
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
