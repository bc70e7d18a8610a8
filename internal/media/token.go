package media

// TokenKey is the query parameter that carries a media token. The name is PeerTube's.
const TokenKey = "videoFileToken"
