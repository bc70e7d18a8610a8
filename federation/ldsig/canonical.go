package ldsig

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/piprate/json-gold/ld"
)

// A linked-data signature does not cover the JSON text. It covers the document's meaning as a set
// of RDF statements, each of which has a subject, a property and a value. The algorithm URDNA2015
// writes these statements in a canonical order, in the text format N-Quads, and that text is
// hashed. An IRI is the full URL that a short property name stands for, and a blank node is a JSON
// object without an ID.
//
// This creates two risks, which the checks in this file address. Someone who forwards a document
// could change its JSON without changing its statements (checkNames and checkCovered). A crafted
// document could also make URDNA2015 extremely slow (checkComplexity).

const (
	maxDepth  = 32
	maxValues = 2500 // a Video of ten resolutions in two forms has 1,200
	// maxList limits the length of a list. RDF statements form a set, and removing a list's
	// duplicates takes quadratic time.
	maxList       = 200
	maxBlankNodes = 1024 // blank nodes (nodes without an ID)

	// maxAmbiguous limits the work of URDNA2015, which tries all permutations of ambiguous blank
	// nodes. A blank node is indistinguishable if another blank node has the same statements. It is
	// ambiguous if it is also linked to a node that is itself indistinguishable.
	//
	// Blank nodes form trees here, so ambiguous nodes come in at least two identical subtrees. With
	// twelve nodes, the worst case is two parents with five children each, which costs 5! = 120
	// permutations.
	maxAmbiguous = 12
)

