package catalog

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"shoal/cluster/state"
)

// NewUser describes a user to create.
type NewUser struct {
	Name         string // a-z, 0-9, dot and underscore, at most 50
	Email        string // "" for none
	Display      string // display name; defaults to Name
	PasswordHash string
	Role         Role
	Quota        int64  // bytes, or Unlimited
	DailyQuota   int64  // bytes, or Unlimited
	MustChange   bool   // the user must change the password
	Channel      string // handle of the first channel; defaults to NAME_channel
}

// UserChange is an update to a user. Nil fields are left unchanged. A new password, a different
// role or a block ends the user's logins.
type UserChange struct {
	Email        *string
	Role         *Role
	Blocked      *bool
	Reason       *string // why the user is blocked
	Quota        *int64
	DailyQuota   *int64
	PasswordHash *string
	MustChange   *bool
	Display      *string // the account's display name
	Description  *string // the account's description
	// KeepToken is the hash of an access token whose login stays valid, so that users who change
	// their own password stay logged in. It may be empty.
	KeepToken string
}

// Removed lists the videos and recordings that a deletion removed from the catalog. The caller must
// delete their thumbnails and media files.
type Removed struct {
	Videos     []string // UUIDs
	Recordings []string // UUIDs of their sessions
}

// createUser creates a user, an account with the same name and its first channel.
type createUser struct {
	Name       string `json:"name"`
	Email      string `json:"email,omitempty"`
	Display    string `json:"display"`
	Password   string `json:"password"`
	Role       Role   `json:"role"`
	Quota      int64  `json:"quota"`
	DailyQuota int64  `json:"dailyQuota"`
	MustChange bool   `json:"mustChange,omitempty"`
}

func (createUser) Kind() string { return "catalog.user.create/1" }

// createUserV2 is like createUser, and chooses the channel's handle.
type createUserV2 struct {
	User    createUser `json:"user"`
	Channel string     `json:"channel"`
}

func (createUserV2) Kind() string { return "catalog.user.create/2" }

// Check normalizes n and returns ErrInvalid if it is invalid. It does not check whether the name or
// email address is taken.
func (n *NewUser) Check() error {
	var check checker
	check.user(n.Name)
	check.email(&n.Email)
	check.line("display name", &n.Display, 0, maxDisplayName)
	check.role(&n.Role)
	check.quota("quota", &n.Quota)
	check.quota("daily quota", &n.DailyQuota)
	if n.Channel != "" {
		check.channel(n.Channel)
		if strings.EqualFold(n.Channel, n.Name) {
			check.fail("The channel's handle must differ from the username.")
		}
	}
	return check.err()
}

// CreateUser creates a user with an account of the same name and a channel. It can return
// ErrInvalid, ErrNameTaken or ErrEmailTaken. If n.Channel is set, it returns state.ErrNotYet until
// all nodes support choosing the channel's handle.
func (c *Catalog) CreateUser(ctx context.Context, n NewUser) (User, error) {
	if err := n.Check(); err != nil {
		return User{}, err
	}
	if n.Display == "" {
		n.Display = n.Name
	}
	user := createUser{
		Name: n.Name, Email: n.Email, Display: n.Display, Password: n.PasswordHash,
		Role: n.Role, Quota: n.Quota, DailyQuota: n.DailyQuota, MustChange: n.MustChange,
	}
	if n.Channel == "" {
		return state.Do[User](ctx, c.proposer, user)
	}
	return state.Do[User](ctx, c.proposer, createUserV2{user, n.Channel})
}

func (cmd createUser) Apply(tx *state.Tx) (any, error) { return cmd.insert(tx, "") }

func (cmd createUserV2) Apply(tx *state.Tx) (any, error) {
	taken, err := nameTaken(tx, cmd.Channel)
	if err != nil {
		return nil, err
	}
	if taken {
		return nil, ErrNameTaken
	}
	return cmd.User.insert(tx, cmd.Channel)
}

