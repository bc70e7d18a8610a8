package delivery

import "time"

// unwritten returns the time of the oldest uncommitted change, or zero, and whether a host is
// blocked until the next checkpoint.
func (b *book) unwritten() (since time.Time, urgent bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.changed, b.joined > 0
}

// note returns a bounded batch of uncommitted progress. The caller must report the result of
// committing it with wrote.
func (b *book) note(now time.Time) note {
	b.mu.Lock()
	defer b.mu.Unlock()
	var n note
	n.Left, b.left = b.left, nil
	n.Letters, b.done = b.done, nil
	n.Well, b.well = b.well, nil
	rest := false
	for _, h := range b.hosts {
		urgent := false
		for _, in := range h.inboxes {
			urgent = urgent || b.missesStream(in)
		}
		rest = n.trouble(h.name, &h.trouble, urgent, now) || rest
		for _, in := range h.inboxes {
			rest = n.trouble(in.url, &in.trouble, b.missesStream(in), now) || rest
			switch {
			case !in.moved:
			case len(n.Seen) >= most:
				rest = true
			default:
				in.moved = false
				n.Seen = append(n.Seen, cursor{in.url, in.seen, in.even})
			}
		}
	}
	b.changed = time.Time{}
	if rest {
		b.changed = now
	}
	return n
}

// trouble adds t to the checkpoint if it has changed. It returns true if there is no room.
func (n *note) trouble(subject string, t *trouble, urgent bool, now time.Time) (full bool) {
	switch {
	case !t.changed:
		return false
	case len(n.Failing)+len(n.Well) >= most:
		return true
	case t.failures == 0:
		n.Well = append(n.Well, subject)
	default:
		n.Failing = append(n.Failing, failing{
			subject, t.failures, now.Sub(t.since).Milliseconds(), max(t.due(urgent).Sub(now), 0).Milliseconds(), t.error,
		})
	}
	t.changed = false
	return false
}

// wrote records whether n was committed. If ok is false, the contents of n are included in a later
// checkpoint.
func (b *book) wrote(n *note, ok bool, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range n.Seen {
		in := b.inboxes[c.URL]
		switch {
		case in == nil || !in.news:
			// The inbox has unsubscribed since, and b.left deletes its cursor.
		case !ok:
			in.moved = true
		case !in.known:
			in.known = true
			b.joined--
			b.queue(in.host, now)
		}
	}
	if ok {
		return
	}
	for _, url := range n.Left {
		if in := b.inboxes[url]; in == nil || !in.news {
			b.left = append(b.left, url)
		}
	}
	b.done = append(b.done, n.Letters...)
	for _, f := range n.Failing {
		b.again(f.Subject)
	}
	for _, subject := range n.Well {
		b.again(subject)
	}
	b.change(now)
}

// again marks the failure record of a host or inbox as uncommitted, even if it was cleared.
func (b *book) again(subject string) {
	if t := b.trouble(subject); t != nil {
		t.changed = true
	} else {
		b.well = append(b.well, subject)
	}
}
