package session

import (
	"testing"

	"shoal/internal/sys/ballast"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

// Without quorum, no encoder can connect unless its claim is on the disk.
func TestProvisionalClaimOnFullDisk(t *testing.T) {
	smalldisk.Run(t, ballast.FullSize+1<<20, func(t *testing.T, dir string) {
		assert.NoError(t, ballast.Fill(dir))
		smalldisk.Fill(t, dir)
		file := provisionalFile{dir: dir}
		want := provisionalRecord{streamMark: streamMark{Live: live}, P: 1}
		assert.NoError(t, file.write(want))
		if got, err := file.read(live); got != want {
			t.Errorf("got %+v (%v), want %+v", got, err, want)
		}
	})
}
