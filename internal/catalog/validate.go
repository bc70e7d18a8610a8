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
	// userNamePattern and channelNamePattern match what PeerTube accepts
	// (server/core/helpers/custom-validators/users.ts, video-channels.ts).
	userNamePattern    = regexp.MustCompile(`^[a-z0-9._]{1,50}$`)
	channelNamePattern = regexp.MustCompile(`^[a-zA-Z0-9\-_.:]{1,50}$`)
	languagePattern    = regexp.MustCompile(`^[a-zA-Z0-9-]{1,10}$`)
	// aliasPattern and streamKeyPattern match the rules of the configuration file.
	aliasPattern     = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)
	streamKeyPattern = regexp.MustCompile(`^[A-Za-z0-9._~-]{1,128}$`)
)

// reservedNames lists the instance's own names: its ActivityPub actor, and the account that owns
// configured streams until there is an administrator.
var reservedNames = []string{"peertube", systemAccount}

// Length limits (PeerTube's server/core/initializers/constants.ts, CONSTRAINTS_FIELDS). Remote
// instances reject longer values. Shoal counts UTF-16 code units, which never gives a shorter
// length than PeerTube's way of counting.
const (
	minVideoName, maxVideoName = 3, 120
	maxVideoDescription        = 10000
	maxDescription             = 1000 // of an account or a channel
	maxSupport                 = 1000
	maxDisplayName             = 120
	maxTags                    = 5
	minTag, maxTag             = 2, 30
	maxReason                  = 250
	maxInstanceName            = 50
	maxShortDescription        = 250
	maxLongText                = 50000
	maxEmail                   = 320
	maxPasswords               = 100 // per video
	maxNumber                  = 1 << 40
)

// checker validates input and records the first error. Some of its methods also normalize the value
// in place. Methods that take a pointer accept nil, which means that the field is unchanged.
type checker struct{ refusal *state.Refusal }

// err returns the first error, or nil.
func (c *checker) err() error {
	if c.refusal == nil {
		return nil
	}
	return c.refusal
}

// fail records an error, unless there already is one.
func (c *checker) fail(format string, args ...any) {
	if c.refusal == nil {
		c.refusal = invalid(format, args...)
	}
}

// utf16Len returns the length of text in UTF-16 code units.
func utf16Len(text string) int {
	n := 0
	for _, r := range text {
		n++
		if r > 0xFFFF { // takes two code units
			n++
		}
	}
	return n
}

// truncateUTF16 truncates text to at most the given number of UTF-16 code units.
func truncateUTF16(text string, limit int) string {
	n := 0
	for i, r := range text {
		n++
		if r > 0xFFFF { // takes two code units
			n++
		}
		if n > limit {
			return text[:i]
		}
	}
	return text
}

// text trims and checks a multi-line text.
func (c *checker) text(label string, text *string, minimum, limit int) {
	if text == nil {
		return
	}
	*text = strings.TrimSpace(strings.ReplaceAll(*text, "\r\n", "\n"))
	c.characters(label, *text, "\n\t")
	if n := utf16Len(*text); n < minimum {
		c.fail("The %s is too short: enter at least %d characters.", label, minimum)
	} else if n > limit {
		c.fail("The %s has %d characters: shorten it to %d.", label, n, limit)
	}
}

// line trims and checks a single-line text.
func (c *checker) line(label string, text *string, minimum, limit int) {
	if text == nil {
		return
	}
	c.text(label, text, minimum, limit)
	c.characters(label, *text, "") // also reject the newlines and tabs that c.text allows
	if strings.ContainsFunc(*text, isBidiControl) {
		c.fail("The %s contains an invisible text-direction control character: remove it.", label)
	}
}

// isBidiControl reports whether r is a bidirectional embedding, override or isolate control. Their
// effect can extend past the text, so a name could disguise the host that follows it. Right-to-left
// text does not need them.
func isBidiControl(r rune) bool { return r >= 0x202A && r <= 0x202E || r >= 0x2066 && r <= 0x2069 }

// characters rejects invalid UTF-8, and control characters that are not in the allowed set. Such
// characters cannot be displayed, and would not survive encoding and federation unchanged.
func (c *checker) characters(label, text, allowed string) {
	if !utf8.ValidString(text) {
		c.fail("The %s is not valid UTF-8: type it again.", label)
	}
	for _, r := range text {
		if unicode.IsControl(r) && !strings.ContainsRune(allowed, r) {
			c.fail("The %s contains a control character (%U): remove it.", label, r)
		}
	}
}

// singleLine turns any program-generated text into a single line of valid UTF-8.
func singleLine(text string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, "?")))
}

// user checks a username.
func (c *checker) user(name string) {
	if !userNamePattern.MatchString(name) {
		c.fail("Invalid username: use 1 to 50 characters from a-z, 0-9, dot and underscore.")
	}
	c.notReserved(name)
}

// channel checks a channel's name.
func (c *checker) channel(name string) {
	if !channelNamePattern.MatchString(name) {
		c.fail("Invalid channel handle: use 1 to 50 characters from a-z, A-Z, 0-9, dot, underscore, hyphen and colon.")
	}
	c.notReserved(name)
}

