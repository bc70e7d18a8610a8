// The title of the studio's tab.
import { failed } from "../api/call.ts";
import { getStudio, type Studio } from "../api/studio.ts";
import { wordsOf } from "../findings.ts";
import { t } from "../i18n.ts";
import { briefProblem } from "./brief.ts";
import type { Change } from "./poll.ts";
import { findingOf } from "./promise-problems.ts";
import type { Promises } from "./promises.ts";
import { showInTab, whileHidden } from "./tab-title.ts";

export class StudioTab {
  private latest: Change | undefined;

  constructor(
    private readonly ref: string,
    private readonly promises: Promises,
  ) {
    whileHidden(() => this.poll());
  }

  show(change: Change): void {
    // A hidden page is redrawn with old data, whereas poll has the current state.
    if (this.latest && document.visibilityState !== "visible") return;
    this.draw(change);
  }

  private async poll(): Promise<void> {
    if (!this.latest || this.latest.studio.state === "replay") return;
    const { studio: last } = this.latest;
    try {
      const [studio] = await Promise.all([getStudio(this.ref), this.promises.refresh()]);
      this.draw({ studio, reachable: true });
    } catch (error) {
      // A one-time stream that has ended is a video, which the studio's route does not know.
      this.draw(
        failed(error, 404)
          ? { studio: { ...last, state: "replay" }, reachable: true }
          : { studio: last, reachable: false },
      );
    }
  }

  private draw(change: Change): void {
    this.latest = change;
    const { studio, reachable } = change;
    showInTab(studio.live.name, reachable ? this.problemOf(studio) : t("brief.unknown"));
  }

  private problemOf({ state, status, live }: Studio): string {
    if (state === "replay") return "";
    const [alarm] = this.promises.alarms;
    const words = alarm && wordsOf(findingOf(alarm), live.name);
    return briefProblem(status, live.name) || (words ? t(words.title, words.args) : (alarm?.text ?? ""));
  }
}
