package auth

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/catalog"
	"shoal/internal/sys/obs"
)

// Catalog stores users, logins, video passwords and the instance's secrets. *catalog.Catalog
// implements it.
type Catalog interface {
	Index() uint64
	CreateUser(context.Context, catalog.NewUser) (catalog.User, error)
	User(ctx context.Context, id int64) (catalog.User, error)
	UserByName(ctx context.Context, nameOrEmail string) (u catalog.User, passwordHash string, err error)
	Users(context.Context, catalog.UserFilter) (users []catalog.User, total int, err error)
	UpdateUser(ctx context.Context, id int64, u catalog.UserChange) (catalog.User, error)
	Issue(context.Context, catalog.NewToken) error
	TokenByAccess(ctx context.Context, hash string) (catalog.Token, error)
	Refresh(ctx context.Context, oldRefreshHash string, n catalog.NewToken) (catalog.Token, error)
	Revoke(ctx context.Context, accessHash string) error
	PasswordHashes(ctx context.Context, uuid string) ([]string, error)
	Secret(ctx context.Context, name string, create func() string) (string, error)
}

// Auth authenticates users and issues tokens. It is safe for concurrent use.
type Auth struct {
	cfg Config
	cat Catalog
	log *slog.Logger
	now func() time.Time

	catchUp   func(context.Context) // may be nil
	recordUse func(id int64)        // may be nil

	cost      argonParams
	hasher    *hasher
	dummySalt []byte    // salt for the dummy hash of an unknown user
	logins    *throttle // throttles login attempts
	unlocks   *throttle // throttles attempts at video passwords
	sessions  sessionCache
	mediaKey  atomic.Pointer[cachedSecret] // signs media tokens
	metrics   metrics

	verifiers *verifiers

	mayBindMediaTokens func() bool // may be nil
}

// Options holds an Auth's dependencies.
type Options struct {
	Catalog Catalog
	Config  Config // must be valid
	// Now is the clock for token expiry and throttling. The default is the system clock.
	Now func() time.Time
	// CatchUp, if set, waits until the catalog has all changes made on other nodes. Check calls it
	// before it rejects an unknown token.
	CatchUp func(context.Context)
	// OnAPITokenUse, if set, receives the ID of each API token that Check accepts. It must not block.
	OnAPITokenUse func(id int64)
	// MayBindMediaTokens, if set, makes UserMediaToken issue tokens without a user ID until it returns
	// true. Older releases reject tokens that contain a user ID.
	MayBindMediaTokens func() bool
	Log                *slog.Logger
	Metrics            prometheus.Registerer
}

// New returns an Auth.
func New(o Options) *Auth {
	if o.Now == nil {
		o.Now = time.Now
	}
	a := &Auth{
		cfg: o.Config, cat: o.Catalog, log: o.Log, now: o.Now,
		catchUp: o.CatchUp, recordUse: o.OnAPITokenUse, mayBindMediaTokens: o.MayBindMediaTokens,
		cost: o.Config.hashCost(), dummySalt: randomBytes(saltSize),
		logins: newThrottle(loginPolicy), unlocks: newThrottle(videoPolicy), verifiers: newVerifiers(),
		metrics: newMetrics(o.Metrics),
	}
	a.sessions.init()
	a.hasher = newHasher(a.metrics.hash)
	return a
}

// metrics count password attempts. They never identify the client.
type metrics struct {
	attempts *prometheus.CounterVec
	hash     prometheus.Histogram
}

func newMetrics(reg prometheus.Registerer) metrics {
	f := obs.Must(reg)
	m := metrics{
		attempts: f.CounterVec("shoal_auth_attempts_total",
			"Password attempts, by purpose (login, video) and result (right, wrong, throttled, failed).", "for", "result"),
		hash: f.Histogram("shoal_auth_hash_seconds", "Password hashing time in seconds, excluding time in the queue.",
			[]float64{0.025, 0.05, 0.1, 0.2, 0.4, 0.8, 1.6}),
	}
	return m
}

// Hash returns a password's hash in the PHC string format that the catalog stores. It returns
// *ThrottledError if too many hashes are pending, and ErrPasswordLength if the password is empty or
// longer than 1,024 bytes.
func (a *Auth) Hash(ctx context.Context, password string) (string, error) {
	all, err := a.HashAll(ctx, []string{password})
	if err != nil {
		return "", err
	}
	return all[0], nil
}

// HashAll hashes the passwords of one video. They share a salt, so that Unlock computes one hash
// however many passwords there are.
func (a *Auth) HashAll(ctx context.Context, passwords []string) ([]string, error) {
	salt := randomBytes(saltSize)
	hashes := make([]string, 0, len(passwords))
	for _, p := range passwords {
		if p == "" || len(p) > maxPasswordBytes {
			return nil, ErrPasswordLength
		}
		sum, err := a.hasher.hash(ctx, a.cost, p, salt, sumSize)
		if err != nil {
			return nil, err
		}
		hashes = append(hashes, phc{a.cost, salt, sum}.String())
	}
	return hashes, nil
}

// Verify reports whether a password matches one of the hashes. It takes the same time even if the
// list of hashes is empty. It returns *ThrottledError if too many hashes are pending.
func (a *Auth) Verify(ctx context.Context, password string, hashes ...string) (bool, error) {
	if len(password) > maxPasswordBytes { // cannot match, but must take the usual time
		password, hashes = password[:maxPasswordBytes], nil
	}
	// Hashes with the same parameters and salt form a group, which needs only one computation.
	type group struct {
		argonParams
		salt string
		size int
	}
	groups := map[group][]phc{}
	for _, s := range hashes {
		if h, ok := parsePHC(s); ok {
			g := group{h.argonParams, string(h.salt), len(h.sum)}
			groups[g] = append(groups[g], h)
		}
	}
	// With no valid hash, compute a dummy one, so that the timing reveals nothing.
	if len(groups) == 0 {
		groups[group{a.cost, string(a.dummySalt), sumSize}] = nil
	}
	correct := false
	for g, groupHashes := range groups {
		sum, err := a.hasher.hash(ctx, g.argonParams, password, []byte(g.salt), g.size)
		if err != nil {
			return false, err
		}
		for _, h := range groupHashes {
			correct = h.matches(sum) || correct
		}
	}
	return correct, nil
}
