// Uploads many files one after another, and shows the progress of each.
import { call, failed, path } from "../api/call.ts";
import { privacy } from "../api/lives.ts";
import { addPlaylist, addTo, getPlaces, getPlaylistsOf } from "../api/playlists.ts";
import { getMaking, type UploadDetails } from "../api/uploads.ts";
import { translateCause } from "../cause.ts";
import { el, find } from "../dom.ts";
import { explain } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { type Args, bytes, type Key, label, number, remember, say } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import "../words/upload.ts";
import { lostTrack } from "./tracks.ts";
import { isTemporary, nameOf, pause, Transfer } from "./transfer.ts";

const pollInterval = 2000; // ms
/** How many of the files that wait for processing are polled. The node takes them in order. */
const polled = 4;

class Row {
  private readonly name = el("div", { dir: "auto" });
  private readonly bar = el("progress", { class: "progress", max: "1", value: "0", hidden: true });
  private readonly status = el("p", { class: "quiet-text" });
  readonly element = el("li", {}, this.name, this.bar, this.status);
  uuid: string | undefined;
  outcome: "ready" | "failed" | undefined;

  constructor(readonly file: File) {
    this.name.textContent = file.name;
    label(this.bar, "upload.progress");
    this.say("upload.batch.waiting");
  }

  private say(key: Key, args?: Args): void {
    say(this.status, key, args);
  }

  fail({ key, args }: { key: Key; args?: Args }): void {
    this.outcome = "failed";
    this.bar.hidden = true;
    this.status.className = "outcome bad";
    this.say(key, args);
  }

  async send(details: UploadDetails, stop: AbortSignal): Promise<void> {
    const { file } = this;
    if (file.size === 0) return this.fail({ key: "upload.empty" });
    let transfer: Transfer | undefined;
    while (!transfer && !stop.aborted) {
      try {
        transfer = await Transfer.begin(file, { ...details, name: nameOf(file), nameFromTags: true });
      } catch (error) {
        // The node keeps only so many files that it has not processed yet.
        if (!isTemporary(error) || error.code === "upload_no_ffmpeg") throw error;
        await pause(error, stop);
      }
    }
    const progress = (sent: number) => {
      this.bar.hidden = sent === file.size;
      this.bar.value = sent / file.size;
      this.say("upload.sending", { done: bytes(sent), size: bytes(file.size) });
    };
    this.uuid = await transfer?.finish(stop, progress, (lost) => lost && this.say("upload.broken"));
    if (this.uuid) this.say("making.waiting");
    else this.fail({ key: "upload.stopped" });
  }

  async poll(): Promise<void> {
    const { uuid = "" } = this;
    try {
      const { stage, node, reason } = await getMaking(uuid);
      if (stage === "failed") return this.fail({ key: "making.failed", args: { reason: translateCause(reason) } });
      if (stage !== "made") return this.say(`making.${stage}`, { node });
      const { name } = await call<{ name: string }>("GET", path`/api/v1/videos/${uuid}`);
      this.name.replaceChildren(el("a", { href: path`/my/videos/${uuid}` }, name));
      const isIncomplete = await lostTrack(uuid);
      if (this.outcome) return; // it could not be added to the playlist
      this.outcome = "ready";
      this.say(isIncomplete ? "making.track" : "upload.batch.ready");
    } catch (error) {
      if (failed(error, 404)) this.fail(explain(error));
      else reportOutage(error); // the next poll tries again
    }
  }
}

/** Suggests a user's playlists in the form. */
export async function offerPlaylists(user: string): Promise<void> {
  const playlists = await getPlaylistsOf(user);
  find("#upload-playlists").replaceChildren(...playlists.map((p) => el("option", { value: p.displayName })));
}

/** Returns the ID of a user's playlist, and creates it if necessary. */
export async function playlistNamed(user: string, displayName: string): Promise<number | undefined> {
  if (displayName === "") return undefined;
  const existing = (await getPlaylistsOf(user)).find((p) => p.displayName === displayName);
  return (existing ?? (await addPlaylist({ displayName, privacy: privacy.private }))).id;
}

