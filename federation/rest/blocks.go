package rest

import (
	"errors"
	"net/http"
	"strings"

	"shoal/federation/moderation"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/network/httpd"
)

func (a *API) blockCalls() []operation {
	return []operation{
		answered(operation{id: "listAccountBlocks", method: "GET", path: "/server/blocklist/accounts", access: moderator, summary: "List blocked accounts."}, a.getAccountBlocks(false)),
		answered(operation{id: "blockAccount", method: "POST", path: "/server/blocklist/accounts", access: moderator, summary: "Block a remote account, removing its videos and ignoring its activities."}, a.postAccountBlock(false)),
		answered(operation{id: "unblockAccount", method: "DELETE", path: "/server/blocklist/accounts/{id}", of: ofBlocked, access: moderator, summary: "Unblock an account."}, a.deleteBlock(false, false)),
		answered(operation{id: "listServerBlocks", method: "GET", path: "/server/blocklist/servers", access: moderator, summary: "List blocked instances."}, a.getServerBlocks(false)),
		answered(operation{id: "blockServer", method: "POST", path: "/server/blocklist/servers", access: moderator, summary: "Block an instance, removing its videos and follows and ignoring its activities."}, a.postServerBlock(false)),
		answered(operation{id: "unblockServer", method: "DELETE", path: "/server/blocklist/servers/{id}", of: ofHost, access: moderator, summary: "Unblock an instance. Previous follows are not restored."}, a.deleteBlock(false, true)),
		answered(operation{id: "listMutedAccounts", method: "GET", path: "/users/me/blocklist/accounts", access: user, summary: "List your muted accounts."}, a.getAccountBlocks(true)),
		answered(operation{id: "muteAccount", method: "POST", path: "/users/me/blocklist/accounts", access: user, summary: "Mute an account, hiding its videos from your lists."}, a.postAccountBlock(true)),
		answered(operation{id: "unmuteAccount", method: "DELETE", path: "/users/me/blocklist/accounts/{id}", of: ofBlocked, access: user, summary: "Unmute an account."}, a.deleteBlock(true, false)),
		answered(operation{id: "listMutedServers", method: "GET", path: "/users/me/blocklist/servers", access: user, summary: "List your muted instances."}, a.getServerBlocks(true)),
		answered(operation{id: "muteServer", method: "POST", path: "/users/me/blocklist/servers", access: user, summary: "Mute an instance, hiding its videos from your lists."}, a.postServerBlock(true)),
		answered(operation{id: "unmuteServer", method: "DELETE", path: "/users/me/blocklist/servers/{id}", of: ofHost, access: user, summary: "Unmute an instance."}, a.deleteBlock(true, true)),
	}
}

// blocksQuery is PeerTube's query for listing blocks.
type blocksQuery struct {
	page
	Sort   string `json:"sort" rule:"line,max=40" doc:"Ignored. Results are always sorted newest first."`
	Search string `json:"search" rule:"line,max=255"`
}

// mutes returns the accounts and hosts that the caller mutes.
func (c *call) mutes() (catalog.Muted, error) {
	accounts, hosts, err := c.api.Moderator.Moderation.Mutes(c.ctx(), c.who().ID)
	return catalog.Muted{Accounts: accounts, Hosts: hosts}, err
}

// owns returns the owner of the blocks in question: the caller if mine is set, or else the
// instance.
func (c *call) owns(mine bool) int64 {
	if mine {
		return c.user.ID
	}
	return moderation.Instance
}

// blocks returns a page of blocks, converted by each.
func blocks[S any](c *call, q *blocksQuery, mine, hosts bool, each func(*moderation.Block, *shape.Account, shape.BlockExtra) (S, error)) (shape.Page[S], error) {
	f := moderation.BlockFilter{Owner: c.owns(mine), Hosts: hosts, Search: q.Search}
	f.Start, f.Count = q.cut()
	all, total, err := c.api.Moderator.Moderation.Blocks(c.ctx(), f)
	return paged(&q.page, false, total, all, func(b *moderation.Block) S {
		setter, e := c.accountNamed(b.Setter)
		s, e2 := each(b, setter, shape.BlockExtra{Name: b.Account + b.Host, Reason: b.Reason})
		err = errors.Join(err, e, e2)
		return s
	}), err
}

