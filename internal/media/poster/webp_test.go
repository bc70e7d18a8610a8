package poster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"runtime"
	"testing"
)

// manyGroupsWebP returns a lossless WebP of 16 x 16 pixels that declares 65,536 groups of prefix
// codes and uses only the last (RFC 9649, section 3.7.2.2).
func manyGroupsWebP() []byte {
	var data []byte
	var used int
	write := func(value, bits int) {
		for i := range bits {
			if used%8 == 0 {
				data = append(data, 0)
			}
			data[used/8] |= byte(value>>i&1) << (used % 8)
			used++
		}
	}
	const emptyCode, emptyCodeBits = 0b0001, 4 // a simple code whose only symbol is 0

	write(0x2f, 8) // signature
	write(15, 14)  // width - 1
	write(15, 14)  // height - 1
	write(0, 6)    // no alpha, version 0, no transform, no color cache
	write(1, 1)    // an entropy image follows
	write(7, 3)    // it has one pixel
	write(0, 1)    // and no color cache
	for range 2 {  // its green and red are 255, which selects group 65,535
		write(0b101, 3)
		write(255, 8)
	}
	for range 3 + 5<<16 {
		write(emptyCode, emptyCodeBits)
	}
	data = append(data, make([]byte, len(data)%2)...)

	b := binary.LittleEndian.AppendUint32([]byte("RIFF"), uint32(len(data)+12))
	b = binary.LittleEndian.AppendUint32(append(b, "WEBPVP8L"...), uint32(len(data)))
	return append(b, data...)
}

// TestWebPWithManyGroups guards against GO-2026-6222, in which such a file of 164 kB took over 150 MB.
func TestWebPWithManyGroups(t *testing.T) {
	file := manyGroupsWebP()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := FromImage(bytes.NewReader(file))
	runtime.ReadMemStats(&after)
	if !errors.Is(err, ErrFormat) {
		t.Errorf("got %v, want %v", err, ErrFormat)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 16<<20 {
		t.Errorf("a file of %d bytes allocated %d MiB", len(file), allocated>>20)
	}
}
