// Text that people wrote, shown as they wrote it: paragraphs, line breaks and links, nothing else. Pure but for render.
import { el } from "./dom.ts";

export interface Piece {
  text: string;
  /** An http or https address. */
  href?: string;
  /** A moment with which a line begins, in s. */
  at?: number;
}

/** Splits a text at empty lines into paragraphs, those into lines, those into plain text and links. */
export function paragraphs(text: string): Piece[][][] {
  return text
    .replace(/\r\n?/g, "\n")
    .split(/\n[^\S\n]*\n\s*/)
    .map((p) => p.trim())
    .filter(Boolean)
    .map((p) => p.split("\n").map(pieces));
}

function pieces(line: string): Piece[] {
  const list: Piece[] = [];
  const moment = /^(?:(\d{1,2}):)?(\d{1,2}):(\d{2})(?=\s+\S)/.exec(line);
  if (moment) list.push({ text: moment[0], at: Number(moment[1] ?? 0) * 3600 + Number(moment[2]) * 60 + Number(moment[3]) });
  let from = moment?.[0].length ?? 0;
  for (const match of line.matchAll(/\bhttps?:\/\/[^\s<>"'“”«»]+/gi)) {
    const address = trimmed(match[0]);
    if (!isAddress(address)) continue;
    if (match.index > from) list.push({ text: line.slice(from, match.index) });
    list.push({ text: address, href: new URL(address).href });
    from = match.index + address.length;
  }
  if (from < line.length) list.push({ text: line.slice(from) });
  return list;
}

/** Punctuation at the end belongs to the sentence, and a bracket that was not opened in the address to what is around. */
function trimmed(address: string): string {
  for (;;) {
    const last = address.at(-1) ?? "";
    const open = { ")": "(", "]": "[" }[last];
    const unopened = open !== undefined && address.split(last).length > address.split(open).length;
    if (!/[.,;:!?*_~`]/.test(last) && !unopened) return address;
    address = address.slice(0, -1);
  }
}

function isAddress(text: string): boolean {
  try {
    return new URL(text).hostname !== "";
  } catch {
    return false;
  }
}

/**
 * The text as elements. Links to elsewhere say nothing about this page.
 * @param go makes links of the moments with which lines begin, as in a list of what comes when
 */
export function render(text: string, go?: (to: number) => void): HTMLElement[] {
  return paragraphs(text).map((lines) => {
    const p = el("p");
    lines.forEach((line, i) => {
      if (i > 0) p.append(el("br"));
      for (const { text: words, href, at } of line) {
        if (at !== undefined && go) p.append(momentLink(words, at, go));
        else p.append(href === undefined ? words : el("a", { href, rel: "nofollow noopener noreferrer", target: "_blank" }, words));
      }
    });
    return p;
  });
}

function momentLink(words: string, at: number, go: (to: number) => void): HTMLElement {
  const link = el("a", { href: `?start=${at}` }, words);
  link.addEventListener("click", (e) => {
    if (e.ctrlKey || e.metaKey || e.shiftKey) return; // in a page of its own
    e.preventDefault();
    go(at);
  });
  return link;
}