func (a *API) getAccountBlocks(mine bool) func(*call, *blocksQuery, *none) (shape.Page[shape.AccountBlock], error) {
	return func(c *call, q *blocksQuery, _ *none) (shape.Page[shape.AccountBlock], error) {
		return blocks(c, q, mine, false, func(b *moderation.Block, by *shape.Account, x shape.BlockExtra) (shape.AccountBlock, error) {
			account, err := c.accountNamed(b.Account)
			return shape.AccountBlock{ByAccount: by, BlockedAccount: *account, CreatedAt: b.Created, Shoal: x}, err
		})
	}
}

func (a *API) getServerBlocks(mine bool) func(*call, *blocksQuery, *none) (shape.Page[shape.ServerBlock], error) {
	return func(c *call, q *blocksQuery, _ *none) (shape.Page[shape.ServerBlock], error) {
		return blocks(c, q, mine, true, func(b *moderation.Block, by *shape.Account, x shape.BlockExtra) (shape.ServerBlock, error) {
			s := shape.ServerBlock{ByAccount: by, CreatedAt: b.Created, Shoal: x}
			s.BlockedServer.Host = b.Host
			return s, nil
		})
	}
}

func (a *API) postAccountBlock(mine bool) func(*call, *none, *shape.NewAccountBlock) (none, error) {
	return func(c *call, _ *none, b *shape.NewAccountBlock) (none, error) {
		name := c.named(strings.TrimPrefix(strings.TrimSpace(b.AccountName), "@"))
		if _, host, far := strings.Cut(name, "@"); !far {
			account, err := a.catalog.Account(c.ctx(), name)
			switch {
			case errors.Is(err, catalog.ErrNotFound):
				return none{}, mistake("accountName", "does not match a local account; use name@host for a remote account")
			case err != nil:
				return none{}, err
			case !mine:
				return none{}, refuseAs(http.StatusConflict, codeBlockLocalUser, "%s is a local user. Block them from the user list instead.", name)
			case account.ID == c.user.Account.ID:
				return none{}, refuseAs(http.StatusConflict, codeMuteSelf, "You cannot mute yourself.")
			}
		} else if !httpd.IsHost(host) {
			return none{}, mistake("accountName", "must have the form name or name@host")
		}
		return c.block(moderation.Block{Account: name, Reason: b.Reason}, mine)
	}
}

func (a *API) postServerBlock(mine bool) func(*call, *none, *shape.NewServerBlock) (none, error) {
	return func(c *call, _ *none, b *shape.NewServerBlock) (none, error) {
		host := strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(b.Host), "https://"), "/"))
		switch {
		case !httpd.IsHost(host):
			return none{}, mistake("host", "must be a hostname, such as peertube.example.org")
		case host == c.at.host:
			return none{}, refuseAs(http.StatusConflict, codeBlockOwnInstance, "You cannot block or mute your own instance.")
		}
		return c.block(moderation.Block{Host: host, Reason: b.Reason}, mine)
	}
}

// block adds an instance-wide block or, if mine is set, a mute for the caller.
func (c *call) block(b moderation.Block, mine bool) (none, error) {
	c.tells(blocked(&b), b.Reason)
	b.Owner, b.Setter = c.owns(mine), c.user.Name
	m := c.api.Moderator
	if mine || m.Office == nil {
		_, err := m.Moderation.Block(c.ctx(), b)
		return none{}, err
	}
	ctx, cancel := c.toTheEnd()
	defer cancel()
	_, err := m.Office.Block(ctx, b)
	return none{}, err
}

// blocked returns a block's target for the audit log.
func blocked(b *moderation.Block) string {
	if b.Host != "" {
		return "instance " + b.Host
	}
	return "account " + b.Account
}

func (a *API) deleteBlock(mine, host bool) func(*call, *none, *none) (none, error) {
	return func(c *call, _ *none, _ *none) (none, error) {
		b := moderation.Block{Owner: c.owns(mine)}
		if host {
			b.Host = c.r.PathValue("id")
		} else {
			b.Account = c.named(strings.TrimPrefix(c.r.PathValue("id"), "@"))
		}
		c.tells(blocked(&b), "")
		if m := c.api.Moderator; mine || m.Office == nil {
			return none{}, m.Moderation.Unblock(c.ctx(), b)
		}
		ctx, cancel := c.toTheEnd()
		defer cancel()
		return none{}, c.api.Moderator.Office.Unblock(ctx, b)
	}
}
