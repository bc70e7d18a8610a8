package catalog

import (
	"fmt"
	"strconv"
	"strings"

	"shoal/cluster/state"
)

// This file chooses and runs the query that reads one page of a list of videos. The scope says whose
// videos are listed. A class is one combination of a video's privacy, state, is_live and nsfw
// columns, and the table tally holds the number of videos (n) in each class. See list.go.

// indexScanRatio decides between two query plans. If at least one in indexScanRatio videos matches,
// a list scans the sort's index over all videos. Otherwise it selects the matches and sorts them.
const indexScanRatio = 16

// listClasses returns a page of video IDs and the total, for a filter that needs no conditions
// other than the classes. The total comes from the tally table, and each class can be read in order
// from an index.
func (l *lister) listClasses(listScope scope, classes []class) ([]int64, int, error) {
	limit, offset := Page{l.filter.Start, l.filter.Count}.limits()
	total, err := l.countUnmuted(classes)
	if err != nil {
		return nil, 0, err
	}
	if offset >= total {
		return nil, total, nil
	}
	condition, index := listScope.condition()
	condition += l.notMutedCondition()
	// Choose an index. The scope's own index is ordered by publication date. For any other order,
	// use the sort key's index if the scope contains a large enough share of all videos.
	indexIsOrdered := l.sort == byPublished && listScope.channelIDs == nil
	if !indexIsOrdered {
		allVideos := int64(total)
		if listScope.kind != tallyAll {
			if allVideos, err = l.countAll(classes); err != nil {
				return nil, 0, err
			}
		}
		if int64(total)*indexScanRatio >= allVideos {
			index, indexIsOrdered = l.sort.index, true
		}
	}
	fromWhereClass := ` FROM video v INDEXED BY ` + index + ` WHERE v.class` // each query adds its comparison
	limitClause := fmt.Sprintf(` LIMIT %d OFFSET %d`, limit, offset)
	if !indexIsOrdered {
		query := `SELECT v.id` + fromWhereClass + ` IN (` + sqlClassList(classes) + `)` + condition + l.order() + limitClause
		ids, err := list(l.ctx, l.q, "a list of videos", state.ScanColumn[int64], query)
		return ids, total, err
	}
	// SQLite merges the ordered index scans of the classes, and stops at the end of the page.
	// Each subquery selects the IDs and sort values (s) of one class.
	subqueries := make([]string, len(classes))
	for i, c := range classes {
		subqueries[i] = fmt.Sprintf(`SELECT v.id AS id, %s AS s%s = %d%s`, l.sort.column+l.sort.collate, fromWhereClass, c.id, condition)
	}
	var sortValue any
	ids, err := list(l.ctx, l.q, "a list of videos", func(s scanner) (id int64, err error) {
		err = s.Scan(&id, &sortValue)
		return id, err
	}, strings.Join(subqueries, ` UNION ALL `)+` ORDER BY s`+l.sort.collate+l.direction+`, id`+l.direction+limitClause)
	return ids, total, err
}

// countUnmuted counts the scope's videos in the classes, without those of muted accounts.
func (l *lister) countUnmuted(classes []class) (int, error) {
	total := 0
	for _, c := range classes {
		total += int(c.count)
	}
	if len(l.mutedAccountIDs) == 0 {
		return total, nil
	}
	// The tally still counts the videos of muted accounts, so subtract them.
	muted, err := queryOne(l.ctx, l.q, "video IDs", state.ScanColumn[int],
		`SELECT COALESCE(SUM(n), 0) FROM tally WHERE kind = ? AND of IN (`+sqlIntList(l.mutedAccountIDs)+`)
			AND class IN (`+sqlClassList(classes)+`)`, tallyAccount)
	if err != nil {
		return 0, err
	}
	return total - muted, nil
}

// order returns the ORDER BY clause, with the ID as a tie-breaker.
func (l *lister) order() string {
	return ` ORDER BY ` + l.sort.column + l.sort.collate + l.direction + `, v.id` + l.direction
}

// countAll counts all videos in the classes, ignoring the scope.
func (l *lister) countAll(classes []class) (n int64, err error) {
	return queryOne(l.ctx, l.q, "video IDs", state.ScanColumn[int64],
		`SELECT COALESCE(SUM(n), 0) FROM tally WHERE kind = 0 AND of = 0 AND class IN (`+sqlClassList(classes)+`)`)
}

