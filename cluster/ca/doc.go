// Package ca implements the cluster's certificate authority (CA). It creates the CA's key and
// certificate, encrypts the key for storage, issues node certificates, and creates and parses join
// tokens. Life is the CA certificate's validity period. A node that has not joined yet uses an
// Anonymous certificate.
//
// The package uses no files, network or clock. Packages cluster/members and cluster/join decide
// which nodes are admitted.
package ca
