// Streams' statuses in a few words, for lists.
import { call } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { problemWords, wordsOf } from "../findings.ts";
import { type Key, t } from "../i18n.ts";

export type Statuses = Reply<"listStreamStatuses">["streams"];
type StreamStatus = Statuses[string];

const phases: Partial<Record<StreamStatus["phase"], Key>> = {
  rehearsal: "state.rehearsal",
  break: "state.break",
  interrupted: "brief.interrupted",
  unreachable: "finding.ingest_lost.title",
  unrecorded: "finding.recording_stopped.title",
  fallback: "brief.fallback",
};

export async function getStatuses(): Promise<Statuses> {
  const [reply] = await Promise.all([call<Reply<"listStreamStatuses">>("GET", "/api/v1/shoal/studio"), problemWords]);
  return reply.streams;
}

/** Returns "" for a stream that is healthy or off the air. */
export function brief(status: StreamStatus | undefined, streamName: string): string {
  if (!status) return "";
  const keys = [phases[status.phase]];
  if (status.noSource) keys.push("brief.interrupted");
  if (status.recordingPause === "refusal") keys.push("brief.refusal");
  if (status.level === "good" && status.checking) keys.push("brief.checking");
  const words = status.problem && wordsOf(status.problem, streamName);
  const problem = words ? t(words.title, words.args) : status.problem?.text;
  return [...keys.map((key) => key && t(key)), problem].filter(Boolean).join(" · ");
}

/** Like brief, but returns "" unless the stream needs attention. A break or a rehearsal does not. */
export function briefProblem(status: StreamStatus | undefined, streamName: string): string {
  const needsAttention = status?.problem || status?.level === "error" || status?.phase === "fallback";
  return needsAttention ? brief(status, streamName) : "";
}
