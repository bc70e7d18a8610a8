package restream

import (
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"shoal/internal/live/jobs"
)

// deliveryInterval is the shortest time between two reports of a connection's delivery.
const deliveryInterval = 500 * time.Millisecond

// promise is the check that each target receives the stream.
var promise = &jobs.Promise{
	Check:    "restream",
	Failed:   jobs.NewReason("restream_failed", false),  // an error
	Degraded: jobs.NewReason("restream_degraded", true), // only a warning
	Delivers: true,
}

// delivery tells a job how far its target is behind. It counts only the bytes that the target has
// acknowledged, because a successful write proves little. Writes succeed while the socket has room,
// which at a radio's bit rate can be minutes after the target has stopped reading.
type delivery struct {
	job *jobs.Job

	// A dialer tries several addresses at once, so sockets holds every socket that it has opened. All
	// but one are then closed, and a closed socket counts as having no unacknowledged bytes.
	mu      sync.Mutex
	sockets []syscall.RawConn

	written int64
	marks   []mark // the marks whose bytes are not all acknowledged, oldest first
	checked time.Time
}

// mark records how many bytes had been written at some time.
type mark struct {
	written int64
	at      time.Time
}

// watch returns a dialer whose connection d observes.
func (d *delivery) watch(dialer *net.Dialer) *net.Dialer {
	watched := *dialer
	watched.Control = func(network, address string, socket syscall.RawConn) error {
		if dialer.Control != nil {
			if err := dialer.Control(network, address, socket); err != nil {
				return err
			}
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.sockets = append(d.sockets, socket)
		return nil
	}
	return &watched
}

// wrote counts a successful write. At most once per deliveryInterval, it also reports to the job how
// long ago the oldest unacknowledged bytes were written.
func (d *delivery) wrote(bytes int) {
	d.written += int64(bytes)
	now := time.Now()
	if now.Sub(d.checked) < deliveryInterval {
		return
	}
	d.checked = now
	d.marks = append(d.marks, mark{written: d.written, at: now})
	acknowledged := d.written
	d.mu.Lock()
	sockets := d.sockets
	d.mu.Unlock()
	for _, socket := range sockets {
		acknowledged -= unacknowledged(socket)
	}
	d.marks = slices.DeleteFunc(d.marks, func(m mark) bool { return m.written <= acknowledged })
	var late time.Duration
	if len(d.marks) > 0 {
		late = now.Sub(d.marks[0].at)
	}
	d.job.Delivered(late)
}
