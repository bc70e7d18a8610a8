// The languages that were recorded with a replay.
import { call, path, query } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import type { Player } from "../player/player.ts";

type RecordedLanguages = Reply<"listReplayLanguages">;
export type RecordedLanguage = RecordedLanguages["languages"][number];

/** Returns the token with which a player's viewer may ask for languages, if one is needed. */
export function tokenOf({ pass, servers }: Player): string | undefined {
  return pass.token ?? (servers.prefix ? servers.token : undefined);
}

/** @param origin of another node to ask */
export async function getRecordedLanguages(ref: string, token?: string, origin = ""): Promise<RecordedLanguage[]> {
  const url = origin + path`/api/v1/shoal/videos/${ref}/languages` + query({ videoFileToken: token });
  return (await call<RecordedLanguages>("GET", url, { bare: !!origin })).languages;
}
