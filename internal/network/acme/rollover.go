package acme

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"

	"shoal/cluster/state"
	"shoal/internal/sys/retry"
)

const (
	// accountsFolder is where certmagic stores accounts, as ISSUER/users/EMAIL/NAME.key and NAME.json.
	accountsFolder = "acme"
	// pendingSuffix is appended to an account key's file name to name its "pending" file, whose
	// existence means that the key must be replaced. The file is empty at first. The new key is
	// stored in it before it is sent to the certificate authority (CA), so that the account stays
	// usable if the CA accepts the key but its reply is lost.
	pendingSuffix = ".next"

	rolloverLock    = "account_rollover"
	rolloverTimeout = 2 * leaseDuration // outlasts a dead node's lock
)

// Rollover replaces the keys of ACME accounts after they were stolen (RFC 8555, section 7.3.5). It
// keeps the account instead of deactivating it and creating another. A renewal order names the
// certificate that it replaces, and a CA refuses that order if it comes from a different account.
type Rollover struct {
	directory string
	roots     string
	issuer    string // certmagic's name for the CA
	storage   *storage
	log       *slog.Logger
	wake      chan struct{}
}

// NewRollover returns a Rollover for the CA that cfg.Directory and cfg.Roots describe.
func NewRollover(cfg Config, p state.Proposer, r state.Reader, log *slog.Logger) *Rollover {
	issuer := certmagic.ACMEIssuer{CA: cmp.Or(cfg.Directory, certmagic.DefaultACME.CA)}
	return &Rollover{
		directory: issuer.CA,
		roots:     cfg.Roots,
		issuer:    issuer.IssuerKey(),
		storage:   newStorage(p, r),
		log:       log,
		wake:      make(chan struct{}, 1),
	}
}

// Request records that all account keys must be replaced. It works without reaching the CA.
func (r *Rollover) Request(ctx context.Context) error {
	keys, err := r.files(ctx, accountsFolder, ".key")
	if err != nil {
		return err
	}
	for _, key := range keys {
		if r.storage.Exists(ctx, key+pendingSuffix) {
			continue // the file may hold a key that the CA has already accepted
		}
		// An empty file marks the key for replacement. The replace method later stores the new key in it.
		if err := r.storage.Store(ctx, key+pendingSuffix, nil); err != nil {
			return err
		}
	}
	select {
	case r.wake <- struct{}{}:
	default:
	}
	return nil
}

// Run replaces the requested keys, including those from before a restart, until ctx ends.
func (r *Rollover) Run(ctx context.Context) {
	defer r.storage.close()
	backoff := retry.Backoff{Min: 10 * time.Second, Max: 10 * time.Minute}
	for {
		var retryTimer <-chan time.Time
		err := r.attempt(ctx)
		if err != nil && ctx.Err() == nil {
			r.log.Warn("failed to replace the ACME account key; retrying", "error", err)
			retryTimer = time.After(backoff.Next())
		}
		select {
		case <-r.wake:
			backoff.Reset()
		case <-retryTimer:
		case <-ctx.Done():
			return
		}
	}
}

func (r *Rollover) files(ctx context.Context, folder, suffix string) ([]string, error) {
	all, err := r.storage.keys(ctx, folder)
	return slices.DeleteFunc(all, func(name string) bool { return !strings.HasSuffix(name, suffix) }), err
}

// attempt replaces every account key of this CA that has a pendingSuffix file.
func (r *Rollover) attempt(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, rolloverTimeout)
	defer cancel()
	pending, err := r.files(ctx, path.Join(accountsFolder, certmagic.StorageKeys.Safe(r.issuer)), pendingSuffix)
	if err != nil {
		return err
	}
	if len(pending) == 0 {
		return nil
	}
	client, err := r.newClient()
	if err != nil {
		return err
	}
	// Check that the CA is reachable before taking the lock. Locking writes to the replicated
	// state, which a node without Internet access would otherwise do at every retry.
	if _, err := client.GetDirectory(ctx); err != nil {
		return err
	}
	if err := r.storage.Lock(ctx, rolloverLock); err != nil {
		return err
	}
	for _, file := range pending {
		err = errors.Join(err, r.replace(ctx, client, strings.TrimSuffix(file, pendingSuffix)))
	}
	return errors.Join(err, r.storage.Unlock(context.WithoutCancel(ctx), rolloverLock))
}

