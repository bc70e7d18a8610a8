// Arranges live captions, which may arrive word by word, in rows for display over the video.

/** A piece of text from the server. Empty text clears the screen. */
export interface Line {
  id: string;
  /** In ms on the feed's clock. */
  at: number;
  language: string;
  text: string;
  /** Set if the text came with the video, and is thus already in step with it. */
  embedded?: boolean;
  /** New texts for earlier lines. Empty text removes the line. */
  corrections?: { id: string; text: string }[];
}

/** The text of a line that adds nothing, and only corrects others. */
const noText = " ";

const rowLength = 42;
const maxRows = 4;
/** The server corrects nothing that is further back. */
const correctableRows = 100;
// Times are in ms.
const holdTime = 5000;
const timePerCharacter = 80;
/** Newer rows do not push out a row before this time. */
const minDisplay = 1500;

/** Matches text that follows the previous text without a space. */
const attached = /^([,.;:!?…]+(\s|$)|[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}、。\n])/u;

/** Returns what to append to the earlier text. */
export function continuation(earlier: string, text: string): string {
  return earlier === "" || attached.test(text) ? text : ` ${text}`;
}

function textOf(row: Line[]): string {
  return row.reduce((all, { text }) => all + continuation(all, text), "");
}

export class Rows {
  private rows: Line[][] = [];

  add(line: Line): void {
    for (const { id, text } of line.corrections ?? []) this.correct(id, text);
    if (line.text === noText) return;
    const row = this.rows.at(-1);
    const last = row?.at(-1);
    const continues = last?.text && line.text && !last.text.endsWith("\n") && line.at - last.at < holdTime;
    if (row && continues && (textOf(row).length + line.text.length < rowLength || /^[\p{P}\n]+$/u.test(line.text)))
      row.push(line);
    else this.rows.push([line]);
    if (this.rows.length > 20_000) this.rows = this.rows.slice(10_000);
  }

  private correct(id: string, text: string): void {
    for (let i = this.rows.length - 1; i >= Math.max(0, this.rows.length - correctableRows); i--) {
      const row = this.rows[i] ?? [];
      const index = row.findIndex((line) => line.id === id);
      const line = row[index];
      if (!line) continue;
      if (text) row[index] = { ...line, text };
      else row.splice(index, 1);
      if (row.length === 0) this.rows.splice(i, 1);
      return;
    }
  }

  /** Returns the text to show. ageOf tells how long ago a line became due, and is negative until then. */
  text(ageOf: (line: Line) => number): string {
    const shown: string[] = [];
    for (let i = this.rows.length - 1; i >= 0 && shown.length < maxRows; i--) {
      const due = this.rows[i]?.filter((line) => ageOf(line) >= 0) ?? [];
      const last = due.at(-1);
      if (!last) continue;
      const text = textOf(due);
      const full = shown.length >= 2 || shown.join("").length > rowLength;
      if (text === "" || ageOf(last) > (full ? minDisplay : Math.max(holdTime, text.length * timePerCharacter))) break;
      if (text.trim()) shown.unshift(text.trim());
    }
    return shown.join("\n");
  }
}
