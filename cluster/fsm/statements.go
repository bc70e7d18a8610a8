package fsm

import (
	"context"
	"database/sql/driver"
	"errors"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// maxStatements is the most prepared statements that a connection keeps. It exceeds the number of
// queries that an idle node repeats.
const maxStatements = 128

// sqliteConn is the part of the driver's connection that database/sql uses.
type sqliteConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.SessionResetter
	driver.Validator
}

// statement is the driver's prepared statement.
type statement interface {
	driver.Stmt
	driver.StmtQueryContext
}

// cachingConnector opens connections that reuse their prepared queries. Preparing a typical query
// costs several times as much as running it. SQLite prepares it again after a schema change.
type cachingConnector struct{ connector }

func (c cachingConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	idle, _ := simplelru.NewLRU[string, statement](maxStatements, nil) // fails only for an invalid size
	return &cachingConn{sqliteConn: conn.(sqliteConn), idle: idle}, nil
}

// cachingConn needs no lock, because database/sql serializes the calls to a connection and its rows.
type cachingConn struct {
	sqliteConn
	idle simplelru.LRUCache[string, statement] // by query; a statement with open rows is absent
}

func (c *cachingConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	stmt, err := c.acquire(ctx, query)
	if err != nil {
		return nil, err
	}
	rows, err := stmt.QueryContext(ctx, args)
	if err != nil {
		_ = stmt.Close()
		return nil, err
	}
	return &cachedRows{Rows: rows, conn: c, query: query, stmt: stmt}, nil
}

// acquire takes a query's statement from the cache, or prepares it.
func (c *cachingConn) acquire(ctx context.Context, query string) (statement, error) {
	if stmt, ok := c.idle.Peek(query); ok {
		c.idle.Remove(query)
		return stmt, nil
	}
	stmt, err := c.PrepareContext(ctx, query)
	if err != nil {
		return nil, err
	}
	return stmt.(statement), nil
}

// release returns a statement to the cache, and closes the one that no longer fits. The cache's own
// eviction callback would also run for a statement that acquire takes.
func (c *cachingConn) release(query string, stmt statement) error {
	if c.idle.Contains(query) { // the query has run again inside its own loop
		return stmt.Close()
	}
	var err error
	if c.idle.Len() == maxStatements {
		_, oldest, _ := c.idle.RemoveOldest()
		err = oldest.Close()
	}
	c.idle.Add(query, stmt)
	return err
}

// Close closes the statements first, because SQLite keeps the database open until the last has ended.
func (c *cachingConn) Close() error {
	var errs []error
	for _, stmt := range c.idle.Values() {
		errs = append(errs, stmt.Close())
	}
	c.idle.Purge()
	return errors.Join(append(errs, c.sqliteConn.Close())...)
}

// cachedRows releases its statement when it is closed.
type cachedRows struct {
	driver.Rows
	conn  *cachingConn
	query string
	stmt  statement
}

func (r *cachedRows) Close() error {
	if err := r.Rows.Close(); err != nil {
		_ = r.stmt.Close()
		return err
	}
	return r.conn.release(r.query, r.stmt)
}
