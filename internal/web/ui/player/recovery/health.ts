// The recovery policy's limits for a push connection. Times are in s.
import type { Health } from "../transports/source.ts";

const lostAfter = 1.75;
/** Playback may stall for this long while media arrives. */
const maxStalled = 2;
const maxLate = 0.3;
/** A working connection answers a ping sooner. */
const maxSilence = 1;

/** Returns why a connection must be given up, if it must. */
export function connectionFault({ waiting, silent, stalled }: Health): string | undefined {
  if (waiting && silent > lostAfter) return "connection lost";
  return stalled > maxStalled ? "playback stalls" : undefined;
}

/** WebTransport's congestion control cannot carry a stream over a long or lossy path, which TCP with BBR can. */
export function needsTcp({ advised, late, silent }: Health): boolean {
  return advised || late > maxLate || silent > maxSilence;
}
