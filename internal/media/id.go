package media

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/google/uuid"
)

// LiveID is a stream's permanent identifier: a UUID in canonical lower-case form (RFC 9562, section
// 4). It is version 4, because PeerTube rejects other versions.
type LiveID string

// ErrLiveID reports an invalid LiveID.
var ErrLiveID = errors.New("invalid stream ID: expected a version 4 UUID such as 7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11")

// ParseLiveID accepts a UUID of version 4 in the 36-character form, in either case.
func ParseLiveID(s string) (LiveID, error) {
	if len(s) != 36 {
		return "", ErrLiveID
	}
	u, err := uuid.Parse(s)
	if err != nil {
		return "", ErrLiveID
	}
	if u.Version() != 4 || u.Variant() != uuid.RFC4122 {
		return "", ErrLiveID
	}
	return LiveID(u.String()), nil
}

// NewLiveID returns a random (version 4) identifier.
func NewLiveID() LiveID { return LiveID(uuid.NewString()) }

// Epoch is a fencing token that orders the ownership claims on a stream. A claim is settled once
// the cluster has committed it, and provisional if a node made it without quorum. Only
// cluster/session creates epochs. All segmented media carries its epoch, and a receiver that has
// seen a higher epoch drops media with a lower epoch.
type Epoch struct {
	N    uint64 // N is the number of settled claims so far.
	P    uint32 // P is the number of provisional claims since then; 0 when settled.
	Node string // Node made the provisional claim; empty when settled.
}

// Compare orders epochs by N, then P, then Node: (7,0) < (7,1,A) < (7,2,B) < (8,0).
func (e Epoch) Compare(o Epoch) int {
	return cmp.Or(cmp.Compare(e.N, o.N), cmp.Compare(e.P, o.P), strings.Compare(e.Node, o.Node))
}

// String returns the form used in file names: "7", or "7.2.node" for a provisional epoch.
func (e Epoch) String() string {
	if e.P == 0 {
		return strconv.FormatUint(e.N, 10)
	}
	return fmt.Sprintf("%d.%d.%s", e.N, e.P, e.Node)
}
