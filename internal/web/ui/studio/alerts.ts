// The studio's alerts about the recordings disk, recordings, repairs and certificates.
import { problemItem, problemsUrl } from "../admin/problem-item.ts";
import { call } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";

/** In ms. */
export const alertsInterval = 5000;

/** @param stream the UUID of the stream that the page is about, if it is about one */
export async function refreshAlerts(admin: boolean, stream?: string): Promise<void> {
  const reply = await call<Reply<"listStudioProblems">>("GET", `${problemsUrl}/studio`).catch(reportOutage);
  if (!reply) return;
  const problems = reply.problems
    // A stream's page leaves out other videos, and shows its broadcast's problems in the strip.
    .filter((p) => stream === undefined || !p.scope || (p.scope === "video" && p.subject === stream))
    .map((p) => ({ ...p, seconds: 0, detail: "" }));
  const changed = admin ? () => refreshAlerts(admin, stream) : undefined;
  refill(find("#alerts"), problems, () => problems.map((p) => problemItem(p, changed, "h2")));
}