func (r *Rollover) newClient() (*acme.Client, error) {
	roots, err := loadRoots(r.roots)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		Proxy:             http.ProxyFromEnvironment,
		TLSClientConfig:   &tls.Config{RootCAs: roots},
		DisableKeepAlives: true,
	}
	return &acme.Client{Directory: r.directory, HTTPClient: &http.Client{Transport: transport}}, nil
}

// replace gives one account a new key. It can be repeated after a failure at any step.
func (r *Rollover) replace(ctx context.Context, client *acme.Client, keyFile string) error {
	account, err := r.findAccount(ctx, client, keyFile)
	if err != nil {
		return err
	}
	if account == nil {
		r.log.Warn("the certificate authority no longer accepts the ACME account key; the next order creates a new account")
		return r.forgetAccount(ctx, keyFile)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	encoded, err := certmagic.PEMEncodePrivateKey(key)
	if err != nil {
		return err
	}
	if err := r.storage.Store(ctx, keyFile+pendingSuffix, encoded); err != nil {
		return err
	}
	if _, err := client.AccountKeyRollover(ctx, *account, key); err != nil {
		return err
	}
	if err := r.storage.Store(ctx, keyFile, encoded); err != nil {
		return err
	}
	r.log.Info("ACME account key replaced")
	return r.storage.Delete(ctx, keyFile+pendingSuffix)
}

// findAccount asks the CA which key it accepts for the account: first the pending key, which an
// interrupted attempt may have registered, and then the current one. It writes the accepted key to
// keyFile and returns the account. It returns nil if the CA accepts neither key.
func (r *Rollover) findAccount(ctx context.Context, client *acme.Client, keyFile string) (*acme.Account, error) {
	for _, file := range []string{keyFile + pendingSuffix, keyFile} {
		encoded, err := r.storage.Load(ctx, file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if len(encoded) == 0 {
			continue
		}
		key, err := certmagic.PEMDecodePrivateKey(encoded)
		if err != nil {
			return nil, err
		}
		account, err := client.GetAccount(ctx, acme.Account{PrivateKey: key})
		if isKeyRejected(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		return &account, r.storage.Store(ctx, keyFile, encoded)
	}
	return nil, nil
}

// isKeyRejected reports whether a key has no account, or a deactivated one.
func isKeyRejected(err error) bool {
	problem, _ := errors.AsType[acme.Problem](err)
	return problem.Type == acme.ProblemTypeAccountDoesNotExist || problem.Type == acme.ProblemTypeUnauthorized
}

// forgetAccount makes certmagic register a new account for its next order.
func (r *Rollover) forgetAccount(ctx context.Context, keyFile string) error {
	certificates, err := r.files(ctx, certmagic.StorageKeys.CertsPrefix(r.issuer), ".json")
	if err != nil {
		return err
	}
	for _, file := range certificates {
		if err := r.forgetCA(ctx, file); err != nil {
			return fmt.Errorf("update %s: %w", file, err)
		}
	}
	return r.storage.Delete(ctx, path.Dir(keyFile))
}

// forgetCA removes the CA from a certificate's metadata, so that the next order does not name that
// certificate as the one it replaces. The CA would refuse that from a new account.
func (r *Rollover) forgetCA(ctx context.Context, file string) error {
	text, err := r.storage.Load(ctx, file)
	if err != nil {
		return err
	}
	var metadata map[string]any
	if err := json.Unmarshal(text, &metadata); err != nil {
		return err
	}
	issuerData, _ := metadata["issuer_data"].(map[string]any)
	delete(issuerData, "ca")
	text, err = json.Marshal(metadata)
	if err != nil {
		return err
	}
	return r.storage.Store(ctx, file, text)
}
