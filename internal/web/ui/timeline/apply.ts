// The bar that applies the draft, and follows the edit until it has ended.
import { Failure } from "../api/call.ts";
import { type Edit, getProgress, type Preview, previewEdit, startEdit, type Timeline } from "../api/timeline.ts";
import { find } from "../dom.ts";
import { explain } from "../failure.ts";
import { type Args, bytes, count, hush, type Key, percent, say } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import { trackUnsaved } from "../parts/unsaved.ts";
import type { Draft } from "./draft.ts";
import { contains, periodOf } from "./periods.ts";

const pollInterval = 1000; // ms

export class ApplyBar {
  private readonly button = find("#apply");
  private readonly outcome = find("#apply-outcome");
  private isChecking = false;

  /** @param reload loads the range that the page shows */
  constructor(
    private readonly draft: Draft,
    private readonly reload: () => Promise<Timeline>,
  ) {
    trackUnsaved({ element: find("#editor"), hasChanges: () => draft.isEdited && !draft.isApplying });
    this.button.addEventListener("click", () => void this.apply());
    find("#undo").addEventListener("click", () => {
      hush(this.outcome);
      draft.undo();
      if (!draft.canUndo) find("#next-part").focus(); // the button is hidden now
    });
    find("#editor").addEventListener("click", () => this.outcome.classList.contains("good") && hush(this.outcome));
    const { state } = draft.timeline.edit;
    if (state === "running") this.follow();
    else if (state !== "idle") this.report(`timeline.ended.${state}`);
  }

  draw(): void {
    const { changes, isApplying, canUndo, timeline } = this.draft;
    const isPending = changes.length > 0 && !isApplying;
    this.button.hidden = !isPending;
    find("#undo").hidden = !canUndo || isApplying;
    find("#pending").hidden = !isPending;
    count(find("#pending"), "timeline.changes", changes.length);
    find("#applying").hidden = !isApplying;
    const share = (100 * timeline.edit.done) / Math.max(timeline.edit.total, 1);
    find<HTMLProgressElement>("#apply-progress").value = share;
    find("#apply-share").textContent = percent(Math.floor(share));
  }

  private report(key: Key, args?: Args, tone = "bad"): void {
    say(this.outcome, key, args);
    this.outcome.className = `outcome ${tone}`;
  }

  private async apply(): Promise<void> {
    if (this.isChecking) return;
    this.isChecking = true;
    this.button.setAttribute("aria-disabled", "true");
    this.report("timeline.checking", undefined, "");
    try {
      await this.checkAndStart();
    } catch (error) {
      const { key, args } = explain(error);
      this.report(key, args);
      // The request may have arrived although its reply did not.
      if (error instanceof Failure && error.status === 0) this.refresh().catch(() => this.report(key, args));
    } finally {
      this.isChecking = false;
      this.button.removeAttribute("aria-disabled");
    }
  }

  /** Loads the current version. Returns whether the draft can be applied to it. */
  private async refresh(): Promise<boolean> {
    const isIntact = this.draft.rebase(await this.reload());
    if (this.draft.isApplying) this.follow();
    else if (!isIntact) this.report("timeline.ended.changed");
    return isIntact && !this.draft.isApplying;
  }

  private async checkAndStart(): Promise<void> {
    const { stream } = this.draft.timeline;
    if (!(await this.refresh())) return;
    const preview = await previewEdit(stream, this.edit([]));
    if (!preview.fits) {
      this.report("timeline.noRoom", { needed: bytes(preview.bytes), free: bytes(preview.free) });
      return;
    }
    const { review } = await import("./review.ts");
    hush(this.outcome);
    const kept = await review(preview);
    if (!kept) return;
    const started = await startEdit(stream, this.edit(kept));
    this.draft.showProgress({ state: "running", done: 0, total: started.bytes });
    this.follow();
    this.outcome.focus(); // Apply is hidden now
  }

  /** @param kept the parts that keep their audience */
  private edit(kept: Preview["parts"]): Edit {
    const middles = kept.map(periodOf).map(({ start, end }) => (start + end) / 2);
    const parts = this.draft.changes.map((piece) => ({
      start: new Date(piece.start).toISOString(),
      end: new Date(piece.end).toISOString(),
      talk: piece.talk,
      keepPrivacy: middles.some((middle) => contains(piece, middle)),
    }));
    return { version: this.draft.timeline.version, parts };
  }

  private follow(): void {
    this.report("timeline.applying", undefined, "");
    whileSeen(pollInterval, async () => {
      const progress = await getProgress(this.draft.timeline.stream);
      if (progress.state === "running") {
        this.draft.showProgress(progress);
        return true;
      }
      this.finish(await this.reload());
      return this.draft.isApplying;
    });
  }

  /** An edit that failed has changed nothing, so the draft remains for another try. */
  private finish(timeline: Timeline): void {
    const { draft } = this;
    const { state } = timeline.edit;
    if (state === "running") return;
    const isApplied = state === "idle" && timeline.version !== draft.timeline.version;
    if (isApplied || !draft.isEdited) draft.replace(timeline);
    else draft.rebase(timeline);
    draft.select(draft.index);
    if (isApplied) this.report("timeline.applied", undefined, "good");
    else this.report(`timeline.ended.${state === "idle" ? "failed" : state}`);
  }
}
