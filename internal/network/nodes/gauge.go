package nodes

import (
	"bufio"
	"bytes"
	"io/fs"
	"math"
	"os"
	"runtime"
	"strconv"
	"strings"
)

// gauge reads what the kernel tells of the machine. What a system does not tell is not known, which is no error: in a
// container or on a desktop much of it is missing.
type gauge struct {
	root  fs.FS // of the machine: os.DirFS("/")
	cores int
}

func newGauge() gauge { return gauge{os.DirFS("/"), runtime.NumCPU()} }

// maxKernelFile bounds what is read of a file that the kernel makes up.
const maxKernelFile = 64 << 10

// read reads a small file; nil if it cannot.
func (g gauge) read(name string) []byte {
	f, err := g.root.Open(name)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	b := make([]byte, maxKernelFile)
	n := 0
	for n < len(b) {
		m, err := f.Read(b[n:])
		n += m
		if err != nil {
			break
		}
	}
	return b[:n]
}

// load is the load average of the last minute for each processor (proc_loadavg(5)); 0 if it is not known.
func (g gauge) load() float64 {
	first, _, _ := bytes.Cut(g.read("proc/loadavg"), []byte(" "))
	n, err := strconv.ParseFloat(string(first), 64)
	if err != nil || !(n >= 0) || math.IsInf(n, 0) || g.cores < 1 {
		return 0
	}
	return n / float64(g.cores)
}

// memory is what programs could still get, and all there is (proc_meminfo(5)).
func (g gauge) memory() (s Space) {
	in := bufio.NewScanner(bytes.NewReader(g.read("proc/meminfo")))
	for in.Scan() {
		name, rest, _ := strings.Cut(in.Text(), ":")
		number, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
		kib, err := strconv.ParseInt(number, 10, 64)
		if err != nil || kib < 0 || kib > math.MaxInt64>>10 {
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

// temperature is that of the hottest thermal zone (Linux, Documentation/driver-api/thermal/sysfs-api.rst); NaN if there is
// none. Zones that are switched off tell nonsense, so what no board survives does not count.
func (g gauge) temperature() float64 {
	hottest := math.NaN()
	zones, _ := fs.Glob(g.root, "sys/class/thermal/thermal_zone*/temp")
	for _, zone := range zones {
		n, err := strconv.ParseInt(strings.TrimSpace(string(g.read(zone))), 10, 64)
		if err != nil || n <= -50_000 || n >= 200_000 {
			continue
		}
		if t := float64(n) / 1000; !(t <= hottest) {
			hottest = t
		}
	}
	return hottest
}