/** Stops the previous batch from writing its status. */
let latestBatch: Row[] | undefined;

interface Hooks {
  /** Called for each processed file. With it, the page lists the finished files itself. */
  onReady?: () => void;
  /** Called for each file that is on the node, also if an earlier batch has sent it. */
  onFileSent?: (file: File, uuid: string) => Promise<void>;
  /** Unless the batch is stopped, gets the files' UUIDs before the page says that it can be closed. */
  onAllSent?: (uuids: Map<File, string | undefined>, stop: AbortSignal) => Promise<void>;
}

/** Resolves when all files are sent. Their processing is shown until it ends. */
export async function uploadAll(
  files: File[],
  details: UploadDetails,
  playlist: number | undefined,
  { onReady, onFileSent, onAllSent }: Hooks = {},
): Promise<void> {
  const rows: Row[] = []; // only of the files whose turn has come, because a folder may have thousands
  const stop = new AbortController();
  let sending = true;
  latestBatch = rows;
  const summarize = () => {
    if (latestBatch !== rows) return;
    const count = (outcome: Row["outcome"]) => number(rows.filter((row) => row.outcome === outcome).length);
    const sent = rows.filter((row) => row.uuid).length;
    const args = { sent: number(sent), total: number(files.length), ready: count("ready"), failed: count("failed") };
    find<HTMLProgressElement>("#batch-progress").value =
      rows.filter((row) => row.uuid ?? row.outcome).length / files.length;
    say(find("#batch-status"), "upload.batch.status", args);
  };
  find("#batch-done").hidden = true;
  find("#batch").hidden = find("#batch-stop").hidden = false;
  find("#batch-heading").focus();
  find("#batch-stop").onclick = () => stop.abort();
  whileSeen(pollInterval, async () => {
    let unfinished = 0;
    for (const row of rows.filter((r) => r.uuid && !r.outcome)) {
      await row.poll();
      if (row.outcome === "ready" && onReady) {
        row.element.remove();
        onReady();
      }
      if (!row.outcome && ++unfinished === polled) break;
    }
    summarize();
    return sending || rows.some((row) => !row.outcome);
  });
  for (const file of files) {
    if (stop.signal.aborted) break;
    const row = new Row(file);
    rows.push(row);
    find("#batch-files").append(row.element);
    try {
      await sendOnce(row, details, playlist, stop.signal);
      if (row.uuid) await onFileSent?.(file, row.uuid);
    } catch (error) {
      row.fail(explain(error));
      find("#batch-files").append(row.element);
      // The remaining files would fail too.
      if (failed(error, 401) || (isTemporary(error) && error.code === "upload_no_ffmpeg")) stop.abort();
    }
    summarize();
  }
  if (!stop.signal.aborted) await onAllSent?.(new Map(rows.map((row) => [row.file, row.uuid])), stop.signal);
  sending = false;
  find("#batch-stop").hidden = true;
  find("#batch-done").hidden = stop.signal.aborted || !rows.some((row) => row.uuid);
}

/** Sends a file and adds it to a playlist. For music, it skips what an earlier batch has done. */
async function sendOnce(
  row: Row,
  details: UploadDetails,
  playlist: number | undefined,
  stop: AbortSignal,
): Promise<void> {
  const { findSent, sentKey } = await import("./sent.ts");
  const key = details.storeAsMp3 ? await sentKey(row.file, details.channelId) : undefined;
  const earlier = key ? await findSent(key) : undefined;
  if (earlier) row.uuid = earlier.uuid;
  else await row.send(details, stop);
  if (!row.uuid) return;
  row.element.setAttribute("data-uuid", row.uuid); // the library does not list it again
  if (key) remember(key, row.uuid);
  if (playlist === undefined) return;
  const places = earlier ? await getPlaces(earlier.id) : [];
  if (!places.some(({ playlistId }) => playlistId === playlist)) await addTo(playlist, row.uuid);
}
