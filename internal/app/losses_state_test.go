package app_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/catalog/grants"
	"shoal/internal/testkit/assert"
)

// This file compares a site's state before and after a change. It reads every table, and knows nothing of
// the inventories from which the node derives its list of losses.

// bookkeeping are the tables whose rows nobody has entered or recorded, so that they may disappear unannounced.
var bookkeeping = strings.Fields(`meta active derived schema claim counter tally news news_former token copy copy_gone
	delivery_inbox delivery_letter delivery_trouble webhook_delivery notice notice_read status_report rehearsal former_key
	pending_replay generated_title remark_tally replay_post public_session broadcast_end audience_mark`)

// partOf has the tables that belong to another one without a foreign key.
var partOf = map[string]string{"remark": "video", "remark_rating": "video", "face": "channel", "subscription": "channel"}

type row map[string]any

type foreignKey struct{ parent, from, to string }

// siteSchema has, by table, the query that returns each row's key and columns, and the foreign keys.
type siteSchema struct {
	queries     map[string]string
	foreignKeys map[string][]foreignKey
}

func (s *lossSite) readSchema() {
	ctx := s.Context()
	s.schema = siteSchema{queries: map[string]string{}, foreignKeys: map[string][]foreignKey{}}
	assert.NoError(s, s.node.State().Read(ctx, func(q state.Querier) error {
		queries, err := state.List(ctx, q, "tables", scanPair, `SELECT t.name, 'SELECT json_array(' ||
			coalesce(group_concat('quote("' || c.name || '")') FILTER (WHERE c.pk), 'rowid') || '), json_object(' ||
			coalesce(group_concat(quote(c.name) || ', CAST("' || c.name || '" AS TEXT)') FILTER (WHERE c.type <> 'BLOB'), '') ||
			') FROM "' || t.name || '"' FROM pragma_table_list t, pragma_table_info(t.name) c
			WHERE t.schema = 'main' AND t.type = 'table' AND t.name NOT GLOB 'sqlite_*' GROUP BY t.name`)
		assert.NoError(s, err)
		for _, query := range queries {
			if !slices.Contains(bookkeeping, query[0]) {
				s.schema.queries[query[0]] = query[1]
			}
		}
		return state.Each(ctx, q, "foreign keys", func(r state.Row) error {
			var table string
			var key foreignKey
			err := r.Scan(&table, &key.parent, &key.from, &key.to)
			s.schema.foreignKeys[table] = append(s.schema.foreignKeys[table], key)
			return err
		}, `SELECT t.name, k."table", k."from", coalesce(k."to", (SELECT name FROM pragma_table_info(k."table") WHERE pk = 1))
			FROM sqlite_schema t, pragma_foreign_key_list(t.name) k WHERE t.type = 'table'`)
	}))
}

// siteState has each table's rows by their primary key, and the grants that work.
type siteState struct {
	siteSchema
	index  uint64
	tables map[string]map[string]row
	grants []grants.Grant
}

func (s *lossSite) readState() siteState {
	index := s.node.State().Index()
	if index == s.latest.index {
		return s.latest
	}
	ctx, all := s.Context(), siteState{siteSchema: s.schema, index: index, tables: map[string]map[string]row{}}
	assert.NoError(s, s.node.State().Read(ctx, func(q state.Querier) error {
		for table, query := range s.schema.queries {
			rows, err := state.List(ctx, q, table, scanPair, query)
			assert.NoError(s, err)
			all.tables[table] = map[string]row{}
			for _, r := range rows {
				var columns row
				assert.NoError(s, json.Unmarshal([]byte(r[1]), &columns))
				all.tables[table][r[0]] = columns
			}
		}
		return nil
	}))
	var err error
	all.grants, err = s.node.Grants().List(ctx)
	assert.NoError(s, err)
	s.latest = all
	return all
}

