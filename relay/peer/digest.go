package peer

import (
	"crypto/sha256"
	"sync/atomic"
	"time"
	"weak"

	"shoal/internal/media"
)

// A follower may get its chunks from another relay, its parent, and forward them to its own
// children. This node then sends that follower only the digest of each chunk, for verification.

const (
	// digestInterval is how long digests may wait to share a packet. The digest of a part's last
	// chunk is sent at once, so the follower's viewers see no extra latency.
	digestInterval = 100 * time.Millisecond
	// minPromptChunkSize is the chunk size from which digests are sent without batching to a
	// follower that has children. Such a follower cannot forward a chunk until the digest arrives.
	// Batched digests would make it send in bursts, and each burst would cost its children a round
	// trip. Digests of smaller chunks, which are typically audio, are still batched.
	minPromptChunkSize = 1000 // bytes
)

// digest is the start of the SHA-256 of a chunk frame's body.
type digest [16]byte

// digestOf returns the digest of a chunk frame's body, which is head followed by data.
func digestOf(head, data []byte) digest {
	h := sha256.New()
	h.Write(head)
	h.Write(data)
	return digest(h.Sum(nil))
}

// digestCache holds the digests of recent chunks, because all followers need the same digests at
// about the same time.
type digestCache [64]atomic.Pointer[cachedDigest]

type cachedDigest struct {
	chunk weak.Pointer[media.Chunk]
	sum   digest
}

// get returns the digest of a chunk, and computes it if it is not cached.
func (d *digestCache) get(c *media.Chunk) digest {
	// The slot is a cheap hash of the chunk. Adding the size separates chunks of different streams.
	slot := &d[(c.Seq+uint64(len(c.Data)))%uint64(len(d))]
	entry := slot.Load()
	if entry == nil || entry.chunk.Value() != c {
		entry = &cachedDigest{weak.Make(c), digestOf(appendChunk(nil, c), c.Data)}
		slot.Store(entry)
	}
	return entry.sum
}

// requestDigests handles a follower's request to receive digests instead of chunks. A non-empty
// body asks for digests without batching. It reports whether the sender's mode changed.
func (snd *sender) requestDigests(body []byte) bool {
	snd.flow.Close() // digests are small and rarely acknowledged, so they are not scheduled
	prompt := len(body) > 0
	batchingChanged := snd.promptDigests.Swap(prompt) != prompt
	isFirstRequest := !snd.digestsOnly.Swap(true)
	return isFirstRequest || batchingChanged
}

// sendDigest sends a chunk's digest instead of the chunk, which the follower gets from its parent.
func (snd *sender) sendDigest(c *media.Chunk) error {
	// With urgent set, the next call of flush sends the digest at once.
	snd.urgent = snd.urgent || c.EndsPart || snd.promptDigests.Load() && len(c.Data) >= minPromptChunkSize
	sum := snd.relay.digests.get(c)
	return snd.w.frame(digestFrame, nil, sum[:])
}

// flush sends the buffered frames, unless they are digests that can wait for the next chunk or
// heartbeat.
func (snd *sender) flush() error {
	if snd.urgent || !snd.digestsOnly.Load() || time.Since(snd.flushedAt) >= digestInterval {
		snd.urgent, snd.flushedAt = false, time.Now()
		return snd.w.Flush()
	}
	return nil
}
