package catalog

import (
	"cmp"
	"net/mail"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// Patterns of names and keys.
var (
	// userName and channelName are what PeerTube takes (server/core/helpers/custom-validators/users.ts, video-channels.ts).
	userName    = regexp.MustCompile(`^[a-z0-9._]{1,50}$`)
	channelName = regexp.MustCompile(`^[a-zA-Z0-9\-_.:]{1,50}$`)
	language    = regexp.MustCompile(`^[a-zA-Z0-9-]{1,10}$`)
	// aliasName and streamKey are as the configuration has them.
	aliasName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)
	streamKey = regexp.MustCompile(`^[A-Za-z0-9._~-]{1,128}$`)
)

// reserved are names that the instance has for itself: its ActivityPub actor, and the owner of lives while there is no user.
var reserved = []string{"peertube", systemAccount}

// Lengths, in UTF-16 code units, never fewer than PeerTube counts (server/core/initializers/constants.ts, CONSTRAINTS_FIELDS): other
// instances refuse what is longer.
const (
	minVideoName, maxVideoName = 3, 120
	maxVideoDescription        = 10000
	maxDescription             = 1000 // of an account or a channel
	maxSupport                 = 1000
	maxDisplay                 = 120
	maxTags                    = 5
	minTag, maxTag             = 2, 30
	maxReason                  = 250
	maxInstanceName            = 50
	maxShort                   = 250
	maxLong                    = 50000
	maxEmail                   = 320
	maxPasswords               = 100 // of a video
	maxUnits                   = 1 << 40
)

// checker collects the first mistake of a change. Its methods tidy what they check.
type checker struct{ mistake *state.Refusal }

// err gives the mistake.
func (c *checker) err() error {
	if c.mistake == nil {
		return nil
	}
	return c.mistake
}

// fail notes a mistake, unless there is one.
func (c *checker) fail(format string, args ...any) {
	if c.mistake == nil {
		c.mistake = invalid(format, args...)
	}
}

// units is the length of a text in UTF-16 code units.
func units(text string) int {
	n := 0
	for _, r := range text {
		if n++; r > 0xFFFF {
			n++
		}
	}
	return n
}

// fit cuts a text to a number of UTF-16 code units.
func fit(text string, most int) string {
	n := 0
	for i, r := range text {
		if n++; r > 0xFFFF {
			n++
		}
		if n > most {
			return text[:i]
		}
	}
	return text
}

// text checks a text of several lines. nil is no change.
func (c *checker) text(what string, text *string, least, most int) {
	if text == nil {
		return
	}
	*text = strings.TrimSpace(strings.ReplaceAll(*text, "\r\n", "\n"))
	c.characters(what, *text, "\n\t")
	if n := units(*text); n < least {
		c.fail("The %s is too short: enter at least %d characters.", what, least)
	} else if n > most {
		c.fail("The %s has %d characters: shorten it to %d.", what, n, most)
	}
}

// line checks a text of one line.
func (c *checker) line(what string, text *string, least, most int) {
	if text == nil {
		return
	}
	c.text(what, text, least, most)
	c.characters(what, *text, "")
	if strings.ContainsFunc(*text, turns) {
		c.fail("The %s contains an invisible text-direction control character: remove it.", what)
	}
}

// turns says whether a character changes the order in which others are shown, which may go on behind the text: so a name could make
// the host that follows it look like another one. Texts from right to left need none.
func turns(r rune) bool { return r >= 0x202A && r <= 0x202E || r >= 0x2066 && r <= 0x2069 }

// characters refuses what cannot be shown: other machines, and the state's own checks, make something else of it.
func (c *checker) characters(what, text, allowed string) {
	if !utf8.ValidString(text) {
		c.fail("The %s is not valid UTF-8: type it again.", what)
	}
	for _, r := range text {
		if unicode.IsControl(r) && !strings.ContainsRune(allowed, r) {
			c.fail("The %s contains a control character (%U): remove it.", what, r)
		}
	}
}

// plain makes a line of a text of the program's own, whatever is in it.
func plain(text string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, "?")))
}

// user checks a user's name.
func (c *checker) user(name string) {
	if !userName.MatchString(name) {
		c.fail("Invalid username: use 1 to 50 characters from a-z, 0-9, dot and underscore.")
	}
	c.unreserved(name)
}

// channel checks a channel's name.
func (c *checker) channel(name string) {
	if !channelName.MatchString(name) {
		c.fail("Invalid channel handle: use 1 to 50 characters from a-z, A-Z, 0-9, dot, underscore, hyphen and colon.")
	}
	c.unreserved(name)
}

// unreserved refuses the instance's own names.
func (c *checker) unreserved(name string) {
	for _, r := range reserved {
		if strings.EqualFold(name, r) {
			c.fail("The name %q is reserved: choose another one.", r)
		}
	}
}

// email checks an address; "" is none.
func (c *checker) email(address *string) {
	if address == nil {
		return
	}
	c.line("email address", address, 0, maxEmail)
	if *address == "" {
		return
	}
	if a, err := mail.ParseAddress(*address); err != nil || a.Address != *address {
		c.fail("Invalid email address: use the form name@example.org, or leave it empty.")
	}
}

