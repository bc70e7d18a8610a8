// One problem, as the overview and the studio show it.
import { call, path, query } from "../api/call.ts";
import type { Body, Reply } from "../api/types.ts";
import { button, words } from "../buttons.ts";
import { el } from "../dom.ts";
import { known, number, say } from "../i18n.ts";
import { icon } from "../icons.ts";
import { helpLink } from "../manual/link.ts";
import { technicalDetails } from "./details.ts";
import "../words/overview.ts";
import "../words/problems.ts";

export type Problem = Reply<"listProblems">["problems"][number];

export const problemsUrl = "/api/v1/shoal/problems";

/** The doctor's check, as one word, or else the kind. */
const topicOf = (p: Problem) => p.check?.toLowerCase().split(" ")[0] ?? p.kind;

/** Returns the page that helps with a problem, if there is one. */
function pageOf(p: Problem): string | undefined {
  const studio = path`/studio/${p.subject}`;
  const board = `/admin/nodes${query({ node: p.subject })}#hardware`;
  const network = `/admin/internet${query({ node: p.subject })}#address`;
  const pages: Record<string, string> = {
    dead_air: studio,
    source_lost: studio,
    source_missing: studio,
    stream_failing: studio,
    uplink_poor: studio,
    uplink_down: "/admin/nodes",
    recording_stopped: studio,
    quota_exceeded: studio,
    recording_failed: studio,
    replay_incomplete: studio,
    captions_dropped: studio,
    captions_waiting: "/my/videos",
    change_dropped: "/studio",
    queue_filling: "/admin/nodes",
    node_rejected: "/setup#join",
    review_pending: "/admin/access",
    update_available: "/admin/updates",
    update_failed: "/admin/updates",
    login_expired: "/my/publishing",
    only_copy: "/my/publishing",
    videos_recovered: "/my/videos",
    repaired: "/admin/storage#backup",
    repair_unverified: "/admin/storage#backup",
    file_lost: network,
    bucket_failed: "/admin/storage#bucket",
    backup_failed: "/admin/storage#stored-backups",
    certificate_failed: p.subject.startsWith("internet:") ? "/admin/internet#router" : "/admin/internet#address",
    node_lost: "/admin/nodes",
    no_quorum: "/admin/nodes",
    floating: "/admin/nodes#floating",
    disk_low: "/admin/storage",
    disk_full: "/admin/storage",
    episodes_at_risk: "/admin/storage",
    node_full: "/admin/internet#capacity",
    email_failed: "/admin/automation#email",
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
  say(name, known(title) ? title : "check.unknown", { name: p.name, n: number(p.count ?? 0) });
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
      known(advice) && words("p", advice),
      !!changed && p.kind === "clock_unconfirmed" && clockConfirmation(p.subject, changed),
      helpLink(p.check ? `check.${topic}` : `problem.${topic}`),
      p.detail && technicalDetails(p.detail),
      el("p", { class: "hint age" }),
    ),
    !!changed && actionOf(p, changed),
  );
}
