package fsm

import (
	"context"
	"database/sql"
	"sync"
	"sync/atomic"

	"shoal/cluster/state"
)

// tableCache remembers which tables a database has once it is fully migrated. From then on they
// cannot change, because commands may not alter the schema, and a restore replaces the cache.
type tableCache struct {
	finalVersions state.Versions // the highest schema versions that this program supports
	isMigrated    atomic.Bool
	exists        sync.Map // a bool for each table name
}

// wrap returns a Querier that uses the cache, or tx itself if a migration remains. The active
// argument holds the versions that the database has reached. tx must not have read anything yet.
// SQLite fixes a transaction's view at its first read, and a view from before the last migration
// would fill the cache with outdated answers.
func (c *tableCache) wrap(tx *sql.Tx, active state.Versions) state.Querier {
	if !c.isMigrated.Load() {
		if !active.Covers(c.finalVersions) {
			return tx
		}
		c.isMigrated.Store(true)
	}
	return migratedTx{tx, c}
}

// migratedTx is a read transaction on a fully migrated database.
type migratedTx struct {
	*sql.Tx
	cache *tableCache
}

// HasTable answers state.HasTable.
func (t migratedTx) HasTable(ctx context.Context, name string) (bool, error) {
	if exists, ok := t.cache.exists.Load(name); ok {
		return exists.(bool), nil
	}
	exists, err := state.HasTable(ctx, t.Tx, name)
	if err == nil {
		t.cache.exists.Store(name, exists)
	}
	return exists, err
}
