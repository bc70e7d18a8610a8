package shape

// MoQ describes a stream's endpoints for moq-lite, a simplified form of Media over QUIC.
type MoQ struct {
	URL             string `json:"url" doc:"Path of the WebSocket endpoint."`
	WebTransportURL string `json:"webTransportUrl,omitempty" doc:"Absent if WebTransport is off."`
	CertificateHash string `json:"certificateHash,omitempty" doc:"Hexadecimal SHA-256 of the WebTransport certificate, if it is self-signed."`
}
