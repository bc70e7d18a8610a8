package update

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The SD card has two root partitions, slots A and B. An update is written to the slot that is not
// running, which then boots "on trial". Once it has proved healthy, it is "committed" or
// "confirmed", which mean the same.
//
// The boot state tells the boot script which slot to start. It is a U-Boot environment of one
// sector, described in firmware/image/boot/boot.cmd. The boot script keeps a backup copy in the
// next sector. The old boot script, on cards flashed with release 9f09750f, keeps no copy.
const (
	diskDevice  = "dev/shoal-disk"
	slotADevice = "dev/disk/by-partuuid/5348414c-02"
	stateOffset = 1 << 20
	sectorSize  = 512
	copyOffset  = stateOffset + sectorSize

	goodSlot = "9" // BOOT_x_LEFT (boot attempts left) of a confirmed slot
	badSlot  = "0" // BOOT_x_LEFT of a slot that must not boot

	oneAttemptLeft = "1" // BOOT_x_LEFT of a slot on trial that may boot once more
)

// ErrWrongSlot is returned by New if the boot state was unreadable and the board did not start the
// last committed slot. New has then requested a reboot into that slot.
var ErrWrongSlot = errors.New("the boot state was unreadable and the wrong slot started; rebooting")

// bootState holds assignments such as "BOOT_ORDER=B A". It is nil for a damaged sector.
type bootState []string

// parseBootState decodes a sector: a 4-byte CRC-32, and then assignments that each end with a zero
// byte. A second zero byte ends the list.
func parseBootState(sector []byte) bootState {
	if len(sector) != sectorSize || binary.LittleEndian.Uint32(sector) != crc32.ChecksumIEEE(sector[4:]) {
		return nil
	}
	text, _, _ := bytes.Cut(sector[4:], []byte{0, 0})
	return strings.Split(string(text), "\x00")
}

// encode returns the state as a sector with its checksum.
func (s bootState) encode() []byte {
	sector := make([]byte, sectorSize)
	copy(sector[4:], strings.Join(s, "\x00"))
	binary.LittleEndian.PutUint32(sector, crc32.ChecksumIEEE(sector[4:]))
	return sector
}

// attemptsLeft returns the number of boot attempts that a slot has left. The value goodSlot marks a
// committed slot.
func (s bootState) attemptsLeft(slot string) string { return lookup(s, "BOOT_"+slot+"_LEFT") }

// nextSlot returns the slot that the next boot tries first, or "" if there is none.
func (s bootState) nextSlot() string {
	for slot := range strings.FieldsSeq(lookup(s, "BOOT_ORDER")) {
		if s.attemptsLeft(slot) != badSlot {
			return slot
		}
	}
	return ""
}

func otherSlot(slot string) string {
	if slot == "A" {
		return "B"
	}
	return "A"
}

// newBootState returns a state that tries the given slot first, and then the other slot. The
// parameters firstLeft and otherLeft are the remaining boot attempts of those two slots.
func (in *Installer) newBootState(first, firstLeft, otherLeft string) bootState {
	other := otherSlot(first)
	s := bootState{"BOOT_ORDER=" + first + " " + other, "BOOT_" + first + "_LEFT=" + firstLeft, "BOOT_" + other + "_LEFT=" + otherLeft}
	// The boot state also stores the machine ID (32 hexadecimal digits), so a new state must keep it.
	if id, _ := os.ReadFile(filepath.Join(in.opts.Root, "etc/machine-id")); len(bytes.TrimSpace(id)) == 32 {
		s = append(s, "MACHINE_ID="+string(id[:32]))
	}
	return s
}

// readBootState returns the boot state and its backup copy. A damaged sector is returned as nil.
// Like the boot script, it treats a sector that cannot be read as damaged.
func (in *Installer) readBootState() (state, backup bootState) {
	disk, err := os.Open(filepath.Join(in.opts.Root, diskDevice))
	if err != nil {
		return nil, nil
	}
	defer disk.Close()
	read := func(offset int64) bootState {
		sector := make([]byte, sectorSize)
		n, _ := disk.ReadAt(sector, offset)
		return parseBootState(sector[:n])
	}
	return read(stateOffset), read(copyOffset)
}

