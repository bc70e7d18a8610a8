// Package playlists owns the lists of videos that accounts of this instance keep: "Watch later", which each has from the start and only
// it sees, and those that they name.
//
// A playlist goes with its account, and a video leaves all of them when it is gone. One whose channel is gone is private from then on.
// What is public is news for others (see catalog.News), as a public video is. Triggers see to all of that, whoever changes the catalog's rows: the package's tables come after the catalog's.
//
// Public ones of other instances' accounts stand in the same tables, with a privacy of their own, as their videos do in the catalog.
//
// It starts no goroutine. It never judges who may see or change what.
package playlists
