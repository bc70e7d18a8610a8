// Package bucketconfig lets administrators choose the S3 bucket in the browser.
//
// The choice is an instance-wide setting, because all nodes must use the same bucket. A node reads
// it when it starts, and restarts to follow a change once it has no live streams. The s3 keys of a
// node's configuration take precedence.
package bucketconfig

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"shoal/internal/catalog/siteconfig"
	"shoal/internal/config"
	"shoal/internal/sys/atomicfile"
)

const (
	settingName = "bucket"
	// copyName is a copy of the setting in the data directory. With it, the recovery page finds the
	// bucket's backups while the database is damaged.
	copyName = "bucket.json"
)

// Location is the part of the setting that is not secret.
type Location struct {
	Endpoint  string `json:"endpoint" narrow:"grant,remove" rule:"line,max=300" doc:"The server's URL, or empty for no bucket."`
	Bucket    string `json:"bucket" narrow:"grant,remove" rule:"line,max=63"`
	Region    string `json:"region" narrow:"none" rule:"line,max=64" doc:"Detected if empty."`
	Prefix    string `json:"prefix" narrow:"grant,remove" rule:"line,max=500"`
	PathStyle bool   `json:"pathStyle" narrow:"none" doc:"Put the bucket in the URL's path instead of its host."`
}

// sameObjects reports whether both locations name the same objects.
func (l Location) sameObjects(other Location) bool {
	return l.Endpoint == other.Endpoint && l.Bucket == other.Bucket && l.Prefix == other.Prefix
}

// setting is the stored value and the body of a request. The zero value means no bucket.
type setting struct {
	Location
	AccessKey string `json:"accessKey" narrow:"none" rule:"line,max=256" doc:"Leave both keys empty to keep them, if the endpoint is unchanged."`
	SecretKey string `json:"secretKey" narrow:"none" rule:"line,max=256"`
}

func (s setting) config() config.S3 {
	return config.S3{
		Endpoint:  s.Endpoint,
		Bucket:    s.Bucket,
		Region:    s.Region,
		Prefix:    s.Prefix,
		PathStyle: s.PathStyle,
		AccessKey: s.AccessKey,
		SecretKey: config.Secret(s.SecretKey),
	}
}

func orNone(s *setting) setting {
	if s == nil {
		return setting{}
	}
	return *s
}

// Apply gives a starting node the bucket that was chosen in the browser, unless cfg has one. The
// setting never keeps a node from starting, so errors are only logged.
func Apply(ctx context.Context, cfg *config.Config, store *siteconfig.Store, log *slog.Logger) {
	if cfg.S3.Endpoint != "" {
		return
	}
	stored, err := siteconfig.Get[setting](ctx, store, settingName)
	if err != nil {
		log.Error("failed to read the S3 bucket's settings", "error", err)
		return
	}
	cfg.S3 = orNone(stored).config()
	if err := saveCopy(filepath.Join(cfg.Data, copyName), orNone(stored)); err != nil {
		log.Warn("failed to save the S3 bucket's settings for the recovery page", "error", err)
	}
}

// IsRevoked reports whether the bucket that Apply gave a node has since been removed or replaced.
// The node keeps its connection until it restarts, but must not add anything to that bucket.
func IsRevoked(ctx context.Context, applied config.S3, store *siteconfig.Store) bool {
	stored, err := siteconfig.Get[setting](ctx, store, settingName)
	if err != nil {
		return true // if in doubt, send nothing to the bucket
	}
	return !orNone(stored).sameObjects(locationOf(applied))
}

// ApplyCopy is like Apply for a node that cannot open its database.
func ApplyCopy(cfg *config.Config) {
	text, err := os.ReadFile(filepath.Join(cfg.Data, copyName))
	if err != nil {
		return
	}
	if cfg.S3.Endpoint != "" {
		return
	}
	var s setting
	if json.Unmarshal(text, &s) == nil && s.config().Validate() == nil {
		cfg.S3 = s.config()
	}
}

// saveCopy writes the setting to path unless the file is current. Without a bucket, it removes the
// file.
func saveCopy(path string, s setting) error {
	old, readErr := os.ReadFile(path) // an unreadable file is simply replaced
	if s.Endpoint == "" {
		if errors.Is(readErr, fs.ErrNotExist) {
			return nil
		}
		return os.Remove(path)
	}
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if bytes.Equal(text, old) {
		return nil
	}
	return atomicfile.Write(path, text, 0o600)
}