func (cmd createUser) insert(tx *state.Tx, channel string) (any, error) {
	taken, err := nameTaken(tx, cmd.Name)
	if err != nil {
		return nil, err
	}
	if taken {
		return nil, ErrNameTaken
	}
	taken, err = emailTaken(tx, cmd.Email, 0) // 0 exempts no user from the check
	if err != nil {
		return nil, err
	}
	if taken {
		return nil, ErrEmailTaken
	}
	id, err := tx.NextID("user")
	if err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO user (id, name, email, role, blocked, reason, quota, daily_quota, must_change, password, created)
		VALUES (?, ?, ?, ?, 0, '', ?, ?, ?, ?, ?)`,
		id, cmd.Name, cmd.Email, cmd.Role, cmd.Quota, cmd.DailyQuota, cmd.MustChange, cmd.Password, tx.Now().UnixMilli()); err != nil {
		return nil, err
	}
	if _, err := insertAccount(tx, cmd.Name, cmd.Display, channel, &id); err != nil {
		return nil, err
	}
	return userByID(context.Background(), tx, id)
}

// insertAccount inserts an account and its first channel, and returns the channel's ID. The user ID
// is nil for the instance's own account. If channelName is empty or taken, the channel's name is
// derived from the account's name.
func insertAccount(tx *state.Tx, name, display, channelName string, userID *int64) (channelID int64, err error) {
	id, err := tx.NextID("account")
	if err != nil {
		return 0, err
	}
	now := tx.Now().UnixMilli()
	if _, err := tx.Exec(`INSERT INTO account (id, name, display, description, user_id, created, updated) VALUES (?, ?, ?, '', ?, ?, ?)`,
		id, name, display, userID, now, now); err != nil {
		return 0, err
	}
	channelName = cmp.Or(channelName, name+"_channel")
	for i := 2; ; i++ {
		taken, err := nameTaken(tx, channelName)
		if err != nil {
			return 0, err
		}
		if !taken {
			break
		}
		channelName = name + "_channel_" + strconv.Itoa(i)
	}
	channelDisplay := truncateUTF16("Main "+display+" channel", maxDisplayName)
	return insertChannel(tx, createChannel{Account: id, Name: channelName, Display: channelDisplay})
}

// nameTaken reports whether an account or a channel has the name.
func nameTaken(tx *state.Tx, name string) (taken bool, err error) {
	err = tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM account WHERE name = ?1)
		OR EXISTS (SELECT 1 FROM channel WHERE name = ?1)`, name).
		Scan(&taken)
	if err != nil {
		return false, fmt.Errorf("check name: %w", err)
	}
	return taken, nil
}

// emailTaken reports whether a user other than exceptID has the address.
func emailTaken(tx *state.Tx, email string, exceptID int64) (taken bool, err error) {
	err = tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM user WHERE email = ?1 AND email <> '' AND id <> ?2)`, email, exceptID).Scan(&taken)
	if err != nil {
		return false, fmt.Errorf("check email address: %w", err)
	}
	return taken, nil
}

// refuseIf converts the result of a check into an error. An error from the check itself takes
// precedence. Otherwise refuseIf returns the refusal if the check failed, and nil if it passed.
func refuseIf(failed bool, refusal *state.Refusal, err error) error {
	if err != nil {
		return err
	}
	if failed {
		return refusal
	}
	return nil
}

// updateUser is the Raft command behind UpdateUser. Keep is UserChange.KeepToken.
type updateUser struct {
	ID          int64   `json:"id"`
	Email       *string `json:"email,omitempty"`
	Role        *Role   `json:"role,omitempty"`
	Blocked     *bool   `json:"blocked,omitempty"`
	Reason      *string `json:"reason,omitempty"`
	Quota       *int64  `json:"quota,omitempty"`
	DailyQuota  *int64  `json:"dailyQuota,omitempty"`
	Password    *string `json:"password,omitempty"`
	MustChange  *bool   `json:"mustChange,omitempty"`
	Display     *string `json:"display,omitempty"`
	Description *string `json:"description,omitempty"`
	Keep        string  `json:"keep,omitempty"`
}

func (updateUser) Kind() string { return "catalog.user.update/1" }

// UpdateUser updates a user. It can return ErrNotFound, ErrInvalid, ErrEmailTaken or ErrLastAdmin.
func (c *Catalog) UpdateUser(ctx context.Context, id int64, change UserChange) (User, error) {
	var check checker
	check.email(change.Email)
	check.role(change.Role)
	check.line("reason", change.Reason, 0, maxReason)
	check.quota("quota", change.Quota)
	check.quota("daily quota", change.DailyQuota)
	check.line("display name", change.Display, 1, maxDisplayName)
	check.text("description", change.Description, 0, maxDescription)
	if err := check.err(); err != nil {
		return User{}, err
	}
	return state.Do[User](ctx, c.proposer, updateUser{
		ID:          id,
		Email:       change.Email,
		Role:        change.Role,
		Blocked:     change.Blocked,
		Reason:      change.Reason,
		Quota:       change.Quota,
		DailyQuota:  change.DailyQuota,
		Password:    change.PasswordHash,
		MustChange:  change.MustChange,
		Display:     change.Display,
		Description: change.Description,
		Keep:        change.KeepToken,
	})
}

func (u updateUser) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	stored, err := userByID(ctx, tx, u.ID)
	if err != nil {
		return nil, err
	}
	next := stored
	setIfPresent(&next.Email, u.Email)
	setIfPresent(&next.Role, u.Role)
	setIfPresent(&next.Blocked, u.Blocked)
	setIfPresent(&next.Reason, u.Reason)
	setIfPresent(&next.Quota, u.Quota)
	setIfPresent(&next.DailyQuota, u.DailyQuota)
	setIfPresent(&next.MustChange, u.MustChange)
	setIfPresent(&next.Account.DisplayName, u.Display)
	setIfPresent(&next.Account.Description, u.Description)
	if !next.Blocked {
		next.Reason = ""
	}
	if next.Role != Admin || next.Blocked {
		isLast, err := isLastAdmin(tx, stored)
		if err != nil {
			return nil, err
		}
		if isLast {
			return nil, ErrLastAdmin
		}
	}
	taken, err := emailTaken(tx, next.Email, u.ID)
	if err != nil {
		return nil, err
	}
	if taken {
		return nil, ErrEmailTaken
	}
	if _, err := tx.Exec(`UPDATE user SET email = ?, role = ?, blocked = ?, reason = ?, quota = ?, daily_quota = ?, must_change = ?,
		password = COALESCE(?, password) WHERE id = ?`,
		next.Email, next.Role, next.Blocked, next.Reason, next.Quota, next.DailyQuota, next.MustChange, u.Password, u.ID); err != nil {
		return nil, err
	}
	if next.Account != stored.Account {
		if _, err := tx.Exec(`UPDATE account SET display = ?, description = ?, updated = ? WHERE id = ?`,
			next.Account.DisplayName, next.Account.Description, tx.Now().UnixMilli(), next.Account.ID); err != nil {
			return nil, err
		}
	}
	// A new password, a block or a new role ends the user's logins. The login in u.Keep survives,
	// unless the user is blocked.
	if u.Password != nil || next.Blocked || next.Role != stored.Role {
		keep := u.Keep
		if next.Blocked {
			keep = ""
		}
		if _, err := tx.Exec(`DELETE FROM token WHERE user_id = ? AND access <> ?`, u.ID, keep); err != nil {
			return nil, err
		}
	}
	return userByID(ctx, tx, u.ID)
}

// isLastAdmin reports whether u is the only administrator who can log in.
func isLastAdmin(tx *state.Tx, u User) (bool, error) {
	if u.Role != Admin || u.Blocked {
		return false, nil
	}
	var hasOtherAdmins bool
	err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM user WHERE role = ? AND blocked = 0 AND id <> ?)`, Admin, u.ID).Scan(&hasOtherAdmins)
	if err != nil {
		return false, fmt.Errorf("check for other administrators: %w", err)
	}
	return !hasOtherAdmins, nil
}

