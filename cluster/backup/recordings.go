package backup

import (
	"context"
	"math"
	"os"
	"path/filepath"

	"shoal/internal/storage/recording"
)

// addRecordings moves the unpacked recordings, if there are any, into a recordings directory. A
// recording that is already there only gains the segments that it lacks.
func (t Target) addRecordings(unpacked, recordings string) error {
	if !exists(unpacked) {
		return nil
	}
	entries, err := os.ReadDir(unpacked)
	if err != nil {
		return err
	}
	for _, e := range entries {
		from, to := filepath.Join(unpacked, e.Name()), filepath.Join(recordings, e.Name())
		switch {
		case e.Name()[0] == '.': // not a recording
		case !exists(to):
			if err := os.Rename(from, to); err != nil {
				return err
			}
		default:
			const noSizeLimit = math.MaxInt64
			// Merge the unpacked recording into the existing one. The temporary directory starts
			// with a dot, so that a later call does not mistake it for a recording.
			staging := filepath.Join(unpacked, "."+e.Name())
			err := recording.MergeDir(context.Background(), from, to, staging, noSizeLimit)
			// A failure is only logged, so that one damaged recording cannot keep the node from starting.
			if err != nil && t.Log != nil {
				t.Log.Warn("failed to complete a recording from the backup; keeping the disk's copy", "recording", e.Name(), "error", err)
			}
		}
	}
	return syncFileSystem(recordings)
}
