package grants

// Verdict is what an event does to one grant. A grant is something that gives access, such as a key
// or a link. An event is a person's departure, the theft of a node or the restore of a backup.
type Verdict uint8

// Verdicts.
const (
	Kept      Verdict = iota // it still works
	Undecided                // it still works, and its owner should decide
	Suspended                // it has ended, but its owner can resume it
	Revoked                  // it has ended
)

// Action is what an event does to the grants of one kind that it concerns. The zero value is invalid.
type Action struct {
	// Own is the verdict on the grants that the departing person has created. Unknown is for those
	// without a recorded author, and Others for the rest. A theft and a restore use only Others.
	Own, Unknown, Others Verdict
	// Reason is set only by Keep, and says why all grants are kept.
	Reason string
}

// Actions. See also Keep.
var (
	// Revoke ends all grants, whoever created them.
	Revoke = Action{Own: Revoked, Unknown: Revoked, Others: Revoked}
	// RevokeOwn ends the grants of the person who leaves.
	RevokeOwn = Action{Own: Revoked, Unknown: Undecided, Others: Kept}
	// RevokeOwnAskOthers is like RevokeOwn, for secrets that the person may have copied.
	RevokeOwnAskOthers = Action{Own: Revoked, Unknown: Undecided, Others: Undecided}
	// SuspendOwn suspends the grants that the person has or may have entered. The owner can resume them.
	SuspendOwn = Action{Own: Suspended, Unknown: Suspended, Others: Kept}
	// AskOwner leaves all grants to their owner.
	AskOwner = Action{Own: Undecided, Unknown: Undecided, Others: Undecided}
	// AskAboutOwn is like AskOwner, for the grants that the person has or may have created.
	AskAboutOwn = Action{Own: Undecided, Unknown: Undecided, Others: Kept}
)

// Keep returns the action that changes nothing. The reason must not be empty.
func Keep(reason string) Action { return Action{Reason: reason} }

// NotForCrew is the Kind.CrewLeft of grants that crew members can neither create nor read.
var NotForCrew = Keep("crew members can neither create nor read it")
