package capacity

// hall limits the number of guests on the local network. A limit on their traffic alone would not
// be enough, because traffic is low during a still slide, while each phone costs CPU and Wi-Fi
// airtime at any bit rate.
type hall struct {
	guests
	limit int // 0 for none
}

// hallRate returns the traffic on the local network. The caller holds mu.
func (l *Limiter) hallRate() int64 {
	return max(0, l.committedRate()-l.line.sustained.expectedRate())
}

// fitsHall reports whether the hall's budget has room for a viewer. The caller holds mu.
func (l *Limiter) fitsHall(v Viewer) bool {
	budget := l.o.Hall()
	switch {
	case budget == 0, l.hall.isEmpty():
		return true
	case v.BitRate == 0: // the viewer waits for a broadcast to start, and needs no place yet
		return l.hallRate() <= budget
	}
	return l.hallPlacesLeft(budget, v.BitRate) > 0
}

// hallPlacesLeft returns how many more guests the hall's number of phones and its traffic allow. The
// caller holds mu.
func (l *Limiter) hallPlacesLeft(budget, bitRate int64) int64 {
	places := (budget - l.hallRate()) / bitRate
	if l.hall.limit > 0 {
		places = min(places, int64(l.hall.limit-l.hall.places()))
	}
	return max(0, places)
}
