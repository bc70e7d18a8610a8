package feeds

import (
	"encoding/xml"
	"html"
	"strings"
	"time"
)

// xmlElement is an XML element. encoding/xml escapes text and attribute values; names must be
// constants.
type xmlElement struct {
	XMLName xml.Name
	Attrs   []xml.Attr `xml:",any,attr"`
	Text    string     `xml:",chardata"`
	Nodes   []xmlElement
}

// newElement returns an element with text and name-value pairs of attributes. Empty attributes are
// omitted.
func newElement(name, text string, attrs ...string) xmlElement {
	e := xmlElement{XMLName: xml.Name{Local: name}, Text: text}
	for i := 0; i+1 < len(attrs); i += 2 {
		if attrs[i+1] != "" {
			e.Attrs = append(e.Attrs, xml.Attr{Name: xml.Name{Local: attrs[i]}, Value: attrs[i+1]})
		}
	}
	return e
}

// withChildren appends child elements.
func (e xmlElement) withChildren(nodes ...xmlElement) xmlElement {
	e.Nodes = append(e.Nodes, nodes...)
	return e
}

// document encodes e as an XML document.
func (e xmlElement) document() ([]byte, error) {
	text, err := xml.Marshal(e)
	return append([]byte(xml.Header), append(text, '\n')...), err
}

// rfc822 formats an RSS date, with a four-digit year.
func rfc822(t time.Time) string { return t.UTC().Format("Mon, 02 Jan 2006 15:04:05 GMT") }

// paragraphsHTML converts a description to HTML that preserves its line breaks.
func paragraphsHTML(text string) string {
	var b strings.Builder
	for p := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		if p = strings.TrimSpace(p); p != "" {
			b.WriteString("<p>" + strings.ReplaceAll(html.EscapeString(p), "\n", "<br>") + "</p>")
		}
	}
	return b.String()
}
