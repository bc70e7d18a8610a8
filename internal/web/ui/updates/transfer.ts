// Uploading a bundle, or making a node download one.

import { Failure, failed } from "../api/call.ts";
import {
  discardBundle,
  downloadBundle,
  getUpdates,
  type UpdateNode,
  type Updates,
  uploadBundle,
} from "../api/updates.ts";
import { button } from "../buttons.ts";
import { el, find, refill } from "../dom.ts";
import { field, onSubmit } from "../form.ts";
import { t } from "../i18n.ts";
import { filePicker } from "../parts/file-picker.ts";
import { errorText, setText, toFailure } from "./text.ts";

/** Returns one node for each board model, preferring one with a transfer and then the server itself. */
function targets({ nodes, self }: Updates): UpdateNode[] {
  const rank = (n: UpdateNode) => (n.transfer?.active ? 2 : 0) + (n.id === self ? 1 : 0);
  const ready = nodes.filter((n) => n.status === "ready").sort((a, b) => rank(b) - rank(a));
  return ready.filter((n) => ready.find((m) => m.board === n.board) === n);
}

/** Sets up the form, and returns the function that shows a new status in it. */
export function startTransfers(updates: () => Updates, refresh: () => Promise<void>): () => void {
  const form = find<HTMLFormElement>("#bundle-form");
  const board = field<HTMLSelectElement>(form, "board");
  const file = field(form, "file");
  filePicker(file);
  const result = find("#transfer-result");
  const status = find("#transfer-status");
  const progress = find<HTMLProgressElement>("#transfer-progress");
  let upload: { stop: AbortController; sent: number; size: number } | undefined;
  /** Set once this page has started a transfer, so that it reports the success. */
  let started = false;
  const target = () => targets(updates()).find((n) => n.board === board.value);

  const download = button("updates.download", "", result, async () => {
    await downloadBundle(target()?.id ?? "");
    started = true;
    await refresh();
  });
  const stop = button("updates.stop", "", result, async () => {
    started = false;
    if (upload) upload.stop.abort();
    else await discardBundle(target()?.id ?? "");
    await refresh();
  });
  download.id = "download";
  stop.id = "stop-transfer";
  find("#download-actions").append(download);
  find("#transfer .form-actions").append(stop);

  function show(): void {
    const boards = targets(updates()).map((n) => n.board);
    refill(board, [...boards].sort(), () => boards.map((name) => el("option", { value: name }, name)));
    find("#board-row").hidden = boards.length < 2;
    const node = target();
    setText(find("#file-hint"), t("updates.file.hint", { board: board.value }));
    find("#download-row").hidden = !node?.url;
    setText(find("#download-url"), t("updates.url", { url: node?.url ?? "" }));

    const remote = node?.transfer?.source === "node" ? null : node?.transfer;
    const active = upload ?? (remote?.active ? { sent: remote.received, size: remote.size } : undefined);
    find("#transfer").hidden = !active;
    let text = "";
    if (active) {
      progress.value = (100 * active.sent) / (active.size || 1);
      const verifying = active.size > 0 && active.sent >= active.size;
      text = t(`updates.transfer.${verifying ? "verifying" : !upload && remote?.source === "url" ? "url" : "upload"}`);
    } else if (remote?.error && remote.source === "url") {
      text = errorText(toFailure(remote.error));
    } else if (started && node?.bundle) {
      text = t("updates.transfer.done");
    }
    status.className = !active && remote?.error ? "outcome bad" : "outcome";
    setText(status, text);
  }

  async function send(node: string, bundle: File): Promise<void> {
    if (bundle.size > updates().maxSize) throw new Failure(413, "", "update_too_large", 0);
    const mine = { stop: new AbortController(), sent: 0, size: bundle.size };
    upload = mine;
    started = false;
    show();
    try {
      await uploadBundle(node, bundle, mine.stop.signal, (sent) => {
        mine.sent = sent;
        show();
      });
      started = true;
      file.value = "";
    } catch (e) {
      if (mine.stop.signal.aborted) return;
      // Browsers report a network error if the server refuses a file that they are still sending.
      const cause = failed(e, 0) && (await getUpdates()).nodes.find((n) => n.id === node)?.transfer?.error;
      throw cause ? toFailure(cause) : e;
    } finally {
      upload = undefined;
      await refresh();
    }
  }

  onSubmit(form, {
    send: async () => {
      const bundle = file.files?.[0];
      if (bundle) await send(target()?.id ?? "", bundle);
    },
  });
  board.addEventListener("change", show);
  return show;
}
