package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"shoal/cluster/backup"
	"shoal/internal/app"
)

// backUp writes a backup to a file, or to standard output for "-". The file gets its final name
// only when it is complete and verified. By default, the backup holds the replicated state, the
// thumbnails and the music. --recordings adds replays and uploaded videos, and --no-music leaves
// the music out. After a successful backup, a note on standard error lists what was left out.
func backUp(ctx context.Context, c *invocation) error {
	if len(c.args) != 1 {
		return fmt.Errorf("%w: expected a file name, or - for standard output", errUsage)
	}
	withRecordings, noMusic := c.opts["recordings"] == "true", c.opts["no-music"] == "true"
	write := func(w io.Writer) error { return c.node.Backup(ctx, w, withRecordings) }
	omitted := "replays, uploaded videos, and music whose disk or node is offline"
	switch {
	case withRecordings && noMusic:
		return fmt.Errorf("%w: --recordings includes the music, so it cannot be combined with --no-music", errUsage)
	case noMusic:
		write = func(w io.Writer) error { return c.node.BackupState(ctx, w) }
		omitted = "replays, uploaded videos and music"
	}
	var err error
	if c.args[0] == "-" {
		err = write(c.out)
	} else {
		err = c.backUpToFile(ctx, c.args[0], write)
	}
	if err == nil && !withRecordings {
		fmt.Fprintf(c.errOut, "Not included: %s. Use --recordings to include everything.\n", omitted)
	}
	return err
}

// backUpToFile writes a backup under a temporary name, verifies it, renames it and prints its summary.
func (c *invocation) backUpToFile(ctx context.Context, path string, write func(io.Writer) error) error {
	partialPath := path + ".part"
	f, err := os.OpenFile(partialPath, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("write the backup: %w", err)
	}
	summary, err := writeVerified(ctx, f, func() error { return write(f) })
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(partialPath, path)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write the backup: %w", err), os.Remove(partialPath))
	}
	missingThumbnails := ""
	if summary.Missing > 0 {
		missingThumbnails = fmt.Sprintf(" (%d omitted: on unreachable nodes or over the limit)", summary.Missing)
	}
	_, err = fmt.Fprintf(c.out, "Wrote %s: state at index %d, %d thumbnails%s, %d of %d recording files on this node.\n"+
		"The backup contains keys and password hashes. Keep it private.\n",
		path, summary.Index, summary.Pictures, missingThumbnails, summary.Included, len(summary.Recordings))
	return err
}

// writeVerified calls the fill function to write a backup to f. It then syncs the file, and
// verifies the backup by reading it back.
func writeVerified(ctx context.Context, f *os.File, fill func() error) (summary backup.Summary, err error) {
	if err = fill(); err == nil {
		err = f.Sync()
	}
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err == nil {
		summary, err = backup.Check(ctx, f)
	}
	return summary, err
}

const restoreWarning = `Connect the old recordings disk or bucket before you start the node. What was restricted, deleted
or revoked after the backup then stays so, and passwords that were replaced do not work.
Without them, the backup's passwords and stream keys work again, and its videos are private for now.
Those videos, schedules, sources, restreams and publishing wait until you confirm them under Admin > Accounts > Access.`

// restore fills an empty data directory from a backup. No node may be running in it.
func restore(ctx context.Context, c *invocation) (err error) {
	if len(c.args) != 1 {
		return fmt.Errorf("%w: expected a backup file, or - for standard input", errUsage)
	}
	in := io.Reader(os.Stdin)
	if c.args[0] != "-" {
		f, err := os.Open(c.args[0])
		if err != nil {
			return fmt.Errorf("read the backup: %w", err)
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	// With --new-password, the returned context carries a temporary password for root to
	// app.Restore.
	var password string
	if c.opts["new-password"] == "true" {
		if ctx, password, err = app.WithTemporaryPassword(ctx, c.cfg); err != nil {
			return err
		}
	}
	restored, err := app.Restore(ctx, c.cfg, version, in)
	if err != nil {
		return err
	}
	// Recordings lists the recording files, and Included counts those whose contents are in the backup.
	if restored.Included == 0 {
		fmt.Fprintln(c.errOut, "The backup has no recordings. "+
			"Any replays, uploaded videos and music are marked as missing until their disk or bucket is connected.")
	} else if restored.Included < len(restored.Recordings) {
		fmt.Fprintln(c.errOut, "The backup lacks some recordings. They are marked as missing until their disk or bucket is connected.")
	}
	// Made is the backup's creation time.
	_, err = fmt.Fprintf(c.out, "Restored the state at index %d (backed up %s) to %s as a new single-node cluster.\n%s\n"+
		"Start the node, then join any other nodes to it.\n",
		restored.Index, restored.Made.Local().Format("2006-01-02 15:04"), c.cfg.Data, restoreWarning)
	if err != nil {
		return err
	}
	if password == "" {
		_, err = fmt.Fprintln(c.out, `If you cannot log in, run "shoal password root" while the node is running.`)
	} else {
		_, err = fmt.Fprintf(c.out, "Log in as root with this temporary password, which is shown only once: %s\n", password)
	}
	return err
}
