package hallcheck

import (
	"cmp"
	"slices"
	"strings"
)

// A hall check estimates how many phones the venue's Wi-Fi carries. That estimate is "the hall's
// figure". A phone "counts" towards it unless it has an Exclusion. Phones with the same name are at
// the same place, and a place is "covered" by the figure if at least one phone there counts.

// Exclusion is the reason why a phone does not count towards the hall's figure.
type Exclusion string

// The exclusions. A phone that counts has none.
const (
	// Slow is a phone that would hold the others back.
	Slow Exclusion = "slow"
	// Lost is a phone whose download stopped.
	Lost Exclusion = "lost"
	// OnServer is a browser on the node's own computer, whose traffic crosses no network.
	OnServer Exclusion = "server"
)

// Spot is a volunteer's phone and its result.
type Spot struct {
	Name     string    `json:"name" doc:"Entered by the volunteer. A phone without one gets a number."`
	Browser  string    `json:"browser" doc:"The User-Agent header."`
	Alone    int64     `json:"alone" doc:"The download rate in bit/s; 0 until it is measured."`
	Together int64     `json:"together" doc:"The rate that all phones reached at the same time; 0 for a phone that was excluded."`
	Busy     bool      `json:"busy" doc:"The phone could not keep up with its download."`
	Excluded Exclusion `json:"excluded,omitempty" enum:"slow,lost,server" doc:"Why the phone does not count towards the limits."`
}

// WeakSpot is a place that the hall's figure does not cover, because no phone there counted.
type WeakSpot struct {
	Name   string `json:"name"`
	Cause  string `json:"cause" enum:"wifi,phone,lost" doc:"With phone or lost, the Wi-Fi there is unknown."`
	Rate   int64  `json:"rate" doc:"What its fastest phone reached alone, in bit/s."`
	Phones int    `json:"phones" doc:"How many phones that rate carries."`
}

func bySpeed(a, b Spot) int { return cmp.Compare(a.Alone, b.Alone) }

// sameName ignores case and spacing, because each volunteer types the spot's name.
func sameName(a, b string) bool {
	return strings.EqualFold(strings.Join(strings.Fields(a), ""), strings.Join(strings.Fields(b), ""))
}

// spotsNamed returns the phones at one spot.
func spotsNamed(spots []Spot, name string) []Spot {
	return slices.DeleteFunc(slices.Clone(spots), func(s Spot) bool { return !sameName(s.Name, name) })
}

// typicalRate returns the rate r that maximizes r times the number of phones that reach r. For the
// rates 1, 1, 1, 20 and 30, it returns 20, because 2*20 exceeds both 5*1 and 1*30. Unlike the
// maximum, it is not decided by one fast phone among many good ones. Unlike the median, it is not
// decided by a majority of very slow ones.
func typicalRate(rates []int64) int64 {
	var typical, most int64
	for i, rate := range slices.Sorted(slices.Values(rates)) {
		total := rate * int64(len(rates)-i)
		if total > most {
			typical, most = rate, total
		}
	}
	return typical
}

// selectPhones returns the phones that download together, and marks those that would hold them back
// as Slow. The caller holds mu.
func selectPhones(phones []*phone) []*phone {
	// Phones that an earlier call marked as Slow are judged again, because the loss of a phone can
	// change the typical rate. A phone is Slow if it reaches less than half of that rate.
	var candidates, selected []*phone
	var rates []int64
	for _, p := range phones {
		if p.spot.Excluded == "" || p.spot.Excluded == Slow {
			candidates = append(candidates, p)
			rates = append(rates, p.spot.Alone)
		}
	}
	minRate := typicalRate(rates) / 2
	for _, p := range candidates {
		if p.spot.Alone < minRate {
			p.spot.Excluded = Slow
			continue
		}
		p.spot.Excluded = ""
		selected = append(selected, p)
	}
	return selected
}

// WeakSpots returns the places at which no phone counted towards Limits, for a bit rate in bit/s.
// Each place is described by its fastest phone.
func (r *Result) WeakSpots(bitRate int64) []WeakSpot {
	weak := []WeakSpot{}
	phones := slices.DeleteFunc(slices.Clone(r.Spots), func(s Spot) bool { return s.Excluded == OnServer })
	for _, spot := range phones {
		here := spotsNamed(phones, spot.Name)
		isCovered := slices.ContainsFunc(here, func(s Spot) bool { return s.Excluded == "" })
		isListed := slices.ContainsFunc(weak, func(w WeakSpot) bool { return sameName(w.Name, spot.Name) })
		if !isCovered && !isListed {
			weak = append(weak, newWeakSpot(slices.MaxFunc(here, bySpeed), bitRate))
		}
	}
	return weak
}

func newWeakSpot(fastest Spot, bitRate int64) WeakSpot {
	if fastest.Excluded == Lost {
		return WeakSpot{Name: fastest.Name, Cause: "lost"}
	}
	// An access point carries fewer phones in a crowd than its rate suggests; inCrowd allows for that.
	streams := float64(fastest.Alone) / float64(bitRate)
	weak := WeakSpot{
		Name:   fastest.Name,
		Cause:  "wifi",
		Rate:   fastest.Alone,
		Phones: roundDown(inCrowd(streams)),
	}
	if fastest.Busy {
		weak.Cause = "phone"
	}
	return weak
}
