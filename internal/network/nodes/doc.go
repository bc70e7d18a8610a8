// Package nodes owns what the nodes of a cluster tell each other of themselves beside the replicated state (load,
// temperature, memory, disk, lives and their viewers: the soft state), and the picture that a person is shown of all of
// them.
//
// It starts no goroutine: Board.Run measures in its caller's. It never writes to the replicated state, never opens a
// connection (who sends the soft state hands it in and out as bytes), and never trusts what another node says to be more
// than figures: it is bounded when it is read.
package nodes
