// Package rendezvous owns the choice of nodes that all nodes make alike, without asking each other.
//
// It starts no goroutine and never keeps anything: who is there is told it each time.
package rendezvous

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// Rank orders nodes for a key (rendezvous hashing, Thaler and Ravishankar, 1998): each key has an order of its own, whatever
// order they come in, and a node that comes or goes changes nothing among the others.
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
