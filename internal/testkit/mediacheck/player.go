package mediacheck

import (
	_ "embed" // the page
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
)

//go:embed player.html
var playerPage []byte

// PlayerHandler serves a page that imitates another instance's player and shares media over P2P
// with PeerTube's loaders. The URL's query string selects what to play. The page stores its results
// in the JavaScript variable "seen".
func PlayerHandler() (http.Handler, error) {
	modules := filepath.Join(sourceDir(), "node_modules")
	if _, err := os.Stat(filepath.Join(modules, "p2p-media-loader-core")); errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNotInstalled
	}
	mux := http.NewServeMux()
	mux.Handle("/modules/", http.StripPrefix("/modules/", http.FileServer(http.Dir(modules))))
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = w.Write(playerPage)
	})
	return mux, nil
}
