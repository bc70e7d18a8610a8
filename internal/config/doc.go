// Package config loads a node's configuration into one struct that contains each component's
// settings. The file, the environment and the flags use the same keys.
//
// The key log.level is "log: {level: info}" in the file, SHOAL_LOG_LEVEL in the environment and
// --log.level as a flag. Flags override the environment, which overrides the file, which overrides
// the defaults. An unknown key is an error in any of them, and all errors are reported together.
//
// The package reads only the files that the caller or the configuration names, and never prints a
// stream key.
package config
