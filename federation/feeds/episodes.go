package feeds

import (
	"context"
	"html"
	"slices"
	"strings"

	"shoal/federation/links"
	"shoal/internal/catalog"
)

// typeM4A is the type that Apple Podcasts lists for audio in MP4. Apple Podcasts also requires the
// extension .m4a.
const typeM4A = "audio/x-m4a"

// loadPodcast adds a channel's podcast settings and artwork to its feed.
func (h *Handler) loadPodcast(ctx context.Context, f *feed) (err error) {
	if f.podcast, err = h.Podcast(ctx, f.channel.ID); err != nil {
		return err
	}
	path, _, err := h.artworkOf(ctx, f.channel)
	if err != nil {
		return err
	}
	// Use the channel as the author. Podcast directories show the author below the title, where an
	// account name such as "root" would mean nothing.
	f.imageURL, f.author, f.authorURL = f.origin+path, f.channel.DisplayName, f.pageURL
	// An audio-only podcast offers each episode's audio as the main file, and its video as the
	// alternate.
	for n := range f.items {
		if it := &f.items[n]; f.podcast.AudioOnly && it.alternate.url != "" {
			it.media, it.alternate = it.alternate, it.media
		}
	}
	return nil
}

// mediaFiles returns the main file of a replay or upload. If the main file contains video, it also
// returns an audio-only file.
func (h *Handler) mediaFiles(f *feed, v *catalog.Video) (main, audio mediaFile) {
	main, audio = h.mp4Files(f, v)
	mp3Size := h.MP3Size(v) // 0 if there is no MP3 file
	unreadable := main.size == 0
	if unreadable {
		// The size is unknown because the file cannot be read, so estimate it from the recordings.
		for _, r := range v.Recordings {
			main.size += links.ShownBytes(v, r)
		}
	}
	hasVideo := slices.ContainsFunc(v.Recordings, func(r catalog.Recording) bool { return r.HasVideo })
	if hasVideo {
		switch {
		case mp3Size > 0:
			return main, f.mp3File(v, mp3Size)
		case audio.size == 0: // no audio-only file is known
			return main, mediaFile{}
		}
		return main, audio
	}
	// Without video, the audio-only file is returned as the main file, and there is no second file.
	//
	// If the episode's file cannot be read, for example because it is stored only in a bucket, its
	// codec is unknown. Guess that it is MP3 if the item that was added to this channel's feed just
	// before it is MP3. A wrong guess is harmless, because the episode's URL then redirects.
	if unreadable && f.channel != nil && f.lastItemIsMP3() {
		mp3Size = main.size
	}
	if mp3Size > 0 {
		return f.mp3File(v, mp3Size), mediaFile{}
	}
	audio.size = main.size
	return audio, mediaFile{}
}

// mp3File returns an episode's audio as a plain MP3 file, because Apple's players do not open MP3 in
// MP4.
func (f *feed) mp3File(v *catalog.Video, size int64) mediaFile {
	return mediaFile{url: f.origin + strings.TrimSuffix(links.Episode(v), ".m4a") + ".mp3", contentType: typeMP3, size: size}
}

func (f *feed) lastItemIsMP3() bool {
	return len(f.items) > 0 && f.items[len(f.items)-1].media.contentType == typeMP3
}

// mp4Files returns a replay's MP4 files, with sizes of 0 if they are unknown. It prefers ordinary
// MP4 files ("web videos"), because some podcast apps cannot play fragmented ones.
func (h *Handler) mp4Files(f *feed, v *catalog.Video) (main, audio mediaFile) {
	main = mediaFile{url: f.origin + links.WebVideo(v), contentType: typeMP4}
	audio = mediaFile{url: f.origin + links.WebVideoEpisode(v), contentType: typeM4A}
	hasWebVideo := false
	if h.WebVideoSizes != nil {
		main.size, audio.size, hasWebVideo = h.WebVideoSizes(v)
	}
	if !hasWebVideo {
		main.url, audio.url = f.origin+links.File(v), f.origin+links.Episode(v)
		main.size, audio.size = h.Sizes(v)
	}
	return main, audio
}

// medium is the value of podcast:medium.
func (f *feed) medium() string {
	if slices.ContainsFunc(f.items, func(it item) bool { return it.media.contentType == typeMP4 }) {
		return "video"
	}
	return "podcast"
}

// category returns the itunes:category element, with any subcategory nested in it.
func (f *feed) category() xmlElement {
	element := newElement("itunes:category", "", "text", f.podcast.Category)
	if sub := f.podcast.Subcategory; sub != "" {
		element = element.withChildren(newElement("itunes:category", "", "text", sub))
	}
	return element
}

// alternateEnclosure returns the podcast:alternateEnclosure element for m. isDefault is the text of
// its "default" attribute. The arguments of newElement are the element's name, its text, and then
// pairs of an attribute's name and value.
func (m mediaFile) alternateEnclosure(isDefault string) xmlElement {
	return newElement("podcast:alternateEnclosure", "", "type", m.contentType, "length", formatPositive(m.size), "default", isDefault).
		withChildren(newElement("podcast:source", "", "uri", m.url))
}

// rssText returns text for an RSS description. Some apps read a description as HTML and others read
// it as plain text. The text is therefore escaped only if reading it as HTML would change its
// meaning.
func rssText(text string) string {
	if strings.Contains(text, "<") || html.UnescapeString(text) != text {
		return html.EscapeString(text)
	}
	return text
}
