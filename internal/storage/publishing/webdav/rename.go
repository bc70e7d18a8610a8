package webdav

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"strings"

	"golang.org/x/text/unicode/norm"

	"shoal/internal/storage/publishing/remote"
)

// PlaceFor returns where a copy belongs if its video has the given title. It returns the zero value
// if the copy is there already.
func (c *Client) PlaceFor(ref remote.Ref, title string) remote.Ref {
	id, err := url.PathUnescape(ref.ID)
	if err != nil {
		return remote.Ref{}
	}
	folder, file := path.Split(id)
	oldName, name := strings.TrimSuffix(file, ".mp4"), fileName(title)
	// Some servers take these names for the same one, and would overwrite the copy with itself.
	if strings.EqualFold(norm.NFC.String(oldName), norm.NFC.String(name)) {
		return remote.Ref{}
	}
	// The folder's name is the date, the title and a key, separated by spaces; see copyID.
	words := strings.Fields(path.Clean(folder))
	date, key := words[0], words[len(words)-1]
	id = copyID(date, name, key)
	return remote.Ref{ID: id, URL: c.URL + id}
}

// Rename gives a copy's folder and files the names of a result of PlaceFor. languages lists the
// captions that the copy may have. Rename continues an earlier call that was interrupted.
func (c *Client) Rename(ctx context.Context, from, to remote.Ref, languages []string) error {
	// Move the folder as a whole, which keeps its shares and the files that people have added.
	moved := remote.Ref{ID: path.Dir(to.ID) + "/" + path.Base(from.ID)}
	if err := c.Move(ctx, from, moved); err != nil {
		return err
	}
	for _, extension := range extensions(languages) {
		size, err := c.size(ctx, sidecar(moved, extension))
		if err != nil {
			return err
		}
		if size < 0 { // the copy has no such file, or it has been renamed already
			continue
		}
		if err := c.move(ctx, c.URL+sidecar(moved, extension), c.URL+sidecar(to, extension), http.Header{}); err != nil {
			return err
		}
	}
	return nil
}

// extensions lists the endings of all files that a copy may have.
func extensions(languages []string) []string {
	all := []string{"mp4", "txt", "jpg"}
	for _, language := range languages {
		all = append(all, language+".vtt")
	}
	return all
}
