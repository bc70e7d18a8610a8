// Tells the server that this page shows "The server is full", so that the studio can count the people
// who were refused. Such a page requests no media.
import { call, path, query } from "./api/call.ts";
import type { Player } from "./player/player.ts";

const reportInterval = 60_000; // ms
const retryDelay = 5000; // ms
const storageKey = "shoal.waiting";

/** Returns the name under which this tab has waited before, so that a reload is not another person. */
function tabName(fresh: string): string {
  try {
    const name = sessionStorage.getItem(storageKey) ?? fresh;
    sessionStorage.setItem(storageKey, name);
    return name;
  } catch {
    return fresh;
  }
}

/** @param name is random, and says nothing about the viewer */
export function reportWaiting(player: Player, name: string): void {
  let nextReport = 0;
  player.onChange(() => {
    const { live, phase, pass, servers } = player;
    if (phase !== "full" || !live || performance.now() < nextReport) return;
    nextReport = performance.now() + reportInterval;
    const token = pass.token ?? (servers.prefix ? servers.token : undefined);
    const url = servers.prefix + path`/api/v1/shoal/lives/${live.uuid}/waiting` + query({ videoFileToken: token });
    call("POST", url, { json: { sessionId: tabName(name) }, bare: !!servers.prefix }).catch(() => {
      nextReport = performance.now() + retryDelay;
    });
  });
}
