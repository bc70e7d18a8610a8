package updatetest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/testkit/assert"
)

// The SD card's layout, as in firmware/image/disk.sh.
const (
	disk        = "dev/shoal-disk"
	stateOffset = 0x800 * 512
	copyOffset  = 0x801 * 512
)

var (
	otherSlot  = map[string]string{"A": "B", "B": "A"}
	partitions = map[string]string{"A": "dev/disk/by-partuuid/5348414c-02", "B": "dev/disk/by-partuuid/5348414c-03"}
	superblock = append(make([]byte, 0x438), 0x53, 0xef) // up to ext4's magic number
)

// bootState is the boot loader's environment. BOOT_ORDER lists the slots to try. BOOT_A_LEFT and
// BOOT_B_LEFT hold each slot's remaining boot attempts, where 9 marks a slot that is known to be
// good.
type bootState map[string]string

// DamageBootState makes the boot state unreadable, and optionally its copy too.
func (b *Board) DamageBootState(andCopy bool) {
	b.writeDisk(stateOffset, []byte("damaged"))
	if andCopy {
		b.writeDisk(copyOffset, []byte("damaged"))
	}
}

// chooseSlot does what firmware/image/boot/boot.cmd does, and returns the kernel's arguments.
func (b *Board) chooseSlot() string {
	b.tb.Helper()
	state := b.readState(stateOffset)
	// Save a copy of a valid state, or restore a damaged state from that copy.
	if !b.NoBootStateCopy && state != nil {
		b.writeState(copyOffset, state)
	} else if state == nil && !b.NoBootStateCopy {
		if state = b.readState(copyOffset); state != nil {
			b.writeState(stateOffset, state)
		}
	}
	if state == nil {
		state = bootState{"BOOT_ORDER": "A B", "BOOT_A_LEFT": "9", "BOOT_B_LEFT": "9"}
	}
	for slot := range strings.FieldsSeq(state["BOOT_ORDER"]) {
		key := "BOOT_" + slot + "_LEFT"
		left, _ := strconv.Atoi(state[key])
		content, _ := os.ReadFile(filepath.Join(b.root, partitions[slot]))
		hasFileSystem := bytes.Equal(content, superblock)
		if left == 0 || !hasFileSystem {
			continue
		}
		b.booted = slot
		if left == 9 { // known to be good, so the attempt is not counted
			return "ro rauc.slot=" + slot
		}
		state[key] = strconv.Itoa(left - 1)
		b.writeState(stateOffset, state)
		return "ro rauc.slot=" + slot + " shoal.trial=1"
	}
	b.tb.Fatalf("no slot can start: %v", state)
	return ""
}

// mark sets a slot's remaining boot attempts, as RAUC does. "0" marks the slot as bad and removes it
// from the boot order. "2" marks it as newly installed and puts it first. "9" marks it as good.
func (b *Board) mark(slot, left string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	state := b.readState(stateOffset)
	if state == nil {
		return errors.New("fw_setenv: cannot read environment")
	}
	rest := strings.TrimSpace(strings.ReplaceAll(state["BOOT_ORDER"], slot, ""))
	state["BOOT_"+slot+"_LEFT"] = left
	switch left {
	case "0":
		state["BOOT_ORDER"] = rest
	case "2":
		state["BOOT_ORDER"] = slot + " " + rest
	}
	b.writeState(stateOffset, state)
	return nil
}

func (b *Board) writeSlot(slot, version string) {
	write(b.tb, filepath.Join(b.root, partitions[slot]), superblock)
	b.versions[slot] = version
}

// readState returns the boot state at an offset, or nil if it is damaged. The state is one sector
// of 512 bytes: a CRC-32, followed by NUL-terminated assignments.
func (b *Board) readState(offset int) bootState {
	content, err := os.ReadFile(filepath.Join(b.root, disk))
	assert.NoError(b.tb, err)
	if len(content) < offset+512 || binary.LittleEndian.Uint32(content[offset:]) != crc32.ChecksumIEEE(content[offset+4:offset+512]) {
		return nil
	}
	state := bootState{}
	for assignment := range strings.SplitSeq(string(content[offset+4:offset+512]), "\x00") {
		if key, value, ok := strings.Cut(assignment, "="); ok {
			state[key] = value
		}
	}
	return state
}

func (b *Board) writeState(offset int64, state bootState) {
	var text []byte
	for _, key := range slices.Sorted(maps.Keys(state)) {
		text = fmt.Appendf(text, "%s=%s\x00", key, state[key])
	}
	text = append(text, make([]byte, 508-len(text))...) // fills the sector after the 4-byte CRC
	b.writeDisk(offset, append(binary.LittleEndian.AppendUint32(nil, crc32.ChecksumIEEE(text)), text...))
}

func (b *Board) writeDisk(offset int64, content []byte) {
	f, err := os.OpenFile(filepath.Join(b.root, disk), os.O_WRONLY, 0)
	assert.NoError(b.tb, err)
	_, err = f.WriteAt(content, offset)
	assert.NoError(b.tb, errors.Join(err, f.Close()))
}
