package broadcast

import (
	"context"
	"errors"
	"time"

	"shoal/internal/media"
)

// Cluster is what one of several nodes needs to know of the others, and asks of them. cluster/session's Store is one. Safe
// for concurrent use.
type Cluster interface {
	// Self is this node's ID.
	Self() string
	// Alone says that there are no other nodes now: then nothing else of this is asked for but the index.
	Alone() bool
	// Alive says whether a node is heard. This one always is.
	Alive(node string) bool
	// Media lists the living nodes that carry media, this one included if it does, by ID.
	Media() []string
	// Owner says who has a live, by the state as this node has it; the zero value if nobody ever had.
	Owner(context.Context, media.LiveID) (Owner, error)
	// Index changes with the state. It is cheap.
	Index() uint64
	// Certain returns when this node's state has all that was acknowledged anywhere before the call. An error without a
	// majority.
	Certain(context.Context) error
	// Dead says whether neither this node nor anybody that it can ask hears a node.
	Dead(ctx context.Context, node string) bool
	// Take claims a live as Claimer.Claim does, after asking the other nodes how far its numbers have got. ErrSuperseded if
	// another node has claimed it first, the error of Terms.May, or those of state.Proposer, within two seconds.
	Take(context.Context, media.LiveID, Terms) (media.Epoch, media.Position, error)
	// Provisional takes a live without a majority, above all that this node has seen of it.
	Provisional(context.Context, media.LiveID) (media.Epoch, media.Position, error)
	// Settle claims a live that this node has a provisional epoch of. ErrSuperseded if somebody else has claimed it since; then
	// the provisional epoch is void. Other errors are those of Take: it may be tried again.
	Settle(context.Context, media.LiveID, func([]Encoder) error) (media.Epoch, media.Position, error)
	// Tend sees to it that a live of this node's has a living shadow. It writes only if that is to change.
	Tend(context.Context, media.LiveID) error
}

// Terms are the conditions of a claim.
type Terms struct {
	// Last, if not nil, is the claim that the new one must follow: ErrSuperseded if there was another one.
	Last *media.Epoch
	// May is asked with the encoders that feed the live on other nodes, before anything is claimed. It may be asked again. nil
	// for a claim whatever there is.
	May func([]Encoder) error
}

// Encoder is one that another node has.
type Encoder struct {
	Node   string
	Epoch  media.Epoch   // the highest that the node has of the live
	Silent time.Duration // since it sent something
}

// Owner is who has a live.
type Owner struct {
	Node   string      // "" if it was given back, or never claimed
	Shadow string      // the node that takes its chunks whoever watches; "" for none
	Epoch  media.Epoch // of the last settled claim
}

// ErrSuperseded says that another node has claimed the live.
var ErrSuperseded = errors.New("another node has taken over the stream")

// ErrElsewhere says that another node has the live: what was asked for is to be asked there.
type ErrElsewhere struct{ Node string }

// Shadows takes the chunks of lives that this node shadows, whoever watches. relay/peer is one.
type Shadows interface {
	// Hold takes a live's chunks from now on until Release. Their stream is in the hub as soon as there are any.
	Hold(media.LiveID)
	Release(media.LiveID)
}

// Joiner is a Recorder that can make one recording of two: of a broadcast that could not be opened since another one was.
type Joiner interface {
	// Join adds what is recorded of a broadcast to that of another.
	Join(ctx context.Context, from, into string) error
}

// EpochLimiter is a Recording that can be kept from running into the next broadcast. A backup node
// needs that, because it can receive that broadcast's media before it learns that this one ended.
type EpochLimiter interface {
	// LimitEpoch defers media of epochs after n until the limit is raised. It must not block.
	LimitEpoch(n uint64)
}

// limitEpoch limits r, which may be nil.
func limitEpoch(r Recording, n uint64) {
	if l, ok := r.(EpochLimiter); ok {
		l.LimitEpoch(n)
	}
}

// Catcher is a Recorder that can have the beginning of a broadcast that it began to record late.
type Catcher interface {
	// Catch adds to a broadcast's recording, which is being made, what another node that records it has from before a media
	// sequence number. An error if it is to be tried again.
	Catch(ctx context.Context, session, node string, before uint64) error
}

// Error is for logs.
func (e ErrElsewhere) Error() string {
	return "the stream is running on node " + e.Node + "; send the request to that node"
}
