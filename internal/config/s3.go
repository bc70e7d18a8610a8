package config

import "shoal/internal/storage/objects"

// S3 says where the bucket is that has a copy of every recording.
type S3 struct {
	Endpoint  string `yaml:"endpoint"` // http or https URL, "" for no bucket
	Bucket    string `yaml:"bucket"`
	Region    string `yaml:"region"` // "" to ask the server for it
	AccessKey string `yaml:"access_key"`
	SecretKey Secret `yaml:"secret_key"`
	Prefix    string `yaml:"prefix"`     // in front of all names, such as shoal/
	PathStyle bool   `yaml:"path_style"` // the bucket is named in the path of addresses, not in their host names
}

// Objects is the same for who talks to the server: with the secret.
func (s S3) Objects() objects.Config {
	return objects.Config{
		Endpoint: s.Endpoint, Bucket: s.Bucket, Region: s.Region, AccessKey: s.AccessKey, SecretKey: string(s.SecretKey),
		Prefix: s.Prefix, PathStyle: s.PathStyle,
	}
}

// Validate reports all mistakes at once.
func (s S3) Validate() error { return s.Objects().Validate() }
