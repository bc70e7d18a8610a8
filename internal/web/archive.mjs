// Reads and writes dist/bundle.bin. archive.go describes the format.
import { gunzipSync, gzipSync } from "node:zlib";

/** Returns the marker that the server replaces with an asset's name, or with a text in the page's language. */
export const placeholder = (id) => `\0${id}\0`;

/** Returns an archive's stored files by path. */
export function readArchive(archive) {
  const indexEnd = archive.indexOf("\n\n");
  const stored = new Map();
  if (indexEnd < 0) return stored;
  let offset = indexEnd + 2;
  for (const line of archive.toString("utf8", 0, indexEnd).split("\n")) {
    const [size, path] = line.split(" ");
    const end = offset + Number(size);
    stored.set(path, archive.subarray(offset, end));
    offset = end;
  }
  return stored;
}

/** Compresses content. It reuses an earlier result, because zlib's output differs between processors. */
function compress(content, earlier) {
  try {
    if (earlier && gunzipSync(earlier).equals(content)) return earlier;
  } catch {
    // The earlier archive is damaged.
  }
  return gzipSync(content, { level: 9 });
}

/** Replaces the assets' hashed names with placeholders. Otherwise one change would spread to every importer and page. */
function withoutHashes(content, ids) {
  const replace = (name) => (ids.has(`assets/${name}`) ? placeholder(ids.get(`assets/${name}`)) : name);
  return Buffer.from(content.toString().replace(/(?<=\/)[\w-]+-[0-9A-Z]{8}\.\w+/g, replace));
}

/** Returns the assets' IDs by path. */
function uniqueIDs(files) {
  const paths = new Map();
  for (let { id, path } of files.filter((file) => file.id)) {
    while (paths.has(id)) id += "+";
    paths.set(id, path);
  }
  return new Map([...paths].map(([id, path]) => [path, id]));
}

/**
 * Returns the archive of files, each { path, content, id, gzip }. An asset's id must survive changes to its content.
 * Git cannot store the differences between compressed files, so gzip is for those that rarely change.
 */
export function writeArchive(files, earlier) {
  const ids = uniqueIDs(files);
  const sortKey = (file) => ids.get(file.path) ?? file.path;
  const index = [];
  const contents = [];
  for (const file of files.toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))) {
    const path = file.gzip ? `${file.path}.gz` : file.path;
    let stored = file.content;
    if (file.gzip) {
      stored = compress(stored, earlier.get(path));
    } else if (!path.startsWith("pages/") && stored.includes(0)) {
      throw new Error(`${path} contains a NUL byte, which would start a placeholder`);
    } else if (!path.startsWith("texts/")) {
      stored = withoutHashes(stored, ids);
    }
    index.push(`${stored.length} ${path} ${ids.get(file.path) ?? "-"}\n`);
    contents.push(stored);
  }
  return Buffer.concat([Buffer.from(`${index.join("")}\n`), ...contents]);
}