// role checks a role.
func (c *checker) role(r *Role) {
	if r != nil && (*r < Admin || *r > Ordinary) {
		c.fail("Invalid role %d: use 0 (administrator), 1 (moderator) or 2 (user).", *r)
	}
}

// quota checks a number of bytes that may be Unlimited.
func (c *checker) quota(what string, n *int64) {
	if n != nil && *n < Unlimited {
		c.fail("Invalid %s: enter a number of bytes, or -1 for no limit.", what)
	}
}

// privacy checks a privacy.
func (c *checker) privacy(what string, p *Privacy) {
	if p != nil && (*p < Public || *p > Protected) {
		c.fail("Invalid %s %d: use 1 (public), 2 (unlisted), 3 (private), 4 (internal) or 5 (password protected).", what, *p)
	}
}

// latency checks a latency mode.
func (c *checker) latency(l *Latency) {
	if l != nil && (*l < DefaultLatency || *l > SmallLatency) {
		c.fail("Invalid latency mode %d: use 1 (default), 2 (high) or 3 (low).", *l)
	}
}

// takeover checks a rule of takeover.
func (c *checker) takeover(t *Takeover) {
	if t != nil && *t != RefuseSecond && *t != NewestWins {
		c.fail("Invalid takeover policy %d: use 0 (reject a second encoder) or 1 (replace the current encoder).", *t)
	}
}

// comments checks a comments policy.
func (c *checker) comments(n *int) {
	if n != nil && (*n < 1 || *n > 3) {
		c.fail("Invalid comments policy %d: use 1 (enabled), 2 (disabled) or 3 (requires approval).", *n)
	}
}

// number checks one of PeerTube's numbers of a category or licence; 0 is none.
func (c *checker) number(what string, n *int64) {
	if n != nil && (*n < 0 || *n > maxUnits) {
		c.fail("Invalid %s %d: use its numeric value, or 0 for none.", what, *n)
	}
}

// language checks a language code; "" is none.
func (c *checker) language(code *string) {
	if code != nil && *code != "" && !language.MatchString(*code) {
		c.fail("Invalid language %q: use a code such as en or fr.", *code)
	}
}

// tags checks tags, and gives them without empty and repeated ones.
func (c *checker) tags(tags []string) []string {
	tidy := []string{}
	for _, t := range tags {
		c.line("tag", &t, 0, maxTag)
		if t == "" || containsFold(tidy, t) {
			continue
		}
		if units(t) < minTag {
			c.fail("The tag %q is too short: enter at least %d characters.", t, minTag)
		}
		tidy = append(tidy, t)
	}
	if len(tidy) > maxTags {
		c.fail("Too many tags (%d): use at most %d.", len(tidy), maxTags)
	}
	return tidy
}

// containsFold says whether there is such a tag, as the state compares them: letters of ASCII in either case are the same.
func containsFold(tags []string, tag string) bool {
	for _, t := range tags {
		if asciiLower(t) == asciiLower(tag) {
			return true
		}
	}
	return false
}

// asciiLower is SQLite's NOCASE.
func asciiLower(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			r += 'a' - 'A'
		}
		return r
	}, text)
}

// uuid checks a UUID, and gives its canonical form. "" is a new one.
func (c *checker) uuid(text string) string {
	if text == "" {
		return newUUID()
	}
	id, err := media.ParseLiveID(text)
	if err != nil {
		c.fail("Invalid UUID %q (%v): omit it to generate one.", text, err)
	}
	return string(id)
}

// key checks a stream key.
func (c *checker) key(key string) {
	if !streamKey.MatchString(key) {
		c.fail("Invalid stream key: use 1 to 128 letters, digits or the URL-safe characters . _ ~ and -.")
	}
}

// alias checks an alias; "" is none.
func (c *checker) alias(name string) {
	if name != "" && !aliasName.MatchString(name) {
		c.fail("Invalid stream name %q: use 1 to 63 characters from a-z, 0-9 and hyphen, not starting with a hyphen.", name)
	}
}

// passwords checks how many passwords there are.
func (c *checker) passwords(hashes []string) {
	if len(hashes) > maxPasswords {
		c.fail("Too many passwords (%d): use at most %d.", len(hashes), maxPasswords)
	}
}

// newVideo is what every new video says of itself.
type newVideo struct {
	name, description, support *string
	category, licence          *int64
	language                   *string
	tags                       *[]string
	privacy                    *Privacy // 0 for Public
	passwords                  *[]string
	comments                   *int // 0 for 1, on
}

// newVideo checks a new video, and fills in what it does not say.
func (c *checker) newVideo(v newVideo) {
	*v.privacy, *v.comments = cmp.Or(*v.privacy, Public), cmp.Or(*v.comments, 1)
	c.line("name", v.name, minVideoName, maxVideoName)
	c.text("description", v.description, 0, maxVideoDescription)
	c.text("support text", v.support, 0, maxSupport)
	c.number("category", v.category)
	c.number("licence", v.licence)
	c.language(v.language)
	*v.tags = c.tags(*v.tags)
	c.privacy("privacy", v.privacy)
	c.passwords(*v.passwords)
	c.comments(v.comments)
	if *v.privacy != Protected {
		*v.passwords = nil
	} else if len(*v.passwords) == 0 {
		c.fail(noPassword)
	}
}
