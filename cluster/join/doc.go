// Package join implements the protocol in which a node presents a join token and receives a
// certificate. It also stores and renews the node's credentials. A joining node calls Apply to
// prepare its request, and Ask to send it.
//
//	node                                                       member
//	 |--- dial; the chain must contain the CA in the token ------>|
//	 |--- token ID, certificate request, node record, proof ----->|
//	 |                               admit the node through Raft  |
//	 |<-- certificate, CA, members, cluster secret, time ---------|
//
// The exchange can fail at any step. The node saves its key (asking.pem) before it sends the
// request, and retries with the same key, so it is admitted as the same node and uses the token
// only once. A node that was admitted but never connected is marked in "shoal cluster status", and
// is removed after a day or by "shoal cluster remove".
//
// The proof is an HMAC (RFC 2104), keyed with the SHA-256 of the token's secret, over the request
// and keying material exported from the TLS connection (RFC 5705). It is useless on any other
// connection. Messages are length-prefixed JSON.
//
// Pairing reverses the direction: the member dials the new node, for example because the member is
// behind NAT. Both sides first prove, with a similar HMAC, that they know the node's pairing Code.
// The member then sends a token, and the exchange above follows on the same connection.
//
// The package opens no sockets and does not change Raft's configuration. It keeps ca.pem, node.pem,
// secret and joined.json in the "cluster" subdirectory of the data directory. The file node.pem
// holds both the certificate and the key, so that a renewal is atomic. The file next.json exists
// only during a Rotation, which replaces the CA.
package join
