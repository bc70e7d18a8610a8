// Package rendezvous implements rendezvous hashing. It lets all nodes choose the same node for a
// key without communicating. The package is stateless: each call receives the candidates.
package rendezvous

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// Rank orders nodes by preference for key (rendezvous hashing, Thaler and Ravishankar, 1998). The
// result does not depend on the input order, and adding or removing a node does not reorder the
// others.
func Rank(key string, nodes []string) []string {
	type scored struct {
		node  string
		score uint64
	}
	all := make([]scored, len(nodes))
	for i, n := range nodes {
		sum := sha256.Sum256([]byte(key + " " + n))
		all[i] = scored{n, binary.BigEndian.Uint64(sum[:])}
	}
	slices.SortFunc(all, func(a, b scored) int { return cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(a.node, b.node)) })
	ranked := make([]string, len(all))
	for i := range all {
		ranked[i] = all[i].node
	}
	return ranked
}
