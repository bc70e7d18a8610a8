// Package auth authenticates and authorizes users. It handles password hashes, logins and their
// tokens, roles, access tokens for non-public media, and the throttling of password guesses.
//
// Passwords and tokens are never logged or stored in the clear. Client addresses are kept only as
// hashes with a per-process salt. The memory used for password hashing is returned to the operating
// system one second after the last hash.
package auth
