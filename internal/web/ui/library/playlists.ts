// Turns the M3U files of an uploaded folder into playlists, and reports on each.
import { failed } from "../api/call.ts";
import { addTo, getElements } from "../api/playlists.ts";
import { getAll } from "../api/videos.ts";
import { el, find } from "../dom.ts";
import { explain } from "../failure.ts";
import { bytes, number, say } from "../i18n.ts";
import { playlistNamed } from "../upload/batch.ts";
import { isTemporary, pause } from "../upload/transfer.ts";
import "../words/library.ts";
import { pathOf, playlistName } from "./folder.ts";
import { Folder, maxEntries, maxPlaylistBytes } from "./m3u.ts";

/** Appends the tracks that a playlist lacks, so it can be repeated. A track may be listed several times. */
async function fill(user: string, name: string, tracks: string[], stop: AbortSignal): Promise<void> {
  const playlist = await playlistNamed(user, name);
  if (playlist === undefined) return;
  const elements = await getAll((range) => getElements(String(playlist), range));
  const present = elements.map((element) => element.video?.uuid);
  for (const track of tracks) {
    if (stop.aborted) return;
    const index = present.indexOf(track);
    if (index >= 0) present.splice(index, 1);
    else await addTo(playlist, track);
  }
}

/** Waits out the rate limit on new playlists, and a lost connection. */
async function retry(action: () => Promise<void>, stop: AbortSignal): Promise<void> {
  while (!stop.aborted) {
    try {
      return await action();
    } catch (error) {
      if (!isTemporary(error) || failed(error, 409)) throw error;
      await pause(error, stop);
    }
  }
}

function listMissing(entries: string[]): HTMLElement {
  const summary = el("summary");
  say(summary, "library.import.missing", { n: number(entries.length) });
  const lines = entries.map((text) => el("div", { dir: "auto" }, text));
  return el("details", { open: entries.length <= 10 }, summary, ...lines);
}

export async function importPlaylists(
  user: string,
  playlists: File[],
  uuids: Map<File, string | undefined>,
  stop: AbortSignal,
): Promise<void> {
  const folder = new Folder([...uuids.keys()], pathOf);

  async function importOne(file: File, status: HTMLElement): Promise<void> {
    const data = file.size <= maxPlaylistBytes ? new Uint8Array(await file.arrayBuffer()) : undefined;
    const entries = data && folder.read(pathOf(file), data);
    if (!entries)
      return say(status, "library.import.tooLong", { size: bytes(maxPlaylistBytes), n: number(maxEntries) });
    const tracks: string[] = [];
    const missing: string[] = [];
    for (const entry of entries) {
      const uuid = entry.file && uuids.get(entry.file);
      if (uuid) tracks.push(uuid);
      else missing.push(entry.text);
    }
    if (missing.length > 0) status.after(listMissing(missing));
    if (tracks.length === 0) return say(status, "library.import.none");
    const name = playlistName(file, playlists);
    await retry(() => fill(user, name, tracks, stop), stop);
    if (stop.aborted) say(status, "upload.stopped");
    else say(status, "library.import.done", { name, n: number(tracks.length) });
  }

  for (const file of playlists) {
    const status = el("p", { class: "quiet-text", role: "status" });
    say(status, "upload.batch.waiting");
    find("#batch-files").append(el("li", {}, el("div", { dir: "auto" }, file.name), status));
    try {
      await importOne(file, status);
    } catch (error) {
      const { key, args } = explain(error);
      status.className = "outcome bad";
      say(status, key, args);
    }
  }
}
