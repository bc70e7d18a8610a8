// Package cea608 extracts the text of channel CC1 from CEA-608 closed captions. It ignores colors,
// styles and the position on the screen, and reports when the source corrects earlier text.
package cea608

import (
	"slices"
	"time"
	"unicode"
)

// CEA-608 sends pairs of bytes that hold either characters or a control code, and that edit a
// screen of 15 rows. Decoder simulates that screen and passes its rows to a transcript
// (Decoder.text), which works out which words are new and which are corrections. To "output" text
// means to pass it on in this way. A source "repaints" when it writes a visible row again from its
// start. Output then waits until the repainting is finished, so that a half-written row is not
// taken for a deletion.

// The character sets, from codes 0x20, 0x1130, 0x1220 and 0x1320.
var (
	basic    = []rune(` !"#$%&'()á+,-./0123456789:;<=>?@ABCDEFGHIJKLMNOPQRSTUVWXYZ[é]íóúabcdefghijklmnopqrstuvwxyzç÷Ññ█`)
	special  = []rune(`®°½¿™¢£♪à èâêîôû`)
	extended = [2][]rune{[]rune(`ÁÉÓÚÜü‘¡*'—©℠•“”ÀÂÇÈÊËëÎÏïÔÙùÛ«»`), []rune(`ÃãÍÌìÒòÕõ{}\^_|~ÄäÖöß¥¤¦ÅåØø┌┐└┘`)}
)

// preambleRows maps the four row bits of a preamble address code to a row.
var preambleRows = [16]int{10, 10, 0, 1, 2, 3, 11, 12, 13, 14, 4, 5, 6, 7, 8, 9}

const (
	screenWidth = 32
	// maxRowLength is twice the width of the screen, because encoders overrun it.
	maxRowLength = 2 * screenWidth
	// maxPaintedRows is how many rows a caption may have.
	maxPaintedRows = 4
)

const (
	// wordTimeout is the pause after which a word, or a screen that is painted again, is finished.
	wordTimeout = time.Second
	// codeTimeout is how long a space or an erasure waits for a code that changes its meaning.
	codeTimeout = 250 * time.Millisecond
	// finalAfter is how long a screen must stay for its text to count as final. Speech recognition
	// corrects itself sooner, whereas prepared captions and lyrics stay for seconds.
	finalAfter = 4 * time.Second
)

type mode uint8

const (
	popOn   mode = iota // a caption is composed off the screen and then shown whole
	rollUp              // characters appear on the last row as they arrive
	paintOn             // characters appear on any row as they arrive
)

// Decoder decodes the byte pairs of field 1. The zero value is ready to use.
type Decoder struct {
	mode         mode
	captioning   bool       // false before the first command, and while the source sends text that is not captions
	otherChannel bool       // the latest control code was for channel CC2
	lastControl  [2]byte    // the previous pair, if it was a control code that may be repeated
	rows         [15][]rune // the pop-on caption that is being composed, or else the screen
	row          int        // index of the cursor's row
	// repainted has a bit for each row on the screen that the source has begun to write again.
	repainted uint16
	// spaced is set if a space has ended a word. An extended character may still replace the space.
	spaced bool
	// erased is set if the screen has just been erased. A caption that follows at once replaces the
	// last one, without a blank screen in between.
	erased    bool
	justShown bool // the current frame has shown a caption

	now, shownAt, erasedAt time.Duration
	text                   transcript
}

// Decode consumes the pairs of the frame with the given time, in presentation order. It returns the
// text that has appeared: whole pop-on captions, or single words in the other modes.
func (d *Decoder) Decode(pairs []byte, at time.Duration) []Piece {
	d.now, d.justShown = at, false
	if at-d.erasedAt > codeTimeout {
		d.finishErasing()
	}
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		d.decodePair(pairs[0]&0x7f, pairs[1]&0x7f) // without the parity bits
	}
	return d.text.take()
}

// decodePair handles either two characters or one control code.
func (d *Decoder) decodePair(a, b byte) {
	// Control codes are normally sent twice, and the repeat is ignored.
	isRepeat := d.lastControl == [2]byte{a, b}
	d.lastControl = [2]byte{}
	isControl := a&0x70 == 0x10
	if !isControl {
		for _, c := range [...]byte{a, b} {
			if c >= 0x20 && !d.otherChannel {
				d.write(basic[c-0x20])
			}
		}
		return
	}
	if isRepeat || b < 0x20 {
		return
	}
	d.lastControl = [2]byte{a, b}
	d.otherChannel = a&0x08 != 0 // this bit selects channel CC2
	if !d.otherChannel {
		d.control(a, b)
	}
}

// Pause tells the decoder that no data has arrived for the given time since the last frame. Once
// their timeouts have passed, it completes a pending word, repainting or erasure, and returns the
// resulting text.
func (d *Decoder) Pause(length time.Duration) []Piece {
	if length > wordTimeout {
		d.lastControl = [2]byte{}
		d.finishText()
	}
	if length > codeTimeout {
		if d.spaced {
			d.endWord()
		}
		d.finishErasing()
	}
	return d.text.take()
}

