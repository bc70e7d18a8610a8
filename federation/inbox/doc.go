// Package inbox receives activities from remote instances. It parses each activity, verifies that
// its actor sent it, drops duplicates and passes it to a handler that interprets it.
//
// Verifying a signature may require a request to a host that the unauthenticated sender chooses.
// Work is therefore limited per client address, per host and in total. Each host has its own queue,
// so a slow or hostile host cannot delay the others.
//
// An activity is processed on its request's goroutine, and the response reports the result.
package inbox