// notReserved rejects the instance's own names.
func (c *checker) notReserved(name string) {
	for _, r := range reservedNames {
		if strings.EqualFold(name, r) {
			c.fail("The name %q is reserved: choose another one.", r)
		}
	}
}

// email checks an email address, which may be empty.
func (c *checker) email(address *string) {
	if address == nil {
		return
	}
	c.line("email address", address, 0, maxEmail)
	if *address == "" {
		return
	}
	if !isPlainAddress(*address) {
		c.fail("Invalid email address: use the form name@example.org, or leave it empty.")
	}
}

// isPlainAddress reports whether text is an email address without a name or angle brackets.
func isPlainAddress(text string) bool {
	a, err := mail.ParseAddress(text)
	if err != nil {
		return false
	}
	return a.Address == text
}

func (c *checker) role(r *Role) {
	if r != nil && (*r < Admin || *r > RegularUser) {
		c.fail("Invalid role %d: use 0 (administrator), 1 (moderator) or 2 (user).", *r)
	}
}

// quota checks a number of bytes that may be Unlimited.
func (c *checker) quota(label string, n *int64) {
	if n != nil && *n < Unlimited {
		c.fail("Invalid %s: enter a number of bytes, or -1 for no limit.", label)
	}
}

func (c *checker) privacy(label string, p *Privacy) {
	if p != nil && (*p < Public || *p > PasswordProtected) {
		c.fail("Invalid %s %d: use 1 (public), 2 (unlisted), 3 (private), 4 (internal) or 5 (password protected).", label, *p)
	}
}

func (c *checker) latency(l *Latency) {
	if l != nil && (*l < DefaultLatency || *l > SmallLatency) {
		c.fail("Invalid latency mode %d: use 1 (default), 2 (high) or 3 (low).", *l)
	}
}

func (c *checker) takeover(t *Takeover) {
	if t != nil && *t != RefuseSecond && *t != NewestWins {
		c.fail("Invalid takeover policy %d: use 0 (reject a second encoder) or 1 (replace the current encoder).", *t)
	}
}

func (c *checker) comments(n *int) {
	if n != nil && (*n < 1 || *n > 3) {
		c.fail("Invalid comments policy %d: use 1 (enabled), 2 (disabled) or 3 (requires approval).", *n)
	}
}

// number checks a PeerTube category or licence ID, or a similar number. 0 means none.
func (c *checker) number(label string, n *int64) {
	if n != nil && (*n < 0 || *n > maxNumber) {
		c.fail("Invalid %s %d: use its numeric value, or 0 for none.", label, *n)
	}
}

// language checks a language code, which may be empty.
func (c *checker) language(code *string) {
	if code != nil && *code != "" && !languagePattern.MatchString(*code) {
		c.fail("Invalid language %q: use a code such as en or fr.", *code)
	}
}

// tags checks tags, and returns them without empty and duplicate ones.
func (c *checker) tags(tags []string) []string {
	cleaned := []string{}
	for _, t := range tags {
		c.line("tag", &t, 0, maxTag)
		if t == "" || containsFold(cleaned, t) {
			continue
		}
		if utf16Len(t) < minTag {
			c.fail("The tag %q is too short: enter at least %d characters.", t, minTag)
		}
		cleaned = append(cleaned, t)
	}
	if len(cleaned) > maxTags {
		c.fail("Too many tags (%d): use at most %d.", len(cleaned), maxTags)
	}
	return cleaned
}

// containsFold reports whether tags contains tag, ignoring ASCII case as the database does.
func containsFold(tags []string, tag string) bool {
	for _, t := range tags {
		if asciiLower(t) == asciiLower(tag) {
			return true
		}
	}
	return false
}

// asciiLower folds case like SQLite's NOCASE collation.
func asciiLower(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			r += 'a' - 'A'
		}
		return r
	}, text)
}

// uuid checks a UUID and returns its canonical form. For "", it returns a new UUID.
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
	if !streamKeyPattern.MatchString(key) {
		c.fail("Invalid stream key: use 1 to 128 letters, digits or the URL-safe characters . _ ~ and -.")
	}
}

// alias checks an alias, which may be empty.
func (c *checker) alias(name string) {
	if name != "" && !aliasPattern.MatchString(name) {
		c.fail("Invalid stream name %q: use 1 to 63 characters from a-z, 0-9 and hyphen, not starting with a hyphen.", name)
	}
}

// passwords checks the number of passwords.
func (c *checker) passwords(hashes []string) {
	if len(hashes) > maxPasswords {
		c.fail("Too many passwords (%d): use at most %d.", len(hashes), maxPasswords)
	}
}

// newVideo points to the fields that new streams and uploads have in common.
type newVideo struct {
	name, description, support *string
	category, licence          *int64
	language                   *string
	tags                       *[]string
	privacy                    *Privacy // 0 for Public
	passwords                  *[]string
	comments                   *int // 0 for 1 (enabled)
}

// newVideo checks a new video and fills in its defaults.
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
	if *v.privacy != PasswordProtected {
		*v.passwords = nil
	} else if len(*v.passwords) == 0 {
		c.fail(noPasswordMessage)
	}
}
