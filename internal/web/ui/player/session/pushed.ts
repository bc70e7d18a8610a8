// Completes a pushed status, which is the same for all guests, with what only a request can tell.
import type { Live } from "../../api/lives.ts";
import type { PushedState } from "../../moq/state.ts";

const mediaUrls = ["lowLatencyUrl", "classicUrl", "audioUrl", "dvrUrl", "whepUrl"] as const;

/** The query of a status's URL is its media token. */
const queryOf = (url = "") => /\?.*/.exec(url)?.[0] ?? "";

export function completeStatus({ details, figures }: PushedState, previous: Live): Live {
  const { push, mesh, cdn, rooms, nextRef } = previous;
  const live: Live = { ...details.status, ...figures };
  Object.assign(live, { push, mesh, cdn });
  if (push?.partial) Object.assign(live, { rooms, nextRef });
  if (previous.exempt) Object.assign(live, { exempt: true, full: false });
  if (push && live.state === "live") live.moq = push.moq;
  for (const key of mediaUrls) {
    if (live[key]) live[key] += queryOf(previous.classicUrl);
  }
  if (live.poster) live.poster += queryOf(previous.poster);
  return live;
}
