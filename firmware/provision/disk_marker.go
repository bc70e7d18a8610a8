package provision

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"shoal/internal/sys/atomicfile"
)

// diskMarkerFile exists while the node must expect a USB disk. Package blob, which stores the
// recordings, then reports the disk as missing even if the node has never seen it.
const diskMarkerFile = nodeDataDir + "/recordings-disk"

// markDisk tells the node whether to expect a USB disk, by creating or removing diskMarkerFile. It
// acts only once for each usb_disk line in a setup file. The node removes the marker when an
// administrator continues without the disk, and the next boot must not put it back.
func (s *System) markDisk() error {
	st, _ := s.loadState() // Boot reports an unreadable state, which leaves the marker as it is
	if st.DiskMarked == st.USBDisk {
		return nil
	}
	var err error
	if st.USBDisk {
		err = createEmpty(s.path(diskMarkerFile))
	} else {
		err = s.writeOrRemove(diskMarkerFile, "", 0) // empty content removes the file; the mode is unused
	}
	if err == nil {
		err = atomicfile.Sync(s.path(nodeDataDir))
	}
	if err != nil {
		return fmt.Errorf("apply usb_disk: %w", err)
	}
	st.DiskMarked = st.USBDisk
	return s.saveState(st)
}

// createEmpty creates a file unless the name exists. It is safe in a directory of the unprivileged
// node, because O_EXCL neither follows a symbolic link nor opens a FIFO.
func createEmpty(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return f.Close()
}
