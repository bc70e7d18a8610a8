// Package subscriptions owns which channels the users of this instance follow, here and on other instances, and the secret by which
// somebody's feed reader gets the videos of theirs.
//
// A channel goes by the name that the catalog has for it: "name", or "name@host". A subscription goes with its user, and with a
// channel of this instance. One of another instance stays though nothing of it is in the catalog; its address is kept beside, for as
// long as somebody follows it. Triggers see to all of that, whoever changes the catalog's rows: the package's tables come after the
// catalog's.
//
// It starts no goroutine. It never sends or fetches anything, and tells nobody who follows what: others get to know numbers.
package subscriptions
