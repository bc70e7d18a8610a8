// Package publishing copies videos to accounts on other servers, and keeps the copies in step.
//
// There is no list of tasks. The replicated state records what each copy is known to be, and the
// Raft leader derives the next step by comparing that with the catalog (see item.nextStep). A step
// records its intent before it can have an effect, and may be repeated, so neither a lost reply nor a
// new leader causes a duplicate or leaves a copy unaccounted for. Progress and temporary failures stay
// in the leader's memory.
//
// A video is uploaded as private, and gets its audience once the server has processed it.
// Before either step, the changes that boards have made without quorum must be committed.
package publishing
