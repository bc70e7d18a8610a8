// Package cea608 extracts the text of channel CC1 from CEA-608 closed captions. It ignores colors,
// styles and the position on the screen.
package cea608

import "strings"

// The character sets, from codes 0x20, 0x1130, 0x1220 and 0x1320.
var (
	basic    = []rune(` !"#$%&'()á+,-./0123456789:;<=>?@ABCDEFGHIJKLMNOPQRSTUVWXYZ[é]íóúabcdefghijklmnopqrstuvwxyzç÷Ññ█`)
	special  = []rune(`®°½¿™¢£♪à èâêîôû`)
	extended = [2][]rune{[]rune(`ÁÉÓÚÜü‘¡*'—©℠•“”ÀÂÇÈÊËëÎÏïÔÙùÛ«»`), []rune(`ÃãÍÌìÒòÕõ{}\^_|~ÄäÖöß¥¤¦ÅåØø┌┐└┘`)}
)

// preambleRows maps the four row bits of a preamble address code to a row.
var preambleRows = [16]int{10, 10, 0, 1, 2, 3, 11, 12, 13, 14, 4, 5, 6, 7, 8, 9}

// maxRowLength is twice the width of the screen, because encoders overrun it.
const maxRowLength = 64

type mode uint8

const (
	unknown mode = iota // before the first command, or during the text service
	popOn               // a caption is composed off the screen and then shown whole
	direct              // roll-up and paint-on: characters appear as they arrive
)

// Decoder decodes the byte pairs of field 1. The zero value is ready to use.
type Decoder struct {
	mode         mode
	otherChannel bool
	lastControl  [2]byte
	rows         [15][]rune // of the pop-on caption that is being composed
	row          int
	word         []rune   // the unfinished word in direct mode
	shown        []string // the rows of the pop-on caption on the screen
	// spaced is set if a space follows word. An extended character may still replace the space.
	spaced    bool
	growing   bool // the caption on the screen continues the one before it
	justShown bool // the current frame has shown a caption
	out       []string
}

// Decode consumes one frame's pairs, in presentation order, and returns the text that has appeared:
// whole pop-on captions, or single words in the other modes. An empty string means that the screen
// was cleared.
func (d *Decoder) Decode(pairs []byte) []string {
	d.out, d.justShown = nil, false
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		a, b := pairs[0]&0x7f, pairs[1]&0x7f
		previous := d.lastControl
		d.lastControl = [2]byte{}
		switch {
		case a&0x70 != 0x10:
			for _, c := range [...]byte{a, b} {
				if c >= 0x20 && !d.otherChannel {
					d.write(basic[c-0x20])
				}
			}
		case previous != [2]byte{a, b} && b >= 0x20: // control codes are normally sent twice
			d.lastControl = [2]byte{a, b}
			d.otherChannel = a&0x08 != 0
			if !d.otherChannel {
				d.control(a, b)
			}
		}
	}
	return d.out
}

// Flush returns the unfinished word, if any. Call it when the data pauses.
func (d *Decoder) Flush() []string {
	d.out, d.lastControl = nil, [2]byte{}
	d.endWord()
	return d.out
}

// AfterSpace reports whether the unfinished word is complete, unless the next code replaces the space
// that follows it.
func (d *Decoder) AfterSpace() bool { return d.spaced }

func (d *Decoder) control(a, b byte) {
	isExtended := (a == 0x12 || a == 0x13) && b < 0x40
	if d.spaced && !isExtended {
		d.endWord()
	}
	switch {
	case b >= 0x40:
		d.row = preambleRows[a&7<<1|b>>5&1]
		d.endWord()
		d.write(' ')
	case a == 0x11 && b >= 0x30:
		d.write(special[b-0x30])
	case a == 0x11, a == 0x17 && b <= 0x23: // a change of style or a tab
		d.write(' ')
	case isExtended: // replaces the approximation that precedes it
		d.backspace()
		d.write(extended[a-0x12][b-0x20])
	case a == 0x14, a == 0x15:
		d.command(b)
	}
}

func (d *Decoder) command(code byte) {
	switch code {
	case 0x20: // resume caption loading
		d.endWord()
		d.mode = popOn
	case 0x21:
		d.backspace()
	case 0x25, 0x26, 0x27, 0x29: // roll-up, resume direct captioning
		d.mode, d.shown = direct, nil
	case 0x2a, 0x2b: // text service
		d.mode = unknown
	case 0x2c: // erase displayed memory
		d.endWord()
		d.out, d.shown = append(d.out, ""), nil
	case 0x2d: // carriage return
		d.endWord()
	case 0x2e: // erase non-displayed memory
		clear(d.rows[:])
	case 0x2f: // end of caption
		d.endWord()
		d.mode = popOn
		d.show()
	}
}

// cursor returns the text to which characters are added.
func (d *Decoder) cursor() *[]rune {
	if d.mode == popOn {
		return &d.rows[d.row]
	}
	return &d.word
}

func (d *Decoder) write(r rune) {
	if d.spaced {
		d.endWord()
	}
	if text := d.cursor(); d.mode == direct && r == ' ' {
		d.spaced = true
	} else if d.mode != unknown && len(*text) < maxRowLength {
		*text = append(*text, r)
	}
}

func (d *Decoder) backspace() {
	if d.spaced {
		d.spaced = false
	} else if text := d.cursor(); d.mode != unknown && len(*text) > 0 {
		*text = (*text)[:len(*text)-1]
	}
}

func (d *Decoder) endWord() {
	d.spaced = false
	if len(d.word) > 0 {
		d.out, d.word = append(d.out, string(d.word)), nil
	}
}

// show outputs the composed caption. A source may imitate roll-up by repeating the last rows with
// more words, and then only those words are output.
func (d *Decoder) show() {
	var rows []string
	for _, row := range d.rows {
		if words := strings.Fields(string(row)); len(words) > 0 {
			rows = append(rows, strings.Join(words, " "))
		}
	}
	clear(d.rows[:])
	if len(rows) == 0 && d.justShown {
		return // OBS can put another code between the two copies of "end of caption"
	}
	previous := d.shown
	d.shown, d.justShown = rows, true
	text := strings.Join(rows, " ")
	if text == strings.Join(previous, " ") {
		return
	}
	added, continues := addedText(previous, text, d.growing)
	d.growing = continues
	if !continues {
		d.out = append(d.out, "")
		added = strings.Join(rows, "\n")
	}
	if added != "" {
		d.out = append(d.out, added)
	}
}
