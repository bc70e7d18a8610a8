package capacity

import "sort"

// This file decides which limit refuses a new viewer, and describes the limits for the API. The
// "hall" is the venue's local network, and a hall check measures how many phones it carries. The
// "line" is the node's Internet connection, and "outside" viewers are reached through it. "Crew"
// run the stream, and "guests" are all other viewers. A "place" is room for one more guest. The
// owner can "lift" (suspend) a limit. The node is "unwatched" while it has no guests.

// Kind names a limit on the audience.
type Kind string

// The kinds of limits.
const (
	HallLimit    Kind = "hall"     // the result of a hall check
	UplinkLimit  Kind = "uplink"   // the uplink budget
	EnteredLine  Kind = "entered"  // the line's speed according to the owner
	MeasuredLine Kind = "measured" // the node's measurement of the line
	MemoryLimit  Kind = "memory"
)

// Limit describes a limit on a node's audience.
type Limit struct {
	Kind       Kind   `json:"kind" enum:"hall,uplink,entered,measured,memory"`
	State      string `json:"state" enum:"active,lifted,past" doc:"Lifted lasts until the broadcast ends. A past limit has refused people."`
	BitRate    int64  `json:"bitRate" doc:"In bit/s: for each phone in the hall, and otherwise for all viewers. 0 if there is none."`
	Phones     int    `json:"phones,omitempty" doc:"How many guests the hall may have."`
	PlacesLeft *int64 `json:"placesLeft,omitempty" doc:"Absent unless the limit is active and the number is known."`
	Slowed     int    `json:"slowed,omitempty" doc:"How many of the latest viewers are slowed down, so that the earlier ones can play."`
	Refused    int    `json:"refused" doc:"How many people the limit has refused in the last hour, for any video."`
}

// The values of Limit.State.
const (
	active = "active"
	lifted = "lifted"
	past   = "past"
)

// IsActive reports whether the limit applies now.
func (l Limit) IsActive() bool { return l.State == active }

// Limits lists the limits that apply, with the places left for a stream of the given bit rate. The
// bit rate is 0 if it is unknown.
func (l *Limiter) Limits(bitRate int64) []Limit {
	refused := l.refusals.count()
	l.mu.Lock()
	defer l.mu.Unlock()
	all := []Limit{}
	for _, kind := range []Kind{HallLimit, UplinkLimit, EnteredLine, MeasuredLine, MemoryLimit} {
		limit, isActive := l.describe(kind, bitRate)
		limit.Kind = kind
		limit.Refused = refused[kind]
		switch lift, isLifted := l.lifts[kind]; {
		case isLifted:
			limit = Limit{Kind: kind, State: lifted, BitRate: lift.bitRate, Refused: limit.Refused}
		case isActive:
			limit.State = active
		case limit.Refused > 0 && (kind == MeasuredLine || kind == MemoryLimit): // these end by themselves
			limit.State = past
		default:
			continue
		}
		all = append(all, limit)
	}
	return all
}

// describe returns a limit's size and places, or false if it is not active. The caller holds mu.
func (l *Limiter) describe(kind Kind, bitRate int64) (Limit, bool) {
	switch kind {
	case HallLimit:
		return l.describeHall(bitRate)
	case UplinkLimit:
		return l.describeUplink(bitRate)
	case MemoryLimit:
		if !l.isMemoryFull() {
			return Limit{}, false
		}
		// With full memory there are no places, except for the first guest of a node that has none.
		return Limit{PlacesLeft: placesLeft(0, l.isUnwatched())}, true
	}
	// The remaining kinds, EnteredLine and MeasuredLine, describe the Internet line.
	line := l.lineStatus()
	// The limit is active only if the line decides about outside viewers, its speed comes from this
	// kind of source, and that speed is known.
	if !l.isLimitedByLine(Viewer{Outside: true}) || l.lineKind() != kind || line.Speed == 0 {
		return Limit{}, false
	}
	limit := Limit{BitRate: line.Speed, Slowed: line.Slowed}
	// Places cannot be counted without a bit rate, and a tentative measurement refuses nobody.
	if bitRate > 0 && !l.measurement().Tentative {
		mayAdmitFirst := kind == EnteredLine && l.isUnwatched()
		limit.PlacesLeft = placesLeft(l.linePlacesLeft(bitRate), mayAdmitFirst)
	}
	return limit, true
}

