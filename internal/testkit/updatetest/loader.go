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
// BOOT_B_LEFT hold each slot's remaining boot attempts.
type bootState map[string]string

// Numbers of remaining boot attempts that have a special meaning.
const (
	attemptsBad  = "0"
	attemptsNew  = "2" // newly installed
	attemptsGood = "9" // known to be good
)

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
	state := b.loadState()
	if state == nil {
		state = bootState{"BOOT_ORDER": "A B", "BOOT_A_LEFT": attemptsGood, "BOOT_B_LEFT": attemptsGood}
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
		if strconv.Itoa(left) == attemptsGood { // the attempt is not counted
			return "ro rauc.slot=" + slot
		}
		state[key] = strconv.Itoa(left - 1)
		b.writeState(stateOffset, state)
		return "ro rauc.slot=" + slot + " shoal.trial=1"
	}
	b.tb.Fatalf("no slot can start: %v", state)
	return ""
}

// loadState returns the boot state, or nil if it is lost. Unless NoBootStateCopy is set, it saves a copy
// of a valid state, and restores a damaged state from that copy.
func (b *Board) loadState() bootState {
	state := b.readState(stateOffset)
	if b.NoBootStateCopy {
		return state
	}
	if state != nil {
		b.writeState(copyOffset, state)
		return state
	}
	state = b.readState(copyOffset)
	if state != nil {
		b.writeState(stateOffset, state)
	}
	return state
}

// mark sets a slot's remaining boot attempts, as RAUC does. A bad slot leaves the boot order, and a newly
// installed one comes first in it.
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
	case attemptsBad:
		state["BOOT_ORDER"] = rest
	case attemptsNew:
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