// deleteUser is the Raft command behind DeleteUser.
type deleteUser struct {
	ID int64 `json:"id"`
}

func (deleteUser) Kind() string { return "catalog.user.delete/1" }

// DeleteUser deletes a user with their account, channels, videos and logins. The caller must delete
// the files that the result lists. It can return ErrNotFound, ErrLastAdmin, ErrLiveRunning or
// ErrDeclared.
func (c *Catalog) DeleteUser(ctx context.Context, id int64) (Removed, error) {
	return c.deleteOwner(ctx, deleteUser{id})
}

func (cmd deleteUser) Apply(tx *state.Tx) (any, error) {
	u, err := userByID(context.Background(), tx, cmd.ID)
	if err != nil {
		return nil, err
	}
	isLast, err := isLastAdmin(tx, u)
	if err != nil {
		return nil, err
	}
	if isLast {
		return nil, ErrLastAdmin
	}
	removed, err := listRemoved(tx, "account_id", u.Account.ID)
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(`DELETE FROM user WHERE id = ?`, cmd.ID)
	return removed, err
}

// listRemoved lists the videos and recordings that deleting an account or channel would remove. The
// column argument is "account_id" or "channel_id". listRemoved returns ErrLiveRunning or
// ErrDeclared if one of the videos is a stream that cannot be deleted.
func listRemoved(tx *state.Tx, column string, id int64) (removed Removed, err error) {
	var running, declared bool
	if err := tx.QueryRow(`SELECT
		EXISTS (SELECT 1`+openSessions+` AND v.`+column+` = ?1),
		EXISTS (SELECT 1 FROM live l INDEXED BY live_declared CROSS JOIN video v ON v.id = l.video_id
		WHERE l.declared <> '' AND v.`+column+` = ?1)`, id).
		Scan(&running, &declared); err != nil {
		return removed, fmt.Errorf("check for running or configured streams: %w", err)
	}
	if running {
		return removed, ErrLiveRunning
	}
	if declared {
		return removed, ErrDeclared
	}
	ctx := context.Background()
	if removed.Videos, err = list(ctx, tx, "videos to delete", state.ScanColumn[string],
		`SELECT uuid FROM video WHERE `+column+` = ? ORDER BY id`, id); err != nil {
		return removed, err
	}
	removed.Recordings, err = list(ctx, tx, "recordings to delete", state.ScanColumn[string],
		`SELECT r.session FROM recording r JOIN video v ON v.id = r.video_id WHERE v.`+column+` = ? ORDER BY v.id, r.position`, id)
	return removed, err
}
