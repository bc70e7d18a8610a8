package hallcheck

import (
	"cmp"
	"slices"
)

// This file turns a hall check's measurements into an audience size. A Spot is one volunteer's
// phone at one place in the venue. Each phone has two download rates: Alone, while no other phone
// downloaded, and Together, while all did. Busy means that its browser could not keep up.

// ReferenceBitRate is the bit rate at which the CPU is measured, in bit/s.
const ReferenceBitRate = 2_000_000

// The margins. docs/design/hall-check.md has their source.
const (
	// An access point's download throughput falls from 300 to 100 Mbit/s between 5 and 100 clients.
	fewPhones    = 5
	lossPerPhone = (1 - 100.0/300) / (100 - fewPhones)
	// maxPhonesPerAccessPoint is the most at which all clients played video well.
	maxPhonesPerAccessPoint = 75
	// maxNetworkShare leaves room for keyframes and for arriving guests.
	maxNetworkShare = 0.8
	// maxCPUShare includes the stream's own cost. It leaves room for garbage collection, for arriving
	// guests, and for the network driver, which the measurement bypasses.
	maxCPUShare = 0.5
)

// Limit is one thing that bounds the audience.
type Limit struct {
	Kind         string `json:"kind" enum:"wifi,spot,phones,cpu" doc:"With phones, the volunteers' phones did not fill the network."`
	Spot         string `json:"spot" doc:"The name of the weak spot or the slow phone."`
	Phones       int    `json:"phones"`
	BeforeMargin int    `json:"beforeMargin"`
}

// Limits estimates the audience that the network and the CPU each allow, for a bit rate in bit/s.
// The lowest limit is first. The network's limit is omitted if all phones were excluded.
func (r *Result) Limits(bitRate int64) []Limit {
	var limits []Limit
	counted := slices.DeleteFunc(slices.Clone(r.Spots), func(s Spot) bool { return s.Excluded != "" })
	if len(counted) > 0 {
		limits = append(limits, networkLimit(counted, bitRate))
	}
	limits = append(limits, r.cpuLimit(bitRate))
	slices.SortStableFunc(limits, func(a, b Limit) int { return cmp.Compare(a.Phones, b.Phones) })
	return limits
}

func (r *Result) cpuLimit(bitRate int64) Limit {
	// A bit rate above the reference reduces the audience in proportion. A lower one does not
	// raise it, because most of the CPU cost is per frame and not per byte.
	scale := min(1, ReferenceBitRate/float64(bitRate))
	return Limit{
		Kind:         "cpu",
		Phones:       roundDown(scale * r.CPU.viewers(maxCPUShare)),
		BeforeMargin: int(scale * r.CPU.viewers(1)),
	}
}

// networkLimit estimates how many phones the Wi-Fi carries, assuming that the guests are spread
// over the spots as the volunteers were. A phone's share of airtime is its rate while all phones
// downloaded together, divided by its rate alone.
func networkLimit(spots []Spot, bitRate int64) Limit {
	var viewers, airtime float64
	for _, spot := range spots {
		viewers += float64(spot.Together) / float64(bitRate)
		airtime += min(1, float64(spot.Together)/float64(spot.Alone))
	}
	// The phones' shares of airtime add up to the number of access points that they kept busy.
	// The limit below divides the viewers among those access points, and applies the margins to
	// each.
	accessPoints := max(1, airtime)
	kind, spot := networkCause(spots)
	if kind == "phones" {
		accessPoints = 1 // the phones' own speeds say nothing about airtime
	}
	return Limit{
		Kind:         kind,
		Spot:         spot,
		Phones:       roundDown(accessPoints * inCrowd(viewers/accessPoints)),
		BeforeMargin: int(viewers),
	}
}

// roundDown keeps two significant digits.
func roundDown(phones float64) int {
	step := 1
	for int(phones)/step >= 100 {
		step *= 10
	}
	return int(phones) / step * step
}

// inCrowd returns how many phones an access point carries, given how many streams it can send to a
// few phones. Each further phone lowers the access point's throughput, so inCrowd solves phones =
// streams * (1 - lossPerPhone*(phones-fewPhones)). It then applies the two upper limits.
func inCrowd(streams float64) float64 {
	phones := streams * (1 + lossPerPhone*fewPhones) / (1 + lossPerPhone*streams)
	return min(phones, streams*maxNetworkShare, maxPhonesPerAccessPoint)
}

// networkCause says what held the phones back when they downloaded together: "phones" for their own
// speed, "spot" for weak Wi-Fi at one place, or "wifi" for the whole network. It also returns the
// name of the slow phone or spot, if one is to blame.
func networkCause(spots []Spot) (kind, spot string) {
	slowest := slices.MinFunc(spots, bySpeed)
	fastest := slices.MaxFunc(spots, bySpeed)
	fastestThere := slices.MaxFunc(spotsNamed(spots, slowest.Name), bySpeed)
	keptItsSpeed := slowest.Together >= slowest.Alone*8/10
	switch {
	// The slowest phone was limited by its own browser, and hardly by the other downloads.
	case slowest.Busy && keptItsSpeed:
		return "phones", slowest.Name
	// Even the best phone at that place was less than half as fast as the best in the hall.
	case fastestThere.Alone < fastest.Alone/2 && !slowest.Busy:
		return "spot", slowest.Name
	// The slowest phone kept 80% of its speed while all downloaded, so the network was not full.
	case keptItsSpeed:
		return "phones", ""
	}
	return "wifi", ""
}
