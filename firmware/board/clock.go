package board

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"time"

	"shoal/firmware/helper"
	"shoal/internal/sys/retry"
)

const (
	// saveInterval is how far the clock may move from the saved time before it is saved again.
	saveInterval = time.Hour
	// clockPollInterval is the interval between checks of the system clock. It determines how soon
	// a jump, such as the first NTP reply, is noticed.
	clockPollInterval = time.Minute
)

// A time outside these years comes from a broken clock.
const (
	minYear = 2026
	maxYear = 2099
)

// Clock keeps the time across boots on a board without a real-time clock.
//
// systemd-timesyncd can do the same, but it writes its file after every NTP reply, which wears out
// the SD card. The appliance therefore keeps timesyncd's file in RAM.
type Clock struct {
	// File is the path of an empty file whose modification time is the last known time. Unlike file
	// contents, a modification time cannot be left half written by a power cut.
	File         string
	Run          helper.Runner
	Synchronized func() *bool // normally ClockSynchronized
	Log          *slog.Logger

	mu sync.Mutex // keeps a periodic save from overwriting the time that Set saves
}

// Restore advances the system clock to the saved time. It never moves the clock back.
func (c *Clock) Restore(ctx context.Context) error {
	saved, err := c.saved()
	if err != nil {
		return err
	}
	if !saved.After(time.Now()) {
		return nil
	}
	c.Log.Info("restoring the last known time", "to", saved.UTC())
	return c.setSystemClock(ctx, saved)
}

// Set sets the system clock and saves the time. It refuses while the clock is synchronized.
func (c *Clock) Set(ctx context.Context, t time.Time) error {
	if year := t.UTC().Year(); year < minYear || year > maxYear {
		return &helper.Error{Code: helper.CodeInvalid, Message: fmt.Sprintf("must be in the years %d to %d", minYear, maxYear)}
	}
	if c.synchronized() {
		return &helper.Error{Code: CodeSynchronized, Message: "the clock is synchronized with a time server"}
	}
	if err := c.setSystemClock(ctx, t); err != nil {
		return err
	}
	c.Log.Info("clock set manually", "to", t.UTC())
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.save(t); err != nil { // only logged, because the clock itself was set
		c.Log.Error("failed to save the time", "error", err)
	}
	return nil
}

// Keep runs until ctx ends. It saves the time every hour, after a jump, and when ctx ends.
func (c *Clock) Keep(ctx context.Context) error {
	for range retry.Every(ctx, clockPollInterval) {
		c.saveIfMoved(saveInterval)
	}
	// At shutdown, save the time however little it has advanced.
	c.saveIfMoved(0)
	return nil
}

// saveIfMoved saves the current time if it is ahead of the saved time by at least the given
// distance. If the current time is earlier than the saved time, it is saved only when the clock is
// synchronized, because an unsynchronized clock may never have been restored.
func (c *Clock) saveIfMoved(distance time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	saved, err := c.saved()
	isFarAhead := now.Sub(saved) >= distance
	isBehind := now.Before(saved)
	if err == nil && (isFarAhead || isBehind && c.synchronized()) {
		err = c.save(now)
	}
	if err != nil {
		c.Log.Error("failed to save the time", "error", err)
	}
}

func (c *Clock) synchronized() bool {
	synchronized := c.Synchronized()
	return synchronized != nil && *synchronized
}

func (c *Clock) setSystemClock(ctx context.Context, t time.Time) error {
	if _, err := c.Run(ctx, "date", "--utc", fmt.Sprintf("--set=@%d.%09d", t.Unix(), t.Nanosecond())); err != nil {
		return fmt.Errorf("set the clock: %w", err)
	}
	return nil
}

// saved returns the saved time, or the zero time if there is none.
func (c *Clock) saved() (time.Time, error) {
	info, err := os.Stat(c.File)
	if errors.Is(err, fs.ErrNotExist) {
		return time.Time{}, nil
	}
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

func (c *Clock) save(t time.Time) error {
	f, err := os.OpenFile(c.File, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(os.Chtimes(c.File, t, t), f.Sync(), f.Close())
}
