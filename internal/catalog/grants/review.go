package grants

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/sys/late"
)

// A grant is a key, link, role or address that gives access or receives data. Some grants "act by
// themselves": they broadcast or send data without anyone using them, as a restream or a webhook
// does. After a backup is restored, those grants "wait": they do nothing until an administrator
// confirms them.

// WaitReason is the reason in the status of work that waits for review.
const WaitReason = "review"

const reviewSetting = "restore-review"

// ReviewDeclaration declares the setting that holds the grants that wait.
var ReviewDeclaration = siteconfig.PublishesNothing(reviewSetting)

var errNoReview = errors.New("nothing waits for review")

// storedReview lists the grants that wait.
type storedReview struct {
	// All is set from a restore until Review.Begin has listed the grants.
	All bool     `json:"all,omitempty"`
	IDs []string `json:"ids,omitempty"`
}

func (s *storedReview) isEmpty() bool { return s == nil || !s.All && len(s.IDs) == 0 }

// RequireReview makes the grants of a restored state wait, if they act by themselves.
func RequireReview(ctx context.Context, settings *siteconfig.Store) error {
	return settings.Set(ctx, reviewSetting, storedReview{All: true})
}

// Review holds back the grants that act by themselves until an administrator has confirmed them, because
// a backup may contain some that were revoked later. A grant that is created or replaced after the restore
// does not wait. A Review is safe for concurrent use, and a nil or unattached one holds nothing back.
type Review struct {
	registry *late.Ref[*Registry]
	last     atomic.Pointer[reviewSnapshot]
}

type reviewSnapshot struct {
	index   uint64
	waiting Waiting
}

// Waiting lists the grants that wait for review. It must not be modified.
type Waiting []Grant

// Has reports whether a grant of the named kind waits. An empty subject or item matches any.
func (w Waiting) Has(kind, subject, item string) bool {
	return slices.ContainsFunc(w, func(g Grant) bool {
		return g.Kind.Name == kind && (subject == "" || g.Subject == subject) && (item == "" || g.Item == item)
	})
}

// NewReview returns a Review. The registry is built later, because its kinds use the Review.
func NewReview(registry *late.Ref[*Registry]) *Review { return &Review{registry: registry} }

// Load reads what waits. It needs the registry, and must succeed before any grant can act.
func (r *Review) Load(ctx context.Context) error {
	_, err := r.refresh(ctx, r.registry.Get())
	return err
}

// Begin limits the review to the grants that exist now. Unless the restore knows what was withdrawn since
// its backup, the videos wait too. Begin does nothing except after a restore.
func (r *Review) Begin(ctx context.Context, knowsWithdrawals bool) error {
	registry := r.registry.Get()
	stored, err := siteconfig.Get[storedReview](ctx, registry.SiteConfig, reviewSetting)
	if err != nil {
		return err
	}
	if stored == nil || !stored.All {
		return nil
	}
	if !knowsWithdrawals {
		if err := registry.Catalog.HideUnconfirmed(ctx); err != nil {
			return fmt.Errorf("hide the restored videos: %w", err)
		}
	}
	// Confirming no IDs replaces All with the IDs of the current grants.
	if err := r.Confirm(ctx); err != nil {
		registry.Log.Warn("failed to list the restored grants; new ones also wait for the review", "error", err)
	}
	return nil
}

// Count returns how many grants and videos wait.
func (r *Review) Count(ctx context.Context) (int, error) {
	if r == nil || r.last.Load() == nil {
		return 0, nil
	}
	videos, err := state.Get(ctx, r.registry.Get().Reader, func(q state.Querier) (int, error) { return catalog.CountUnconfirmed(ctx, q) })
	return videos + len(r.Waiting(ctx)), err
}

// Waiting returns the grants that the review holds back, and that would otherwise act now. It is
// cheap while the state is unchanged. If the state cannot be read, it returns its last result.
//
// A revoked grant does not wait. Call Waiting before you read the grant's setting, or use Read, so
// that a setting from before the revocation cannot pass as confirmed.
func (r *Review) Waiting(ctx context.Context) Waiting {
	if r == nil || r.last.Load() == nil {
		return nil
	}
	registry, last := r.registry.Get(), r.last.Load()
	if last.index == registry.Reader.Index() {
		return last.waiting
	}
	waiting, err := r.refresh(ctx, registry)
	if err != nil {
		return last.waiting
	}
	return waiting
}

func (r *Review) refresh(ctx context.Context, registry *Registry) (Waiting, error) {
	index := registry.Reader.Index() // read first, so that the queries see at least this state
	waiting, err := state.Get(ctx, registry.Reader, func(q state.Querier) (Waiting, error) { return registry.readWaiting(ctx, q) })
	if err != nil {
		return nil, err
	}
	r.last.Store(&reviewSnapshot{index: index, waiting: waiting})
	return waiting, nil
}

// Read is like Waiting, for the state that q shows.
func (r *Review) Read(ctx context.Context, q state.Querier) (Waiting, error) {
	if r == nil || r.last.Load() == nil {
		return nil, nil
	}
	return r.registry.Get().readWaiting(ctx, q)
}

func (r *Registry) readWaiting(ctx context.Context, q state.Querier) (Waiting, error) {
	stored, err := Rows(ctx, newView(q), "site_config", scanReview, `SELECT value FROM site_config WHERE name = ?`, reviewSetting)
	if err != nil {
		return nil, err
	}
	if len(stored) == 0 {
		return nil, nil
	}
	held, err := r.heldBy(ctx, q, &stored[0])
	return slices.DeleteFunc(held, func(g Grant) bool { return !g.works() }), err
}

func scanReview(row state.Row) (review storedReview, err error) {
	var text []byte
	if err := row.Scan(&text); err != nil {
		return review, err
	}
	err = json.Unmarshal(text, &review)
	return review, err
}

// heldBy returns the stored grants that a review lists.
func (r *Registry) heldBy(ctx context.Context, q state.Querier, review *storedReview) ([]Grant, error) {
	if review.isEmpty() {
		return nil, nil
	}
	kinds := slices.DeleteFunc(slices.Clone(r.Kinds), func(k *Kind) bool { return !k.ActsByItself })
	all, err := list(ctx, newView(q), kinds)
	return slices.DeleteFunc(all, func(g Grant) bool { return !review.All && !slices.Contains(review.IDs, g.ID) }), err
}

// Confirm lets the grants with the given IDs act. It also removes the grants that are off,
// suspended or gone from the review, so that they work if someone turns them on again. The grants
// of an ended stream stay in the review, in case the stream continues.
func (r *Review) Confirm(ctx context.Context, ids ...string) error {
	registry := r.registry.Get()
	_, err := siteconfig.Update(ctx, registry.SiteConfig, reviewSetting, func(old *storedReview) (next storedReview, err error) {
		if old.isEmpty() {
			return next, errNoReview
		}
		held, err := state.Get(ctx, registry.Reader, func(q state.Querier) ([]Grant, error) { return registry.heldBy(ctx, q, old) })
		for _, g := range held {
			if !g.Off && !g.Suspended && !slices.Contains(ids, g.ID) {
				next.IDs = append(next.IDs, g.ID)
			}
		}
		return next, err
	})
	if errors.Is(err, errNoReview) {
		return nil
	}
	return err
}
