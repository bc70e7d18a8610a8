package state

// The command sets of Shoal's releases; see Registry.AddSince. A set becomes active once every node
// supports it, so Versions.Commands >= CommandSet040 also means that no node is older than 0.4.0.
// The numbers are stored and must never change.
const (
	CommandSetFirstRelease = 1

	// Sets 2 to 5 belong to builds between the first and the second release.
	CommandSetVideoUpdates   = 2
	CommandSetEmptySessions  = 3
	CommandSetRollouts       = 4
	CommandSetStreamSettings = 5

	CommandSetSecondRelease = 6
	CommandSet030           = 7  // Shoal 0.3.0
	CommandSet040           = 8  // Shoal 0.4.0
	CommandSet050           = 9  // Shoal 0.5.0
	CommandSet060           = 10 // Shoal 0.6.0
	CommandSet070           = 11 // Shoal 0.7.0

	// CommandSet080 is for the commands that are added after 0.7.0. Like any set, it can become
	// active only if a command is registered with it.
	CommandSet080 = 12
)
