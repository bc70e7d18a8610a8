package delivery

import (
	"context"
	"maps"
	"strconv"
	"sync"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/sys/retry"
)

const (
	// countInterval is the interval for sending viewer counts to followers. PeerTube expires a
	// count after two minutes.
	countInterval = 90 * time.Second
	countLifetime = 2 * time.Minute
	// countPollInterval is the interval for detecting that a stream got its first viewer or lost
	// its last viewer.
	countPollInterval = 15 * time.Second
	// countWorkers is the number of counts sent concurrently.
	countWorkers = 8
	// maxStreams limits the number of streams whose counts are sent.
	maxStreams = 100
)

// countedStream is a stream whose viewer count has been sent to followers.
type countedStream struct {
	id      int64
	channel string
	follows []string  // local actors whose followers get the count
	sentAt  time.Time // when the count was last sent
}

// runViewerCounts sends the viewer counts of running streams to followers until ctx ends.
// Deliveries are not tracked or retried, because each count replaces the previous count.
func (l *leader) runViewerCounts(ctx context.Context) {
	if l.o.Viewers == nil {
		return
	}
	sent := map[string]countedStream{}
	for range retry.Every(ctx, countPollInterval) {
		if l.o.Sane() { // the system clock is set
			roundCtx, cancel := context.WithTimeout(ctx, countInterval)
			l.sendViewerCounts(roundCtx, sent)
			cancel()
		}
	}
}

// runningStreams lists the public streams that are live.
func (l *leader) runningStreams(ctx context.Context) ([]catalog.Video, error) {
	live := true
	streams, _, err := l.o.Catalog.Videos(ctx, catalog.VideoFilter{
		IsLive: &live, Privacies: []catalog.Privacy{catalog.Public}, Count: maxStreams,
	})
	return streams, err
}

// sendViewerCounts sends the counts that are due. A count of zero is sent once, and only after a
// positive count. The sent map holds the streams whose last sent count was positive, by UUID, and
// is updated in place.
func (l *leader) sendViewerCounts(ctx context.Context, sent map[string]countedStream) {
	streams, err := l.runningStreams(ctx)
	if err != nil {
		return // retried at the next tick
	}
	current := map[string]countedStream{} // the running streams that have viewers now
	var senders []func()
	for i := range streams {
		v := &streams[i]
		viewers, last := l.o.Viewers(v.UUID), sent[v.UUID]
		switch {
		case viewers == 0: // the loop over sent, below, sends the zero if it is needed
		case time.Since(last.sentAt) < countInterval-countPollInterval/2:
			// The last count is recent. Half a poll interval of tolerance keeps a tick that comes
			// slightly early from delaying the next count by a whole poll.
			current[v.UUID] = last
		default:
			current[v.UUID] = countedStream{
				id:      v.ID,
				channel: v.Channel.Name,
				follows: []string{activitypub.InstanceName, v.Channel.Name, v.Channel.Account.Name},
				sentAt:  time.Now(),
			}
			senders = append(senders, l.viewerCountSenders(ctx, v.UUID, current[v.UUID], viewers)...)
		}
	}
	// Send a zero for each stream that has ended or has lost its last viewer.
	for uuid, v := range sent {
		if _, ok := current[uuid]; !ok {
			senders = append(senders, l.viewerCountSenders(ctx, uuid, v, 0)...)
			delete(sent, uuid)
		}
	}
	maps.Copy(sent, current)
	runCountSenders(ctx, senders)
}

// runCountSenders runs the functions, countWorkers at a time, and waits for them. It skips those that
// have not started when ctx ends.
func runCountSenders(ctx context.Context, senders []func()) {
	var tasks sync.WaitGroup
	slots := make(chan struct{}, countWorkers)
	for _, send := range senders {
		slots <- struct{}{}
		tasks.Go(func() {
			defer func() { <-slots }()
			if ctx.Err() == nil {
				send()
			}
		})
	}
	tasks.Wait()
}

// viewerCountSenders returns one function per follower inbox that sends a stream's viewer count.
func (l *leader) viewerCountSenders(ctx context.Context, uuid string, stream countedStream, viewers int) (senders []func()) {
	inboxes := l.scheduler.followerInboxes(stream.follows)
	if len(inboxes) == 0 {
		return nil
	}
	instance := l.o.At.Instance()
	recipients := []string{activitypub.Public, activitypub.Followers(instance), activitypub.Followers(l.o.At.Channel(stream.channel))}
	builder := activitypub.Builder{At: l.o.At}
	expires := l.o.Now().Add(countLifetime)
	// These two only make up the activity's ID. A total has no single viewer, so the stream's UUID
	// takes the place of the viewer's ID.
	videoNumber, viewerID := strconv.FormatInt(stream.id, 10), uuid
	counter := builder.ViewCounter(l.o.At.Video(uuid), videoNumber, viewerID, int64(viewers), expires, recipients...)
	body, err := activitypub.Encode(counter)
	if err != nil {
		return nil
	}
	for _, inbox := range inboxes {
		senders = append(senders, func() { l.send(ctx, inbox, publish.Message{Actor: instance, Body: body}) })
	}
	return senders
}
