package board

import (
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// Report describes a machine for the admin page. A text field is empty if it is unknown.
type Report struct {
	Status
	Model        string // such as "Raspberry Pi 4 Model B Rev 1.4"
	System       string // such as "Debian GNU/Linux 13 (trixie)"
	Image        string // such as "shoal-pi 1.2.0"
	Kernel       string
	Uptime       time.Duration
	Synchronized *bool // see ClockSynchronized
}

// Machine holds the data sources for a Report. Tests supply fake sources.
type Machine struct {
	Root         fs.FS        // normally os.DirFS("/")
	Synchronized func() *bool // normally ClockSynchronized
}

// Report reads the sensors and versions.
func (m Machine) Report() Report {
	release := osRelease(m.Root)
	uptime, _, _ := strings.Cut(readAttribute(m.Root, "proc", "uptime"), ".")
	seconds, _ := strconv.ParseInt(uptime, 10, 64)
	return Report{
		Status:       Read(m.Root),
		Model:        model(m.Root),
		System:       release["PRETTY_NAME"],
		Image:        strings.TrimSpace(release["IMAGE_ID"] + " " + release["IMAGE_VERSION"]),
		Kernel:       readAttribute(m.Root, "proc/sys/kernel", "osrelease"),
		Uptime:       time.Duration(seconds) * time.Second,
		Synchronized: m.Synchronized(),
	}
}

// osRelease reads os-release(5) for display, so it leaves escape sequences as they are.
func osRelease(root fs.FS) map[string]string {
	values := map[string]string{}
	for line := range strings.Lines(readAttribute(root, "etc", "os-release")) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[key] = strings.Trim(value, `"'`)
	}
	return values
}
