// The overview's list of what needs attention.
import { call } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { find, refill } from "../dom.ts";
import { hush, say, span } from "../i18n.ts";
import { problemItem, problemsUrl as url } from "./problem-item.ts";

type Problems = Reply<"listProblems">;

function show({ problems, checking, email }: Problems): void {
  const list = find("#problems");
  // The ages are updated in place, so that a link keeps the focus.
  refill(
    list,
    problems.map((p) => ({ ...p, seconds: 0 })),
    () => problems.map((p) => problemItem(p, refreshProblems)),
  );
  for (const [i, age] of list.querySelectorAll(".age").entries()) {
    const minutes = Math.floor((problems[i]?.seconds ?? 0) / 60);
    if (minutes > 0 && !problems[i]?.event) say(age, "overview.for", { time: span(minutes * 60) });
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
