// A stream's audio channels: the room's sound and its languages.
import { call, path, query } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { t } from "../i18n.ts";
import "../words/languages.ts";

export type Channels = Reply<"listAudioChannels">;
export type Channel = Channels["channels"][number];

export const roomCode = "room";

/** Where the browser keeps the guest's audio language, for all rooms. */
export const storageKey = "shoal.audio";

/** @param origin of another node to ask */
export function getChannels(ref: string, token?: string, preview?: true, origin = ""): Promise<Channels> {
  const url = origin + path`/api/v1/shoal/lives/${ref}/audio` + query({ videoFileToken: token, preview });
  return call<Channels>("GET", url, { bare: !!origin });
}

/** By default, a language is named in that language, because its listeners may read no other. */
export function channelName({ code, name }: { code: string; name?: string }, locale = code): string {
  if (name) return name;
  if (code === roomCode) return t("languages.room");
  const own = new Intl.DisplayNames([locale], { type: "language" }).of(code) ?? code;
  return own.charAt(0).toLocaleUpperCase(locale) + own.slice(1);
}

/** Returns the lang attribute for a channel's name. */
export function nameLanguage({ code, name }: Pick<Channel, "code" | "name">): string | undefined {
  return name || code === roomCode ? undefined : code;
}
