package doctor

import (
	"io/fs"
	"time"

	"shoal/firmware/board"
)

// earliestYear is the lower bound for a plausible clock, because no release is older. A board
// without a battery-backed clock boots with a much earlier date.
const earliestYear = 2026

func (c *checker) checkClock() result {
	const advice = `Run "timedatectl set-ntp true", or "timedatectl set-time" without Internet access.`
	now := c.now.Format(time.RFC3339)
	switch synced := board.ClockSynchronized(); {
	case c.now.Year() < earliestYear:
		return newResult(levelFailure, "%s is in the past", now).withAdvice(advice)
	case synced == nil:
		return newResult(levelSkipped, "%s; cannot tell whether it is synchronized", now)
	case !*synced:
		return newResult(levelWarning, "%s is not synchronized; HTTPS and federation need the right time", now).withAdvice(advice)
	}
	return newResult(levelOK, "%s is synchronized", now)
}

func checkPower(root fs.FS) result {
	switch low := board.Read(root).Undervoltage; {
	case low == nil:
		return newResult(levelSkipped, "no voltage sensor")
	case *low:
		return newResult(levelFailure, "the supply voltage is too low, which slows the board and can corrupt the card").
			withAdvice("Use the board's official power supply, and a powered hub for USB disks.")
	}
	return newResult(levelOK, "the supply voltage is sufficient")
}

// hotCelsius is where a Raspberry Pi starts to throttle.
const hotCelsius = 80

func checkTemperature(root fs.FS) result {
	const advice = "Add a heat sink or a fan, or open the case."
	switch s := board.Read(root); {
	case s.Celsius == nil:
		return newResult(levelSkipped, "no temperature sensor")
	case s.Throttled != nil && *s.Throttled:
		return newResult(levelWarning, "%.0f °C; the CPU is throttled", *s.Celsius).withAdvice("Check the power supply. " + advice)
	case *s.Celsius >= hotCelsius:
		return newResult(levelWarning, "%.0f °C", *s.Celsius).withAdvice(advice)
	default:
		return newResult(levelOK, "%.0f °C", *s.Celsius)
	}
}
