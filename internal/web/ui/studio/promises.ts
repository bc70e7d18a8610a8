// The studio's strip of everything that is turned on for a stream, and the same states in the closed panels.
import { call, path } from "../api/call.ts";
import type { Studio } from "../api/studio.ts";
import type { Reply } from "../api/types.ts";
import { el, find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { known, language, t } from "../i18n.ts";
import { type IconName, icon } from "../icons.ts";
import { itemName } from "../item-name.ts";
import { keyed } from "../keyed.ts";
import { whileSeen } from "../pages/common.ts";
import "../words/promises.ts";
import type { Dock } from "./dock.ts";
import { PromiseProblems, panelOf } from "./promise-problems.ts";
import {
  hasProblem,
  outdated,
  type PromiseState,
  promiseKey,
  type Result,
  stateOf,
  worstResults,
} from "./promise-state.ts";

const pollInterval = 2000; // ms
/** How long an answer is trusted, in ms. */
const answerLifetime = 10_000;

const icons: Record<PromiseState, IconName> = {
  idle: "pause",
  good: "check",
  dismissed: "eyeOff",
  checking: "more",
  unknown: "info",
  warning: "warning",
  failed: "error",
};

/** Stands for all promises while the page knows none of them. */
const everything: Result = { check: "all", state: "unknown", subject: "", name: "", seconds: 0 };

export class Promises {
  readonly problems: PromiseProblems;
  private readonly list = find("#promises");
  private readonly showChips = keyed<Result>(this.list, promiseKey, (result) => this.createChip(result));
  private results: Result[] = [];
  private isTrusted = true;
  private expiry: ReturnType<typeof setTimeout> | undefined;
  private isReplay = false;

  /** @param changed is called when the results may have changed */
  constructor(
    private readonly ref: string,
    private readonly dock: Dock,
    private readonly changed: () => void,
  ) {
    this.problems = new PromiseProblems(ref, dock, () => this.refresh());
  }

  /** The problems that raise an alarm, even while the stream is off the air. */
  get alarms(): Result[] {
    return this.results.filter((result) => hasProblem(result) && !result.quiet);
  }

  show(studio: Studio, after: boolean): void {
    this.isReplay = studio.state === "replay";
    if (!this.expiry) this.start();
    this.list.hidden = after || this.results.length === 0;
    this.showChips(this.results);
    this.problems.show(this.isTrusted ? this.results : [], studio);
    for (const panel of document.querySelectorAll("details[data-checks]")) this.showInPanel(panel);
  }

  async refresh(): Promise<void> {
    if (this.isReplay) return;
    const url = path`/api/v1/shoal/studio/${this.ref}/checks`;
    const reply = await call<Reply<"listChecks">>("GET", url).catch(reportOutage);
    if (!reply) return this.distrust();
    this.results = worstResults(reply.checks);
    this.isTrusted = true;
    this.expireLater();
    this.changed();
  }

  private start(): void {
    this.expireLater();
    whileSeen(pollInterval, () => this.refresh());
  }

  private expireLater(): void {
    clearTimeout(this.expiry);
    this.expiry = setTimeout(() => this.distrust(), answerLifetime);
  }

  private distrust(): void {
    this.results = (this.results.length > 0 ? this.results : [everything]).map(outdated);
    this.isTrusted = false;
    this.changed();
  }

  private createChip(first: Result) {
    let latest = first;
    const chip = el("button", { type: "button", class: "promise", "data-check": first.check });
    chip.addEventListener("click", () =>
      this.dock.reveal(this.problems.cardOf(latest) ?? panelOf(latest) ?? find("#pane-health")),
    );
    const update = (result: Result) => {
      latest = result;
      describe(chip, result, [checkName(result), labelOf(result)].filter(Boolean).join(" · "));
    };
    return { node: el("li", {}, chip), update };
  }

  private showInPanel(panel: Element): void {
    const summary = find("summary", panel);
    const place =
      summary.querySelector(".promise-states") ?? summary.appendChild(el("span", { class: "promise-states" }));
    const results = this.results.filter((result) => panelOf(result) === panel);
    refill(place, [results.map((result) => [result.label, stateOf(result)]), language()], () =>
      results.map((result) => describe(el("span", { class: "promise" }), result, labelOf(result))),
    );
  }
}

/** A newer server may have a check that this page has no name for. */
function checkName({ check }: Result): string {
  const key = `promise.${check}`;
  return known(key) ? t(key) : check.replaceAll("_", " ");
}

function labelOf({ check, label }: Result): string {
  return label ? itemName(check, label) : "";
}

/** A check may have its own word for a problem, such as "not heard". */
function stateName(result: Result): string {
  const own = `promise.${result.check}.broken`;
  const state = stateOf(result);
  return t((state === "warning" || state === "failed") && known(own) ? own : `promise.state.${state}`);
}

/** Fills an element with a promise's icon, name and state. */
function describe(node: HTMLElement, result: Result, name: string): HTMLElement {
  const state = stateOf(result);
  node.setAttribute("data-status", state);
  refill(node, [state, name, language()], () => {
    const words = name ? t("promise.named", { state: stateName(result) }) : stateName(result);
    return [icon(icons[state]), el("span", {}, el("bdi", {}, name), el("span", { class: "promise-state" }, words))];
  });
  return node;
}
