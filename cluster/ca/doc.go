// Package ca implements the cluster's certificate authority (CA): its key and certificate, node
// certificates, the encryption of its key, and join tokens.
//
// The package uses no files, network or clock. Packages cluster/members and cluster/join decide
// which nodes are admitted.
package ca
