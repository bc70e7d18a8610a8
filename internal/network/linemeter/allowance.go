package linemeter

import "time"

// A player counts for at most allowedFactor times a viewer's bit rate, averaged over maxCredit.
const (
	allowedFactor = 1.25
	maxCredit     = 4 * time.Second
)

// allowance tells a player's steady traffic from the bursts with which it fills its buffer.
type allowance struct {
	credit float64 // bytes that may still count as sustained
}

// sustain returns the part of some delivered bytes that players with the given total bit rate need.
// With a bit rate of 0, that is all of them.
func (a *allowance) sustain(bytes, bitRate int64, elapsed time.Duration) int64 {
	if bitRate == 0 {
		return bytes
	}
	allowedRate := allowedFactor * float64(bitRate) / 8
	a.credit = min(a.credit+allowedRate*elapsed.Seconds(), allowedRate*maxCredit.Seconds())
	bytes = min(bytes, int64(a.credit))
	a.credit -= float64(bytes)
	return bytes
}
