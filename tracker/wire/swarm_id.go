package wire

import (
	"crypto/sha1"
	"strconv"
)

// SwarmOf returns the swarm ID of a variant, as computed by the players of PeerTube up to version
// 7. The ID is the SHA-1 of the protocol version, the multivariant playlist's URL and the variant's
// index. ActivityPub objects publish it. Later players derive IDs differently in each release, so
// the tracker accepts any ID.
func SwarmOf(playlist string, variant int) ID {
	return sha1.Sum([]byte("2" + playlist + "+V" + strconv.Itoa(variant)))
}
