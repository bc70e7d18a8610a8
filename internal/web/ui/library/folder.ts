// Picks the music and the playlists out of the files that were chosen.

export const audioExtensions = "mp3 mp2 m4a m4b aac aif aiff aifc wma ogg oga opus flac wav mka"
  .split(" ")
  .map((e) => `.${e}`);
export const playlistExtensions = [".m3u", ".m3u8"];

/** What operating systems and file servers add. An album's name can start with "...". */
const hiddenFolder = /^(\.[^.].*|@eaDir|[#@]recycle|#snapshot|\$RECYCLE\.BIN|__MACOSX|System Volume Information)$/i;

type Chosen = Pick<File, "name" | "webkitRelativePath">;

// compat: File.webkitRelativePath is undefined where folders cannot be chosen
export const pathOf = (file: Chosen): string => file.webkitRelativePath || file.name;

function isHidden(file: Chosen): boolean {
  const subfolders = pathOf(file).split("/").slice(1, -1);
  return file.name.startsWith("._") || subfolders.some((name) => hiddenFolder.test(name));
}

/** Returns the visible files with the given extensions, with each album's tracks in order. */
export function filesOfKind<T extends Chosen>(files: T[], extensions: string[]): T[] {
  const { compare } = new Intl.Collator(undefined, { numeric: true });
  return files
    .filter((file) => !isHidden(file) && extensions.some((e) => file.name.toLowerCase().endsWith(e)))
    .sort((a, b) => compare(pathOf(a), pathOf(b)));
}

/** Names a playlist after its file, and also after its folders if another folder has the same name. */
export function playlistName(file: Chosen, all: Chosen[]): string {
  const maxLength = 120;
  const stem = (name: string) => name.replace(/\.m3u8?$/i, "").trim();
  const path = stem(pathOf(file));
  const isShared = all.some((other) => stem(other.name) === stem(file.name) && stem(pathOf(other)) !== path);
  const name = isShared ? path.split("/").slice(1).join(" - ") : stem(file.name);
  return (name || file.name).normalize().slice(-maxLength);
}
