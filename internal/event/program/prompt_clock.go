package program

import (
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
)

// crewTime is the time that a page of a stream's crew has reported.
type crewTime struct {
	reported time.Time
	at       time.Time // only its monotonic reading counts
}

func newCrewTimes() *lru.Cache[int64, crewTime] {
	cache, _ := lru.New[int64, crewTime](4 * maxCachedStreams) // fails only for a size below 1
	return cache
}

// promptTime returns the time by which a stream's prompts are chosen. While the node's clock is not
// confirmed, the crew's devices are more likely to be right. A caller without a clock, such as a
// control link, passes the zero time and gets that of the last page that had one.
func (r *Routes) promptTime(stream int64, callerTime time.Time) time.Time {
	now, isConfirmed := r.o.Clock.Read()
	if isConfirmed {
		return now
	}
	if !callerTime.IsZero() {
		r.crewTimes.Add(stream, crewTime{reported: callerTime, at: time.Now()})
		return callerTime
	}
	if last, ok := r.crewTimes.Get(stream); ok {
		return last.reported.Add(time.Since(last.at))
	}
	return now
}
