package fsm

import (
	"context"
	"errors"
	"fmt"

	"shoal/cluster/state"
)

// Raise is the command that migrates a package's schema to Version, using the steps that the
// program has registered. Its result is the previous version, as an int. Old logs contain it as a
// separate command, and new logs contain it only as part of Upgrade.
type Raise struct {
	Package string
	Version int // starts at 1
}

// Kind implements state.Command.
func (Raise) Kind() string { return "fsm.schema.raise/1" }

// Apply is never called. The Machine applies this command itself, because the steps are in its
// registry.
func (Raise) Apply(*state.Tx) (any, error) { return nil, errBuiltinCommand }

// Check is the command that compares the nodes' states. Each node compares Hash with its own
// checksum after the entry at Index, and stops if the two differ. The result is true if this node
// made the comparison, and false if it no longer had that checksum.
type Check struct {
	Index uint64
	Hash  string // as returned by Machine.Hash
}

// Kind implements state.Command.
func (Check) Kind() string { return "fsm.state.check/1" }

// Apply is never called. The Machine applies Check itself, because it has the earlier checksums.
func (Check) Apply(*state.Tx) (any, error) { return nil, errBuiltinCommand }

var errBuiltinCommand = errors.New("built-in command must be applied by the state machine")

// Upgrade is the command that raises the active versions, which are the schema and command-set
// versions that the cluster uses. It migrates the schemas in the order given, and then raises the
// command set. No version is ever lowered. The registered guards run first and can reject the
// upgrade. If a node's program is too old for the new versions, its state machine stops and reports
// which version to install. The result is a bool that reports whether any version was raised.
type Upgrade struct {
	By       string  `json:"by,omitempty"`      // ID of the proposer, which supports the versions
	Program  string  `json:"program,omitempty"` // proposer's program version, for error messages
	Commands int     `json:"commands"`          // the new command-set version
	Schemas  []Raise `json:"schemas,omitempty"`
}

// Kind implements state.Command.
func (Upgrade) Kind() string { return "fsm.versions.raise/1" }

// Apply is never called. The Machine applies this command itself, because the steps are in its
// registry.
func (Upgrade) Apply(*state.Tx) (any, error) { return nil, errBuiltinCommand }

// target returns the requested versions.
func (u Upgrade) target() state.Versions {
	v := state.Versions{Program: u.Program, Commands: u.Commands, Schemas: map[string]int{}}
	for _, r := range u.Schemas {
		v.Schemas[r.Package] = max(v.Schemas[r.Package], r.Version)
	}
	return v
}

// Register adds the machine's built-in commands to r.
func Register(r *state.Registry) { r.Add(Raise{}, Check{}, Upgrade{}) }

// raise applies Raise. It runs no guards, because the old programs that wrote such entries ran no
// guards.
func (b *batch) raise(c Raise) (any, error) {
	previousVersion := b.versions.Schemas[c.Package]
	if supported := b.m.reg.Versions(); c.Version > supported.Schemas[c.Package] {
		return nil, fmt.Errorf("schema version %d of %s: %w", c.Version, c.Package, tooOldError(unknownProgram))
	}
	if c.Version <= previousVersion {
		return previousVersion, nil
	}
	if err := b.migrate(c); err != nil {
		return nil, err
	}
	return previousVersion, b.recomputeSum()
}

// upgrade applies Upgrade.
func (b *batch) upgrade(c Upgrade, tx *state.Tx) (any, error) {
	target := c.target()
	if b.versions.Covers(target) {
		return false, nil
	}
	raised := b.versions.Raised(target) // for each version, the higher of the active one and the target
	// Guards are checks that other packages register to refuse an upgrade. They run first, so that a
	// refusal is the same on every node, including a node that is too old for the new versions. Their
	// SQL is restricted like a command's.
	b.w.permissions = allowCommand
	for _, guard := range b.m.reg.Guards() {
		if err := guard(tx, raised, c.By); err != nil {
			return nil, err
		}
	}
	b.w.permissions = allowAll
	if !b.m.reg.Versions().Covers(target) {
		return nil, fmt.Errorf("cluster was upgraded to command version %d: %w", c.Commands, tooOldError(c.Program))
	}
	if !b.m.migrating.Swap(true) {
		b.m.log.Info("migrating schema; changes wait until it is done", "program", c.Program)
	}
	for _, r := range c.Schemas {
		if err := b.migrate(r); err != nil {
			return nil, err
		}
	}
	// Create the table "active" if necessary. It has a single row, whose key "one" is always 1.
	_, err := b.tx.Exec(activeTable)
	if err == nil {
		_, err = b.tx.Exec(`INSERT INTO active (one, commands, program) VALUES (1, ?, ?)
			ON CONFLICT (one) DO UPDATE SET commands = excluded.commands, program = excluded.program`, raised.Commands, raised.Program)
	}
	if err != nil {
		return nil, fmt.Errorf("write active versions: %w", err)
	}
	b.versions = raised
	return true, b.recomputeSum()
}

