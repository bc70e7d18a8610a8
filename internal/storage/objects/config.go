package objects

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// Config identifies a bucket. The zero value means that no bucket is configured.
type Config struct {
	Endpoint  string // http or https URL without a path; "" for no bucket
	Bucket    string
	Region    string // if empty, the region is requested from the server
	AccessKey string
	SecretKey string // never logged or shown
	Prefix    string // prepended to all names; empty or ending in a slash
	PathStyle bool   // put the bucket in the path instead of the host name
}

// Validate reports all errors in c. Each error starts with the name of the configuration key.
func (c Config) Validate() error {
	if c.Endpoint == "" {
		if c.Bucket != "" || c.AccessKey != "" || c.SecretKey != "" {
			return errors.New("endpoint is required when other s3 options are set: use the server's URL, such as https://s3.example.org")
		}
		return nil
	}
	var errs []error
	u, err := url.Parse(c.Endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" {
		errs = append(errs, errors.New("endpoint must be a URL with only a scheme and host, such as https://s3.example.org"))
	}
	if err := s3utils.CheckValidBucketName(c.Bucket); err != nil {
		errs = append(errs, fmt.Errorf("bucket is %q: must be 3 to 63 lowercase letters, digits, dots and hyphens", c.Bucket))
	}
	if c.AccessKey == "" {
		errs = append(errs, errors.New("access_key is required: use a key with read, write, list and delete permissions on the bucket"))
	}
	if c.SecretKey == "" {
		errs = append(errs, errors.New("secret_key is required: use the secret for s3.access_key"))
	}
	if c.Prefix != "" && (!strings.HasSuffix(c.Prefix, "/") || strings.HasPrefix(c.Prefix, "/") || strings.Contains(c.Prefix, "//") ||
		strings.Contains("/"+c.Prefix, "/../") || strings.Contains("/"+c.Prefix, "/./") || len(c.Prefix) > 512 || strings.ContainsFunc(c.Prefix, func(r rune) bool { return r < ' ' || r > '~' })) {
		errs = append(errs, fmt.Errorf("prefix is %q: must be empty or a printable ASCII path ending in a slash, such as shoal/", c.Prefix))
	}
	return errors.Join(errs...)
}
