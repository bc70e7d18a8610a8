package catalog

import (
	"context"
	"strings"

	"shoal/cluster/state"
)

// UserFilter selects the users to list.
type UserFilter struct {
	Search  string // substring of the name or email address
	Blocked *bool
	Start   int
	Count   int // see Page
	// Sort is id, username, createdAt, role or videoQuotaUsed, with a "-" prefix for descending
	// order. The default is -createdAt.
	Sort string
}

// accountColumns are scanned by scanAccount.
const accountColumns = `a.id, a.name, a.display, a.description, COALESCE(a.user_id, 0), a.created, a.updated`

// userColumns are scanned by scanUser.
const userColumns = `u.id, u.name, u.email, u.role, u.blocked, u.reason, u.quota, u.daily_quota,
	u.must_change, u.created, ` + accountColumns

// scanTargets returns the scan destinations for accountColumns.
func (a *Account) scanTargets(created, updated *int64) []any {
	return []any{&a.ID, &a.Name, &a.DisplayName, &a.Description, &a.UserID, created, updated}
}

// scanTargets returns the scan destinations for userColumns. The timestamps go into times.
func (u *User) scanTargets(times *[3]int64) []any {
	return append([]any{
		&u.ID, &u.Name, &u.Email, &u.Role, &u.Blocked, &u.Reason, &u.Quota, &u.DailyQuota, &u.MustChange, &times[0],
	}, u.Account.scanTargets(&times[1], &times[2])...)
}

// setTimes sets the user's timestamps from the values that were scanned into times.
func (u *User) setTimes(times *[3]int64) {
	u.Created, u.Account.Created, u.Account.Updated = state.Time(times[0]), state.Time(times[1]), state.Time(times[2])
}

func scanUser(s scanner) (u User, err error) {
	var times [3]int64
	if err := s.Scan(u.scanTargets(&times)...); err != nil {
		return User{}, err
	}
	u.setTimes(&times)
	return u, nil
}

func userByID(ctx context.Context, q state.Querier, id int64) (User, error) {
	return queryOne(ctx, q, "the user", scanUser,
		`SELECT `+userColumns+` FROM user u JOIN account a ON a.user_id = u.id WHERE u.id = ?`, id)
}

// User returns the user with an ID, or ErrNotFound.
func (c *Catalog) User(ctx context.Context, id int64) (User, error) {
	return readCached(ctx, c, c.users, id, func(q state.Querier) (User, error) {
		u, err := userByID(ctx, q, id)
		if err == nil {
			u.Crew, err = CrewChannels(ctx, q, id)
		}
		return u, err
	})
}

// UserByName returns the user with a name or email address, ignoring case, and their password hash.
// It returns ErrNotFound if there is none.
func (c *Catalog) UserByName(ctx context.Context, nameOrEmail string) (u User, passwordHash string, err error) {
	const columns = `SELECT u.password, ` + userColumns + ` FROM user u JOIN account a ON a.user_id = u.id WHERE `
	scan := func(s scanner) (u User, err error) {
		var times [3]int64
		if err := s.Scan(append([]any{&passwordHash}, u.scanTargets(&times)...)...); err != nil {
			return User{}, err
		}
		u.setTimes(&times)
		return u, nil
	}
	where := `u.name = ?`
	if strings.Contains(nameOrEmail, "@") { // usernames cannot contain @
		where = `u.email = ? AND u.email <> ''`
	}
	u, err = state.Get(ctx, c.reader, func(q state.Querier) (User, error) {
		u, err := queryOne(ctx, q, "the user", scan, columns+where, nameOrEmail)
		if err == nil {
			u.Crew, err = CrewChannels(ctx, q, u.ID)
		}
		return u, err
	})
	return u, passwordHash, err
}

// userSorts maps the keys of UserFilter.Sort to SQL.
var userSorts = map[string]string{
	"id": "u.id", "username": "u.name", "createdAt": "u.created", "role": "u.role",
	"videoQuotaUsed": "(SELECT COALESCE(SUM(r.bytes), 0) FROM recording r WHERE r.account_id = a.id)",
}

// Users returns a page of the users that match f, and the total number of matches. It returns
// ErrInvalid for an unknown sort key.
func (c *Catalog) Users(ctx context.Context, f UserFilter) (users []User, total int, err error) {
	where, args := ` WHERE 1`, []any{}
	if f.Search != "" {
		where += ` AND (u.name LIKE ? ESCAPE '\' OR u.email LIKE ? ESCAPE '\')`
		args = append(args, likePattern(f.Search), likePattern(f.Search))
	}
	if f.Blocked != nil {
		where += ` AND u.blocked = ?`
		args = append(args, *f.Blocked)
	}
	order, err := orderBy(f.Sort, "-createdAt", userSorts, "u.id")
	if err != nil {
		return nil, 0, err
	}
	limit, offset := Page{f.Start, f.Count}.limits()
	from := ` FROM user u JOIN account a ON a.user_id = u.id` + where
	return readPage(ctx, c, "the users", scanUser, userColumns, from, args, order, limit, offset)
}

// readPage reads one page of a list and its total length from the same snapshot. fromClause holds
// the FROM and WHERE clauses, and args holds their arguments. orderClause is the ORDER BY clause.
func readPage[T any](
	ctx context.Context,
	c *Catalog,
	label string,
	scan func(scanner) (T, error),
	columns, fromClause string,
	args []any,
	orderClause string,
	limit, offset int,
) (all []T, total int, err error) {
	all, err = state.Get(ctx, c.reader, func(q state.Querier) ([]T, error) {
		if total, err = queryOne(ctx, q, label, state.ScanColumn[int], `SELECT count(*)`+fromClause, args...); err != nil {
			return nil, err
		}
		// Capping the capacity makes append copy args, instead of writing into the caller's array.
		return list(ctx, q, label, scan,
			`SELECT `+columns+fromClause+orderClause+` LIMIT ? OFFSET ?`,
			append(args[:len(args):len(args)], limit, offset)...)
	})
	return all, total, err
}

// likePattern returns a LIKE pattern that matches text anywhere, with \ as the escape character.
func likePattern(text string) string {
	return "%" + strings.NewReplacer(`\`, `\\`, `%`, `\%`, `_`, `\_`).Replace(text) + "%"
}
