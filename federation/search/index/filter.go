package index

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/federation/search/sepia"
	"shoal/internal/catalog"
)

// A search applies its conditions in two ways. Most conditions become facets: artificial words in
// the full-text index that stand for an attribute, such as "the language is English". The others
// become SQL on the item's ID, which is text.rowid in the query. From the highest bits down, that
// ID holds the item's kind, its age, its instance and a sequence number. The age is maxAge minus
// the Unix time of publication.

// Scope says which instances a search covers.
type Scope struct {
	Visible map[string]int64 // instance IDs by host
	Hidden  []int64          // all other instances that may still have items
}

// filter is a query's conditions other than its words. Most conditions are facets, which are search
// terms that encode an attribute such as the language.
type filter struct {
	required [][]string // an item must have at least one term from each group
	excluded []string   // an item must have none of these terms
	where    string     // extra SQL conditions; they contain no text from the user
}

// newFilter converts a query's conditions to a filter. It returns false if nothing can match.
func newFilter(kind sepia.Kind, q *sepia.Query, scope Scope) (f filter, ok bool) {
	if !f.addInstanceFilters(q, scope) {
		return f, false
	}
	for _, handle := range q.BlockedAccounts {
		// An account on an instance that is not visible needs no term, because it cannot match.
		_, host, _ := strings.Cut(handle, "@")
		if scope.Visible[strings.ToLower(host)] != 0 {
			f.excluded = append(f.excluded, facet("account", handle))
		}
	}
	// An item's key is its handle if it is a channel, and otherwise its UUID.
	if kind == sepia.Channels {
		f.require(facets("key", q.Handles)...)
	} else {
		f.require(facets("key", longUUIDs(q.UUIDs))...)
	}
	// By default, cover all dates that an ID can encode: from Unix time 0 to Unix time maxAge.
	oldest, newest := time.Unix(0, 0), time.Unix(maxAge, 0)
	if kind == sepia.Videos {
		f.addVideoFilters(q)
		oldest, newest = *cmp.Or(q.StartDate, &oldest), *cmp.Or(q.EndDate, &newest)
	}
	// Item IDs encode the kind and the age, so one range of IDs filters by both. Newer items have
	// lower IDs. Setting all bits below the age gives the highest ID of the oldest second.
	lowestID := firstID(kind, newest)
	highestID := firstID(kind, oldest) | (1<<ageShift - 1)
	f.where += fmt.Sprintf(` AND text.rowid BETWEEN %d AND %d`, lowestID, highestID)
	return f, true
}

// addInstanceFilters limits the search to the instance that the query names, or else excludes the
// hidden and blocked instances. It returns false if the named instance cannot be searched.
func (f *filter) addInstanceFilters(q *sepia.Query, scope Scope) bool {
	hidden := slices.Clone(scope.Hidden)
	for _, host := range q.BlockedHosts {
		if id, ok := scope.Visible[strings.ToLower(host)]; ok {
			hidden = append(hidden, id)
		}
	}
	if q.Host != "" {
		id, ok := scope.Visible[strings.ToLower(q.Host)]
		if !ok || slices.Contains(hidden, id) {
			return false
		}
		f.require(numberFacet("instance", id))
	} else if len(hidden) > 0 {
		// The full-text row ID is the item's ID. Extract the instance from it, and skip hidden
		// ones.
		f.where = fmt.Sprintf(` AND (text.rowid >> %d) & %d NOT IN (%s)`, instanceShift, maxInstanceID, joinNumbers(hidden))
	}
	return true
}

func (f *filter) addVideoFilters(q *sepia.Query) {
	if q.NSFW == "true" || q.NSFW == "false" {
		f.requireFlag(nsfwFacet, q.NSFW == "true")
	}
	if q.IsLive != nil {
		f.requireFlag(liveFacet, *q.IsLive)
	}
	f.require(numberFacets("category", q.Categories)...)
	f.require(numberFacets("licence", q.Licences)...)
	f.require(facets("language", q.Languages)...)
	f.require(facets("tag", q.TagsOneOf)...)
	for _, tag := range facets("tag", q.TagsAllOf) {
		f.require(tag)
	}
	if q.DurationMin > 0 || q.DurationMax > 0 {
		minimum, maximum := q.DurationMin, cmp.Or(q.DurationMax, math.MaxInt64)
		f.requireRange("duration", minimum, maximum, durationBucket(minimum), durationBucket(maximum))
	}
	if q.OriginalStart != nil || q.OriginalEnd != nil {
		// A missing end of the range defaults to the earliest or the latest possible time.
		from, until := *cmp.Or(q.OriginalStart, &time.Time{}), *cmp.Or(q.OriginalEnd, new(time.Unix(maxAge, 0)))
		f.requireRange("original", from.Unix(), until.Unix(), yearBucket(from), yearBucket(until))
	}
}

// require adds the condition that an item has one of the terms. With no terms it does nothing.
func (f *filter) require(oneOf ...string) {
	if len(oneOf) > 0 {
		f.required = append(f.required, oneOf)
	}
}

// requireFlag requires the term if the set argument is true, and excludes it otherwise.
func (f *filter) requireFlag(term string, set bool) {
	if set {
		f.require(term)
	} else {
		f.excluded = append(f.excluded, term)
	}
}

// requireRange limits a column to the range [minimum, maximum], inclusive. A facet can match only one
// exact value, so the values are grouped into coarse buckets, such as one per year, and each bucket
// has a facet. Requiring one of the buckets from firstBucket to lastBucket narrows the search, and
// SQL then checks the exact value.
func (f *filter) requireRange(column string, minimum, maximum, firstBucket, lastBucket int64) {
	buckets := []int64{firstBucket}
	for b := firstBucket + 1; b <= lastBucket; b++ {
		buckets = append(buckets, b)
	}
	f.require(numberFacets(column, buckets)...)
	f.where += fmt.Sprintf(` AND item.%s BETWEEN %d AND %d`, column, minimum, maximum)
}

// match returns an FTS5 expression for the items that pass the filter and have all terms. Terms
// contain only letters, digits, marks and underscores, so quoting them is safe.
func (f *filter) match(terms []string) string {
	var groups []string
	for _, term := range terms {
		groups = append(groups, `"`+term+`"`)
	}
	for _, oneOf := range f.required {
		groups = append(groups, "("+strings.Join(oneOf, " OR ")+")")
	}
	match := strings.Join(groups, " AND ")
	if len(f.excluded) > 0 {
		match = "(" + match + ") NOT (" + strings.Join(f.excluded, " OR ") + ")"
	}
	return match
}

func facets(name string, values []string) (terms []string) {
	for _, value := range values {
		terms = append(terms, facet(name, value))
	}
	return terms
}

func numberFacets(name string, values []int64) (terms []string) {
	for _, value := range values {
		terms = append(terms, numberFacet(name, value))
	}
	return terms
}

// longUUIDs returns a copy of ids in which short UUIDs are expanded.
func longUUIDs(ids []string) []string {
	ids = slices.Clone(ids)
	for i, id := range ids {
		if long, err := catalog.ParseShortUUID(id); err == nil {
			ids[i] = long
		}
	}
	return ids
}

func joinNumbers(all []int64) string {
	texts := make([]string, len(all))
	for i, n := range all {
		texts[i] = strconv.FormatInt(n, 10)
	}
	return strings.Join(texts, ",")
}