// migrate runs the migration steps that bring a package's schema to c.Version. The program must
// support that version.
func (b *batch) migrate(c Raise) error {
	var schema state.Schema
	for _, s := range b.m.reg.Schemas() {
		if s.Package == c.Package {
			schema = s
		}
	}
	previousVersion := b.versions.Schemas[c.Package]
	if c.Version <= previousVersion {
		return nil
	}
	for i, step := range schema.Steps[previousVersion:c.Version] {
		b.w.permissions = allowMigration
		_, err := b.tx.Exec(step)
		b.w.permissions = allowAll
		if err != nil {
			return fmt.Errorf("migration step %d of schema %s: %w", previousVersion+i+1, c.Package, err)
		}
	}
	b.versions = b.versions.Raised(state.Versions{Program: b.versions.Program, Schemas: map[string]int{c.Package: c.Version}})
	return b.recordSchema(schema, c.Version)
}

// recomputeSum rereads the list of tables and columns (the layout) and recomputes the checksum of
// all rows, since a migration can change any row.
func (b *batch) recomputeSum() error {
	ctx := context.Background()
	l, err := readLayout(ctx, b.tx)
	if err != nil {
		return err
	}
	s, err := l.sumRows(ctx, b.tx)
	if err != nil {
		return err
	}
	b.w.layout, b.w.rowSum = l, s
	return nil
}

// recordSchema stores a schema's new version and the names of its derived tables, which are left out
// of the state's checksum. It then rejects three SQL features that a schema must not use:
// AUTOINCREMENT, deferred foreign keys, and virtual tables that are not declared as derived.
func (b *batch) recordSchema(s state.Schema, version int) error {
	_, err := b.tx.Exec(`INSERT INTO schema (package, version) VALUES (?, ?)
		ON CONFLICT (package) DO UPDATE SET version = excluded.version`, s.Package, version)
	if err != nil {
		return fmt.Errorf("write schema version: %w", err)
	}
	for _, name := range s.Derived {
		const insert = `INSERT OR IGNORE INTO derived (name) SELECT name FROM sqlite_schema WHERE type = 'table' AND name = ?`
		if _, err := b.tx.Exec(insert, name); err != nil {
			return fmt.Errorf("register derived table: %w", err)
		}
	}
	var violation string
	err = b.tx.QueryRow(`SELECT coalesce(
		(SELECT 'AUTOINCREMENT is used: Tx.NextID is there for that' FROM sqlite_schema WHERE name = 'sqlite_sequence'),
		(SELECT name || ' defers a foreign key: violations would be detected only at commit' FROM sqlite_schema
			WHERE sql LIKE '%INITIALLY DEFERRED%' ORDER BY name LIMIT 1),
		(SELECT 'the virtual table ' || name || ' is not declared as derived' FROM pragma_table_list
WHERE schema = 'main' AND type = 'virtual' AND name NOT IN (SELECT name FROM derived)
				ORDER BY name LIMIT 1), '')`).Scan(&violation)
	if err != nil {
		return fmt.Errorf("inspect migrated tables: %w", err)
	}
	if violation != "" {
		return fmt.Errorf("invalid schema %s: %s", s.Package, violation)
	}
	return nil
}

// check applies Check. It looks for this node's checksum at c.Index among the entries of the current
// batch, and then among the recently committed entries.
func (b *batch) check(c Check) (any, error) {
	for _, cp := range b.checkpoints {
		if cp.applied == c.Index {
			return compareHash(c, cp.hash())
		}
	}
	if hash, ok := b.m.recent.lookup(c.Index); ok {
		return compareHash(c, hash)
	}
	return false, nil
}

// compareHash returns ErrDiverged unless this node's hash equals the hash in c.
func compareHash(c Check, hash string) (any, error) {
	if hash != c.Hash {
		return nil, fmt.Errorf("%w: hash after entry %d is %s, but the leader has %s. "+
			"Stop this node, empty its data directory except for the recordings, and rejoin the cluster",
			ErrDiverged, c.Index, hash, c.Hash)
	}
	return true, nil
}
