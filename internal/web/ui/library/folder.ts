// Picks the music, the playlists and the covers out of the files that were chosen.

export const audioExtensions = "mp3 mp2 m4a m4b aac aif aiff aifc wma ogg oga opus flac wav mka"
  .split(" ")
  .map((e) => `.${e}`);
export const playlistExtensions = [".m3u", ".m3u8"];
export const imageExtensions = [".jpg", ".jpeg", ".png", ".webp"];

/** The names that music programs give an album's cover, the best first. */
const coverNames = ["cover", "folder", "front", "album", "albumart"];
/** The end of the path of one disc of an album. */
const discFolder = /\/(cd|dis[ck])[ _-]*\d[^/]*\/$/i;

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

/** Returns a function that finds the cover in a track's folder, or for a disc in its album's. */
export function coverFinder<T extends Chosen>(files: T[]): (track: Chosen) => T | undefined {
  const folderOf = (file: Chosen) => pathOf(file).replace(/[^/]*$/, "");
  const images = new Map<string, T>();
  for (const image of filesOfKind(files, imageExtensions)) {
    images.set(folderOf(image) + image.name.toLowerCase().replace(/\.\w+$/, ""), image);
  }
  const coverIn = (folder: string) => coverNames.map((name) => images.get(folder + name)).find(Boolean);
  return (track) => coverIn(folderOf(track)) ?? coverIn(folderOf(track).replace(discFolder, "/"));
}
