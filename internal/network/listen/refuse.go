package listen

import "net/netip"

// Refuse closes the connections of the clients that match, both those that are open and those that
// arrive later. It replaces the previous filter. A nil filter admits everyone.
func (l *TCP) Refuse(match func(client netip.Addr) bool) {
	if match == nil {
		l.filter.Store(nil)
		return
	}
	l.filter.Store(&match)
	for _, c := range l.pool.conns() {
		if l.refuses(c) {
			_ = c.Close()
		}
	}
}

func (l *TCP) refuses(c *conn) bool {
	match := l.filter.Load()
	return match != nil && (*match)(HostOf(c.RemoteAddr()))
}

// conns returns the open connections.
func (p *pool) conns() (all []*conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, client := range p.clients {
		for e := client.conns.Front(); e != nil; e = e.Next() {
			all = append(all, e.Value.(*conn))
		}
	}
	return all
}
