package wire

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Message limits. A browser's offer is about 500 bytes, plus a few more for each network interface.
const (
	MaxMessage      = 64 << 10
	MaxOffers       = 10
	maxSDPSize      = 8 << 10
	maxScrapeSwarms = 16
	idLength        = 20
)

// ErrMessage reports an invalid message. Its text is safe to show to the client.
var ErrMessage = errors.New("invalid WebTorrent tracker message")

// ID is the 20-byte identifier of a swarm (its info_hash), a peer or an offer.
type ID [idLength]byte

// String returns the ID in hexadecimal.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// MarshalJSON writes the ID as WebTorrent's "binary string", in which each byte becomes the character
// with that code point (U+0000 to U+00FF).
func (id ID) MarshalJSON() ([]byte, error) {
	text := make([]rune, len(id))
	for i, b := range id {
		text[i] = rune(b)
	}
	return json.Marshal(string(text))
}

// UnmarshalJSON reads a binary string.
func (id *ID) UnmarshalJSON(b []byte) error {
	var text string
	if err := json.Unmarshal(b, &text); err != nil {
		return err
	}
	if utf8.RuneCountInString(text) != len(id) {
		return fmt.Errorf("%w: identifier must be 20 bytes", ErrMessage)
	}
	i := 0
	for _, r := range text {
		if r > 0xff {
			return fmt.Errorf("%w: identifier must be a binary string", ErrMessage)
		}
		id[i] = byte(r)
		i++
	}
	return nil
}

// Description is a session description (RFC 8866) relayed between browsers.
type Description struct {
	Type string `json:"type"`
	SDP  string `json:"sdp"`
}

// Offer is a WebRTC offer for a peer that the tracker chooses.
type Offer struct {
	ID    ID          `json:"offer_id"`
	Offer Description `json:"offer"`
}

// Message is a player's request: an announce with offers, an answer to an offer, or a scrape (a
// query for peer counts).
type Message struct {
	Scrape []ID // swarms to count; nil unless this is a scrape

	Swarm  ID
	Peer   ID
	Gone   bool // Gone is true if the peer is leaving the swarm (event "stopped").
	Whole  bool // Whole is true if the peer is a seeder, which has the complete content.
	Offers []Offer

	Answer  *Description // nil unless this is an answer
	To      ID           // peer that made the offer
	OfferID ID           // offer being answered
}

// jsonMessage is the JSON form of a Message.
type jsonMessage struct {
	Action string          `json:"action"`
	Hash   json.RawMessage `json:"info_hash"`
	Peer   *ID             `json:"peer_id"`
	Event  string          `json:"event"`
	Left   *float64        `json:"left"`
	Offers []Offer         `json:"offers"`
	Answer *Description    `json:"answer"`
	To     *ID             `json:"to_peer_id"`
	Offer  *ID             `json:"offer_id"`
}

// Parse reads a message. The error wraps ErrMessage.
func Parse(b []byte) (*Message, error) {
	var raw jsonMessage
	if len(b) > MaxMessage {
		return nil, fmt.Errorf("%w: message too long", ErrMessage)
	}
	if err := json.Unmarshal(b, &raw); err != nil {
		if errors.Is(err, ErrMessage) {
			return nil, err
		}
		return nil, fmt.Errorf("%w: malformed JSON", ErrMessage)
	}
	switch raw.Action {
	case "announce":
		return raw.announce()
	case "scrape":
		return raw.scrape()
	}
	return nil, fmt.Errorf("%w: action must be announce or scrape", ErrMessage)
}

// announce validates and converts an announce, which carries either offers or an answer.
func (j *jsonMessage) announce() (*Message, error) {
	hasNothingLeft := j.Left != nil && *j.Left == 0 // Left counts the bytes that the peer still lacks
	m := &Message{Gone: j.Event == "stopped", Whole: j.Event == "completed" || hasNothingLeft, Offers: j.Offers}
	if j.Peer == nil || json.Unmarshal(j.Hash, &m.Swarm) != nil {
		return nil, fmt.Errorf("%w: info_hash or peer_id is missing", ErrMessage)
	}
	m.Peer = *j.Peer
	if len(j.Offers) > MaxOffers {
		return nil, fmt.Errorf("%w: more than %d offers", ErrMessage, MaxOffers)
	}
	for i := range j.Offers {
		if !j.Offers[i].Offer.valid("offer") {
			return nil, fmt.Errorf("%w: invalid offer", ErrMessage)
		}
	}
	if j.Answer == nil {
		return m, nil
	}
	if j.To == nil || j.Offer == nil || !j.Answer.valid("answer") {
		return nil, fmt.Errorf("%w: invalid answer, or missing to_peer_id or offer_id", ErrMessage)
	}
	m.Answer, m.To, m.OfferID, m.Offers = j.Answer, *j.To, *j.Offer, nil
	return m, nil
}

// valid reports whether d has the given type and a non-empty SDP of at most maxSDPSize bytes, with
// no character below U+0020 other than CR, LF and tab.
func (d *Description) valid(kind string) bool {
	isControl := func(r rune) bool { return r < ' ' && r != '\r' && r != '\n' && r != '\t' }
	return d.Type == kind && d.SDP != "" && len(d.SDP) <= maxSDPSize && !strings.ContainsFunc(d.SDP, isControl)
}

// scrape validates and converts a scrape, whose info_hash is either one ID or a list of IDs.
func (j *jsonMessage) scrape() (*Message, error) {
	m := &Message{Scrape: make([]ID, 1)}
	if json.Unmarshal(j.Hash, &m.Scrape[0]) == nil {
		return m, nil
	}
	err := json.Unmarshal(j.Hash, &m.Scrape)
	if err != nil {
		return nil, fmt.Errorf("%w: scrape must list 1 to %d info hashes", ErrMessage, maxScrapeSwarms)
	}
	if len(m.Scrape) == 0 || len(m.Scrape) > maxScrapeSwarms {
		return nil, fmt.Errorf("%w: scrape must list 1 to %d info hashes", ErrMessage, maxScrapeSwarms)
	}
	return m, nil
}
