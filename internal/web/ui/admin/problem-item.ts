// One problem, as the overview and the studio show it.
import { call, query } from "../api/call.ts";
import type { Body, Reply } from "../api/types.ts";
import { button, words } from "../buttons.ts";
import { el } from "../dom.ts";
import { known, number, say } from "../i18n.ts";
import { icon } from "../icons.ts";
import { itemName } from "../item-name.ts";
import { helpLink } from "../manual/link.ts";
import { technicalDetails } from "./details.ts";
import "../words/overview.ts";
import "../words/problems.ts";

export type Problem = Reply<"listProblems">["problems"][number];

export const problemsUrl = "/api/v1/shoal/problems";

/** The doctor's check, as one word, or else the kind. */
const topicOf = (p: Problem) => p.check?.toLowerCase().split(" ")[0] ?? p.kind;

/** Returns the page that helps with a problem, if there is one. The server names none for the doctor's findings. */
function pageOf(p: Problem): string | undefined {
  if (!p.check) return p.page;
  const board = `/admin/nodes${query({ node: p.subject })}#hardware`;
  const network = `/admin/internet${query({ node: p.subject })}#address`;
  const pages: Record<string, string> = {
    floating: "/admin/nodes#floating",
    dns: network,
    certificate: network,
    clock: board,
    temperature: board,
  };
  return pages[topicOf(p)];
}

async function dismiss({ kind, subject, event = "" }: Problem): Promise<boolean> {
  await call("POST", `${problemsUrl}/dismiss`, { json: { kind, subject, event } satisfies Body<"dismissProblem"> });
  return true;
}

async function forgetDisk({ subject: node, name }: Problem): Promise<boolean> {
  const { confirmed } = await import("../confirm.ts");
  const { onlyCopiesNotice } = await import("../nodes/only-copies.ts");
  const isConfirmed = await confirmed({
    title: "problem.forget",
    text: "problem.forget.text",
    args: { name },
    yes: "problem.forget",
    details: onlyCopiesNotice(node, true),
  });
  if (!isConfirmed) return false;
  await call("POST", `${problemsUrl}/forget-disk`, { json: { node } satisfies Body<"forgetDisk"> });
  return true;
}

async function showSolved(changed: () => Promise<void>): Promise<void> {
  const heading = document.querySelector("h1"); // takes the focus from the button, which disappears
  heading?.setAttribute("tabindex", "-1");
  heading?.focus({ preventScroll: true });
  await changed();
}

function clockConfirmation(stream: string, changed: () => Promise<void>): HTMLElement {
  const place = el("div", { class: "confirm-clock" });
  void import("../calendar/confirm-clock.ts").then((m) =>
    m.offerClockConfirmation(place, stream, () => showSolved(changed)),
  );
  return place;
}

/** Returns the button that removes a problem from the list, if it has one. */
function actionOf(p: Problem, changed: () => Promise<void>): HTMLElement | false {
  if (!p.event && p.kind !== "disk_missing") return false;
  const outcome = el("p", { class: "outcome", role: "status" });
  const action = button(p.event ? "problem.dismiss" : "problem.forget", "slim", outcome, async () => {
    if (!(await (p.event ? dismiss(p) : forgetDisk(p)))) return;
    await showSolved(changed);
  });
  return el("div", { class: "problem-action" }, action, outcome);
}

/** @param changed reloads the list after an action; only administrators have actions */
export function problemItem(p: Problem, changed?: () => Promise<void>, heading: "h2" | "h3" = "h3"): HTMLElement {
  // Other users are not told which node has lost its disk, and cannot follow the advice.
  const topic = !changed && p.kind.startsWith("disk_") ? "disk_unavailable" : topicOf(p);
  const [title, advice] = p.check
    ? [`check.${topic}`, `check.${topic}.advice`]
    : [`problem.${topic}.title`, `problem.${topic}.advice`];
  const href = pageOf(p);
  const name = el(href ? "a" : "span", { href });
  const args = { name: p.name, item: p.item ? itemName(p.kind, p.item) : "", n: number(p.count ?? 0) };
  say(name, known(title) ? title : "check.unknown", args);
  const severity = p.warning ? "warning" : "error";
  return el(
    "li",
    { class: `finding ${severity}`, "data-problem": topic },
    icon(severity),
    el(
      "div",
      {},
      el(
        heading,
        {},
        words("span", p.warning ? "overview.warning" : "overview.failure", undefined, "unseen"),
        " ",
        name,
      ),
      known(advice) && words("p", advice, args),
      !!changed && p.kind === "clock_unconfirmed" && clockConfirmation(p.subject, changed),
      helpLink(p.check ? `check.${topic}` : `problem.${topic}`),
      p.detail && technicalDetails(p.detail),
      el("p", { class: "hint age" }),
    ),
    !!changed && actionOf(p, changed),
  );
}
