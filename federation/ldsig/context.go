package ldsig

import (
	"embed"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/piprate/json-gold/ld"
)

// In JSON-LD, a document's @context maps short names (terms), such as "name", to full URLs (IRIs).
// A signature covers the IRIs, whereas the rest of Shoal reads the terms. By editing the @context,
// someone who forwards a document could therefore rename its properties without breaking the
// signature. This file rejects contexts that would allow that.
//
// An embedded context is a standard context that is compiled into the program. An inline context is
// written out in the document. The vocabulary holds PeerTube's own terms.

//go:embed contexts/activitystreams.json contexts/security-v1.json
var files embed.FS

const (
	maxContexts = 16  // entries in a @context; PeerTube has 4 and Mastodon has 3
	maxTerms    = 256 // terms in all inline contexts together; a Mastodon actor has 40
)

// The second and third arguments of ld.Context.ExpandIri. With these values, it looks a term up in
// the context, and does not treat it as a URL relative to the document.
const relativeToDocument, asVocabulary = false, true

// loader serves only the embedded contexts.
type loader map[string]any

// LoadDocument implements ld.DocumentLoader.
func (l loader) LoadDocument(u string) (*ld.RemoteDocument, error) {
	doc, ok := l[u]
	if !ok {
		return nil, fmt.Errorf("%w: unknown context %.200q", ErrContext, u)
	}
	return &ld.RemoteDocument{DocumentURL: u, Document: doc}, nil
}

// contexts holds the parsed embedded contexts and vocabulary. It is read-only.
type contexts struct {
	options         *ld.JsonLdOptions
	empty           *ld.Context
	activityStreams *ld.Context // ActivityStreams
	withSecurity    *ld.Context // ActivityStreams, then SecurityV1

	termIRIs  map[string][]string // the IRIs that each known term may stand for
	knownIRIs map[string]bool     // the set of those IRIs
}

// embeddedContexts parses the embedded contexts on first use, and records the IRIs of every known
// term.
var embeddedContexts = sync.OnceValue(func() *contexts {
	docs := loader{}
	for u, name := range map[string]string{ActivityStreams: "activitystreams", SecurityV1: "security-v1"} {
		text, err := files.ReadFile("contexts/" + name + ".json")
		must(err)
		var doc any
		must(json.Unmarshal(text, &doc))
		docs[u] = doc
	}
	known := &contexts{options: ld.NewJsonLdOptions(""), termIRIs: map[string][]string{}, knownIRIs: map[string]bool{}}
	known.options.DocumentLoader = docs
	known.options.Algorithm = ld.AlgorithmURDNA2015
	known.options.Format = "application/n-quads"
	known.options.SafeMode = true
	known.empty = ld.NewContext(nil, known.options)
	// extend returns c with the terms of another context, given by its URL or as a map.
	extend := func(c *ld.Context, addition any) *ld.Context {
		next, err := c.Parse(addition)
		must(err)
		return next
	}
	known.activityStreams = extend(known.empty, ActivityStreams)
	known.withSecurity = extend(known.activityStreams, SecurityV1)
	inline := map[string]any{}
	for term, definition := range vocabulary {
		var v any
		must(json.Unmarshal([]byte(definition), &v))
		inline[term] = v
	}
	withVocabulary := extend(known.withSecurity, inline)
	recordIRI := func(c *ld.Context, term string) {
		iri, err := c.ExpandIri(term, relativeToDocument, asVocabulary, nil, nil)
		must(err)
		known.add(term, iri)
	}
	// A term may have one IRI in its own context and another when both contexts are combined, so
	// record both.
	for _, u := range []string{ActivityStreams, SecurityV1} {
		for term := range docs[u].(map[string]any)["@context"].(map[string]any) {
			if !strings.HasPrefix(term, "@") {
				recordIRI(known.withSecurity, term)
				recordIRI(extend(known.empty, u), term)
			}
		}
	}
	for term := range vocabulary {
		recordIRI(withVocabulary, term)
	}
	for term, iri := range alternativeIRIs {
		known.add(term, iri)
	}
	return known
})

func (c *contexts) add(term, iri string) {
	c.termIRIs[term] = append(c.termIRIs[term], iri)
	c.knownIRIs[iri] = true
}

// must panics on an error in the embedded data, which any test would catch.
func must(err error) {
	if err != nil {
		panic("ldsig: " + err.Error())
	}
}

