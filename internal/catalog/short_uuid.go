package catalog

import (
	"encoding/binary"
	"errors"
	"math/bits"
	"strings"

	"github.com/google/uuid"
)

// ErrInvalidShortUUID means that a string is not a short UUID.
var ErrInvalidShortUUID = errors.New("not a short UUID such as gmm9Yb95Vh3tckPU6ZMY5H")

// base58Alphabet is Flickr's base 58, as used by the npm module short-uuid.
const base58Alphabet = "123456789abcdefghijkmnopqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ"

// shortUUIDLength is the number of base 58 digits needed for 128 bits.
const shortUUIDLength = 22

// ShortUUID returns the form of a UUID used in links: 22 base 58 digits, padded on the left with
// "1" (PeerTube's server/core/helpers/uuid.ts, which uses the npm module short-uuid). It returns ""
// if id is not a UUID.
func ShortUUID(id string) string {
	u, err := uuid.Parse(id)
	if err != nil {
		return ""
	}
	// uuid.Parse also accepts other forms, such as one without hyphens.
	if len(id) != 36 {
		return ""
	}
	high, low := binary.BigEndian.Uint64(u[:8]), binary.BigEndian.Uint64(u[8:])
	// Divide the 128-bit value (high, low) by 58 repeatedly. Each remainder is the next digit from
	// the right.
	var text [shortUUIDLength]byte
	for i := shortUUIDLength - 1; i >= 0; i-- {
		var rest uint64
		high, rest = high/58, high%58
		low, rest = bits.Div64(rest, low, 58)
		text[i] = base58Alphabet[rest]
	}
	return string(text[:])
}

// ParseShortUUID converts a short UUID to canonical form, or returns ErrInvalidShortUUID.
func ParseShortUUID(text string) (string, error) {
	if len(text) != shortUUIDLength {
		return "", ErrInvalidShortUUID
	}
	// For each digit, multiply the 128-bit value (high, low) by 58 and add the digit.
	var high, low uint64
	for _, r := range []byte(text) {
		digit := strings.IndexByte(base58Alphabet, r)
		if digit < 0 {
			return "", ErrInvalidShortUUID
		}
		overflow, newHigh := bits.Mul64(high, 58)
		carry, newLow := bits.Mul64(low, 58)
		var c uint64
		newLow, c = bits.Add64(newLow, uint64(digit), 0)
		carry += c // at most 58
		newHigh, c = bits.Add64(newHigh, carry, 0)
		if overflow+c > 0 {
			return "", ErrInvalidShortUUID // more than 128 bits
		}
		high, low = newHigh, newLow
	}
	var u uuid.UUID
	binary.BigEndian.PutUint64(u[:8], high)
	binary.BigEndian.PutUint64(u[8:], low)
	return u.String(), nil
}
