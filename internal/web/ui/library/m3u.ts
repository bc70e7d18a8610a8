// Reads M3U playlists, and finds their entries among the files of a folder.

export const maxPlaylistBytes = 4 << 20;
export const maxEntries = 10_000;
const maxPathLength = 2048;

/** The format declares no character set. The right one is the one in which the files are found. */
const legacyEncodings = [
  ...[1252, 1250, 1251, 1253, 1254, 1255, 1256, 1257, 874].map((page) => `windows-${page}`),
  ..."macintosh iso-8859-2 koi8-r ibm866 shift_jis gbk big5 euc-kr".split(" "),
];

export interface Entry<T> {
  text: string;
  /** Undefined if no file matches, or several do. */
  file: T | undefined;
}

/** Splits a path for comparison. Windows ignores case, and macOS decomposes accents. */
function partsOf(path: string): string[] {
  const parts: string[] = [];
  for (const part of path.normalize().toLowerCase().split(/[\\/]/)) {
    if (part === "..") parts.pop();
    else if (part !== "." && part !== "") parts.push(part);
  }
  return parts;
}

function decodeUrl(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // a percent sign in a name
  }
}

function encodingsOf(data: Uint8Array): string[] {
  if ((data[0] === 0xff && data[1] === 0xfe) || data[1] === 0) return ["utf-16le"];
  if ((data[0] === 0xfe && data[1] === 0xff) || data[0] === 0) return ["utf-16be"];
  if (data[0] === 0xef && data[1] === 0xbb) return ["utf-8"];
  return new TextDecoder().decode(data).includes("\ufffd") ? [...legacyEncodings, "utf-8"] : ["utf-8"];
}

/** Returns the lines that name a file, or undefined if there are too many. */
function linesOf(text: string): string[] | undefined {
  const lines: string[] = [];
  for (const [line] of text.matchAll(/[^\s\p{Cc}].*/gu)) {
    if (line.startsWith("#")) continue;
    if (lines.length === maxEntries) return undefined;
    const trimmed = line
      .slice(0, maxPathLength)
      .replace(/\p{Cc}/gu, "")
      .trim();
    lines.push(trimmed.replace(/^"(.*)"$/, "$1"));
  }
  return lines;
}

/** The audio files that were chosen together. */
export class Folder<T> {
  private readonly byPath = new Map<string, T>();
  /** By the last parts of the path. An ending that several files share has no value. */
  private readonly byEnding = new Map<string, T | undefined>();
  private readonly topLevel = new Set<T | undefined>();
  private depth = 0;

  /** A path starts with the chosen folder's name, if there is one. */
  constructor(files: T[], pathOf: (file: T) => string) {
    for (const file of files) {
      const parts = partsOf(pathOf(file));
      this.depth = Math.max(this.depth, parts.length);
      this.byPath.set(parts.join("/"), file);
      if (parts.length <= 2) this.topLevel.add(file);
      for (const i of parts.keys()) {
        const ending = parts.slice(i).join("/");
        this.byEnding.set(ending, this.byEnding.has(ending) ? undefined : file);
      }
    }
  }

  /** Returns the entries of the playlist at a path, or undefined if it has more than maxEntries. */
  read(path: string, data: Uint8Array): Entry<T>[] | undefined {
    let best: Entry<T>[] = [];
    let fewestMissing = Infinity;
    const found = new Map<string, T | undefined>(); // most lines are the same in every encoding
    for (const encoding of encodingsOf(data)) {
      const lines = linesOf(new TextDecoder(encoding).decode(data));
      if (!lines) return undefined;
      const entries = lines.map((text) => {
        if (!found.has(text)) found.set(text, this.find(path, text) ?? this.find(path, decodeUrl(text)));
        return { text, file: found.get(text) };
      });
      const missing = entries.filter((entry) => entry.file === undefined).length;
      if (missing < fewestMissing) {
        best = entries;
        fewestMissing = missing;
      }
      if (missing === 0) break;
    }
    return best;
  }

  private find(playlist: string, entry: string): T | undefined {
    if (/^https?:/i.test(entry)) return undefined;
    const exact = this.byPath.get(partsOf(`${playlist}/../${entry}`).join("/"));
    if (exact !== undefined) return exact;
    // The playlist was written in another place. Albums share names such as "01.mp3", so a file in a
    // subfolder must also match by its folder.
    const parts = partsOf(entry);
    for (let length = Math.min(parts.length, this.depth); length > 0; length--) {
      const file = this.byEnding.get(parts.slice(-length).join("/"));
      if (file !== undefined && (length > 1 || parts.length === 1 || this.topLevel.has(file))) return file;
    }
    return undefined;
  }
}
