// Package effect lets each Raft command declare what it changes, whether it withdraws something,
// and whether it works offline.
//
// A withdrawal takes content or access away from someone: Do not record, a break, Private, Delete,
// a revoked link. It may use the space that is reserved on the disk and in the offline queue.
// Freeing space is not a withdrawal, because nobody has decided that the content must disappear.
package effect

import (
	"fmt"
	"reflect"

	"shoal/cluster/state"
)

// Declarer is implemented by a pointer to every command.
type Declarer interface {
	Declare() Declaration
}

// Declaration describes a command.
type Declaration struct {
	Subject   Subject
	Withdraws Withdraws
	Offline   *Offline // nil if the command needs quorum
	// Lengthy is set if the command can compute for many seconds, because it applies many others. The
	// leader does not mistake that for a stalled disk.
	Lengthy bool
}

// Online returns the declaration of a command that needs quorum.
func Online(s Subject, w Withdraws) Declaration { return Declaration{Subject: s, Withdraws: w} }

// Of returns a command's declaration, or the zero value if it has none. If c is a pointer, the
// declaration's Target points into it.
func Of(c state.Command) Declaration {
	if d, ok := c.(Declarer); ok {
		return d.Declare()
	}
	// Declare may have a pointer receiver, so try again with a pointer to a copy of c.
	pointer := reflect.New(reflect.TypeOf(c))
	pointer.Elem().Set(reflect.ValueOf(c))
	if d, ok := pointer.Interface().(Declarer); ok {
		return d.Declare()
	}
	return Declaration{}
}

// ByKind returns the declaration of each registered kind of command.
func ByKind(reg *state.Registry) map[string]Declaration {
	all := map[string]Declaration{}
	for _, kind := range reg.Kinds() {
		// Decode a log entry with this kind ("k") and an empty command ("c") to get a zero value.
		c, _, err := reg.Decode(fmt.Appendf(nil, `{"k":%q,"c":{}}`, kind))
		if err != nil {
			panic(err) // every command can be decoded from an empty object
		}
		all[kind] = Of(c)
	}
	return all
}

// Subject is the kind of thing that a command changes.
type Subject string

// The subjects of commands.
const (
	Cluster       Subject = "cluster" // nodes, certificates, secrets and the placement of work
	Site          Subject = "site"    // site-wide settings, plugins and webhooks
	Account       Subject = "account" // a user, with their logins and preferences
	Channel       Subject = "channel" // with its crew and its podcast
	Stream        Subject = "stream"
	StreamSetting Subject = "stream-setting"
	Session       Subject = "session" // one recorded part of a broadcast
	Video         Subject = "video"   // a stream, a replay or an upload
	Trim          Subject = "trim"
	Recording     Subject = "recording" // stored media and its copies
	Playlist      Subject = "playlist"
	Comment       Subject = "comment" // or a rating
	Moderation    Subject = "moderation"
	Federation    Subject = "federation" // followers, deliveries and remote content
	Log           Subject = "log"        // statistics, notices and other records of what happened
	Queue         Subject = "queue"      // commands that were accepted offline
)

// Withdraws says whether a kind of command withdraws something.
type Withdraws string

// The values of Withdraws. A command that lets visitors or remote instances add data must be Never.
const (
	Never      Withdraws = "never"
	FreesSpace Withdraws = "frees-space" // erases data, but is not a withdrawal
	Sometimes  Withdraws = "sometimes"   // depends on the command's fields and on the state
	Always     Withdraws = "always"
)

// Possible reports whether a command of this kind can be a withdrawal.
func (w Withdraws) Possible() bool { return w == Sometimes || w == Always }
