// The part of Admin > Servers that shows the state of this node's database.
import { summarize } from "../admin/summary.ts";
import { getStatus } from "../api/admin.ts";
import { words } from "../buttons.ts";
import { el, find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { type Key, language, number, say, span, t } from "../i18n.ts";
import "../words/admin.ts";

export async function showStatus(): Promise<void> {
  const s = await getStatus().catch(reportOutage);
  if (!s) return;
  const trouble = find("#node-trouble");
  trouble.hidden = !s.diskFull && !s.error;
  const hasProblem = s.diskFull || Boolean(s.error) || !s.leader;
  summarize("#database", () => [t(hasProblem ? "summary.problem" : "summary.working")], hasProblem);
  if (s.diskFull) say(trouble, "instance.diskFull");
  else if (s.error) say(trouble, "instance.error", { detail: s.error });
  const figures: [Key, string][] = [
    ["instance.node.name", s.node],
    ["instance.node.leader", s.leader],
    ["instance.node.version", s.version],
    ["instance.node.uptime", span(s.uptime)],
    ["instance.node.term", number(s.term)],
    ["instance.node.applied", number(s.applied)],
  ];
  refill(find("#node"), [figures, language()], () =>
    figures.map(([key, value]) => el("div", {}, words("dt", key), el("dd", {}, value || "–"))),
  );
}
