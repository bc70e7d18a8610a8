package app

import "shoal/internal/admin/playback"

// memoryPerWaitingGuest, in bytes, turns the memory budget into a limit on waiting sockets. They
// then use about a quarter of it, which leaves room for the stream that they wait for.
const memoryPerWaitingGuest = 96 << 10

// attachPushState sends the status and the talks of streams over their media sockets.
func (n *site) attachPushState() {
	if n.moq == nil {
		return
	}
	// Sockets that wait for a stream may use only half of the HTTP connections. Unlike idle HTTP
	// connections, they are not closed to make room for new ones.
	limit := min(n.cfg.MoQ.MaxConnections, n.http.limit/2)
	states := playback.States{Catalog: n.catalog, API: n.api, Programs: n.programs}
	n.moq.UseState(states.Read, int(min(int64(limit), n.cfg.Limits.MemoryBytes()/memoryPerWaitingGuest)))
}
