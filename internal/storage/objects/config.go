package objects

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// Config says where the bucket is. The zero value is none.
type Config struct {
	Endpoint  string // http or https URL without a path; "" for no bucket
	Bucket    string
	Region    string // "" to ask the server for it
	AccessKey string
	SecretKey string // is shown nowhere
	Prefix    string // in front of all names: "" or something that ends in a slash
	PathStyle bool   // the bucket is named in the path, not in the host name
}

// Validate reports all mistakes at once; each begins with the key it is about.
func (c Config) Validate() error {
	if c.Endpoint == "" {
		if c.Bucket != "" || c.AccessKey != "" || c.SecretKey != "" {
			return errors.New("endpoint is not set although other keys of s3 are: give the server's URL, such as https://s3.example.org")
		}
		return nil
	}
	var errs []error
	u, err := url.Parse(c.Endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" {
		errs = append(errs, errors.New("endpoint is no URL of scheme and host alone: give one such as https://s3.example.org"))
	}
	if err := s3utils.CheckValidBucketName(c.Bucket); err != nil {
		errs = append(errs, fmt.Errorf("bucket is %q, which is no bucket's name: give 3 to 63 lower-case letters, digits, dots and dashes", c.Bucket))
	}
	if c.AccessKey == "" {
		errs = append(errs, errors.New("access_key is missing: give the one that may read, write, list and delete in the bucket"))
	}
	if c.SecretKey == "" {
		errs = append(errs, errors.New("secret_key is missing: give the one that belongs to s3.access_key"))
	}
	if c.Prefix != "" && (!strings.HasSuffix(c.Prefix, "/") || strings.HasPrefix(c.Prefix, "/") || strings.Contains(c.Prefix, "//") ||
		strings.Contains("/"+c.Prefix, "/../") || strings.Contains("/"+c.Prefix, "/./") || len(c.Prefix) > 512 || strings.ContainsFunc(c.Prefix, func(r rune) bool { return r < ' ' || r > '~' })) {
		errs = append(errs, fmt.Errorf("prefix is %q: give nothing, or names of printable ASCII that each end in a slash, such as shoal/", c.Prefix))
	}
	return errors.Join(errs...)
}
