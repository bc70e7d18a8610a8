package catalog

import (
	"context"
	"errors"

	"shoal/cluster/state"
)

// crewAccountTable lists the users whom an invitation link has created. They may work in other users'
// channels, but not publish in their own, until they are given a quota or another role.
const crewAccountTable = `
CREATE TABLE crew_account (
	user_id INTEGER PRIMARY KEY REFERENCES user ON DELETE CASCADE
) STRICT;

CREATE TRIGGER crew_account_promoted AFTER UPDATE OF quota, role ON user WHEN NEW.quota <> 0 OR NEW.role <> OLD.role BEGIN
	DELETE FROM crew_account WHERE user_id = NEW.id;
END;`

// RegisterCrewAccounts adds the table and the command for CreateCrewAccount. Register must be called first.
func RegisterCrewAccounts(reg *state.Registry) {
	reg.AddStep(state.StepCrewAccounts, crewAccountTable)
	reg.AddSince(state.CommandSet080, createCrewAccount{})
}

// CreateCrewAccount creates a regular user who has no quota and cannot have streams of their own. During
// a rolling upgrade, the user only lacks the quota. The errors are those of CreateUser.
func (c *Catalog) CreateCrewAccount(ctx context.Context, name, passwordHash string, dailyQuota int64) (User, error) {
	n := NewUser{Name: name, PasswordHash: passwordHash, Role: RegularUser, DailyQuota: dailyQuota}
	if err := n.Check(); err != nil {
		return User{}, err
	}
	user, err := state.Do[User](ctx, c.proposer, createCrewAccount{Name: name, Password: passwordHash, DailyQuota: dailyQuota})
	if errors.Is(err, state.ErrNotYet) {
		return c.CreateUser(ctx, n)
	}
	return user, err
}

type createCrewAccount struct {
	Name       string `json:"name"`
	Password   string `json:"password"`
	DailyQuota int64  `json:"dailyQuota"`
}

func (createCrewAccount) Kind() string { return "catalog.user.create-crew/1" }

func (c createCrewAccount) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("crew_account"); err != nil {
		return nil, err
	}
	user, err := createUser{Name: c.Name, Display: c.Name, Password: c.Password, Role: RegularUser, DailyQuota: c.DailyQuota}.Apply(tx)
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO crew_account SELECT id FROM user WHERE name = ?`, c.Name)
	return user, err
}

// IsCrewAccount reports whether a user is still restricted by CreateCrewAccount.
func (c *Catalog) IsCrewAccount(ctx context.Context, user int64) (bool, error) {
	return state.Get(ctx, state.TableReader(c.reader, "crew_account"), func(q state.Querier) (bool, error) {
		return state.Value[bool](ctx, q, "crew account", `SELECT EXISTS (SELECT 1 FROM crew_account WHERE user_id = ?)`, user)
	})
}
