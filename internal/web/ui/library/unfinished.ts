// Lists the uploads that are on the server but not in the library yet, with the state of each.
import { failed, path } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { getMaking } from "../api/uploads.ts";
import { translateCause } from "../cause.ts";
import { el, find } from "../dom.ts";
import { explain } from "../failure.ts";
import { say } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import "../words/upload.ts";

type Upload = NonNullable<Reply<"listTracks">["unfinished"]>[number];

const pollInterval = 3000; // ms
/** How many of the waiting files are polled each time. The server takes them in order. */
const polled = 4;

class Row {
  private readonly status = el("p", { class: "quiet-text" });
  readonly element: HTMLElement;
  state: "unknown" | "waiting" | "failed" | "gone" = "unknown";

  constructor(private readonly upload: Upload) {
    const link = el("a", { href: path`/my/videos/${upload.uuid}`, dir: "auto" }, upload.name);
    this.element = el("li", {}, link, this.status);
  }

  async poll(): Promise<void> {
    try {
      const { stage, node, reason } = await getMaking(this.upload.uuid);
      this.status.className = stage === "failed" ? "outcome bad" : "quiet-text";
      if (stage === "made") {
        this.state = "gone";
        say(this.status, "upload.batch.ready");
      } else if (stage === "failed") {
        this.state = "failed";
        say(this.status, "making.failed", { reason: translateCause(reason) });
      } else {
        this.state = "waiting";
        say(this.status, `making.${stage}`, { node });
      }
    } catch (error) {
      const { key, args } = explain(error);
      this.state = failed(error, 404) ? "gone" : "waiting";
      this.status.className = "outcome bad";
      say(this.status, key, args);
    }
  }
}

export class UnfinishedUploads {
  private readonly rows = new Map<string, Row>();
  private isPolling = false;

  /** Calls onGone when an upload has become a track, or has been deleted. */
  constructor(private readonly onGone: () => void) {}

  /** Shows the server's list, except for the files whose progress this page's own batch shows. */
  show(uploads: Upload[]): void {
    const listed = uploads.filter(({ uuid }) => !document.querySelector(`#batch-files [data-uuid="${uuid}"]`));
    for (const [uuid, row] of this.rows) {
      if (listed.some((upload) => upload.uuid === uuid)) continue;
      row.element.remove();
      this.rows.delete(uuid);
    }
    // The existing rows stay in place, so that a link keeps the focus.
    for (const upload of listed.filter(({ uuid }) => !this.rows.has(uuid))) {
      const row = new Row(upload);
      this.rows.set(upload.uuid, row);
      find("#unfinished-files").append(row.element);
    }
    find("#unfinished").hidden = this.rows.size === 0;
    if (this.isPolling) return;
    this.isPolling = true;
    whileSeen(pollInterval, () => this.poll());
  }

  /** Reports whether any row needs another poll. */
  private async poll(): Promise<boolean> {
    const due = [...this.rowsIn("waiting").slice(0, polled), ...this.rowsIn("unknown")];
    for (const row of due) await row.poll();
    if (due.some((row) => row.state === "gone")) this.onGone();
    this.isPolling = this.rowsIn("waiting").length + this.rowsIn("unknown").length > 0;
    return this.isPolling;
  }

  private rowsIn(state: Row["state"]): Row[] {
    return [...this.rows.values()].filter((row) => row.state === state);
  }
}
