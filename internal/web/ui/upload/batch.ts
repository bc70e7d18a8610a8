// Uploads many files one after another, and shows the progress of each.
import { call, failed, path } from "../api/call.ts";
import { privacy } from "../api/lives.ts";
import { addPlaylist, addTo, getPlaylistsOf } from "../api/playlists.ts";
import { getMaking, type UploadDetails } from "../api/uploads.ts";
import { translateCause } from "../cause.ts";
import { el, find } from "../dom.ts";
import { explain } from "../failure.ts";
import { type Args, bytes, type Key, label, number, say } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import "../words/upload.ts";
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
      this.outcome = "ready";
      this.say("upload.batch.ready");
    } catch (error) {
      if (failed(error, 404)) this.fail(explain(error)); // anything else is retried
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

/** Resolves when all files are sent. Their processing is shown until it ends. */
export async function uploadAll(files: File[], details: UploadDetails, playlist: number | undefined): Promise<void> {
  const rows = files.map((file) => new Row(file));
  const stop = new AbortController();
  const summarize = () => {
    const count = (outcome: Row["outcome"]) => number(rows.filter((row) => row.outcome === outcome).length);
    const sent = rows.filter((row) => row.uuid).length;
    const args = { sent: number(sent), total: number(rows.length), ready: count("ready"), failed: count("failed") };
    find<HTMLProgressElement>("#batch-progress").value =
      rows.filter((row) => row.uuid ?? row.outcome).length / rows.length;
    say(find("#batch-status"), "upload.batch.status", args);
  };
  find("#batch-files").replaceChildren(...rows.map((row) => row.element));
  find("#batch").hidden = false;
  find("#batch-heading").focus();
  find("#batch-stop").addEventListener("click", () => stop.abort());
  whileSeen(pollInterval, async () => {
    for (const row of rows.filter((r) => r.uuid && !r.outcome).slice(0, polled)) await row.poll();
    summarize();
    return rows.some((row) => !row.outcome);
  });
  for (const row of rows) {
    try {
      await row.send(details, stop.signal);
      if (row.uuid && playlist !== undefined) await addTo(playlist, row.uuid);
    } catch (error) {
      row.fail(explain(error));
    }
    summarize();
  }
  find("#batch-stop").hidden = true;
  find("#batch-done").hidden = !rows.some((row) => row.uuid);
}