// control handles a two-byte control code of channel CC1.
func (d *Decoder) control(a, b byte) {
	isExtended := (a == 0x12 || a == 0x13) && b < 0x40
	if d.spaced && !isExtended {
		d.endWord()
	}
	switch {
	case b >= 0x40: // a preamble address code, which moves the cursor
		isIndented := b&0x10 != 0 && b&0x0e != 0
		rowBits := a&7<<1 | b>>5&1 // three bits from the first byte, and one from the second
		d.moveTo(preambleRows[rowBits], isIndented)
	case a == 0x11 && b >= 0x30: // a special character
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

// command handles the second byte of a miscellaneous control code. "Displayed memory" is the
// screen, and "non-displayed memory" is the pop-on caption that is being composed. d.rows holds
// only one of them, depending on the mode, so each erase command clears d.rows only in the matching
// mode.
func (d *Decoder) command(code byte) {
	switch code {
	case 0x20: // resume caption loading
		d.setMode(popOn)
	case 0x21:
		d.backspace()
	case 0x25, 0x26, 0x27: // roll-up captions with 2, 3 or 4 rows
		d.setMode(rollUp)
	case 0x29: // resume direct captioning
		d.setMode(paintOn)
	case 0x2a, 0x2b: // text service
		d.captioning = false
	case 0x2c: // erase displayed memory
		d.finishText()
		d.erased, d.erasedAt = true, d.now
		if d.mode != popOn {
			clear(d.rows[:])
		}
	case 0x2d: // carriage return
		d.startRow()
	case 0x2e: // erase non-displayed memory
		if d.mode == popOn {
			clear(d.rows[:])
		}
	case 0x2f: // end of caption
		d.setMode(popOn)
		d.show()
		clear(d.rows[:])
	}
}

// setMode turns captioning on. If the mode changes, it also outputs the pending text, makes all
// text final, and empties the rows.
func (d *Decoder) setMode(m mode) {
	d.captioning = true
	if m == d.mode {
		return
	}
	d.finishText()
	d.text.commit()
	clear(d.rows[:])
	d.mode = m
}

// moveTo moves the cursor. At the start of a row on the screen, it begins to replace that row.
func (d *Decoder) moveTo(row int, isIndented bool) {
	if !d.captioning {
		return
	}
	if d.mode == rollUp {
		row = d.row // the text moves with the cursor
	}
	d.endWord()
	if d.mode != popOn && !isIndented && hasText(d.rows[row]) {
		// If this row has been rewritten already, the source is starting on yet another version of
		// the screen, so output the previous version first.
		if d.repainted&(1<<row) != 0 {
			d.finishText()
		}
		d.repainted |= 1 << row
		d.rows[row] = nil
	}
	// The caption has all the rows that it may have, so text on a further row starts a new one.
	if d.mode == paintOn && !hasText(d.rows[row]) && len(d.screen()) >= maxPaintedRows {
		d.startRow()
	}
	d.row = row
	d.write(' ') // columns are not tracked, so a space separates the text before and after the move
}

// write appends a character to the current row.
// It does nothing while captioning is off. It first ends the previous word if a space is pending.
// Outside pop-on mode, a visible character also resolves a pending erasure.
func (d *Decoder) write(r rune) {
	if !d.captioning {
		return
	}
	if d.spaced {
		d.endWord()
	}
	switch {
	case d.mode == popOn: // the row is off the screen, so nothing visible changes
	case r == ' ':
		d.spaced = true
	case d.erased && d.mode == paintOn:
		// Painting right after an erasure replaces the last screen, instead of clearing it.
		d.erased = false
		d.repainted |= 1 << d.row
	default:
		d.finishErasing()
	}
	if len(d.rows[d.row]) < maxRowLength {
		d.rows[d.row] = append(d.rows[d.row], r)
	}
}

func (d *Decoder) backspace() {
	d.spaced = false
	if row := d.rows[d.row]; d.captioning && len(row) > 0 {
		d.rows[d.row] = row[:len(row)-1]
	}
}

// endWord outputs the changes on the screen. It outputs nothing in pop-on mode, where the rows are
// not visible yet, while an erasure is pending, or while the source is repainting the screen.
func (d *Decoder) endWord() {
	wasSpaced := d.spaced
	d.spaced = false
	if d.mode == popOn || d.erased {
		return
	}
	if d.repainted == 0 {
		d.text.edit(d.screen())
	}
	// A row far wider than the screen means that the source sends no carriage returns, so start a
	// new row at this word boundary.
	if wasSpaced && len(d.rows[d.row]) > screenWidth*3/2 {
		d.startRow()
	}
}

// finishText outputs all changes on the screen. Unlike endWord, it also ends a repainting.
func (d *Decoder) finishText() {
	if d.repainted != 0 {
		d.repainted = 0
		d.show()
	}
	d.spaced = false
	d.endWord()
}

// startRow makes the text on the screen final, except in pop-on mode.
func (d *Decoder) startRow() {
	if d.mode != popOn {
		d.finishText()
		d.text.commit()
		clear(d.rows[:])
	}
}

// finishErasing outputs a pending erasure, if there is one, as a blank screen.
func (d *Decoder) finishErasing() {
	if d.erased {
		d.erased = false
		d.text.clear()
	}
}

// show outputs a screen that replaces the last one.
func (d *Decoder) show() {
	screen := d.screen()
	if len(screen) == 0 && d.justShown {
		// OBS can put another code between the two copies of "end of caption", so Decode does not
		// recognize the second as a repeat. Ignore it here, or it would blank the new caption.
		return
	}
	wasFinal := d.now-d.shownAt >= finalAfter
	d.text.show(screen, wasFinal, d.erased)
	d.shownAt, d.justShown, d.erased = d.now, true, false
}

// screen returns the rows that have text.
func (d *Decoder) screen() (rows []string) {
	for _, row := range d.rows {
		if hasText(row) {
			rows = append(rows, string(row))
		}
	}
	return rows
}

func hasText(row []rune) bool {
	return slices.ContainsFunc(row, func(r rune) bool { return !unicode.IsSpace(r) })
}
