package app

import (
	"shoal/internal/sys/late"
	"shoal/relay/mesh"
	"shoal/tracker/socket"
)

// laterParts lists the parts that an earlier part needs. Each is bound as soon as it is built.
type laterParts struct {
	mesh    late.Ref[*mesh.Server]
	tracker late.Ref[*socket.Server]
}
