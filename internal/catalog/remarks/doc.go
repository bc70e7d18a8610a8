// Package remarks owns what people say of videos: comments in threads, and whether they like one. It keeps those of this
// instance's accounts and those of others' actors, on its videos and on theirs, and counts them, so that lists can show how many
// there are for the price of a row.
//
// What is said goes with the video it was said of, and with the account that said it. A comment on a public video of this
// instance is news for others (see catalog.News), under the name that Subject gives it, unless it is from elsewhere and not passed
// on. Triggers see to all of that, whoever changes the catalog's rows: the package's tables come after the catalog's.
//
// It starts no goroutine. It never sends or fetches anything, and never judges who may do what: whoever calls has looked.
package remarks
