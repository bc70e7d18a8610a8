package wire

import (
	"bytes"
	"encoding/json"
	"time"
)

// Count is how many peers a swarm has.
type Count struct {
	Whole   int // Whole is the number of seeders, which have the complete content.
	Partial int // Partial is the number of leechers, which are all other peers.
}

// AppendAnnounced appends the reply to an announce, with the next interval and the peer counts.
func AppendAnnounced(b []byte, swarm ID, interval time.Duration, count Count) []byte {
	return appendJSON(b, struct {
		Action     string `json:"action"`
		Interval   int    `json:"interval"`
		Hash       ID     `json:"info_hash"`
		Complete   int    `json:"complete"`
		Incomplete int    `json:"incomplete"`
	}{"announce", int(interval / time.Second), swarm, count.Whole, count.Partial})
}

// relayedMessage is the JSON form of a relayed offer or answer.
type relayedMessage struct {
	Action string       `json:"action"`
	Hash   ID           `json:"info_hash"`
	Peer   ID           `json:"peer_id"`
	ID     ID           `json:"offer_id"`
	Offer  *Description `json:"offer,omitempty"`
	Answer *Description `json:"answer,omitempty"`
}

// AppendOffer appends the message that relays an offer.
func AppendOffer(b []byte, swarm, from ID, o *Offer) []byte {
	return appendJSON(b, relayedMessage{Action: "announce", Hash: swarm, Peer: from, ID: o.ID, Offer: &o.Offer})
}

// AppendAnswer appends the message that relays an answer to the offering peer.
func AppendAnswer(b []byte, m *Message) []byte {
	return appendJSON(b, relayedMessage{Action: "announce", Hash: m.Swarm, Peer: m.Peer, ID: m.OfferID, Answer: m.Answer})
}

// AppendScraped appends the reply to a scrape.
func AppendScraped(b []byte, swarms []ID, counts []Count) []byte {
	type file struct {
		Complete   int `json:"complete"`
		Incomplete int `json:"incomplete"`
		Downloaded int `json:"downloaded"`
	}
	files := make(map[string]file, len(swarms))
	for i, id := range swarms {
		// The key is the swarm's ID as a binary string, with one character for each byte.
		name := make([]rune, len(id))
		for k, c := range id {
			name[k] = rune(c)
		}
		files[string(name)] = file{Complete: counts[i].Whole, Incomplete: counts[i].Partial}
	}
	return appendJSON(b, map[string]any{"action": "scrape", "files": files})
}

// AppendFailure appends an error reply. The reason appears in the browser's console.
func AppendFailure(b []byte, swarm *ID, reason string) []byte {
	return appendJSON(b, struct {
		Action string `json:"action"`
		Hash   *ID    `json:"info_hash,omitempty"`
		Reason string `json:"failure reason"`
	}{"announce", swarm, reason})
}

// appendJSON encodes v without HTML escaping, which players do not need. This keeps a relayed
// message within twice its original size.
func appendJSON(b []byte, v any) []byte {
	text := bytes.NewBuffer(b)
	e := json.NewEncoder(text)
	e.SetEscapeHTML(false)
	_ = e.Encode(v) // these types always encode
	return bytes.TrimSuffix(text.Bytes(), []byte("\n"))
}
