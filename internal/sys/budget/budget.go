// Package budget derives a node's memory budget from its configuration and its machine.
package budget

import (
	"errors"
	"fmt"
	"math/bits"
	"os"
	"runtime/debug"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

const (
	minMemory = 64 << 20
	minUplink = 100_000
	// assumedMemory is the memory size to assume if the machine does not report it.
	assumedMemory = 1 << 30
	// max32Bit caps the budget of a 32-bit process, to leave room in its 3 GiB address space.
	max32Bit = 2 << 30
)

// Config holds a node's budgets.
type Config struct {
	// Memory is the memory budget in bytes. If it is 0, the budget is derived from the machine.
	Memory int64 `yaml:"memory_bytes"`
	// Uplink is the upload bandwidth budget in bit/s. If it is 0, the instance's setting applies.
	Uplink int64 `yaml:"uplink_bit_rate"`
}

// Validate reports all errors at once.
func (c Config) Validate() error {
	var errs []error
	if c.Memory != 0 && c.Memory < minMemory {
		errs = append(errs, fmt.Errorf("memory_bytes is %d: must be at least 64MiB, or 0 to derive it from the machine", c.Memory))
	}
	if c.Uplink != 0 && c.Uplink < minUplink {
		errs = append(errs, fmt.Errorf("uplink_bit_rate is %d: must be at least %d bit/s, or 0; 50 Mbit/s is 50000000",
			c.Uplink, minUplink))
	}
	return errors.Join(errs...)
}

// MemoryBytes returns the memory budget. Caches take a fixed fraction of it.
func (c Config) MemoryBytes() int64 {
	if c.Memory > 0 {
		return c.Memory
	}
	return machineBudget()
}

var machineBudget = sync.OnceValue(func() int64 {
	return derive(bits.UintSize, memlimit.FromSystem, memlimit.FromCgroup)
})

// derive returns three quarters of the lowest known limit. The rest is for socket buffers, the page
// cache and ffmpeg.
func derive(wordSize int, limits ...memlimit.Provider) int64 {
	var lowest uint64
	for _, limit := range limits {
		if n, err := limit(); err == nil && n > 0 && (lowest == 0 || n < lowest) {
			lowest = n
		}
	}
	if lowest == 0 {
		lowest = assumedMemory
	}
	budget := min(lowest/4*3, 1<<60) // the cap keeps the value within an int64
	if wordSize == 32 {
		budget = min(budget, max32Bit)
	}
	return max(int64(budget), minMemory)
}

// LimitRuntime sets the Go runtime's soft memory limit to 90% of the budget, which leaves room for
// the executable and SQLite. A lower GOMEMLIMIT is kept. It affects the whole process.
func (c Config) LimitRuntime() {
	limit := c.MemoryBytes() / 10 * 9
	if os.Getenv("GOMEMLIMIT") != "" {
		limit = min(limit, debug.SetMemoryLimit(-1)) // -1 only reads the current limit
	}
	debug.SetMemoryLimit(limit)
}
