// Package delivery sends activities to remote inboxes, tracks what each inbox has received, and
// retries unreachable hosts.
//
// Public changes form the catalog's change log (catalog.News), which has one entry per subject. A
// subject is the video, comment, playlist, mirror or actor that changed. Each inbox has a cursor
// into the log, so a change costs nothing per follower until it is sent. An instance that was
// offline gets the latest version of each subject, in order.
//
// A direct activity (a "letter" in stored and exported names) goes to a single inbox. Direct
// activities are delivered in the order in which they were queued, and before any change log
// entries.
//
// The cluster's leader delivers, and commits its progress at most every 2 s. After a change of
// leader an activity may be repeated, but none is lost.
//
// Each host has at most one worker, so it receives activities in sequence and cannot delay other
// hosts. An unreachable host is retried after 30 s, then with growing delays, and daily after a
// week. Extra attempts are made on request, and every two minutes while a running stream is waiting
// to be announced.
//
// On the leader, Run starts a bounded number of host workers, a goroutine that commits progress,
// and goroutines that send viewer counts. It waits for all of them. The package does not render
// activities or store keys, and sends nothing until the system clock has been set (see
// Options.Sane).
package delivery
