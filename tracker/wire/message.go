package wire

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Bounds of what a player may say. A browser's offer has half a kilobyte, and some more for each network of its machine.
const (
	MaxMessage = 64 << 10
	MaxOffers  = 10
	maxSDP     = 8 << 10
	maxScrape  = 16
	idLength   = 20
)

// ErrMessage says that a message is none that a player sends. Its text can be shown.
var ErrMessage = errors.New("invalid WebTorrent tracker message")

// ID is the name of a swarm (its info_hash), a peer or an offer: 20 bytes.
type ID [idLength]byte

// String is the ID in hexadecimal, as people write an info_hash.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// MarshalJSON writes the ID as a binary string.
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

// Description is a session description (RFC 8866) on its way from one browser to another.
type Description struct {
	Type string `json:"type"`
	SDP  string `json:"sdp"`
}

// Offer is an offer of a connection, to whoever the tracker chooses.
type Offer struct {
	ID    ID          `json:"offer_id"`
	Offer Description `json:"offer"`
}

// Message is what a player says: an announcement of itself with offers, an answer to an offer, or a question for numbers.
type Message struct {
	Scrape []ID // swarms whose numbers are asked for; else nil

	Swarm  ID
	Peer   ID
	Gone   bool // it leaves the swarm
	Whole  bool // it has all there is
	Offers []Offer

	Answer  *Description // to an offer; else nil
	To      ID           // whose offer
	OfferID ID           // which one
}

// text is a message as it comes.
type text struct {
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
	var t text
	if len(b) > MaxMessage {
		return nil, fmt.Errorf("%w: message too long", ErrMessage)
	}
	if err := json.Unmarshal(b, &t); err != nil {
		if errors.Is(err, ErrMessage) {
			return nil, err
		}
		return nil, fmt.Errorf("%w: malformed JSON", ErrMessage)
	}
	switch t.Action {
	case "announce":
		return t.announce()
	case "scrape":
		return t.scrape()
	}
	return nil, fmt.Errorf("%w: action must be announce or scrape", ErrMessage)
}

func (t *text) announce() (*Message, error) {
	m := &Message{Gone: t.Event == "stopped", Whole: t.Event == "completed" || t.Left != nil && *t.Left == 0, Offers: t.Offers}
	if t.Peer == nil || json.Unmarshal(t.Hash, &m.Swarm) != nil {
		return nil, fmt.Errorf("%w: info_hash or peer_id is missing", ErrMessage)
	}
	m.Peer = *t.Peer
	if len(t.Offers) > MaxOffers {
		return nil, fmt.Errorf("%w: more than %d offers", ErrMessage, MaxOffers)
	}
	for i := range t.Offers {
		if !t.Offers[i].Offer.is("offer") {
			return nil, fmt.Errorf("%w: invalid offer", ErrMessage)
		}
	}
	if t.Answer == nil {
		return m, nil
	}
	if t.To == nil || t.Offer == nil || !t.Answer.is("answer") {
		return nil, fmt.Errorf("%w: invalid answer, or missing to_peer_id or offer_id", ErrMessage)
	}
	m.Answer, m.To, m.OfferID, m.Offers = t.Answer, *t.To, *t.Offer, nil
	return m, nil
}

// is says whether it is a text that a browser may be given: RFC 8866 knows no control characters but those that end lines.
func (d *Description) is(kind string) bool {
	return d.Type == kind && d.SDP != "" && len(d.SDP) <= maxSDP && !strings.ContainsFunc(d.SDP, func(r rune) bool { return r < ' ' && r != '\r' && r != '\n' && r != '\t' })
}

func (t *text) scrape() (*Message, error) {
	m := &Message{Scrape: make([]ID, 1)}
	if json.Unmarshal(t.Hash, &m.Scrape[0]) == nil {
		return m, nil
	}
	if err := json.Unmarshal(t.Hash, &m.Scrape); err != nil || len(m.Scrape) == 0 || len(m.Scrape) > maxScrape {
		return nil, fmt.Errorf("%w: scrape must list 1 to %d info hashes", ErrMessage, maxScrape)
	}
	return m, nil
}