// parseContext parses a document's @context and checks that known terms keep their meaning.
func (c *contexts) parseContext(docContext any) (*ld.Context, error) {
	list, ok := docContext.([]any)
	if !ok {
		list = []any{docContext}
	}
	if len(list) == 0 || len(list) > maxContexts {
		return nil, fmt.Errorf("%w: %d entries", ErrContext, len(list))
	}
	var terms []string
	for _, entry := range list {
		switch entry := entry.(type) {
		case string: // checked by the loader
		case map[string]any:
			for term, definition := range entry {
				if err := checkDefinition(term, definition); err != nil {
					return nil, err
				}
				terms = append(terms, term)
			}
		default:
			return nil, fmt.Errorf("%w: an entry is neither a URL nor an object", ErrContext)
		}
	}
	if len(terms) > maxTerms {
		return nil, fmt.Errorf("%w: too many terms (%d)", ErrContext, len(terms))
	}
	// Most documents begin with the embedded contexts, so reuse their parsed forms.
	start := c.empty
	if list[0] == ActivityStreams {
		start, list = c.activityStreams, list[1:]
		if len(list) > 0 && list[0] == SecurityV1 {
			start, list = c.withSecurity, list[1:]
		}
	}
	active, err := start.Parse(list)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrContext, err)
	}
	for _, term := range terms {
		if err := c.checkTerm(active, term); err != nil {
			return nil, err
		}
	}
	return active, nil
}

// checkTerm checks that an inline term neither redefines a known term nor aliases a known IRI or
// keyword. The active context is the document's whole @context, parsed.
func (c *contexts) checkTerm(active *ld.Context, term string) error {
	iri, err := active.ExpandIri(term, relativeToDocument, asVocabulary, nil, nil)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrContext, err)
	}
	allowed, isKnown := c.termIRIs[term]
	switch {
	case isKnown:
		if !slices.Contains(allowed, iri) {
			return fmt.Errorf("%w: term %q is redefined", ErrContext, term)
		}
	case c.knownIRIs[iri] || ld.IsKeyword(iri):
		return fmt.Errorf("%w: %q is an alias of %q", ErrContext, term, iri)
	}
	return nil
}

// termPattern matches the allowed terms of an inline context.
var termPattern = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]{0,63}$`)

// reservedSchemes are the terms that, if defined as a prefix, would change the meaning of URLs.
var reservedSchemes = map[string]bool{
	"http": true, "https": true, "acct": true, "urn": true, "magnet": true, "ws": true, "wss": true, "data": true, "mailto": true,
}

// checkDefinition checks that a definition sets only a term's IRI, value type and container.
func checkDefinition(term string, definition any) error {
	// A leading underscore is allowed, because Mastodon defines _misskey_quote.
	if !termPattern.MatchString(strings.TrimPrefix(term, "_")) || reservedSchemes[strings.ToLower(term)] {
		return termError(term, "is not an allowed term")
	}
	// A definition is either the IRI itself or an object that has the IRI under "@id".
	iri := definition
	if fields, ok := definition.(map[string]any); ok {
		iri = fields["@id"]
		for key, value := range fields {
			text, _ := value.(string)
			if err := checkDefinitionField(term, key, text); err != nil {
				return err
			}
		}
	}
	if text, _ := iri.(string); isEmptyOrKeyword(text) {
		return termError(term, "has no valid IRI mapping")
	}
	return nil
}

// checkDefinitionField checks one field of a definition that is an object.
func checkDefinitionField(term, key, value string) error {
	switch key {
	case "@id": // checked by the caller
	case "@type":
		// A type must be an IRI or "@id". The keyword "@vocab" is allowed only for proofPurpose, a
		// property of embedded proofs.
		isAllowedKeyword := value == "@id" || (term == "proofPurpose" && value == "@vocab")
		if isEmptyOrKeyword(value) && !isAllowedKeyword {
			return termError(term, "has an unsupported type")
		}
	case "@container":
		if value != "@list" && value != "@set" && value != "@language" {
			return termError(term, "has an unsupported container")
		}
		// A container changes how a term's values are read, so a known term may not get one.
		if _, isKnown := embeddedContexts().termIRIs[term]; isKnown {
			return termError(term, "has a custom container")
		}
	default:
		return termError(term, "has an unsupported definition")
	}
	return nil
}

func isEmptyOrKeyword(text string) bool { return text == "" || text[0] == '@' }

func termError(term, reason string) error {
	return fmt.Errorf("%w: %.80q %s", ErrContext, term, reason)
}
