package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"shoal/cluster/logstore"
	"shoal/internal/sys/ballast"
	"shoal/internal/sys/damage"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

const (
	sectorSize = 512
	lastValue  = "the last acknowledged value"
)

// inject damages the files in a cluster directory.
type inject func(t *testing.T, dir string)

func readFile(t *testing.T, path ...string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	assert.NoError(t, err)
	return b
}

func editFile(pattern string, edit func([]byte) []byte) inject {
	return func(t *testing.T, dir string) {
		paths, _ := filepath.Glob(filepath.Join(dir, pattern))
		if len(paths) == 0 {
			t.Fatalf("no file matches %s", pattern)
		}
		for _, path := range paths {
			assert.NoError(t, os.WriteFile(path, edit(readFile(t, path)), 0o600))
		}
	}
}

func zeroSector(name string, offset int) inject {
	return editFile(name, func(b []byte) []byte { clear(b[offset:min(len(b), offset+sectorSize)]); return b })
}

// flipText flips a bit in every copy of a text, including those in free pages.
func flipText(name, text string) inject {
	flipped := []byte(text)
	flipped[0] ^= 1
	return editFile(name, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(text), flipped) })
}

func removeFiles(names ...string) inject {
	return func(t *testing.T, dir string) {
		for _, name := range names {
			assert.NoError(t, os.Remove(filepath.Join(dir, name)))
		}
	}
}

func deleteEntries(low, high uint64) inject {
	return func(t *testing.T, dir string) {
		s, err := logstore.Open(filepath.Join(dir, logFile))
		assert.NoError(t, err)
		assert.NoError(t, errors.Join(s.DeleteRange(low, high), s.Close()))
	}
}

func both(a, b inject) inject { return func(t *testing.T, dir string) { a(t, dir); b(t, dir) } }

// copyData copies a data directory without its ballast.
func copyData(t *testing.T, from string) string {
	to := t.TempDir()
	entries, err := os.ReadDir(filepath.Join(from, dirName))
	assert.NoError(t, errors.Join(err, os.Mkdir(filepath.Join(to, dirName), 0o700)))
	for _, e := range entries {
		if e.Name() != ballast.FileName {
			assert.NoError(t, os.WriteFile(filepath.Join(to, dirName, e.Name()), readFile(t, from, dirName, e.Name()), 0o600))
		}
	}
	return to
}

// crashImages holds a node's data directory after each way of stopping.
type crashImages struct {
	stopped, killed string
	powerCut        string // the database lacks the last five commands
	id, hash        string
}

func newCrashImages(t *testing.T, compact bool) (c crashImages) {
	c.stopped = t.TempDir()
	n := openNode(t, c.stopped, func(c *raft.Config) { c.TrailingLogs = 10 })
	awaitReady(t, n)
	var synced int
	for i := range 50 {
		if i == 25 && compact {
			assert.NoError(t, n.raft.Snapshot().Error())
		} else if i == 46 {
			synced = len(readFile(t, n.path(stateName+walSuffix)))
		}
		set(t, n, fmt.Sprint(i), fmt.Sprintf("value %d.%s", i, strings.Repeat("x", 100)))
	}
	set(t, n, "last", lastValue)
	hash, _, err := n.Hash(t.Context())
	assert.NoError(t, err)
	c.id, c.hash, c.killed, c.powerCut = n.id, hash, copyData(t, c.stopped), copyData(t, c.stopped)
	assert.NoError(t, os.Truncate(filepath.Join(c.powerCut, dirName, stateName+walSuffix), int64(synced)))
	closeNode(t, n)
	return c
}

// open starts a node and checks its data. It returns the damage if the node refuses to start.
func (c crashImages) open(t *testing.T, data string) *damage.Error {
	t.Helper()
	n, err := Open(Config{Data: data}, registry(), slog.New(slog.DiscardHandler), nil)
	if refusal, ok := errors.AsType[*damage.Error](err); ok {
		return refusal
	}
	assert.NoError(t, err)
	defer closeNode(t, n)
	awaitReady(t, n)
	n.checkBaseCopy()
	if hash, _, err := n.Hash(t.Context()); err != nil || hash != c.hash || n.id != c.id {
		t.Fatalf("node %s has state %s (%v), want node %s with %s", n.id, hash, err, c.id, c.hash)
	}
	return nil
}

