package rest

import (
	"errors"
	"net/http"
	"strings"

	"shoal/federation/moderation"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/network/httpd"
)

// Values of the "personal" argument, which selects between blocks and mutes.
const (
	instanceWide = false
	personalMute = true
)

// Values of the arguments that say whether a block or mute applies to a host.
const (
	accountTarget = false
	hostTarget    = true
)

// blockOperations lists the routes for blocks and mutes. A block is set by a moderator and applies
// to the whole instance. A mute is a user's personal block. Both share their handlers.
func (a *API) blockOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "listAccountBlocks",
			Method:  "GET",
			Path:    "/server/blocklist/accounts",
			Access:  api.Moderator,
			Summary: "List blocked accounts.",
		}, a.getAccountBlocks(instanceWide)),
		handle(api.Operation{
			ID:      "blockAccount",
			Method:  "POST",
			Path:    "/server/blocklist/accounts",
			Access:  api.Moderator,
			Summary: "Block a remote account, removing its videos and ignoring its activities.",
		}, a.postAccountBlock(instanceWide)),
		handle(api.Operation{
			ID:      "unblockAccount",
			Method:  "DELETE",
			Path:    "/server/blocklist/accounts/{id}",
			Subject: blockedSubject,
			Access:  api.Moderator,
			Summary: "Unblock an account.",
		}, a.deleteBlock(instanceWide, accountTarget)),
		handle(api.Operation{
			ID:      "listServerBlocks",
			Method:  "GET",
			Path:    "/server/blocklist/servers",
			Access:  api.Moderator,
			Summary: "List blocked instances.",
		}, a.getServerBlocks(instanceWide)),
		handle(api.Operation{
			ID:      "blockServer",
			Method:  "POST",
			Path:    "/server/blocklist/servers",
			Access:  api.Moderator,
			Summary: "Block an instance, removing its videos and follows and ignoring its activities.",
		}, a.postServerBlock(instanceWide)),
		handle(api.Operation{
			ID:      "unblockServer",
			Method:  "DELETE",
			Path:    "/server/blocklist/servers/{id}",
			Subject: hostSubject,
			Access:  api.Moderator,
			Summary: "Unblock an instance. Previous follows are not restored.",
		}, a.deleteBlock(instanceWide, hostTarget)),
		handle(api.Operation{
			ID:      "listMutedAccounts",
			Method:  "GET",
			Path:    "/users/me/blocklist/accounts",
			Access:  api.User,
			Summary: "List your muted accounts.",
		}, a.getAccountBlocks(personalMute)),
		handle(api.Operation{
			ID:      "muteAccount",
			Method:  "POST",
			Path:    "/users/me/blocklist/accounts",
			Access:  api.User,
			Summary: "Mute an account, hiding its videos from your lists.",
		}, a.postAccountBlock(personalMute)),
		handle(api.Operation{
			ID:      "unmuteAccount",
			Method:  "DELETE",
			Path:    "/users/me/blocklist/accounts/{id}",
			Subject: blockedSubject,
			Access:  api.User,
			Summary: "Unmute an account.",
		}, a.deleteBlock(personalMute, accountTarget)),
		handle(api.Operation{
			ID:      "listMutedServers",
			Method:  "GET",
			Path:    "/users/me/blocklist/servers",
			Access:  api.User,
			Summary: "List your muted instances.",
		}, a.getServerBlocks(personalMute)),
		handle(api.Operation{
			ID:      "muteServer",
			Method:  "POST",
			Path:    "/users/me/blocklist/servers",
			Access:  api.User,
			Summary: "Mute an instance, hiding its videos from your lists.",
		}, a.postServerBlock(personalMute)),
		handle(api.Operation{
			ID:      "unmuteServer",
			Method:  "DELETE",
			Path:    "/users/me/blocklist/servers/{id}",
			Subject: hostSubject,
			Access:  api.User,
			Summary: "Unmute an instance.",
		}, a.deleteBlock(personalMute, hostTarget)),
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
	accounts, hosts, err := c.api.Moderator.Moderation.Mutes(c.Context(), c.Caller().ID)
	return catalog.Muted{Accounts: accounts, Hosts: hosts}, err
}

// blockOwner returns the value for moderation.Block.Owner. That is the caller's ID for a personal
// mute, and moderation.Instance for an instance-wide block.
func (c *call) blockOwner(personal bool) int64 {
	if personal {
		return c.User.ID
	}
	return moderation.Instance
}

// listBlocks returns a page of blocks. If personal is set, it lists the caller's mutes instead of
// the instance-wide blocks. If listHosts is set, it lists blocked hosts instead of accounts. The
// convert function receives each block and the account that set it.
func listBlocks[S any](
	c *call,
	q *blocksQuery,
	personal, listHosts bool,
	convert func(*moderation.Block, *shape.Account, shape.BlockExtra) (S, error),
) (shape.Page[S], error) {
	f := moderation.BlockFilter{Owner: c.blockOwner(personal), Hosts: listHosts, Search: q.Search}
	f.Start, f.Count = q.bounds()
	all, total, err := c.api.Moderator.Moderation.Blocks(c.Context(), f)
	return pageReply(&q.page, withTotal, total, all, func(b *moderation.Block) S {
		setter, lookupErr := c.accountOrStub(b.Setter)
		targetName := b.Account + b.Host // only one of the two is set
		s, convertErr := convert(b, setter, shape.BlockExtra{Name: targetName, Reason: b.Reason})
		err = errors.Join(err, lookupErr, convertErr)
		return s
	}), err
}

