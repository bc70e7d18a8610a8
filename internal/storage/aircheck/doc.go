// Package aircheck is a radio station's archive: everything that its listeners heard, by the clock. Only those
// who manage the station can reach it.
//
// The archive stores nothing of its own. It reads the station's replays, its running recording, and the music that
// filled presenters' dropouts. A range of those can be downloaded as one file, or copied into a new episode. Package
// retention deletes old music, and predicts how many days fit. See docs/design/playout.md#archive.
//
// A station's broadcast is divided into sessions, each of which has a recording and becomes a replay. A dropout is
// the time just after a show has lost its source. The music that fills it is in a second recording of the same
// session. A part is a replay that was cut anew on the stream's timeline (see package timeline).
package aircheck
