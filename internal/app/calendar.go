package app

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"shoal/firmware/board"
	"shoal/ingest/capture"
	"shoal/ingest/pull"
	"shoal/internal/event/calendar"
	"shoal/internal/media"
)

// openCalendarClock returns the clock that knows whether its time can be trusted.
func (n *core) openCalendarClock() *calendar.Clock {
	return calendar.OpenClock(calendar.ClockOptions{
		Now:       n.clock.Now,
		IsCorrect: n.isClockCorrect,
		Boot:      n.machineBoot,
		File:      filepath.Join(n.cfg.Data, "clock-confirmed.json"),
		Log:       n.log,
	})
}

// attachCalendar lets streams go live and end by themselves.
func (n *streams) attachCalendar(ctx context.Context) (err error) {
	n.calendar, err = calendar.New(ctx, calendar.Options{
		Settings: n.settings,
		Catalog:  n.offline,
		Lives:    n.lives,
		Clock:    n.calendarClock,
		Self:     n.agent.ID(),
		Cluster:  n.cluster,
		Review:   n.review,
		Log:      n.log,
	})
	if err != nil {
		return err
	}
	n.later.bindCalendar(n.calendar)
	n.mount(n.calendar)
	return nil
}

// localRecorder implements calendar.Recorder.
type localRecorder struct{ node *streams }

func (r localRecorder) IsOnlyNode() bool { return !r.node.agent.Several() }

func (r localRecorder) DiskErr() error {
	disk := r.node.store.Disk()
	if disk.Low {
		return errors.New("the recordings disk is full")
	}
	return disk.Err
}

// isJobDormant reports whether a job is the pull or capture of a scheduled stream that is between
// broadcasts. The supervisor stops such a job.
func (n *streams) isJobDormant(ctx context.Context, stream media.LiveID, name string) bool {
	return (name == pull.Name || name == capture.Name) && n.calendar.IsIdle(ctx, stream)
}

func (n *core) isClockCorrect() bool {
	if n.opts.IsClockCorrect != nil {
		return n.opts.IsClockCorrect()
	}
	if synchronized := board.ClockSynchronized(); synchronized != nil && *synchronized {
		return true
	}
	// Only Linux runs on boards without a battery-backed clock, so trust any other system's clock.
	return runtime.GOOS != "linux" || calendar.HardwareClockAgrees(os.DirFS("/"), time.Now())
}

func (n *core) machineBoot() calendar.Boot {
	if n.opts.Boot != nil {
		return n.opts.Boot()
	}
	return calendar.ReadBoot(os.DirFS("/"))
}

// clockSet is called when an administrator has set the clock.
func (n *streams) clockSet() {
	n.dates.NotifyClockSet()
	n.calendarClock.Confirm()
}

// isClockConfirmed implements register.Options.IsClockConfirmed.
func (n *streams) isClockConfirmed() bool {
	_, isConfirmed := n.calendarClock.Read()
	return isConfirmed
}
