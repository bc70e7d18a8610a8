// Edge mode: the allow-listed origins, the budget and their traffic.
import { call } from "./call.ts";
import { store, update } from "./revision.ts";
import type { Reply } from "./types.ts";

export type EdgeSetting = NonNullable<Reply<"getEdgeSiteSetting">["value"]>;
export type EdgeStatus = Reply<"getEdgeStatus">;
export type OriginStatus = EdgeStatus["origins"][number];
export type Origin = OriginStatus["origin"];

export const edgeSettingUrl = "/api/v1/shoal/settings/edge";

type Stored = Reply<"getEdgeSiteSetting">;

export function edgeSettingOf({ value }: Stored): EdgeSetting {
  return value ?? { origins: [], budget: 0 };
}

/** Applies a change to the current setting, which another tab may have changed. */
export async function changeEdgeSetting(change: (current: EdgeSetting) => Partial<EdgeSetting>): Promise<void> {
  await update<Stored>(edgeSettingUrl, (latest, revision) => {
    const current = edgeSettingOf(latest);
    return store(edgeSettingUrl, { ...current, ...change(current) }, revision);
  });
}

export function getEdgeStatus(): Promise<EdgeStatus> {
  return call("GET", "/api/v1/shoal/edge");
}