func (l *Limiter) describeHall(bitRate int64) (Limit, bool) {
	budget := l.o.Hall()
	if budget == 0 || l.hall.limit == 0 {
		return Limit{}, false
	}
	limit := Limit{Phones: l.hall.limit, BitRate: budget / int64(l.hall.limit)}
	// The stream's bit rate is unknown, so assume that each phone uses its whole share. The minimum
	// of 1 avoids a division by zero.
	if bitRate == 0 {
		bitRate = max(1, limit.BitRate)
	}
	limit.PlacesLeft = placesLeft(l.hallPlacesLeft(budget, bitRate), l.hall.isEmpty())
	return limit, true
}

func (l *Limiter) describeUplink(bitRate int64) (Limit, bool) {
	limit := Limit{BitRate: l.status.UplinkBudget}
	if limit.BitRate == 0 || bitRate == 0 {
		return limit, limit.BitRate > 0
	}
	places := (limit.BitRate - l.committedRate()) / bitRate
	// Assume that the next viewer comes from the same side, Internet or hall, as the latest one.
	if l.isLimitedByLine(Viewer{Outside: l.arrivals.isLatestOutside}) {
		places = l.linePlacesLeft(bitRate) // the line's rules leave a margin
	}
	limit.PlacesLeft = placesLeft(places, l.isUnwatched())
	return limit, true
}

// linePlacesLeft returns how many more outside viewers fit if each gets its own copy of the stream,
// instead of sharing it peer to peer. The result may be negative. The caller holds mu.
func (l *Limiter) linePlacesLeft(bitRate int64) int64 {
	const maxPlaces = 1 << 30
	speed, _ := l.lineUsage()
	most := min(max(1, speed/bitRate), maxPlaces)
	// Find the fewest other newcomers after whom one more is refused. That is the number of places.
	// The group is tested as one viewer with their combined bit rate.
	places := int64(sort.Search(int(most), func(others int) bool {
		return l.lineLimit(Viewer{BitRate: int64(others+1) * bitRate, Outside: true}) != ""
	}))
	if l.line.Automatic && l.reservesForMesh() {
		places -= meshCopies // the copies that are kept free to feed the peer-to-peer mesh
	}
	return places
}

// placesLeft returns the value of Limit.PlacesLeft, which is never negative. isEmpty means that
// there is no guest yet. The result is then at least 1, because the first guest is always admitted.
func placesLeft(places int64, isEmpty bool) *int64 {
	if isEmpty {
		return new(max(1, places))
	}
	return new(max(0, places))
}

// refusingLimit returns the limit that has no room for a viewer, or "". The caller holds mu.
func (l *Limiter) refusingLimit(v Viewer) Kind {
	if v.Crew {
		return ""
	}
	kind := l.exhaustedLimit(v)
	// The first guest is always admitted. The exception is a line that was measured to be full,
	// which shows that others are already watching.
	if kind != MeasuredLine && l.isUnwatched() {
		return ""
	}
	return kind
}

// exhaustedLimit is like refusingLimit, but makes no exception for the crew or the first guest.
func (l *Limiter) exhaustedLimit(v Viewer) Kind {
	switch budget := l.status.UplinkBudget; {
	case l.isMemoryFull():
		return MemoryLimit
	case l.isLimitedByLine(v):
		return l.lineLimit(v)
	case budget > 0 && l.committedRate()+v.BitRate > budget:
		return UplinkLimit
	case !v.Outside && !l.fitsHall(v):
		return HallLimit
	}
	return ""
}

func (l *Limiter) isMemoryFull() bool {
	return l.status.MemoryUsed >= l.status.MemoryBudget/100*fullPercent
}

// lineKind returns the source of the speed that lineUsage reports. The caller holds mu.
func (l *Limiter) lineKind() Kind {
	switch {
	case l.line.Entered > 0:
		return EnteredLine
	case l.status.UplinkBudget > 0:
		return UplinkLimit
	}
	return MeasuredLine
}

// lineLimit returns the limit for which the line has no room for a viewer, or "". The caller holds mu.
func (l *Limiter) lineLimit(v Viewer) Kind {
	if l.fitsLine(v) {
		return ""
	}
	kind := l.lineKind()
	if _, isLifted := l.lifts[MeasuredLine]; isLifted && kind == MeasuredLine {
		return ""
	}
	return kind
}
