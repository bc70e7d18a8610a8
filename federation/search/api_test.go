package search

import (
	"errors"
	"testing"

	"shoal/internal/storage/blob"
)

func TestIndexLeavesRoomForRecordings(t *testing.T) {
	const gib = 1 << 30
	for disk, want := range map[blob.Disk]bool{
		{Total: 100 * gib, Reserve: 5 * gib, Free: 8 * gib}: true,
		{Total: 100 * gib, Reserve: 5 * gib, Free: 6 * gib}: false,
		{Total: 8 * gib, Reserve: gib, Free: 2 * gib}:       true,
		{Reserve: gib, Err: errors.ErrUnsupported}:          true,
	} {
		if got := HasRoom(disk); got != want {
			t.Errorf("HasRoom(%+v) = %v, want %v", disk, got, want)
		}
	}
}
