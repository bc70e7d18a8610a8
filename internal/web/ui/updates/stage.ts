// Derives what to show for a node from its own status and from the rollout.
import type { AttemptState, Rollout, UpdateError, UpdateNode } from "../api/updates.ts";

export interface Stage {
  name:
    | AttemptState
    | UpdateNode["status"]
    | Exclude<UpdateNode["waiting"], "">
    | "queued"
    | "starting"
    | "copying"
    | "other_board"
    | "up_to_date";
  percent?: number;
  error?: UpdateError | null;
}

const activeStates: AttemptState[] = ["installing", "installed", "rebooting", "trial"];

export function isUpdating(node: UpdateNode): boolean {
  return node.last !== null && activeStates.includes(node.last.state);
}

/** Returns the ID of the node whose turn it is, if a rollout is running. */
export function currentNode(rollout: Rollout | null): string | undefined {
  return rollout?.state === "running" ? rollout.steps.find((s) => s.state === "pending")?.node : undefined;
}

export function stageOf(node: UpdateNode, rollout: Rollout | null): Stage {
  const { last, transfer } = node;
  const step = rollout?.steps.find((s) => s.node === node.id);
  const current = currentNode(rollout) === node.id;
  if (node.status !== "ready") return { name: current ? "rebooting" : node.status, error: step?.error ?? null };
  if (node.waiting) return { name: node.waiting };
  if (last?.state === "installing") return { name: last.state, percent: last.percent };
  if (last && isUpdating(node)) return { name: last.state };
  if (current && transfer?.active)
    return { name: "copying", percent: (100 * transfer.received) / (transfer.size || 1) };
  if (current) return { name: "starting" };
  if (step?.state === "pending" && rollout?.state === "running") return { name: "queued" };
  if (step?.state === "other_board" || step?.state === "up_to_date") return { name: step.state };
  // A step can fail before the node has an attempt, for example while the bundle is copied.
  if (step?.error && step.error.code !== last?.error?.code) return { name: "failed", error: step.error };
  return last ? { name: last.state, error: last.error } : { name: "ready" };
}