// canonicalHash returns the SHA-256 of a document's canonical N-Quads. It deletes @context from
// doc.
func canonicalHash(doc map[string]any) (sum [sha256.Size]byte, err error) {
	defer func() {
		// The JSON-LD library processes untrusted input.
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: panic during canonicalization: %v", ErrMalformed, r)
		}
	}()
	embedded := embeddedContexts() // the standard contexts that are compiled into the program
	docContext, ok := doc["@context"]
	if !ok {
		return sum, fmt.Errorf("%w: missing @context", ErrContext)
	}
	parsedContext, err := embedded.parseContext(docContext)
	if err != nil {
		return sum, err
	}
	// A "proof" is a second kind of signature (FEP-8b32). It is signed with the rest of the document,
	// and repeats the document's @context. checkNames rejects nested contexts, so remove the copy if
	// it is identical.
	if proof, ok := doc["proof"].(map[string]any); ok && reflect.DeepEqual(proof["@context"], docContext) {
		delete(proof, "@context")
	}
	delete(doc, "@context")
	budget := maxValues
	if err := checkNames(doc, 0, &budget); err != nil {
		return sum, err
	}
	api := ld.NewJsonLdApi()
	// Expand replaces each short property name with its IRI. It starts at the top of the document, so
	// there is no enclosing property, index or type-scoped context (nil).
	const enclosingProperty, insideIndex = "", false
	expanded, err := api.Expand(parsedContext, enclosingProperty, doc, embedded.options, insideIndex, nil)
	if err != nil {
		return sum, fmt.Errorf("%w: %w", ErrUndefined, err)
	}
	if _, ok := expanded.(map[string]any); !ok {
		return sum, fmt.Errorf("%w: no RDF statements", ErrMalformed)
	}
	if err := checkCovered(expanded, map[string]bool{}); err != nil {
		return sum, err
	}
	dataset, err := api.ToRDF([]any{expanded}, embedded.options)
	if err != nil {
		return sum, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if err := checkComplexity(dataset); err != nil {
		return sum, err
	}
	text, err := api.Normalize(dataset, embedded.options)
	if err != nil {
		return sum, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return sha256.Sum256([]byte(text.(string))), nil
}

// checkNames rejects constructs that a plain JSON reader would miss or interpret differently:
// keywords, nested contexts, IRIs as property names and nested lists. It also enforces the size
// limits. The budget argument is the number of values that are still allowed.
func checkNames(v any, depth int, budget *int) error {
	*budget--
	if depth > maxDepth || *budget < 0 {
		return fmt.Errorf("%w: more than %d nesting levels or %d values", ErrTooLarge, maxDepth, maxValues)
	}
	switch v := v.(type) {
	case []any:
		if len(v) > maxList {
			return fmt.Errorf("%w: a list has %d entries", ErrTooLarge, len(v))
		}
		for _, item := range v {
			if _, ok := item.([]any); ok {
				return fmt.Errorf("%w: nested lists are not supported", ErrContext)
			}
			if err := checkNames(item, depth+1, budget); err != nil {
				return err
			}
		}
	case map[string]any:
		for key, value := range v {
			if err := checkPropertyName(key, value); err != nil {
				return err
			}
			if err := checkNames(value, depth+1, budget); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkPropertyName checks that a property's name is a plain term, not a keyword, an IRI or an alias.
func checkPropertyName(key string, value any) error {
	if key == "" || key[0] == '@' || strings.ContainsRune(key, ':') {
		return fmt.Errorf("%w: property name %.80q is not allowed", ErrContext, key)
	}
	// With a plain string value, these properties would be aliases of content, name and summary.
	needsLanguageMap := key == "contentMap" || key == "nameMap" || key == "summaryMap"
	if _, isMap := value.(map[string]any); needsLanguageMap && !isMap {
		return fmt.Errorf("%w: %q requires a language map", ErrContext, key)
	}
	return nil
}

// languagePattern matches an RDF language tag.
var languagePattern = regexp.MustCompile(`^[a-zA-Z]+(-[a-zA-Z0-9]+)*$`)

// checkCovered checks that everything in an expanded document becomes an RDF statement. JSON-LD
// drops anything that it does not understand, so a forwarder could change such data without
// breaking the signature. Each node must also be described in only one place. Otherwise a forwarder
// could move its properties to where a plain JSON reader would miss them. The described set holds
// the IDs of the nodes seen so far.
func checkCovered(v any, described map[string]bool) error {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			if err := checkCovered(item, described); err != nil {
				return err
			}
		}
	case map[string]any:
		if _, ok := v["@value"]; ok {
			return checkCoveredValue(v)
		}
		return checkCoveredNode(v, described)
	}
	return nil
}

// checkCoveredNode is like checkCovered, for an object that is not a literal.
func checkCoveredNode(node map[string]any, described map[string]bool) error {
	// A node that has only an @id is a reference, not a description, so it may be repeated.
	if id, _ := node["@id"].(string); id != "" && len(node) > 1 {
		if described[id] {
			return fmt.Errorf("%w: duplicate node %.200q", ErrMalformed, id)
		}
		described[id] = true
	}
	for _, key := range slices.Sorted(maps.Keys(node)) {
		var err error
		switch {
		case key == "@id" || key == "@type":
			err = checkAbsoluteIRIs(node[key])
		case key == "@list" || key == "@set" || isAbsoluteIRI(key):
			err = checkCovered(node[key], described)
		default:
			err = fmt.Errorf("%q: %w", strings.TrimPrefix(key, "_:"), ErrUndefined)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkAbsoluteIRIs checks that v is an absolute IRI or a list of them.
func checkAbsoluteIRIs(v any) error {
	for _, item := range ld.Arrayify(v) {
		if text, _ := item.(string); !isAbsoluteIRI(text) {
			return fmt.Errorf("%q: %w", strings.TrimPrefix(fmt.Sprint(item), "_:"), ErrUndefined)
		}
	}
	return nil
}

// checkCoveredValue is like checkCovered, for a literal.
func checkCoveredValue(v map[string]any) error {
	for key, value := range v {
		text, _ := value.(string)
		switch key {
		case "@value":
			switch value.(type) {
			case string, bool, float64:
			default:
				return fmt.Errorf("value: %w", ErrUndefined)
			}
		case "@type":
			if !isAbsoluteIRI(text) {
				return fmt.Errorf("type %q: %w", text, ErrUndefined)
			}
		case "@language":
			if !languagePattern.MatchString(text) {
				return fmt.Errorf("language %q: %w", text, ErrUndefined)
			}
		default:
			return fmt.Errorf("%q: %w", key, ErrUndefined)
		}
	}
	return nil
}

// isAbsoluteIRI reports whether iri is an absolute IRI that survives conversion to RDF.
func isAbsoluteIRI(iri string) bool {
	scheme, rest, ok := strings.Cut(iri, ":")
	// The scheme "_" marks the name of a blank node. Any other scheme must look like a property name.
	if !ok || rest == "" || scheme == "_" || !termPattern.MatchString(scheme) {
		return false
	}
	if scheme == "http" || scheme == "https" {
		return ld.IsURL(iri)
	}
	return true
}

// checkComplexity checks that the statements are cheap to canonicalize. Blank nodes cannot be named
// here ("_:b" is not an absolute IRI), so they form trees.
func checkComplexity(dataset *ld.RDFDataset) error {
	quadsOf := statementsByBlankNode(dataset)
	if len(quadsOf) > maxBlankNodes {
		return fmt.Errorf("%w: %d blank nodes", ErrTooLarge, len(quadsOf))
	}
	if count := countAmbiguous(quadsOf); count > maxAmbiguous {
		return fmt.Errorf("%w: %d indistinguishable blank nodes", ErrTooLarge, count)
	}
	return nil
}

// statementsByBlankNode maps each blank node's ID to the statements that mention it.
func statementsByBlankNode(dataset *ld.RDFDataset) map[string][]*ld.Quad {
	quadsOf := map[string][]*ld.Quad{}
	for _, quads := range dataset.Graphs {
		for _, q := range quads {
			for _, node := range []ld.Node{q.Subject, q.Object} {
				if ld.IsBlankNode(node) {
					quadsOf[node.GetValue()] = append(quadsOf[node.GetValue()], q)
				}
			}
		}
	}
	return quadsOf
}

// findIndistinguishable reports for each blank node whether another has the same statements.
func findIndistinguishable(quadsOf map[string][]*ld.Quad) map[string]bool {
	groups := map[string][]string{} // blank nodes grouped by their statements
	for id, quads := range quadsOf {
		lines := make([]string, 0, len(quads))
		for _, q := range quads {
			lines = append(lines, formatNode(q.Subject, id)+" "+q.Predicate.GetValue()+" "+formatNode(q.Object, id))
		}
		slices.Sort(lines)
		shape := strings.Join(lines, "\n")
		groups[shape] = append(groups[shape], id)
	}
	indistinguishable := map[string]bool{}
	for _, ids := range groups {
		for _, id := range ids {
			indistinguishable[id] = len(ids) > 1
		}
	}
	return indistinguishable
}

// countAmbiguous counts the indistinguishable blank nodes that share a statement with another such
// node.
func countAmbiguous(quadsOf map[string][]*ld.Quad) int {
	indistinguishable := findIndistinguishable(quadsOf)
	ambiguousCount := 0
	for id, quads := range quadsOf {
		linksToIndistinguishable := func(q *ld.Quad) bool {
			subject, object := q.Subject.GetValue(), q.Object.GetValue()
			viaSubject := subject != id && indistinguishable[subject]
			viaObject := object != id && ld.IsBlankNode(q.Object) && indistinguishable[object]
			return viaSubject || viaObject
		}
		if indistinguishable[id] && slices.ContainsFunc(quads, linksToIndistinguishable) {
			ambiguousCount++
		}
	}
	return ambiguousCount
}

// formatNode formats the subject or object of a statement, so that blank nodes can be compared. The
// blank node with the ID selfID becomes "_:a", and every other blank node becomes "_:z".
func formatNode(node ld.Node, selfID string) string {
	switch {
	case !ld.IsBlankNode(node):
		if l, ok := node.(ld.Literal); ok {
			return fmt.Sprintf("%q %s %s", l.Value, l.Datatype, l.Language)
		}
		return "<" + node.GetValue() + ">"
	case node.GetValue() == selfID:
		return "_:a"
	}
	return "_:z"
}
