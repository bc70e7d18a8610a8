package config

import "shoal/internal/storage/objects"

// S3 configures the bucket that stores a copy of every recording.
type S3 struct {
	Endpoint  string `yaml:"endpoint"` // http or https URL, "" for no bucket
	Bucket    string `yaml:"bucket"`
	Region    string `yaml:"region"` // "" to query the server
	AccessKey string `yaml:"access_key"`
	SecretKey Secret `yaml:"secret_key"`
	Prefix    string `yaml:"prefix"`     // prepended to object names, such as shoal/
	PathStyle bool   `yaml:"path_style"` // put the bucket in the URL's path instead of its host
}

// ClientConfig returns the client configuration, which includes the plain secret key.
func (s S3) ClientConfig() objects.Config {
	return objects.Config{
		Endpoint: s.Endpoint, Bucket: s.Bucket, Region: s.Region, AccessKey: s.AccessKey, SecretKey: string(s.SecretKey),
		Prefix: s.Prefix, PathStyle: s.PathStyle,
	}
}

// Validate reports all invalid fields at once.
func (s S3) Validate() error { return s.ClientConfig().Validate() }
