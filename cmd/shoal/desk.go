package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/copies"
)

// deskService is how a node has another one end a live's broadcast, send its encoder away, or empty itself: a line with what and
// whose; the answer is a line with "done", "none" if nothing was on the air, or why not.
const deskService = "desk"

// asking bounds such a question: an end waits for its replay to be written down.
const asking = 20 * time.Second

// desk is where a broadcast is ended, on whichever node it is.
type desk struct {
	*broadcast.Lives
	copies *copies.Copies
	fleet  *fleet // nil for a node that is alone
}

func (n *node) desk() desk { return desk{n.lives, n.copies, n.fleet} }

// End implements rest.Lives.
func (d desk) End(ctx context.Context, id media.LiveID) error {
	return d.elsewhere(ctx, "end", id, d.Lives.End(ctx, id))
}

// Expel implements rest.Lives.
func (d desk) Expel(id media.LiveID) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	// A node that cannot be asked finds out by itself: the key is void in the state.
	_ = d.elsewhere(ctx, "expel", id, d.Lives.Expel(ctx, id))
}

// elsewhere asks the node that has the live, if that is another one.
func (d desk) elsewhere(ctx context.Context, what string, id media.LiveID, err error) error {
	var away broadcast.ErrElsewhere
	if !errors.As(err, &away) || d.fleet == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, asking)
	defer cancel()
	return d.ask(ctx, away.Node, what+" "+string(id))
}

// ask has another node do something, and waits until it has.
func (d desk) ask(ctx context.Context, node, what string) error {
	c, err := d.fleet.Open(ctx, node, deskService)
	if err != nil {
		return fmt.Errorf("ask the other node: %w", err)
	}
	defer func() { _ = c.Close() }()
	defer context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })()
	if _, err := fmt.Fprintln(c, what); err != nil {
		return fmt.Errorf("ask the other node: %w", err)
	}
	switch said, err := line(c); {
	case err != nil:
		return fmt.Errorf("ask the other node: %w", errors.Join(ctx.Err(), err))
	case said == "done":
		return nil
	case said == "none":
		return broadcast.ErrNotRunning
	default:
		return errors.New(said)
	}
}

// empty waits until a node that takes no encoders any more has no live and no recording that is nowhere else.
func (d desk) empty(ctx context.Context, node string) error {
	if node != d.fleet.id {
		return d.ask(ctx, node, "empty")
	}
	if err := d.closed(ctx); err != nil {
		return err
	}
	for left := 1; left > 0; {
		left = d.Pending()
		for _, s := range d.Running() {
			if s.Node == node {
				left++
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for the end of the lives on the node: %w", ctx.Err())
		case <-time.After(200 * time.Millisecond):
		}
	}
	return d.copies.Drain(ctx, nil)
}

// closed waits until this node knows that it is to be emptied: whoever asks may have heard of it sooner.
func (d desk) closed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, asking)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !d.fleet.closed() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("the node has not heard yet that it is to be emptied: %w", ctx.Err())
		}
	}
	return nil
}

// line reads one of at most a kilobyte.
func line(c net.Conn) (string, error) {
	s, err := bufio.NewReader(io.LimitReader(c, 1<<10)).ReadString('\n')
	return strings.TrimSuffix(s, "\n"), err
}

// serve answers another node. A question goes one step: this node asks nobody else.
func (d desk) serve(_ string, c net.Conn) {
	defer func() { _ = c.Close() }()
	_ = c.SetReadDeadline(time.Now().Add(asking))
	said, err := line(c)
	if err != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	what, whose, _ := strings.Cut(said, " ")
	if what == "empty" { // which may take hours: until whoever asks is gone
		_ = c.SetReadDeadline(time.Time{})
		gone := make(chan struct{})
		go func() {
			defer close(gone)
			_, _ = c.Read(make([]byte, 1)) // nothing more is said
			cancel()
		}()
		defer func() { _ = c.Close(); <-gone }()
		err = d.empty(ctx, d.fleet.id)
	} else {
		time.AfterFunc(asking, cancel)
		err = d.does(ctx, what, whose)
	}
	answer := "done"
	switch {
	case errors.Is(err, broadcast.ErrNotRunning):
		answer = "none"
	case err != nil:
		answer = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	_ = c.SetWriteDeadline(time.Now().Add(asking))
	_, _ = fmt.Fprintln(c, answer)
}

// does what is asked of a live here.
func (d desk) does(ctx context.Context, what, whose string) error {
	id, err := media.ParseLiveID(whose)
	switch {
	case err != nil:
		return err
	case what == "end":
		return d.Lives.End(ctx, id)
	case what == "expel":
		return d.Lives.Expel(ctx, id)
	}
	return errors.New("this version of the program does not know the question")
}
