// Package copies owns that a recording is on more than one node: the facts of who has which, what a node fetches from others
// or gives up so that there are as many copies as there should be, and how nodes hand recordings and pictures to each other.
//
// A copy becomes a fact when its broadcast has ended, when what it lacked has come from other nodes, and when it goes: a
// running broadcast writes nothing. What a copy lacks is found by comparing indexes, segment by segment, and is added as
// further runs; nothing that is there is moved or changed (see recording.Missing). A copy is given up when as many others
// as there should be are whole, answered just now, and have all that it has; the last one never.
//
// A bucket of an S3-compatible server may be one of the holders, under the name s3: one node puts each recording there, with a
// manifest of the sum of every block, which comes last; any node reads what no node has from there, block by block, and one node
// a day compares the bucket with the facts.
//
// Run and RunArchive are a goroutine each, the caller's; Handle runs in the goroutine of each stream. It never reads a recording's media but
// to hand it over, and never deletes a recording that the facts do not speak of.
package copies
