import type { Board } from "../api/board.ts";
import type { Check, Spot } from "./api.ts";
import type { Equipment } from "./equipment.ts";

const megabits = (bitRate: number): string => `${(bitRate / 1e6).toFixed(1)} Mbit/s`;

function describePhone({ alone, together, busy, excluded, browser }: Spot): string {
  const shared = excluded ? `excluded (${excluded})` : `${megabits(together)} together`;
  return `${megabits(alone)} alone, ${shared}${busy ? ", busy" : ""}; ${browser}`;
}

/** Returns a report for a public issue. It leaves out all names, addresses and messages. */
export function writeReport(check: Check, bitRate: number, board: Board, equipment: Equipment): string {
  const { problems, studio, line } = equipment;
  const list = (items: string[] | undefined) => (items ? items.join(", ") || "none" : "not checked");
  return [
    "Shoal hall check",
    `version: ${board.version}`,
    `model: ${board.model || "unknown"}`,
    `system: ${board.system}, kernel ${board.kernel}`,
    `temperature: ${board.temperature ?? "unknown"}`,
    `under-voltage: ${board.undervoltage ?? "unknown"}`,
    `throttled: ${board.throttled ?? "unknown"}`,
    // The rest of a check's name can be a hostname.
    `problems: ${list(problems?.map((problem) => problem.check?.split(" ")[0] ?? problem.kind))}`,
    `source: ${studio?.bitRate ? `${studio.protocol}, ${megabits(studio.bitRate)}` : "none"}`,
    `findings: ${list(studio && (studio.findings ?? []).map((finding) => finding.code))}`,
    `line: ${line?.rate ? megabits(line.rate) : "not measured"}`,
    ...check.spots.map((spot, i) => `phone ${i + 1}: ${describePhone(spot)}`),
    ...check.unconnected.map(
      ({ recovered, browser }) => `phone whose WebSocket did not open${recovered ? " at first" : ""}: ${browser}`,
    ),
    ...check.weakSpots.map(({ cause, rate, phones }) => `weak spot (${cause}): ${megabits(rate)}, ${phones} phones`),
    ...check.limits.map(
      ({ kind, phones, beforeMargin }) =>
        `limit ${kind}: ${phones} phones at ${megabits(bitRate)}, ${beforeMargin} before the margin`,
    ),
  ].join("\n");
}
