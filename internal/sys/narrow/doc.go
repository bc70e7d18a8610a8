// Package narrow finds what an edit of a struct withdraws, and repeats only that on another version
// of the struct. A value is "narrower" than another if it publishes less. What an edit stops publishing,
// such as a sentence of a description, is "withdrawn", and is described by a list of [Step] values.
//
// Two versions of a struct meet in two situations, and the narrower values must win in both:
//
//   - A merge. A node without quorum has queued an edit, and the cluster has changed the same struct
//     meanwhile. See [Rules.Withdrawn] and [Apply].
//   - A restore. A backup has the struct as it was before an edit. See [Rules.Restore].
//
// Every field says in a "narrow" tag which of its values publishes less. A nested struct without a
// tag is declared by its own fields.
//
//	none          the field publishes nothing
//	prefer=a<b    a is narrower than b, and b than any other value, as in prefer=true
//	higher, lower the higher or the lower number or time is narrower
//	text          removed words are withdrawn, with the sentences that contain them
//	title         removed words are withdrawn
//	clear         a value that is removed or replaced is withdrawn, which empties the field
//	empty         like clear, but replacing the value withdraws nothing
//	fewer         a removed item of a list or a map is withdrawn, and so is a pointer that becomes nil
//	more          an item that is added to a list narrows, as in a list of exceptions
//	lines         like more, for the lines of a text; only for a setting that is not edited offline
//	kind=NAME     the withdrawals.Kind of that name carries the field through a restore
//
// A field with a key or an address that a grants.Kind lists is tagged "grant". It must also say what
// a merge does to the old value when an edit has replaced it: fewer, clear or one of these. A restore
// leaves such a field to its grants.Kind.
//
//	off=FIELD     sets the boolean with that JSON name, also if the edit has removed the whole item
//	renew         replaces the key with a random one
//	remove        removes the object that has the field
//
// The word "id" marks the fields that identify an object, such as an item of a list, and "absent=a"
// gives the value that a missing field stands for. Words are separated by commas:
//
//	type Target struct {
//		ID     string `json:"id" narrow:"id"`
//		URL    string `json:"url" narrow:"grant,off=paused"`
//		Paused bool   `json:"paused" narrow:"prefer=true"`
//	}
package narrow
