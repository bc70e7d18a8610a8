package bucketconfig

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/api"
	"shoal/internal/config"
	"shoal/internal/storage/objects"
	"shoal/internal/storage/replica"
)

const (
	// probeTimeout leaves time to reply within the HTTP server's limit for a request.
	probeTimeout = 20 * time.Second
	// probePrefix is beside the backups, so that the same access rules apply to the test object.
	probePrefix    = "backups/write-test-"
	maxNamedVideos = 5
)

var errPublic = errors.New("anyone can read the bucket, which would expose private videos and backups")

type testResult struct {
	Problem string   `json:"problem,omitempty" enum:"failed,denied,missing,full,redirected,public,stranded" doc:"Absent if the change can be saved."`
	Detail  string   `json:"detail,omitempty"`
	Videos  []string `json:"videos,omitempty" doc:"The names of some videos that only the current bucket can supply."`
	Leaves  bool     `json:"leaves" doc:"The current bucket's objects would be left behind."`
	Unknown int      `json:"unknown" doc:"The number of recordings in the new bucket that would become private videos."`
}

// complete tidies pasted values, fills in omitted keys and validates the result.
func (s *setting) complete(current config.S3) error {
	for _, field := range []*string{&s.Endpoint, &s.Bucket, &s.Region, &s.Prefix, &s.AccessKey, &s.SecretKey} {
		*field = strings.TrimSpace(*field)
	}
	if s.Endpoint != "" && !strings.Contains(s.Endpoint, "://") {
		s.Endpoint = "https://" + s.Endpoint
	}
	s.Endpoint = strings.TrimSuffix(s.Endpoint, "/")
	if s.Prefix != "" && !strings.HasSuffix(s.Prefix, "/") {
		s.Prefix += "/"
	}
	// Stored keys are never used with another server.
	if s.AccessKey == "" && s.SecretKey == "" && s.Endpoint == strings.TrimSuffix(current.Endpoint, "/") {
		s.AccessKey = current.AccessKey
		s.SecretKey = string(current.SecretKey)
	}
	err := s.config().Validate()
	if err == nil {
		return nil
	}
	// Each line of the error starts with a configuration key. Report the first line under the API's
	// name for that key, such as "accessKey" for "access_key".
	first, _, _ := strings.Cut(err.Error(), "\n")
	key, text, _ := strings.Cut(first, " ")
	return api.Invalid(strings.Replace(key, "_key", "Key", 1), text)
}

// check tests the next bucket, and whether all recordings stay playable without the current one. A
// recording that only the current bucket can supply is "stranded", and prevents the change. A fault
// of the next bucket is reported in the result, and not as an error.
func (s *Service) check(ctx context.Context, current Location, next setting) (testResult, error) {
	// target stays nil if the change disconnects the bucket.
	var target replica.Bucket
	if next.Endpoint != "" {
		bucket, err := objects.Open(next.config().ClientConfig(), prometheus.NewRegistry())
		if err != nil {
			return describe(err), nil
		}
		defer bucket.Close()
		if err := probe(ctx, bucket, next.Location); err != nil {
			return describe(err), nil
		}
		target = bucket
	}
	if next.sameObjects(current) {
		return testResult{}, nil // the recordings stay where they are
	}
	change, err := s.Replicas.PlanBucketChange(ctx, target)
	if err != nil {
		return testResult{}, err
	}
	result := testResult{Leaves: current.Endpoint != "", Unknown: change.Unknown}
	if result.Leaves && len(change.Stranded) > 0 {
		result.Problem = "stranded"
		result.Detail = fmt.Sprintf("recordings that only the current bucket can supply: %d", len(change.Stranded))
		for _, session := range change.Stranded[:min(len(change.Stranded), maxNamedVideos)] {
			result.Videos = append(result.Videos, s.videoName(ctx, session))
		}
	}
	return result, nil
}

// videoName returns the name of the video that uses a recording, or else the session's UUID.
func (s *Service) videoName(ctx context.Context, session string) string {
	found, err := s.Catalog.Session(ctx, session)
	if err != nil {
		return session
	}
	video, err := s.Catalog.Video(ctx, found.Replay)
	if err != nil {
		return session
	}
	return video.Name
}

// probe lists the bucket, and writes, reads and deletes a small object. It also checks that the
// object cannot be read without keys.
func probe(ctx context.Context, bucket *objects.Bucket, l Location) (err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if err := bucket.Check(ctx); err != nil {
		return err
	}
	name := probePrefix + rand.Text()
	content := []byte(rand.Text())
	if err := bucket.PutBytes(ctx, name, content); err != nil {
		return err
	}
	defer func() {
		removeErr := bucket.Remove(ctx, name)
		// Fail if the test object cannot be deleted. It is acceptable that the bucket has deleted
		// the object but kept its old versions.
		if err == nil && !errors.Is(removeErr, objects.ErrVersionsKept) {
			err = removeErr
		}
	}()
	stored, err := bucket.Read(ctx, name, int64(len(content)))
	if err != nil {
		return err
	}
	if !bytes.Equal(stored, content) {
		return objects.ErrDamaged
	}
	return checkPrivate(ctx, l, name, content)
}

// checkPrivate returns errPublic if an object's content can be read without keys.
func checkPrivate(ctx context.Context, l Location, name string, content []byte) error {
	target, err := url.Parse(l.Endpoint)
	if err != nil {
		return err
	}
	target.Path = "/" + l.Prefix + name
	if l.PathStyle {
		target.Path = "/" + l.Bucket + target.Path
	} else {
		target.Host = l.Bucket + "." + target.Host
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return err
	}
	// Use a transport instead of an http.Client, so that redirects are not followed. The bucket's
	// own client does not follow them either.
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return fmt.Errorf("check that the bucket is private: %w", err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, int64(len(content))))
	// Receiving the content proves that the bucket is public, even if the read then failed.
	if bytes.Equal(body, content) {
		return errPublic
	}
	return err
}

// describe classifies an error of the bucket. Package objects has removed the keys from its text.
func describe(err error) testResult {
	result := testResult{Problem: "failed", Detail: err.Error()}
	for cause, problem := range map[error]string{
		objects.ErrDenied:     "denied",
		objects.ErrNoBucket:   "missing",
		objects.ErrFull:       "full",
		objects.ErrRedirected: "redirected",
		errPublic:             "public",
	} {
		if errors.Is(err, cause) {
			result.Problem = problem
			// Remove the cause's own text, whose advice refers to the configuration file.
			result.Detail = strings.Replace(result.Detail, cause.Error()+"; ", "", 1)
		}
	}
	return result
}
