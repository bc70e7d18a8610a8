// Package loss finds out what a change would destroy, and holds the change back until that is confirmed.
//
// An inventory lists what a site has or can do, including what follows later from its state, such as the
// replays that its limits let it keep. A command's losses are the items that are in the inventory before
// the command, but not after it. The command is tried in a transaction that is never committed.
package loss

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"shoal/cluster/state"
)

// Kind says what an Item is, and how it is lost. The API sends it, so a released value never changes.
type Kind string

// The kinds.
const (
	Video         Kind = "video"          // a replay or an upload is deleted
	Stream        Kind = "stream"         // a stream is deleted
	Channel       Kind = "channel"        // a channel is deleted
	Playlist      Kind = "playlist"       // a playlist is deleted
	Captions      Kind = "captions"       // a video's captions in one language are deleted
	Publication   Kind = "publication"    // a video becomes private
	Playout       Kind = "playout"        // a playlist or video that a stream plays has nothing left to play
	FutureReplays Kind = "future_replays" // every new replay is deleted
	Grant         Kind = "grant"          // a key, link or address stops working
	OnlyCopy      Kind = "only_copy"      // a node takes the only copy of a video with it
)

// Item is an entry of an inventory.
type Item struct {
	Kind Kind
	ID   string // unique within Kind
	Type string // the kind of a Grant
	Name string // for the user; may be empty
	// Parent, if set, is the UUID of a video or stream whose loss includes that of the item.
	Parent string
	// Basis, if set, names one of several things that the item needs. The inventory then lists the item
	// once for each, and it is lost with any of them.
	Basis string
	// Owner and Channel, if set, restrict Name to that user, the channel's crew and administrators.
	Owner, Channel int64
}

type itemKey struct {
	kind Kind
	id   string
}

func (i Item) key() itemKey { return itemKey{i.Kind, i.ID} }

// Inventory is one feature's part of the site's inventory. Its functions must read only through the Querier.
type Inventory struct {
	// Inputs, if set, returns a summary of the values that can remove an item. It runs for most commands,
	// so it must be cheap. List runs only if a command changes the result.
	Inputs func(context.Context, state.Querier) (string, error)
	// List returns the items, and may leave out those that the changes cannot have removed. It is called
	// with the same changes for the state before and after the command.
	List func(context.Context, state.Querier, state.ChangedRows) ([]Item, error)
}

// Token identifies a set of losses, so that a confirmation applies only to the list that was shown.
func Token(items []Item) string {
	lines := make([]string, len(items))
	for i, item := range items {
		lines[i] = string(item.Kind) + " " + item.ID
	}
	slices.Sort(lines)
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendf(nil, "%q", lines)))
}

// Error refuses a change whose losses have not been confirmed.
type Error struct {
	Items []Item
	// Refusal, if set, has the code and the text with which the change is refused.
	Refusal *state.Refusal
}

func (e *Error) Error() string {
	if e.Refusal != nil {
		return e.Refusal.Error()
	}
	return fmt.Sprintf("%d losses are not confirmed", len(e.Items))
}

// Unwrap returns the Refusal, if there is one.
func (e *Error) Unwrap() error {
	if e.Refusal == nil {
		return nil
	}
	return e.Refusal
}
