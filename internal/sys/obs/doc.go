// Package obs provides observability: a node's logger, metrics registry and component health
// checks.
//
// There is no global logger or registry: each package is given its own. Package obs imports no
// other Shoal package.
package obs
