package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	restshape "shoal/federation/rest/shape"
	"shoal/federation/search/index"
	"shoal/federation/search/sepia"
)

// corpusVersion is part of the cached index's name. Raise it when the corpus changes.
const corpusVersion = 1

// corpus generates videos whose words follow Zipf's law. The most common of its 300,000 words
// appears in about two thirds of the videos. The 20th most common appears in a fifth of them, and
// the 200th in one video out of 40.
type corpus struct {
	*rand.Rand
	ranks *rand.Zipf
}

func newCorpus(seed rand.Source) *corpus {
	r := rand.New(seed)
	return &corpus{r, rand.NewZipf(r, 1.05, 2, 300_000)}
}

// corpusWord returns the made-up word with the given frequency rank. It writes the rank in base 70
// with one syllable per digit, so common words are short.
func corpusWord(rank int) string {
	var word []byte
	// There are 14 consonants times 5 vowels. Adding 70 gives every word at least two syllables.
	for n := rank + 70; n > 0; n /= 70 {
		word = append(word, "bdfgklmnprstvz"[n%70/5], "aeiou"[n%5])
	}
	return string(word)
}

func corpusHost(i int) string { return fmt.Sprintf("tube%d.invalid", i) }

func (c *corpus) text(words int) string {
	all := make([]string, words)
	for i := range all {
		all[i] = corpusWord(int(c.ranks.Uint64()))
	}
	return strings.Join(all, " ")
}

// query returns a search for words whose ranks are in the range [first, last).
func (c *corpus) query(words, first, last int) string {
	all := make([]string, words)
	for i := range all {
		all[i] = corpusWord(first + c.IntN(last-first))
	}
	return "search=" + strings.Join(all, "+")
}

// video returns the nth video, with random metadata. Its date is between 2018 and 2026, about a
// quarter of the descriptions are empty, and durations and views are log-normally distributed.
func (c *corpus) video(host string, n int) *sepia.Video {
	origin, id := "https://"+host, fmt.Sprintf("00000000-0000-4000-8000-%012d", n)
	name := fmt.Sprintf("user%d", c.IntN(100))
	published := time.Unix(1_520_000_000+c.Int64N(250_000_000), 0).UTC()
	description := c.text(max(c.IntN(90)-20, 0))
	v := &sepia.Video{
		VideoBase: restshape.VideoBase{
			UUID: id, URL: origin + "/videos/watch/" + id, Name: c.text(3 + c.IntN(8)),
			Description: restshape.Text(description), TruncatedDescription: restshape.Text(description[:min(len(description), 250)]),
			Category: restshape.Choice{ID: new(1 + c.Int64N(18))}, Licence: restshape.Choice{ID: new(1 + c.Int64N(7))},
			Language: restshape.Language{ID: new([]string{"en", "en", "en", "fr", "fr", "de", "es", "it"}[c.IntN(8)])},
			Privacy:  restshape.Constant{ID: 1, Label: "Public"}, NSFW: c.IntN(25) == 0, IsLive: c.IntN(2000) == 0,
			Duration: int64(math.Exp(6 + 1.4*c.NormFloat64())), Views: int64(math.Exp(3 + 2*c.NormFloat64())),
			ThumbnailPath: "/lazy-static/thumbnails/" + id + ".jpg", EmbedPath: "/videos/embed/" + id,
			CreatedAt: published, UpdatedAt: published, PublishedAt: published,
		},
		Tags:    strings.Fields(c.text(c.IntN(5))),
		Account: sepia.Actor{Name: name, DisplayName: name, Host: host, URL: origin + "/accounts/" + name},
		Channel: sepia.Actor{Name: name + "_channel", DisplayName: name, Host: host, URL: origin + "/video-channels/" + name + "_channel"},
	}
	v.ThumbnailURL, v.EmbedURL = origin+v.ThumbnailPath, origin+v.EmbedPath
	return v
}

// cachedIndex returns the directory of a search index and the hosts that the index covers. It
// builds the index on first use.
func (b *bench) cachedIndex(ctx context.Context) (dir string, hosts []string, err error) {
	for i := 0; i*videosPerHost < b.opt.indexed; i++ {
		hosts = append(hosts, corpusHost(i))
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", nil, err
	}
	dir = filepath.Join(cache, "shoal-bench", fmt.Sprintf("search-%d.%d-%d", index.Version, corpusVersion, b.opt.indexed))
	if _, err := os.Stat(filepath.Join(dir, "index.db")); err == nil {
		return dir, hosts, nil
	}
	b.progress("indexing %d videos in %s; a million take some minutes", b.opt.indexed, dir)
	partial := dir + ".partial"
	if err := errors.Join(os.RemoveAll(partial), os.RemoveAll(dir)); err != nil {
		return "", nil, err
	}
	idx, err := index.Open(ctx, partial)
	if err != nil {
		return "", nil, err
	}
	if err := errors.Join(fillIndex(ctx, idx, hosts, b.opt.indexed), idx.Close()); err != nil {
		return "", nil, err
	}
	return dir, hosts, os.Rename(partial, dir)
}

// fillIndex adds generated videos to the index, using the same calls as the crawler. It does not
// optimize the index afterwards.
func fillIndex(ctx context.Context, idx *index.Index, hosts []string, videos int) error {
	c := newCorpus(rand.NewPCG(1, 0))
	for i, host := range hosts {
		instance, err := idx.AddInstance(ctx, host)
		if err != nil {
			return err
		}
		var entries []index.Entry
		for n := i * videosPerHost; n < min((i+1)*videosPerHost, videos); n++ {
			entries = append(entries, index.Entry{Item: c.video(host, n)})
		}
		// These dates keep the node from crawling the instance.
		instance.Finished, instance.NotBefore = time.Now(), time.Now().AddDate(100, 0, 0)
		const crawlPass = 0 // the number of the crawl that listed the entries
		if err := errors.Join(idx.Put(ctx, instance.ID, sepia.Videos, crawlPass, entries), idx.SaveProgress(ctx, instance)); err != nil {
			return err
		}
	}
	return nil
}
