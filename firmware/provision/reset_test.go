package provision

import (
	"os"
	"testing"
	"testing/synctest"

	"shoal/internal/testkit/assert"
)

func TestFactoryResetDuringTrial(t *testing.T) {
	const data = nodeDataDir + "/cluster/state.db"
	// reset returns a board that was reset in slot B on trial, and whose node has applied the password.
	reset := func(t *testing.T) (*board, *Service) {
		b := newBoard(t)
		b.write("/proc/cmdline", "rauc.slot=B shoal.trial=1 ro\n")
		b.write(data, "old schema")
		b.write(setupPath, "factory_reset: yes\nadmin_password: admin-secret")
		s := NewService(b.System, DefaultTiming())
		s.state = b.boot()
		b.wantMissing(data)
		b.write(data, "new schema")
		_, err := s.finishTask(taskResult{Task: taskPassword})
		assert.NoError(b.t, err)
		s.reconcile(t.Context())
		return b, s
	}
	bootSlot := func(b *board, cmdline string) state {
		b.write("/proc/cmdline", cmdline)
		return b.boot()
	}

	t.Run("rollback", func(t *testing.T) {
		b, _ := reset(t)
		b.wantFile(stateFile, `"resetting": true`) // the only field that release 9f09750f looks at
		if st := bootSlot(b, "rauc.slot=A"); st.Tasks.AdminPassword != "admin-secret" {
			t.Errorf("the password from the setup file is lost: %+v", st)
		}
		b.wantMissing(data)
		b.write(data, "old schema")
		bootSlot(b, "rauc.slot=B shoal.trial=1")
		b.wantFile(data, "old schema")
	})
	t.Run("second attempt", func(t *testing.T) {
		b, _ := reset(t)
		b.boot()
		b.wantFile(data, "new schema")
		b.wantFile(stateFile, `"resetting": true`)
	})
	t.Run("commit", func(t *testing.T) {
		b, s := reset(t)
		b.write(trialCommittedFile, "")
		s.reconcile(t.Context())
		if st := bootSlot(b, "rauc.slot=A shoal.trial=1"); st.Tasks.AdminPassword != "" {
			t.Errorf("the password is still stored: %+v", st)
		}
		b.wantFile(data, "new schema")
	})
	t.Run("power cut at the commit", func(t *testing.T) {
		b, s := reset(t)
		s.state = bootSlot(b, "rauc.slot=B")
		s.reconcile(t.Context())
		bootSlot(b, "rauc.slot=A shoal.trial=1")
		b.wantFile(data, "new schema")
	})
}

func TestFactoryResetErasesBackups(t *testing.T) {
	const backup = diskMount + "/" + diskBackupsDir + "/1.backup"
	const list = diskMount + "/" + diskBackupsDir + "/1.restrictions"
	const video = diskMount + "/recordings/" + firstRecording + "/media"
	synctest.Test(t, func(t *testing.T) {
		b := newBoard(t)
		b.write(backup, "secret")
		b.write(video, "media")
		b.write(list, "withdrawals")
		assert.NoError(b.t, os.Link(b.path(backup), b.path("/blocks"))) // shows what remains after the unlink
		reset := func(disks, more string) {
			b.connect("", func() string { return disks })
			b.write(setupPath, "factory_reset: yes\n"+more)
			assert.NoError(b.t, b.Boot(t.Context()))
		}

		reset(prepared, "usb_disk: use") // the disk comes from another board, for a restore
		b.wantFile(backup, "secret")

		reset("", "")
		b.wantFile(errorsPath, "erase the backups on the USB disk: found 0 disks")
		b.wantFile(logPath, "still hold the old passwords")

		reset(prepared, "")
		b.wantMissing(backup, errorsPath)
		b.wantFile(list, "withdrawals")
		b.wantFile("/blocks", "\x00\x00\x00\x00\x00\x00")
		b.wantFile(video, "media")
	})
}
