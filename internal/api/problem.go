package api

// Problem is an error response (RFC 9457) with PeerTube's extensions.
type Problem struct {
	Type   string `json:"type" doc:"A URL that identifies the error code, or about:blank."`
	Title  string `json:"title"`
	Detail string `json:"detail"`
	Status int    `json:"status"`
	Error  string `json:"error" doc:"Same as detail, for older clients."`
	Code   string `json:"code,omitempty" doc:"Machine-readable error code."`
	// Reason gives a more specific cause than Code. It is a separate field, because clients already
	// rely on the value of Code.
	Reason string `json:"reason,omitempty" doc:"no_quorum if the code is unavailable because the node is cut off from its cluster."`
	// InvalidParams holds the validation errors of a query or body, by field.
	InvalidParams map[string]InvalidParam `json:"invalid-params,omitempty"`

	Losses  []Loss `json:"losses,omitempty" doc:"What the change would destroy, if that needs a confirmation."`
	Confirm string `json:"confirm,omitempty" doc:"The value of the header Shoal-Confirm that accepts exactly these losses."`
}

// InvalidParam is a validation error for one field.
type InvalidParam struct {
	Msg      string `json:"msg"`
	Path     string `json:"path"`
	Location string `json:"location" enum:"body,query"`
}
