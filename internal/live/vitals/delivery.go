package vitals

import "time"

// The codes of findings about what happens to a stream after ingest, with their keys in
// Finding.Values. The key advised is the bit rate to set in the encoder.
const (
	InternetDown      = "internet_down"       // none
	InternetGaps      = "internet_gaps"       // advised
	InternetAudioOnly = "internet_audio_only" // advised
	InternetReduced   = "internet_reduced"    // advised
	InternetReserve   = "internet_reserve"    // none
	SpareLine         = "spare_line"          // none
	ViewersFreezing   = "viewers_freezing"    // count, percent: of the viewers
	RecordingStopped  = "recording_stopped"   // none
	QuotaExceeded     = "quota_exceeded"      // none
	IngestLost        = "ingest_lost"         // none
)

// Frozen playback becomes a finding once it affects both this many viewers and this share of the
// audience. If fewer are affected, their own connections are probably poor.
const minFreezing, minFreezingPercent = 3, 20

// Reception is how much of a stream arrives.
type Reception string

// The kinds of reception.
const (
	Everything   Reception = "everything"
	LowerQuality Reception = "lower_quality"
	AudioOnly    Reception = "audio_only"
	Gaps         Reception = "gaps"
	Nothing      Reception = "nothing"
	// Idle means that the server is reachable, and that there is no media to send or no request for it.
	Idle Reception = "idle"
)

// Internet describes a stream's way from a venue to its public server.
type Internet struct {
	Server   string    `json:"server" doc:"The public server's name."`
	Viewers  Reception `json:"viewers" enum:"everything,lower_quality,audio_only,gaps,nothing,idle" doc:"What the server's viewers receive."`
	Line     Reception `json:"line" enum:"everything,lower_quality,audio_only,gaps,nothing,idle" doc:"What crosses the line. It can be less while a reserve lasts."`
	LineRate int64     `json:"lineRate" doc:"What the line can carry, in bit/s; 0 if that has not been measured."`
	SentRate int64     `json:"sentRate" doc:"All that the ingest node sends to the server, in bit/s."`
	Advised  int64     `json:"advised" doc:"The bit rate to use if the stream does not fit, in bit/s."`
	Delay    float64   `json:"delay" doc:"The safety delay in seconds; 0 for none."`
	Reserve  float64   `json:"reserve" doc:"For how many seconds the server can play without the line."`
	Spare    bool      `json:"spare" doc:"The spare line is in use."`
}

// Delivery holds what the node knows about a stream besides its frames.
type Delivery struct {
	Internet          *Internet // nil without a public server; immutable
	Viewers, Freezing int
	DeadAir           bool // the decoded audio has been silent for too long
	OnBreak           bool // silence is intended
	IngestLost        bool // the ingest node is unreachable, and this node keeps the broadcast open
}

// Observe records the state of delivery, which applies until the next call.
func (m *Monitor) Observe(d Delivery, at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.base.IsZero() {
		m.base = at
	}
	m.advance(at)
	m.delivery = d
}

// EndDelivery withdraws the findings about delivery, at the end of a broadcast.
func (m *Monitor) EndDelivery() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.delivery, m.conditions[audioSilent] = Delivery{}, condition{}
	m.checked, m.checkedAt = Checked{}, time.Time{}
	m.endOutage()
	clear(m.conditions[firstDeliveryRule:])
}

func (m *Monitor) checkDelivery() {
	d := &m.delivery
	var in Internet
	if d.Internet != nil {
		in = *d.Internet
	}
	m.checkInternet(&in)
	m.evaluate(spareLine, in.Spare)
	share := min(100, percent(d.Freezing, d.Viewers))
	m.evaluate(viewersFreezing, d.Freezing >= minFreezing && share >= minFreezingPercent, float64(d.Freezing), share)
	m.evaluate(ingestLost, d.IngestLost)
	// Without an encoder, a stored video may play as the fallback, and it can be silent too.
	if !m.connected {
		const isLong = 1 // dead air has lasted too long to be a pause
		m.evaluate(audioSilent, d.DeadAir, isLong)
	}
}

func (m *Monitor) checkInternet(in *Internet) {
	m.evaluate(internetDown, in.Viewers == Nothing)
	m.evaluate(internetGaps, in.Viewers == Gaps, float64(in.Advised))
	m.evaluate(internetAudioOnly, in.Viewers == AudioOnly, float64(in.Advised))
	m.evaluate(internetReduced, in.Viewers == LowerQuality, float64(in.Advised))
	// Viewers still get everything although the line does not carry it, so the public server is
	// playing its reserve of delayed media.
	m.evaluate(internetReserve, in.Viewers == Everything && in.Line != Everything && in.Line != Idle)
}