// sqlClassList formats the IDs of classes as an SQL list.
func sqlClassList(classes []class) string {
	all := make([]int64, len(classes))
	for i, c := range classes {
		all[i] = c.id
	}
	return sqlIntList(all)
}

// sqlIntList formats integers as an SQL list.
func sqlIntList(all []int64) string {
	texts := make([]string, len(all))
	for i, n := range all {
		texts[i] = strconv.FormatInt(n, 10)
	}
	return strings.Join(texts, ", ")
}

// listMatching returns a page of video IDs and the total, for the videos in the classes that also
// satisfy the extra conditions.
func (l *lister) listMatching(listScope scope, classes []class, extra conditions) ([]int64, int, error) {
	limit, offset := Page{l.filter.Start, l.filter.Count}.limits()
	scopeCondition, _ := listScope.condition()
	scopeCondition += l.notMutedCondition()
	classColumn := `v.class`
	if len(l.filter.UUIDs) > 0 {
		// The unary plus keeps SQLite from scanning an index by class, so it looks up the UUIDs.
		classColumn = `+v.class`
	}
	whereClause := ` WHERE ` + classColumn + ` IN (` + sqlClassList(classes) + `)` + scopeCondition + extra.where
	onlyColumnConditions := extra.from == "" && l.filter.Search == "" && len(l.filter.UUIDs) == 0
	if onlyColumnConditions && listScope.kind == tallyAll && l.sort.index != "" {
		return l.listByColumns(classes, whereClause, extra.args)
	}
	from := ` FROM ` + extra.from + `video v` + whereClause
	order := l.order()
	if extra.ranksByName && strings.TrimPrefix(l.filter.Sort, "-") == "match" {
		// found is the search's subquery, and its column "named" is true if the name has all the words.
		order = ` ORDER BY found.named DESC, v.published DESC, v.id DESC`
	}
	// bounded means that the search limits its matches. Reading all their IDs is then cheaper than
	// counting them with a window function.
	if extra.bounded {
		all, err := list(l.ctx, l.q, "a list of videos", state.ScanColumn[int64], `SELECT v.id`+from+order, extra.args...)
		return all[min(offset, len(all)):min(offset+limit, len(all))], len(all), err
	}
	// Count the matches in the same query, because running the search twice would double the cost.
	total := 0
	found, err := list(l.ctx, l.q, "a list of videos", func(s scanner) (id int64, err error) {
		err = s.Scan(&id, &total)
		return id, err
	}, `SELECT v.id, count(*) OVER ()`+from+order+fmt.Sprintf(` LIMIT %d OFFSET %d`, limit, offset), extra.args...)
	if err != nil {
		return found, total, err
	}
	if len(found) > 0 || offset == 0 {
		return found, total, nil
	}
	// The page is past the end of the list, so no row carried the count.
	total, err = queryOne(l.ctx, l.q, "the number of videos", state.ScanColumn[int], `SELECT count(*)`+from, extra.args...)
	return nil, total, err
}

// listByColumns lists the videos that satisfy conditions on columns of the video table. Such
// conditions can match most videos, and counting them with a window function would sort every
// match. A separate count query needs no sorting. If many videos match, scanning the sort key's
// index then fills the page after a few rows.
func (l *lister) listByColumns(classes []class, whereClause string, args []any) ([]int64, int, error) {
	limit, offset := Page{l.filter.Start, l.filter.Count}.limits()
	total, err := queryOne(l.ctx, l.q, "the number of videos", state.ScanColumn[int], `SELECT count(*) FROM video v`+whereClause, args...)
	if err != nil {
		return nil, total, err
	}
	if offset >= total {
		return nil, total, nil
	}
	var videosInClasses int64
	for _, c := range classes {
		videosInClasses += c.count
	}
	query := `SELECT v.id FROM video v`
	if int64(total)*indexScanRatio >= videosInClasses {
		query += ` INDEXED BY ` + l.sort.index
	}
	limitClause := fmt.Sprintf(` LIMIT %d OFFSET %d`, limit, offset)
	found, err := list(l.ctx, l.q, "a list of videos", state.ScanColumn[int64], query+whereClause+l.order()+limitClause, args...)
	return found, total, err
}