func TestRepairAlone(t *testing.T) {
	t.Parallel()
	for _, compact := range []bool{false, true} {
		c := newCrashImages(t, compact)
		zeroMeta := func(newest bool) inject {
			return editFile(logFile, func(b []byte) []byte {
				const txID = 64 // its lowest byte
				if (b[txID] > b[4096+txID]) == newest {
					clear(b[:sectorSize])
				} else {
					clear(b[4096:][:sectorSize])
				}
				return b
			})
		}
		type testCase struct {
			name, image string
			inject      inject
			want        damage.Source // "" if the node must refuse to start
		}
		tests := []testCase{
			{"older meta page", c.powerCut, zeroMeta(false), damage.FromCopy},
			{"older meta page after a clean stop", c.stopped, zeroMeta(false), damage.FromCopy},
			{"newest meta page", c.powerCut, zeroMeta(true), damage.FromDatabase},
			{"log body", c.powerCut, flipText(logFile, "value 30."), damage.FromDatabase},
			{"applied tail", c.killed, flipText(logFile, lastValue), damage.FromDatabase},
			{"unapplied tail", c.powerCut, flipText(logFile, lastValue), ""},
			{"unapplied tail and its record", c.powerCut, both(flipText(logFile, lastValue), flipText(logFile, "LastCommand")), ""},
			{"truncated log", c.stopped, deleteEntries(50, 100), damage.FromDatabase},
			{"log without its start", c.stopped, deleteEntries(1, 40), damage.FromDatabase},
			{"no log", c.stopped, removeFiles(logFile), damage.FromDatabase},
			{"no log after a power cut", c.powerCut, removeFiles(logFile), ""},
			{"row", c.stopped, flipText(stateName, lastValue), damage.FromLog},
			{"database header", c.killed, zeroSector(stateName, 0), damage.FromLog},
			{"no database", c.stopped, removeFiles(stateName), damage.FromLog},
			{"WAL header", c.killed, zeroSector(stateName+walSuffix, 0), damage.FromLog},
			{"log and database", c.stopped, flipText("*.db", lastValue), ""},
			{"no log and no database", c.stopped, removeFiles(logFile, stateName), ""},
			{"node ID", c.stopped, flipText(identityFile, c.id), damage.FromCopy},
			{"no identity", c.stopped, removeFiles(identityFile), damage.FromCopy},
			{"both identities", c.stopped, zeroSector(identityFile+"*", 0), ""},
			{"only a database", c.stopped, removeFiles(identityFile, identityFile+damage.SpareSuffix, logFile), ""},
			{"another node's identity", c.stopped, editFile(identityFile, func([]byte) []byte {
				return fmt.Appendf(nil, `{"version":1,"id":%q}`, uuid.NewString())
			}), ""},
		}
		if compact {
			tests = append(tests,
				testCase{"base copy", c.stopped, zeroSector("snapshot-*", 100), damage.FromDatabase},
				testCase{"base copy and database", c.stopped, both(zeroSector("snapshot-*", 100), zeroSector(stateName, 0)), ""})
		}
		for _, tt := range tests {
			t.Run(fmt.Sprintf("%s, compacted %v", tt.name, compact), func(t *testing.T) {
				data := copyData(t, tt.image)
				tt.inject(t, filepath.Join(data, dirName))
				before := copyData(t, data)
				for range 2 {
					if refusal := c.open(t, data); (refusal != nil) != (tt.want == "") || refusal != nil && refusal.Member {
						t.Fatalf("refusal = %v, want a repair from %q", refusal, tt.want)
					}
				}
				checkSame := func(name, now string) {
					if old, err := os.ReadFile(filepath.Join(before, dirName, name)); err == nil && !bytes.Equal(old, readFile(t, data, now, name)) {
						t.Errorf("%s/%s differs from the original", now, name)
					}
				}
				if tt.want == "" {
					checkSame(stateName, dirName)
					checkSame(stateName+walSuffix, dirName)
					checkSame(logFile, dirName)
					return
				}
				repairs := damage.Repairs(data)
				if len(repairs) != 1 || repairs[0].Source != tt.want {
					t.Fatalf("repairs = %+v, want one from %q", repairs, tt.want)
				}
				if want := tt.name == "older meta page"; repairs[0].Unverified != want {
					t.Errorf("repair = %+v, want Unverified = %v", repairs[0], want)
				}
				checkSame(filepath.Base(repairs[0].File), repairs[0].Kept)
				// The repaired node accepts changes, and survives the loss of its database.
				n := start(t, data)
				set(t, n, "later", "1")
				closeNode(t, n)
				removeFiles(stateName)(t, n.dir)
				if n = start(t, data); get(t, n, "later") != "1" || get(t, n, "last") != lastValue {
					t.Error("the second repair lost data")
				}
			})
		}
	}
}

