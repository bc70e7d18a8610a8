package audience

import (
	"slices"
	"strings"
)

// relayProducts are the programs that fetch a stream in order to broadcast it again.
var relayProducts = []string{"icecast", "shoutcast", "liquidsoap", "shoal"}

// IsRelay reports whether a User-Agent names a server that passes a stream on. Such a client is
// always connected, whether or not anyone listens.
func IsRelay(userAgent string) bool {
	product, _, _ := strings.Cut(userAgent, " ")
	product, _, _ = strings.Cut(product, "/")
	return slices.Contains(relayProducts, strings.ToLower(product))
}
