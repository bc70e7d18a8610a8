package index

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"shoal/federation/search/sepia"
)

// A common word can match too many items to rank them all. A search therefore first collects a
// limited set of matches, the candidates, and sorts only those.
//
// The candidates come from two full-text tables: "text" has all items, and "popular" has only the
// much-viewed ones. Besides words, these tables hold title words (with titlePrefix) and facets,
// which are artificial words for attributes. One facet is the views bucket, a number that grows by
// one each time that the view count quadruples.

const (
	// MaxResults caps the reported total of a search. Pagination also ends at this offset.
	MaxResults = 1000
	// extraCandidates is how many title matches, and how many most viewed matches, are ranked in
	// addition to the newest matches. See collect.
	extraCandidates = 300
	// popularBucket is the lowest viewsBucket that counts as popular: 256 views.
	popularBucket = 4
)

// ErrSort is returned for an unknown sort field.
var ErrSort = errors.New("sort must be match, name, displayName, duration, createdAt, publishedAt, " +
	"originallyPublishedAt, views or likes, with - for descending order")

// candidate is a matching item that takes part in the ranking.
type candidate struct {
	id, document int64 // its rows in the item table and in the document table, which has its JSON
	record
	score float64
}

type comparison func(a, b *candidate) int

func byName(a, b *candidate) int {
	return cmp.Compare(strings.ToLower(a.name), strings.ToLower(b.name))
}
func byViews(a, b *candidate) int { return cmp.Compare(a.views, b.views) }

// sorts maps each sort field to a comparison for ascending order.
var sorts = map[string]comparison{
	"match": func(a, b *candidate) int { return cmp.Compare(a.score, b.score) },
	// Newer items have lower IDs.
	"publishedAt":           func(a, b *candidate) int { return cmp.Compare(b.id, a.id) },
	"createdAt":             func(a, b *candidate) int { return cmp.Compare(a.created, b.created) },
	"originallyPublishedAt": func(a, b *candidate) int { return cmp.Compare(a.original, b.original) },
	"duration":              func(a, b *candidate) int { return cmp.Compare(a.duration, b.duration) },
	"likes":                 func(a, b *candidate) int { return cmp.Compare(a.likes, b.likes) },
	"name":                  byName, "displayName": byName,
	"views": byViews, "hot": byViews, "trending": byViews,
}

// ValidSort reports whether Search accepts a value of Query.Sort.
func ValidSort(sort string) bool { return sort == "" || sorts[strings.TrimPrefix(sort, "-")] != nil }

// search is one search in a read transaction.
type search struct {
	ctx        context.Context
	tx         *sql.Tx
	filter     filter
	candidates map[int64]*candidate
}

// Search returns a page of the items that contain all words of a query. The order depends only on
// the query and the index. The cost is bounded, because only a limited set of candidates is ranked.
func (x *Index) Search(ctx context.Context, kind sepia.Kind, q *sepia.Query, scope Scope) (sepia.Page, error) {
	page := sepia.Page{Data: []json.RawMessage{}}
	if !ValidSort(q.Sort) {
		return page, ErrSort
	}
	const withSingleChars = false // only stored text is also split into single characters
	terms := splitWords(q.Search, withSingleChars)
	f, ok := newFilter(kind, q, scope)
	hasOnlyPunctuation := len(terms) == 0 && strings.TrimSpace(q.Search) != ""
	if !ok || hasOnlyPunctuation {
		return page, nil
	}
	field, descending := strings.CutPrefix(cmp.Or(q.Sort, "-match"), "-")
	if len(terms) == 0 {
		// A full-text query needs at least one term, so use the term that every item of this kind
		// has. There are no words to rank by, so sort by date instead of relevance.
		f.require(numberFacet("kind", int64(kind)))
		if field == "match" {
			field, descending = "publishedAt", true
		}
	}
	tx, err := x.reader.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return page, err
	}
	defer func() { _ = tx.Rollback() }()
	s := search{ctx: ctx, tx: tx, filter: f, candidates: map[int64]*candidate{}}
	uniqueTerms := slices.Compact(slices.Sorted(slices.Values(terms)))
	if err := s.collect(uniqueTerms, field, descending); err != nil {
		return page, err
	}
	if field == "match" {
		for _, c := range s.candidates {
			c.score = score(c, terms, q.BoostLanguages)
		}
	}
	ranked := s.sortedCandidates(field, descending)
	page.Total = min(len(ranked), MaxResults)
	for _, c := range ranked[min(q.Start, page.Total):min(q.Start+q.Count, page.Total)] {
		var data []byte
		if err := tx.QueryRowContext(ctx, `SELECT json FROM document WHERE id = ?`, c.document).Scan(&data); err != nil {
			return page, err
		}
		page.Data = append(page.Data, data)
	}
	return page, nil
}

