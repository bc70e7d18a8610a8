package link

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	invitationPrefix = "SHOALRELAY1-"
	maxInvitation    = 4096 // characters
	maxAddress       = 260  // a DNS name and a port

	// MaxAddresses limits the number of addresses in an invitation, and the number of addresses per
	// node.
	MaxAddresses = 8
)

// The errors of ParseInvitation.
var (
	ErrNotInvitation = errors.New("not a relay invitation: it must start with " + invitationPrefix)
	ErrIncomplete    = errors.New("the invitation is incomplete or mistyped: copy all of it again")
)

// Invitation holds everything that a relay needs to connect. The cluster stores only the ID derived
// from the secret, never the secret itself.
type Invitation struct {
	Secret    Secret
	Cluster   string   // ID of the key that the nodes present
	Addresses []string // UDP host:port of nodes
}

// String returns the invitation as one word, which needs no quoting in a shell or in YAML.
func (i Invitation) String() string {
	cluster, _ := encoding.DecodeString(i.Cluster)
	b := slices.Concat([]byte(i.Secret), cluster, []byte(strings.Join(i.Addresses, " ")))
	return invitationPrefix + encoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// ParseInvitation is the inverse of String. It ignores case and white space, because email clients
// may wrap the text.
func ParseInvitation(text string) (Invitation, error) {
	text, ok := strings.CutPrefix(strings.ToUpper(strings.Join(strings.Fields(text), "")), invitationPrefix)
	if !ok || len(text) > maxInvitation {
		return Invitation{}, ErrNotInvitation
	}
	b, err := encoding.DecodeString(text)
	if err != nil {
		return Invitation{}, ErrIncomplete
	}
	end := len(b) - crc32.Size
	if end <= secretSize+digestSize || crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return Invitation{}, ErrIncomplete
	}
	i := Invitation{
		Secret: b[:secretSize], Cluster: encoding.EncodeToString(b[secretSize : secretSize+digestSize]),
		Addresses: strings.Split(string(b[secretSize+digestSize:end]), " "),
	}
	if !validAddresses(i.Addresses) {
		return Invitation{}, ErrIncomplete
	}
	return i, nil
}

var hostPattern = regexp.MustCompile(`^[\w.:-]+$`)

// IsAddress reports whether text is a host and a port.
func IsAddress(text string) bool {
	host, port, err := net.SplitHostPort(text)
	n, portErr := strconv.ParseUint(port, 10, 16)
	return err == nil && portErr == nil && n > 0 && len(text) <= maxAddress && hostPattern.MatchString(host)
}

func validAddresses(all []string) bool {
	return len(all) <= MaxAddresses && !slices.ContainsFunc(all, func(a string) bool { return !IsAddress(a) })
}

// Addresses returns the first MaxAddresses distinct valid addresses among the candidates.
func Addresses(candidates []string) (all []string) {
	for _, a := range candidates {
		if IsAddress(a) && !slices.Contains(all, a) && len(all) < MaxAddresses {
			all = append(all, a)
		}
	}
	return all
}
