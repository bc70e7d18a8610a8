// The overview's list of what needs attention.
import { call, path, query } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { button, words } from "../buttons.ts";
import { el, find, refill } from "../dom.ts";
import { hush, known, say, span } from "../i18n.ts";
import { icon } from "../icons.ts";
import { technicalDetails } from "./details.ts";
import "../words/overview.ts";
import "../words/problems.ts";

type Problems = Reply<"listProblems">;
type Problem = Problems["problems"][number];

const url = "/api/v1/shoal/problems";

/** The doctor's check, as one word, or else the kind. */
const topicOf = (p: Problem) => p.check?.toLowerCase().split(" ")[0] ?? p.kind;

/** Returns the page that helps with a problem, if there is one. */
function pageOf(p: Problem): string | undefined {
  const studio = path`/studio/${p.subject}`;
  const board = `/admin/board${query({ node: p.subject })}`;
  const network = `/admin/network${query({ node: p.subject })}`;
  const pages: Record<string, string> = {
    dead_air: studio,
    source_lost: studio,
    node_lost: "/admin/nodes",
    no_quorum: "/admin/nodes",
    floating: "/admin/nodes",
    disk_low: "/admin/storage",
    disk_full: "/admin/storage",
    node_full: "/admin/delivery",
    email_failed: "/admin/alerts",
    network_error: network,
    dns: network,
    certificate: network,
    node_error: board,
    undervoltage: board,
    clock: board,
    temperature: board,
  };
  return pages[topicOf(p)];
}

function item(p: Problem): HTMLElement {
  const topic = topicOf(p);
  const [title, advice] = p.check
    ? [`check.${topic}`, `check.${topic}.advice`]
    : [`problem.${topic}.title`, `problem.${topic}.advice`];
  const href = pageOf(p);
  const name = el(href ? "a" : "span", { href });
  say(name, known(title) ? title : "check.unknown", { name: p.name });
  const severity = p.warning ? "warning" : "error";
  return el(
    "li",
    { class: `finding ${severity}`, "data-problem": topic },
    icon(severity),
    el(
      "div",
      {},
      el("h3", {}, words("span", p.warning ? "overview.warning" : "overview.failure", undefined, "unseen"), " ", name),
      known(advice) && words("p", advice),
      p.detail && technicalDetails(p.detail),
      el("p", { class: "hint age" }),
    ),
  );
}

function show({ problems, checking, email }: Problems): void {
  const list = find("#problems");
  // The ages are updated in place, so that a link keeps the focus.
  refill(
    list,
    problems.map((p) => ({ ...p, seconds: 0 })),
    () => problems.map(item),
  );
  for (const [i, age] of list.querySelectorAll(".age").entries()) {
    const minutes = Math.floor((problems[i]?.seconds ?? 0) / 60);
    if (minutes > 0) say(age, "overview.for", { time: span(minutes * 60) });
    else hush(age);
  }
  const verdict = find("#verdict");
  verdict.className = checking ? "outcome" : "outcome good";
  if (checking) say(verdict, "overview.checking");
  else if (problems.length === 0) say(verdict, "overview.fine");
  else hush(verdict);
  find("#email-offer").hidden = email;
}

export async function refreshProblems(): Promise<void> {
  show(await call<Problems>("GET", url));
}

export function checkButton(): HTMLElement {
  return button("overview.check", "", find("#verdict"), async () => show(await call<Problems>("POST", `${url}/check`)));
}
