// The problems of a stream's checks, at the top of the Health tab.
import { call, path } from "../api/call.ts";
import type { Finding, Studio } from "../api/studio.ts";
import type { Body } from "../api/types.ts";
import { button, outcome } from "../buttons.ts";
import { el, find } from "../dom.ts";
import { findingItem } from "../findings.ts";
import { language } from "../i18n.ts";
import { keyed } from "../keyed.ts";
import "../words/problems.ts";
import "../words/promises.ts";
import type { Dock } from "./dock.ts";
import { hasProblem, promiseKey, type Result } from "./promise-state.ts";
import { isFromBrowser } from "./status.ts";
import { text } from "./text.ts";

/** Returns the panel with the settings of a result's check, if the user has it. */
export function panelOf({ check }: Result): HTMLElement | undefined {
  return document.querySelector<HTMLElement>(`[data-checks~="${CSS.escape(check)}"]`) ?? undefined;
}

export function findingOf(result: Result): Finding {
  return {
    code: result.reason ?? "",
    severity: result.warning ? "warning" : "error",
    since: new Date(Date.now() - result.seconds * 1000).toISOString(),
    values: { count: result.count ?? 0 },
    text: result.text ?? "",
    items: result.label ? [result.label] : [],
  };
}

/** Unknown results share one card, because they usually have one cause. */
function problemKey(result: Result): string {
  return result.state === "unknown" ? "unchecked" : `${promiseKey(result)}/${result.reason}`;
}

/** Returns the place that already explains a problem: a more exact finding, an alert or a notice. */
function explanationOf({ reason = "", finding }: Result): HTMLElement | undefined {
  if (reason === "recording_stopped") return find<HTMLElement>("#recording-error");
  const alert = `#alerts [data-problem="${CSS.escape(reason)}"]`;
  const selector = finding ? `#findings [data-code="${CSS.escape(finding)}"]` : alert;
  return document.querySelector<HTMLElement>(selector) ?? undefined;
}

interface Card {
  result: Result;
  studio: Studio;
}

export class PromiseProblems {
  private readonly list = find("#promise-problems");
  private readonly showCards = keyed<Card>(
    this.list,
    ({ result, studio }) =>
      JSON.stringify([
        problemKey(result),
        result.event,
        result.warning,
        !panelOf(result),
        studio.live.name,
        language(),
      ]),
    (card) => ({ node: this.createCard(card), update: () => {} }),
  );

  /** @param refresh reloads the results */
  constructor(
    private readonly ref: string,
    private readonly dock: Dock,
    private readonly refresh: () => Promise<void>,
  ) {}

  show(results: Result[], studio: Studio): void {
    const isFinding = ({ finding }: Result) => studio.findings?.some(({ code }) => code === finding);
    const problems = results.filter((result) => hasProblem(result) && !isFinding(result) && !explanationOf(result));
    const distinct = new Map(problems.map((result) => [problemKey(result), result]));
    this.showCards([...distinct.values()].map((result) => ({ result, studio })));
  }

  /** Reports whether a card shows the problem behind a finding. */
  covers({ code }: Finding): boolean {
    return this.list.querySelector(`[data-code="${CSS.escape(code)}"]`) !== null;
  }

  /** Returns the element that explains a result's problem, if it has one. */
  cardOf(result: Result): HTMLElement | undefined {
    if (!hasProblem(result)) return undefined;
    const card = this.list.querySelector<HTMLElement>(`[data-key="${CSS.escape(problemKey(result))}"]`);
    return card ?? explanationOf(result);
  }

  private createCard({ result, studio }: Card): HTMLElement {
    const card = findingItem(findingOf(result), studio.live.name, isFromBrowser(studio));
    card.setAttribute("data-key", problemKey(result));
    const failure = outcome();
    const { event, reason = "" } = result;
    const way = result.state === "bad" && this.wayToSettings(result, studio);
    const dismiss = event && button("problem.dismiss", "slim dismiss", failure, () => this.dismiss({ reason, event }));
    if (way || dismiss) find(":scope > div", card).append(el("div", { class: "form-actions" }, way, dismiss, failure));
    return card;
  }

  private wayToSettings(result: Result, studio: Studio): HTMLElement | undefined {
    const panel = panelOf(result);
    if (panel) {
      const open = text("button", "promise.settings", { type: "button", class: "button slim open-panel" });
      open.addEventListener("click", () => this.dock.reveal(panel));
      return open;
    }
    if (!result.page || result.page === path`/studio/${studio.live.uuid}`) return undefined;
    // Leaving the page would cut off a stream that it sends.
    return text("a", "promise.settings", { class: "button slim", href: result.page, target: "_blank" });
  }

  private async dismiss(json: Body<"dismissCheck">): Promise<void> {
    await call("POST", path`/api/v1/shoal/studio/${this.ref}/checks/dismiss`, { json });
    find("#pane-health").focus(); // the button is about to disappear
    await this.refresh();
  }
}
