// The studio's alerts about the recordings disk, recordings, repairs and certificates.
import { problemItem, problemsUrl } from "../admin/problem-item.ts";
import { call } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";

const streamKinds = [
  "recording_stopped",
  "recording_failed",
  "replay_incomplete",
  "captions_dropped",
  "captions_waiting",
  "quota_exceeded",
  "source_missing",
  "clock_unconfirmed",
];

/** In ms. */
export const alertsInterval = 5000;

/** @param stream the UUID of the stream that the page is about, if it is about one */
export async function refreshAlerts(admin: boolean, stream?: string): Promise<void> {
  const reply = await call<Reply<"listStudioProblems">>("GET", `${problemsUrl}/studio`).catch(reportOutage);
  if (!reply) return;
  const problems = reply.problems
    // A stream's page has its own notice for a stopped recording.
    .filter(
      (p) =>
        stream === undefined ||
        !streamKinds.includes(p.kind) ||
        (p.subject === stream && p.kind !== "recording_stopped"),
    )
    .map((p) => ({ ...p, seconds: 0, detail: "" }));
  const changed = admin ? () => refreshAlerts(admin, stream) : undefined;
  refill(find("#alerts"), problems, () => problems.map((p) => problemItem(p, changed, "h2")));
}
