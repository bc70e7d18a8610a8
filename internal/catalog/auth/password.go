package auth

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/crypto/argon2"
)

// defaultCost is the second of the argon2id parameter sets that OWASP recommends (Password Storage
// Cheat Sheet). A hash takes about 0.2 s on a Raspberry Pi, and 19 MiB of memory.
var defaultCost = argonParams{memory: 19 * 1024, time: 2, threads: 1}

const (
	saltSize, sumSize = 16, 32
	// maxPasswordBytes limits the input to a hash, in bytes.
	maxPasswordBytes = 1024
	// PeerTube's limits for user passwords, in characters (server/core/initializers/constants.ts,
	// CONSTRAINTS_FIELDS.USERS).
	minUserPassword, maxUserPassword = 6, 255
	// maxPHC limits the length of an encoded hash.
	maxPHC = 256
)

// argonParams are the parameters of argon2id (RFC 9106, section 3.1).
type argonParams struct {
	memory  uint32 // KiB
	time    uint32 // passes
	threads uint8  // lanes
}

// phc is a hash in the PHC string format: $argon2id$v=19$m=19456,t=2,p=1$<salt>$<sum>.
type phc struct {
	argonParams
	salt, sum []byte
}

var base64PHC = base64.RawStdEncoding.Strict()

// IsHash reports whether a stored value is the hash of any password.
func IsHash(s string) bool {
	_, ok := parsePHC(s)
	return ok
}

// parsePHC parses an encoded hash. To bound the cost of verifying it, it rejects more than 64 MiB,
// 8 passes or 4 lanes.
func parsePHC(s string) (h phc, ok bool) {
	if len(s) > maxPHC {
		return phc{}, false
	}
	field := strings.Split(s, "$")
	if len(field) != 6 || field[0] != "" || field[1] != "argon2id" || field[2] != "v=19" {
		return phc{}, false
	}
	cost := strings.Split(field[3], ",")
	if len(cost) != 3 {
		return phc{}, false
	}
	memory, okM := parseParam(cost[0], "m=", 64*1024)
	time, okT := parseParam(cost[1], "t=", 8)
	threads, okP := parseParam(cost[2], "p=", 4)
	if !okM || !okT || !okP || memory < 8*threads { // Argon2 needs at least 8 KiB per lane
		return phc{}, false
	}
	h.argonParams = argonParams{memory, time, uint8(threads)}
	var err error
	if h.salt, err = base64PHC.DecodeString(field[4]); err != nil {
		return phc{}, false
	}
	if len(h.salt) < 8 || len(h.salt) > 64 {
		return phc{}, false
	}
	if h.sum, err = base64PHC.DecodeString(field[5]); err != nil {
		return phc{}, false
	}
	if len(h.sum) < 16 || len(h.sum) > 64 {
		return phc{}, false
	}
	// Accept only the canonical encoding: no signs, leading zeros or line breaks.
	return h, h.String() == s
}

// parseParam parses a parameter such as "m=19456". Its value must be a decimal number from 1 to
// limit.
func parseParam(s, name string, limit uint32) (uint32, bool) {
	digits, ok := strings.CutPrefix(s, name)
	n, err := strconv.ParseUint(digits, 10, 32)
	return uint32(n), ok && err == nil && n >= 1 && n <= uint64(limit)
}

// String returns the hash in the PHC string format.
func (h phc) String() string {
	return "$argon2id$v=" + strconv.Itoa(argon2.Version) +
		"$m=" + strconv.Itoa(int(h.memory)) + ",t=" + strconv.Itoa(int(h.time)) + ",p=" + strconv.Itoa(int(h.threads)) +
		"$" + base64PHC.EncodeToString(h.salt) + "$" + base64PHC.EncodeToString(h.sum)
}

// compute hashes a password with a salt.
func (p argonParams) compute(password string, salt []byte, size int) []byte {
	return argon2.IDKey([]byte(password), salt, p.time, p.memory, p.threads, uint32(size))
}

// matches compares sum with the hash in constant time.
func (h phc) matches(sum []byte) bool { return subtle.ConstantTimeCompare(h.sum, sum) == 1 }

// randomBytes returns n cryptographically random bytes.
func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.Read(b) // never fails
	return b
}

// CheckPassword returns ErrPasswordLength if a password is not acceptable for a user.
func CheckPassword(password string) error {
	if n := utf8.RuneCountInString(password); n < minUserPassword || n > maxUserPassword || !utf8.ValidString(password) {
		return ErrPasswordLength
	}
	return nil
}
