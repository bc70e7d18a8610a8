//go:build !linux

package recording

import "os"

// maxVector is the maximum number of slices per call of writeVector, as on Linux.
const maxVector = 1024

// writeVector writes the slices consecutively, starting at the given offset.
func writeVector(f *os.File, slices [][]byte, offset int64) (n int, err error) {
	for _, b := range slices {
		m, err := f.WriteAt(b, offset+int64(n))
		n += m
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// syncData flushes f to disk.
func syncData(f *os.File) error { return f.Sync() }
