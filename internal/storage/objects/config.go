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
	if !isValidEndpoint(c.Endpoint) {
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
	if c.Prefix != "" && !isValidPrefix(c.Prefix) {
		errs = append(errs, fmt.Errorf("prefix is %q: must be empty or a printable ASCII path ending in a slash, such as shoal/", c.Prefix))
	}
	return errors.Join(errs...)
}

// isValidEndpoint reports whether endpoint is an HTTP or HTTPS URL with only a scheme and a host.
func isValidEndpoint(endpoint string) bool {
	u, err := url.Parse(endpoint)
	if err != nil {
		return false
	}
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	hasOtherParts := u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != ""
	return isHTTP && u.Host != "" && !hasOtherParts
}

// isValidPrefix reports whether prefix is a clean relative path in printable ASCII that ends in a
// slash.
func isValidPrefix(prefix string) bool {
	isRelativeFolder := strings.HasSuffix(prefix, "/") && !strings.HasPrefix(prefix, "/")
	isClean := !strings.Contains(prefix, "//") && !strings.Contains("/"+prefix, "/../") && !strings.Contains("/"+prefix, "/./")
	isPrintable := !strings.ContainsFunc(prefix, func(r rune) bool { return r < ' ' || r > '~' })
	return isRelativeFolder && isClean && isPrintable && len(prefix) <= 512
}
