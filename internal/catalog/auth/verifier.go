package auth

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// maxVerifiers bounds the videos whose verified passwords are cached.
const maxVerifiers = 256

// verifiers holds a verifier for each recently used set of password hashes.
type verifiers struct {
	mu  sync.Mutex
	all simplelru.LRUCache[[sha256.Size]byte, *verifier]
}

func newVerifiers() *verifiers {
	return &verifiers{all: newLRU[[sha256.Size]byte, *verifier](maxVerifiers)}
}

// get returns the verifier for a video's password hashes, and creates it on first use.
func (vs *verifiers) get(hashes []string) *verifier {
	id := sha256.Sum256([]byte(strings.Join(hashes, "\n")))
	vs.mu.Lock()
	defer vs.mu.Unlock()
	v, ok := vs.all.Get(id)
	if !ok {
		// A video's hashes share a salt, so equal passwords have equal hashes.
		distinct := slices.Compact(slices.Sorted(slices.Values(hashes)))
		v = &verifier{
			key: randomBytes(sha256.Size), passwordCount: len(distinct),
			hashing: make(chan struct{}, maxConcurrent), cached: make(chan struct{}, 1),
			verified: map[string]bool{}, verifiedChanged: make(chan struct{}),
		}
		vs.all.Add(id, v)
	}
	return v
}

// verifier checks one video's passwords for many viewers at once. Argon2 takes 0.2 s on a Raspberry
// Pi, so each correct password is hashed once and then recognized by an HMAC that exists only in
// memory. Once all of the video's passwords are known, wrong passwords need no hashing either.
type verifier struct {
	key           []byte // for the HMACs
	passwordCount int    // number of distinct passwords
	// A throttle counts an attempt as failed until it ends. These semaphores keep few attempts open
	// at a time, so that 300 simultaneous correct passwords do not look like guessing. The hashing
	// semaphore admits the attempts that need Argon2. The cached semaphore admits the attempts that
	// can be answered from the cache.
	hashing, cached chan struct{}

	mu              sync.Mutex
	verified        map[string]bool // by HMAC
	verifiedChanged chan struct{}   // closed and replaced when verified grows
}

// check waits for a free slot, calls the attempt callback and returns its result. The callback
// receives a function that reports whether the password is correct. That function answers from the
// cache if possible, and otherwise calls verifySlowly.
func (v *verifier) check(
	ctx context.Context,
	password string,
	attempt func(verify func() (bool, error)) error,
	verifySlowly func() (bool, error),
) error {
	mac := hmac.New(sha256.New, v.key)
	mac.Write([]byte(password))
	digest := string(mac.Sum(nil))
	verify := func() (bool, error) {
		if correct, known, _ := v.lookup(digest); known {
			return correct, nil
		}
		correct, err := verifySlowly()
		if correct {
			v.addVerified(digest)
		}
		return correct, err
	}
	for {
		slots := v.hashing
		_, known, changed := v.lookup(digest)
		if known {
			slots = v.cached
		}
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
			return attempt(verify)
		case <-changed: // another password was verified, so the cache may now have the answer
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// lookup reports whether the password with an HMAC is correct. The known result is false if the
// answer requires hashing the password. The returned channel is closed when another password has
// been verified.
func (v *verifier) lookup(digest string) (correct, known bool, changed <-chan struct{}) {
	v.mu.Lock()
	defer v.mu.Unlock()
	correct = v.verified[digest]
	allVerified := v.passwordCount > 0 && len(v.verified) == v.passwordCount
	return correct, correct || allVerified, v.verifiedChanged
}

// addVerified caches the HMAC of a correct password, and wakes the attempts that are waiting in
// check.
func (v *verifier) addVerified(digest string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.verified[digest] {
		v.verified[digest] = true
		close(v.verifiedChanged)
		v.verifiedChanged = make(chan struct{})
	}
}