// TestLastWriteWithoutTrace damages the meta page of the last write, and leaves no other trace of that
// write in the log or the database.
func TestLastWriteWithoutTrace(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir())
	set(t, n, "privacy", "public")
	data := copyData(t, n.dataDir())
	set(t, n, "privacy", "private")
	offset := 0
	if bytes.Equal(readFile(t, n.path(logFile))[:sectorSize], readFile(t, data, dirName, logFile)[:sectorSize]) {
		offset = 4096
	}
	zeroSector(logFile, offset)(t, filepath.Join(data, dirName))
	got := get(t, start(t, data), "privacy")
	if repairs := damage.Repairs(data); len(repairs) != 1 || !repairs[0].Unverified {
		t.Errorf("privacy is %s after repairs %+v, want one unverified repair", got, repairs)
	}
}

// TestRandomSectors never loses an acknowledged change. Only a power cut can make one sector hold
// the only copy of a change.
func TestRandomSectors(t *testing.T) {
	t.Parallel()
	c, random := newCrashImages(t, true), rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	for round := range testenv.Scale(30, 1500) {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			image := []string{c.stopped, c.killed, c.powerCut}[round%3]
			data, names := copyData(t, image), []string{logFile, logFile, stateName}
			if image != c.stopped {
				names = append(names, stateName+walSuffix)
			}
			name := names[random.IntN(len(names))]
			editFile(name, func(b []byte) []byte {
				offset := random.IntN(len(bytes.TrimRight(b, "\x00"))) / sectorSize * sectorSize
				for i := offset; i < min(len(b), offset+sectorSize); i++ {
					b[i] = byte(random.IntN(256) * (round % 2))
				}
				return b
			})(t, filepath.Join(data, dirName))
			if refusal := c.open(t, data); refusal != nil && (image != c.powerCut || name != logFile) {
				t.Error(refusal)
			}
		})
	}
}

func TestIntactNodeIsNotRepaired(t *testing.T) {
	c := newCrashImages(t, true)
	reordered := copyData(t, c.killed) // the power failed after later frames had reached the disk
	flipText(stateName+walSuffix, "value 30.")(t, filepath.Join(reordered, dirName))
	for _, data := range []string{c.stopped, c.killed, c.powerCut, reordered} {
		if refusal := c.open(t, data); refusal != nil || len(damage.Repairs(data)) > 0 {
			t.Errorf("refusal = %v, repairs = %+v", refusal, damage.Repairs(data))
		}
	}
}

func TestNewerIdentityIsNotDamage(t *testing.T) {
	n := start(t, t.TempDir())
	closeNode(t, n)
	assert.NoError(t, damage.WriteFile(n.path(identityFile), []byte(`{"version":3,"id":"x"}`)))
	if _, _, err := Identity(n.dataDir()); err == nil || !strings.Contains(err.Error(), "newer version") {
		t.Errorf("got %v", err)
	}
}