func (a *API) getAccountBlocks(personal bool) func(*call, *blocksQuery, *None) (shape.Page[shape.AccountBlock], error) {
	return func(c *call, q *blocksQuery, _ *None) (shape.Page[shape.AccountBlock], error) {
		convert := func(b *moderation.Block, setter *shape.Account, extra shape.BlockExtra) (shape.AccountBlock, error) {
			account, err := c.accountOrStub(b.Account)
			return shape.AccountBlock{ByAccount: setter, BlockedAccount: *account, CreatedAt: b.Created, Shoal: extra}, err
		}
		return listBlocks(c, q, personal, accountTarget, convert)
	}
}

func (a *API) getServerBlocks(personal bool) func(*call, *blocksQuery, *None) (shape.Page[shape.ServerBlock], error) {
	return func(c *call, q *blocksQuery, _ *None) (shape.Page[shape.ServerBlock], error) {
		convert := func(b *moderation.Block, setter *shape.Account, extra shape.BlockExtra) (shape.ServerBlock, error) {
			s := shape.ServerBlock{ByAccount: setter, CreatedAt: b.Created, Shoal: extra}
			s.BlockedServer.Host = b.Host
			return s, nil
		}
		return listBlocks(c, q, personal, hostTarget, convert)
	}
}

// postAccountBlock returns the handler that mutes an account if personal is set, and otherwise
// blocks it for the whole instance. A local account must exist, and can only be muted here. A
// remote account (name@host) need not be known yet.
func (a *API) postAccountBlock(personal bool) func(*call, *None, *shape.NewAccountBlock) (None, error) {
	return func(c *call, _ *None, b *shape.NewAccountBlock) (None, error) {
		name := c.LocalName(strings.TrimPrefix(strings.TrimSpace(b.AccountName), "@"))
		if err := c.checkAccountBlockable(name, personal); err != nil {
			return None{}, err
		}
		return c.block(moderation.Block{Account: name, Reason: b.Reason}, personal)
	}
}

// checkAccountBlockable checks that the caller can block the account, or mute it if personal is set.
func (c *call) checkAccountBlockable(name string, personal bool) error {
	if _, host, isRemote := strings.Cut(name, "@"); isRemote {
		if !httpd.IsHost(host) {
			return api.Invalid("accountName", "must have the form name or name@host")
		}
		return nil
	}
	account, err := c.api.catalog.Account(c.Context(), name)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return api.Invalid("accountName", "does not match a local account; use name@host for a remote account")
	case err != nil:
		return err
	case !personal:
		return api.CodeErrorf(http.StatusConflict, codeBlockLocalUser,
			"%s is a local user. Block them from the user list instead.", name)
	case account.ID == c.User.Account.ID:
		return api.CodeErrorf(http.StatusConflict, codeMuteSelf, "You cannot mute yourself.")
	}
	return nil
}

func (a *API) postServerBlock(personal bool) func(*call, *None, *shape.NewServerBlock) (None, error) {
	return func(c *call, _ *None, b *shape.NewServerBlock) (None, error) {
		host := strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(b.Host), "https://"), "/"))
		switch {
		case !httpd.IsHost(host):
			return None{}, api.Invalid("host", "must be a hostname, such as peertube.example.org")
		case host == c.Origin.Host:
			return None{}, api.CodeErrorf(http.StatusConflict, codeBlockOwnInstance, "You cannot block or mute your own instance.")
		}
		return c.block(moderation.Block{Host: host, Reason: b.Reason}, personal)
	}
}

// block adds an instance-wide block. If personal is set, it adds a mute for the caller instead.
func (c *call) block(b moderation.Block, personal bool) (None, error) {
	c.Audit(blockTarget(&b), b.Reason)
	b.Owner, b.Setter = c.blockOwner(personal), c.User.Name
	m := c.api.Moderator
	// m.Moderation only stores the block. That is enough for a mute, and without federation (Office
	// is nil). m.Office also removes the target's videos and follows.
	if personal || m.Office == nil {
		_, err := m.Moderation.Block(c.Context(), b)
		return None{}, err
	}
	ctx, cancel := c.detachedContext()
	defer cancel()
	_, err := m.Office.Block(ctx, b)
	return None{}, err
}

// blockTarget returns a block's target for the audit log.
func blockTarget(b *moderation.Block) string {
	if b.Host != "" {
		return "instance " + b.Host
	}
	return "account " + b.Account
}

// deleteBlock returns the handler that removes a personal mute or an instance-wide block. The
// target is a host if isHost is set, and an account otherwise.
func (a *API) deleteBlock(personal, isHost bool) func(*call, *None, *None) (None, error) {
	return func(c *call, _ *None, _ *None) (None, error) {
		b := moderation.Block{Owner: c.blockOwner(personal)}
		if isHost {
			b.Host = c.Request.PathValue("id")
		} else {
			b.Account = c.LocalName(strings.TrimPrefix(c.Request.PathValue("id"), "@"))
		}
		c.Audit(blockTarget(&b), "")
		// Office is the moderation service for federation. It is nil without federation, and a mute
		// does not need it.
		if m := c.api.Moderator; personal || m.Office == nil {
			return None{}, m.Moderation.Unblock(c.Context(), b)
		}
		ctx, cancel := c.detachedContext()
		defer cancel()
		return None{}, c.api.Moderator.Office.Unblock(ctx, b)
	}
}
