// Package board reads the health of the machine, typically a single-board computer: temperature,
// power, throttling, storage writes and the clock. Reading needs no privileges. Service holds the
// operations that need root, and runs in shoal-helper, the appliance's root process.
package board

import (
	"io/fs"
	"path"
	"strconv"
	"strings"
)

// Status is one reading of the sensors. A field is nil if the machine has no such sensor.
type Status struct {
	Celsius      *float64         // temperature of the hottest thermal zone
	Undervoltage *bool            // the supply voltage was too low within the last two seconds
	Throttled    *bool            // the CPU is slowed down by heat or low voltage
	WrittenBytes map[string]int64 // bytes written since boot, by physical block device
}

// throttledNowMask selects "frequency capped", "throttled" and "soft temperature limit" in the
// Raspberry Pi firmware's get_throttled value.
const throttledNowMask = 0b1110

// piThrottleCelsius is the temperature at which a Raspberry Pi's firmware starts to slow the CPU.
const piThrottleCelsius = 80

// Read reads the sensors from root, which is normally os.DirFS("/").
func Read(root fs.FS) Status {
	s := Status{Undervoltage: Undervoltage(root), WrittenBytes: writtenBytes(root)}
	for _, zone := range glob(root, "sys/class/thermal/thermal_zone*") {
		milliCelsius, err := strconv.Atoi(readAttribute(root, zone, "temp"))
		if err != nil {
			continue
		}
		c := float64(milliCelsius) / 1000
		if s.Celsius == nil || c > *s.Celsius {
			s.Celsius = &c
		}
	}
	s.Throttled = throttled(root, s)
	return s
}

// Undervoltage reports whether the supply voltage is too low, as in Status.Undervoltage, without
// reading the other sensors. It returns nil if the machine has no such sensor.
func Undervoltage(root fs.FS) *bool {
	for _, sensor := range glob(root, "sys/class/hwmon/*") {
		if readAttribute(root, sensor, "name") == "rpi_volt" {
			return new(readAttribute(root, sensor, "in0_lcrit_alarm") == "1")
		}
	}
	return nil
}

// throttled reports whether the CPU is being slowed down, or returns nil if that is unknown. It
// prefers the firmware's flags, which Raspberry Pi's own kernels exposed until March 2025.
// Otherwise, it infers a Pi's state from the two conditions in which the firmware throttles. Other
// boards throttle through the kernel's cpufreq cooling devices.
func throttled(root fs.FS, s Status) *bool {
	for _, firmware := range glob(root, "sys/devices/platform/soc*/*firmware") {
		if flags, err := strconv.ParseUint(readAttribute(root, firmware, "get_throttled"), 16, 32); err == nil {
			return new(flags&throttledNowMask != 0)
		}
	}
	if strings.HasPrefix(model(root), "Raspberry Pi") && s.Celsius != nil {
		isHot := *s.Celsius >= piThrottleCelsius
		hasLowVoltage := s.Undervoltage != nil && *s.Undervoltage
		return new(isHot || hasLowVoltage)
	}
	return throttledByKernel(root)
}

// throttledByKernel reports whether a cpufreq cooling device is active, or returns nil if there is
// no such device.
func throttledByKernel(root fs.FS) *bool {
	var result *bool
	for _, device := range glob(root, "sys/class/thermal/cooling_device*") {
		state, err := strconv.Atoi(readAttribute(root, device, "cur_state"))
		if err == nil && strings.Contains(readAttribute(root, device, "type"), "cpufreq") {
			if state > 0 {
				return new(true)
			}
			result = new(false) // the board has such a device, so the state is known
		}
	}
	return result
}

// writtenBytes returns the number of bytes written since boot to each physical block device.
func writtenBytes(root fs.FS) map[string]int64 {
	// The kernel counts 512-byte sectors, whatever the device's own sector size.
	const sectorsWrittenField, sectorSize = 6, 512
	written := map[string]int64{}
	// Loop, RAM and mapped devices have no "device" link.
	for _, link := range glob(root, "sys/block/*/device") {
		disk := path.Dir(link)
		if fields := strings.Fields(readAttribute(root, disk, "stat")); len(fields) > sectorsWrittenField {
			if n, err := strconv.ParseInt(fields[sectorsWrittenField], 10, 64); err == nil {
				written[path.Base(disk)] = n * sectorSize
			}
		}
	}
	return written
}

func model(root fs.FS) string {
	return strings.TrimRight(readAttribute(root, "sys/firmware/devicetree/base", "model"), "\x00")
}

func glob(root fs.FS, pattern string) []string {
	names, _ := fs.Glob(root, pattern) // fails only for a malformed pattern
	return names
}

// readAttribute returns the value of a sysfs attribute, or "" if it cannot be read.
func readAttribute(root fs.FS, dir, name string) string {
	b, _ := fs.ReadFile(root, path.Join(dir, name))
	return strings.TrimSpace(string(b))
}