func (in *Installer) writeBootState(s bootState, offset int64) error {
	disk, err := os.OpenFile(filepath.Join(in.opts.Root, diskDevice), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = disk.WriteAt(s.encode(), offset)
	return errors.Join(err, disk.Sync(), disk.Close())
}

// syncBootState repairs the boot state if it is damaged, because RAUC cannot change a damaged
// state. If the state is intact, it refreshes an outdated copy. It never creates a copy, because a
// missing copy is how protectSlotB recognizes an old boot script.
func (in *Installer) syncBootState() {
	var err error
	switch state, backup := in.readBootState(); {
	case state == nil:
		// Restore the state from its backup copy. If there is none, put a state in its place that
		// starts the running slot next. A slot on trial gets one more attempt, with the other slot
		// as its fallback. A confirmed slot gets no fallback.
		if backup == nil && in.status().Trial {
			backup = in.newBootState(in.system.slot, oneAttemptLeft, goodSlot)
		} else if backup == nil {
			backup = in.newBootState(in.system.slot, goodSlot, badSlot)
		}
		in.opts.Log.Warn("the boot state is unreadable; rewriting it", "next", backup.nextSlot())
		err = in.writeBootState(backup, stateOffset)
	case backup != nil && !slices.Equal(state, backup):
		err = in.writeBootState(state, copyOffset)
	}
	if err != nil {
		in.opts.Log.Error("failed to write the boot state", "error", err)
	}
}

// markSlot runs "rauc status" with args, such as "mark-good". It repairs the boot state first, and
// refreshes the state's copy afterwards.
func (in *Installer) markSlot(ctx context.Context, args ...string) error {
	in.syncBootState()
	defer in.syncBootState()
	_, err := in.opts.Run(ctx, "rauc", append([]string{"status"}, args...)...)
	return err
}

// leaveWrongSlot reboots into the last confirmed slot if the boot script started the other slot.
// That can happen when the boot state is unreadable and the script has to guess. The running slot
// may then hold an old release, or an update that never passed its trial.
func (in *Installer) leaveWrongSlot() error {
	last := in.last
	state, backup := in.readBootState()
	scriptGuessed := state == nil && backup == nil
	// There is nothing to correct if the script did not guess, or if this boot is the trial of an
	// update. Without a record of the last update and of its slot, the confirmed slot is unknown.
	if !scriptGuessed || in.system.onTrial || last == nil || last.Slot == "" {
		return nil
	}
	// The slot that ran the last installation is the confirmed slot, unless that update was
	// committed.
	confirmed := last.Slot
	if last.State == Committed {
		confirmed = otherSlot(last.Slot)
	}
	if confirmed == in.system.slot {
		return nil
	}
	// The running slot remains the fallback, in case the other cannot be loaded.
	if err := in.writeBootState(in.newBootState(confirmed, goodSlot, goodSlot), stateOffset); err != nil {
		in.opts.Log.Error("failed to write the boot state", "error", err)
		return nil // without a boot state, a reboot would start this slot again
	}
	ctx, cancel := context.WithTimeout(context.Background(), rebootTimeout)
	defer cancel()
	_, err := in.opts.Run(ctx, "systemctl", "reboot")
	return errors.Join(ErrWrongSlot, err)
}

// protectSlotB makes slot A unbootable once slot B is confirmed. It acts only on cards with the old
// boot script, which keeps no copy of the boot state. If the state is lost, that script starts slot
// A whenever it can. A release in slot A that predates leaveWrongSlot would then keep running, and
// could not open the migrated data. The next update rewrites slot A.
func (in *Installer) protectSlotB() {
	state, backup := in.readBootState()
	hasOldScript := backup == nil
	if !hasOldScript || in.system.slot != "B" || in.status().Trial {
		return
	}
	isBConfirmed := state.nextSlot() == "B" && state.attemptsLeft("B") == goodSlot
	if !isBConfirmed {
		return
	}
	if err := eraseExt4Magic(filepath.Join(in.opts.Root, slotADevice)); err != nil {
		in.opts.Log.Warn("failed to disable slot A", "error", err)
	}
}

// eraseExt4Magic overwrites the signature of an ext4 file system, so that it can no longer be
// booted.
func eraseExt4Magic(device string) error {
	const offset, ext4Magic = 0x438, "\x53\xef"
	f, err := os.OpenFile(device, os.O_RDWR|os.O_EXCL, 0) // fails if the device is mounted
	if err != nil {
		return err
	}
	defer f.Close()
	found := make([]byte, len(ext4Magic))
	if _, err := f.ReadAt(found, offset); err != nil {
		return err
	}
	if string(found) != ext4Magic {
		return nil
	}
	if _, err := f.WriteAt(make([]byte, len(ext4Magic)), offset); err != nil {
		return fmt.Errorf("erase the file system's signature: %w", err)
	}
	return f.Sync()
}
