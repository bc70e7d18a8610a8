package nodes

import (
	"bufio"
	"bytes"
	"io"
	"io/fs"
	"math"
	"os"
	"runtime"
	"strconv"
	"strings"
)

// systemStats reads system statistics from /proc and /sys. Missing values are not errors, because
// containers and desktops lack many of them.
type systemStats struct {
	root  fs.FS // the machine's file system: os.DirFS("/")
	cores int
}

func newSystemStats() systemStats { return systemStats{os.DirFS("/"), runtime.NumCPU()} }

// maxKernelFileBytes limits how much of a /proc or /sys file is read.
const maxKernelFileBytes = 64 << 10

// read returns the contents of a small file, or nil if it cannot be opened.
func (st systemStats) read(name string) []byte {
	f, err := st.root.Open(name)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	b, _ := io.ReadAll(io.LimitReader(f, maxKernelFileBytes)) // use whatever was read
	return b
}

// load returns the one-minute load average per CPU (proc_loadavg(5)), or 0 if unknown.
func (st systemStats) load() float64 {
	first, _, _ := bytes.Cut(st.read("proc/loadavg"), []byte(" "))
	n, err := strconv.ParseFloat(string(first), 64)
	if err != nil {
		return 0
	}
	if !(n >= 0) || math.IsInf(n, 0) || st.cores < 1 { // the first test also rejects NaN
		return 0
	}
	return n / float64(st.cores)
}

// memory returns the available and total memory (proc_meminfo(5)).
func (st systemStats) memory() (s Space) {
	in := bufio.NewScanner(bytes.NewReader(st.read("proc/meminfo")))
	for in.Scan() {
		name, rest, _ := strings.Cut(in.Text(), ":")
		number, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
		kib, err := strconv.ParseInt(number, 10, 64)
		if err != nil {
			continue
		}
		if kib < 0 || kib > math.MaxInt64>>10 {
			continue
		}
		switch name {
		case "MemAvailable":
			s.Free = kib << 10
		case "MemTotal":
			s.Total = kib << 10
		}
	}
	return s
}

// temperature returns the hottest thermal zone's temperature in degrees Celsius (Linux,
// Documentation/driver-api/thermal/sysfs-api.rst), or NaN if there is none. It ignores the
// implausible values that disabled zones report.
func (st systemStats) temperature() float64 {
	hottest := math.NaN()
	zones, _ := fs.Glob(st.root, "sys/class/thermal/thermal_zone*/temp")
	for _, zone := range zones {
		n, err := strconv.ParseInt(strings.TrimSpace(string(st.read(zone))), 10, 64)
		if err != nil {
			continue
		}
		if n <= -50_000 || n >= 200_000 { // in thousandths of a degree
			continue
		}
		if t := float64(n) / 1000; !(t <= hottest) { // also true while hottest is NaN
			hottest = t
		}
	}
	return hottest
}