func (s siteState) videoOf(r row) row { return s.tables["video"][fmt.Sprintf("[%q]", r["video_id"])] }

func scanPair(r state.Row) (pair [2]string, err error) {
	err = r.Scan(&pair[0], &pair[1])
	return pair, err
}

// announcement is what the author of a change knew that it would take away.
type announcement struct {
	path string
	// takes has the tables, and the kinds of grant with "_" for spaces, of what the request itself names.
	takes  []string
	losses []listedLoss
}

type listedLoss struct {
	Kind, Type string
	Count      int
	Names      []string
}

func (a announcement) lists(kind string, name any) bool {
	return slices.ContainsFunc(a.losses, func(l listedLoss) bool { return l.Kind == kind && slices.Contains(l.Names, fmt.Sprint(name)) })
}

// unannounced describes whatever is gone from after, and was neither announced nor a part of something announced.
func (s siteState) unannounced(after siteState, a announcement) (faults []string) {
	gone := map[string][]row{}
	for table, rows := range s.tables {
		for key, r := range rows {
			if after.tables[table][key] == nil {
				gone[table] = append(gone[table], r)
			}
		}
	}
	for table, rows := range gone {
		for _, r := range rows {
			if !s.explains(table, r, gone, a) {
				faults = append(faults, fmt.Sprintf("a row of %s: %.200v", table, r))
			}
		}
	}
	for key, v := range s.tables["video"] {
		isHidden := v["privacy"] != "3" && after.tables["video"][key]["privacy"] == "3"
		if isHidden && !a.lists("publication", v["name"]) && !strings.Contains(a.path, v["uuid"].(string)) {
			faults = append(faults, fmt.Sprintf("the publication of %v", v["name"]))
		}
	}
	for _, g := range s.grants {
		works := slices.ContainsFunc(after.grants, func(other grants.Grant) bool { return other.ID == g.ID })
		isOfGoneVideo := slices.ContainsFunc(gone["video"], func(v row) bool { return v["uuid"] == string(g.Stream) })
		isListed := slices.ContainsFunc(a.losses, func(l listedLoss) bool { return l.Type == g.Kind.Name })
		if !works && !isOfGoneVideo && !isListed && !slices.Contains(a.takes, strings.ReplaceAll(g.Kind.Name, " ", "_")) {
			faults = append(faults, fmt.Sprintf("the %s of %s", g.Kind.Name, g.Subject))
		}
	}
	return faults
}

// explains reports whether the loss of a row was announced.
func (s siteState) explains(table string, r row, gone map[string][]row, a announcement) bool {
	// These are content in their own right, so it is not enough that their owner was named.
	switch table {
	case "video":
		return a.lists("video", r["name"]) || a.lists("stream", r["name"]) || strings.HasSuffix(a.path, r["uuid"].(string))
	case "channel":
		return a.lists("channel", r["display"]) || strings.HasSuffix(a.path, "/"+r["name"].(string))
	case "playlist":
		return a.lists("playlist", r["name"]) || strings.HasSuffix(a.path, r["uuid"].(string)) || r["later"] == "1"
	case "recording":
		video := s.videoOf(r)
		return s.explains("video", video, gone, a)
	case "caption":
		video := s.videoOf(r)
		return a.lists("captions", fmt.Sprintf("%v (%v)", video["name"], r["language"])) || s.explains("video", video, gone, a)
	}
	for _, key := range s.foreignKeys[table] {
		if slices.ContainsFunc(gone[key.parent], func(parent row) bool { return parent[key.to] == r[key.from] }) {
			return true
		}
	}
	// A listed grant may be stored as a row of its own.
	isGrant := slices.ContainsFunc(a.losses, func(l listedLoss) bool { return l.Kind == "grant" }) && slices.Contains(grantTables, table)
	return isGrant || slices.Contains(a.takes, table) || len(gone[partOf[table]]) > 0
}

var grantTables = []string{"site_config", "stream_config", "member_token"}