// sortedCandidates orders the candidates by a field of sorts. In a tie, the newer item comes first.
func (s *search) sortedCandidates(field string, descending bool) []*candidate {
	compare, sign := sorts[field], 1
	if descending {
		sign = -1
	}
	return slices.SortedFunc(maps.Values(s.candidates), func(a, b *candidate) int {
		return cmp.Or(sign*compare(a, b), cmp.Compare(a.id, b.id))
	})
}

// collect finds the candidates. If there are at most MaxResults matches, all are candidates.
// Otherwise the candidates are the newest matches and the matches that are most likely to rank
// high.
func (s *search) collect(terms []string, field string, descending bool) error {
	byDate := field == "publishedAt" || field == "createdAt"
	oldestFirst := byDate && !descending
	n, err := s.addCandidates("text", terms, MaxResults, oldestFirst)
	if err != nil {
		return err
	}
	// No more candidates are needed if all matches were found, or if they are sorted by date.
	if n < MaxResults || byDate {
		return nil
	}
	// For any field but relevance ("match"), add the most viewed matches.
	if field != "match" {
		const lowestBucket = 0
		return s.addMostViewed(terms, lowestBucket, MaxResults)
	}
	// For relevance, add the newest items that have all the words in their title. If there are too
	// many to take them all, also add the most viewed of them.
	titleTerms := make([]string, len(terms))
	for i, term := range terms {
		titleTerms[i] = titlePrefix + term
	}
	n, err = s.addCandidates("text", titleTerms, extraCandidates, newestFirst)
	if err != nil {
		return err
	}
	if n < extraCandidates {
		return nil
	}
	return s.addMostViewed(titleTerms, popularBucket, extraCandidates)
}

// addMostViewed adds matches one viewsBucket at a time, from the highest bucket down to the given
// lowest bucket. It starts no further bucket once it has found extraCandidates matches. limit caps
// the total, and so decides how much of the last bucket is taken.
func (s *search) addMostViewed(terms []string, lowestBucket int64, limit int) error {
	for bucket, found := int64(maxViewsBucket), 0; bucket >= lowestBucket && found < extraCandidates; bucket-- {
		table := "text"
		if bucket >= popularBucket {
			table = "popular"
		}
		n, err := s.addCandidates(table, append(slices.Clip(terms), numberFacet("views", bucket)), limit-found, newestFirst)
		if err != nil {
			return err
		}
		found += n
	}
	return nil
}

// newestFirst is the usual value of addCandidates' oldestFirst argument.
const newestFirst = false

// addCandidates adds the newest or oldest matches in a full-text table, and returns how many it
// found.
func (s *search) addCandidates(table string, terms []string, limit int, oldestFirst bool) (n int, err error) {
	order := "ASC" // newer items have lower IDs
	if oldestFirst {
		order = "DESC"
	}
	// "table(?)" is SQLite's syntax for a full-text match. The table is always given the alias
	// "text", because the filter's conditions use that name. Those conditions each start with AND,
	// so they are appended to "WHERE true".
	query := fmt.Sprintf(`SELECT item.id, document, name, language, views, likes, duration, created, original
		FROM %s(?) AS text CROSS JOIN item ON item.id = text.rowid WHERE true%s ORDER BY text.rowid %s LIMIT %d`,
		table, s.filter.where, order, limit)
	err = forEachRow(s.ctx, s.tx, func(rows *sql.Rows) error {
		c := new(candidate)
		err := rows.Scan(&c.id, &c.document, &c.name, &c.language, &c.views, &c.likes, &c.duration, &c.created, &c.original)
		s.candidates[c.id] = c
		n++
		return err
	}, query, s.filter.match(terms))
	return n, err
}

// score rates a match by its title, then by its views. Having all search terms in the title is
// worth 10 points, and a title without other words earns 2 more. The exact phrase and a preferred
// language earn 2 points each. Views earn up to 2.4 points, which takes a million views.
func score(c *candidate, terms, languages []string) float64 {
	const withSingleChars = false
	title := splitWords(c.name, withSingleChars)
	found := 0.0
	for _, term := range terms {
		// In a script without spaces, a term may also appear anywhere within the title.
		if slices.Contains(title, term) || (strings.ContainsFunc(term, isUnspacedScript) && strings.Contains(c.name, term)) {
			found++
		}
	}
	shareOfTitle := min(found/float64(max(len(title), 1)), 1)
	total := 10*found/float64(len(terms)) + 2*shareOfTitle
	hasExactPhrase := len(terms) > 1 && strings.Contains(" "+strings.Join(title, " ")+" ", " "+strings.Join(terms, " ")+" ")
	if hasExactPhrase {
		total += 2
	}
	if slices.Contains(languages, c.language) {
		total += 2
	}
	return total + min(math.Log10(float64(c.views)+1), 6)*0.4
}
