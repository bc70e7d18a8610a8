package webdav

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"io"
	"net/http"
	"path"
	"strings"

	"shoal/internal/storage/publishing/remote"
)

// WebDAV cannot hide a file from those who can list its folder. A copy that must be neither lost nor
// seen is therefore "sealed": replaced with one encrypted file, whose name says nothing.
//
// The key is the fragment of the sealed copy's URL. A fragment is never sent to the server. The key
// has no field of its own, because an earlier release would drop an unknown field when it saves the
// record.
const (
	sealedName   = "video.sealed"
	keySeparator = "#"
)

// IsSealed reports whether ref is a result of Seal. Its URL is then a secret.
func IsSealed(ref remote.Ref) bool { return strings.Contains(ref.URL, keySeparator) }

// IsOutsideFolder reports whether ref is at the top of a Nextcloud account, which only its owner can list.
func IsOutsideFolder(ref remote.Ref) bool { return strings.HasPrefix(ref.ID, "/") }

// crypt encrypts or decrypts the content of a sealed copy with AES-256 in counter mode. Each key is
// used for one file, so the counter may start at zero.
func crypt(sealed remote.Ref, content io.Reader) (io.Reader, error) {
	_, secret, _ := strings.Cut(sealed.URL, keySeparator)
	key := sha256.Sum256([]byte(secret))
	block, err := aes.NewCipher(key[:])
	if err != nil {
		return nil, err
	}
	return cipher.StreamReader{S: cipher.NewCTR(block, make([]byte, aes.BlockSize)), R: content}, nil
}

// Pacer slows an upload down.
type Pacer interface {
	Pace(context.Context, io.Reader) io.Reader
}

// Seal stores an encrypted version of the copy at from in the folder of a HidingPlace, and verifies it.
// It needs no local disk space. The caller saves the result, and then calls DeleteUnsealed.
func (c *Client) Seal(ctx context.Context, from, hidingPlace remote.Ref, pacer Pacer) (remote.Ref, error) {
	size, err := c.Size(ctx, from)
	if err != nil {
		return remote.Ref{}, err
	}
	folder := c.folderOf(hidingPlace.ID)
	if err := c.createFolder(ctx, folder, http.Header{}); err != nil {
		return remote.Ref{}, err
	}
	sealed := remote.Ref{ID: path.Dir(hidingPlace.ID) + "/" + sealedName, URL: folder + sealedName + keySeparator + rand.Text()}
	original := sha256.New()
	err = c.Download(ctx, from, func(content io.Reader) error {
		encrypted, err := crypt(sealed, io.TeeReader(content, original))
		if err != nil {
			return err
		}
		open := func(_, _ int64) (io.ReadCloser, error) { return io.NopCloser(pacer.Pace(ctx, encrypted)), nil }
		_, err = c.do(ctx, "PUT", folder+sealedName, http.Header{}, remote.File{Open: open}.Range(0, size))
		return err
	})
	if err != nil {
		return remote.Ref{}, err
	}
	stored := sha256.New()
	var storedSize int64
	err = c.Download(ctx, sealed, func(content io.Reader) (err error) {
		storedSize, err = io.Copy(stored, content)
		return err
	})
	if err != nil {
		return remote.Ref{}, err
	}
	if storedSize != size || !bytes.Equal(stored.Sum(nil), original.Sum(nil)) {
		return remote.Ref{}, &remote.Error{Reason: remote.Unexpected, Detail: "The server has not stored the encrypted file correctly."}
	}
	return sealed, nil
}

// DeleteUnsealed deletes all readable files of a sealed copy, which was published at ref. languages
// lists the captions that it may have.
func (c *Client) DeleteUnsealed(ctx context.Context, ref, sealed remote.Ref, languages []string) error {
	for _, extension := range extensions(languages) {
		if err := c.delete(ctx, c.folderOf(sealed.ID)+path.Base(sidecar(ref, extension))); err != nil {
			return err
		}
	}
	return c.Delete(ctx, ref) // in case the server has refused to move it
}
