// Chooses the origins of links for presenters, interpreters and buttons, on a line that is open to the Internet.
import { call, fallBackTo } from "../api/call.ts";
import type { Reply } from "../api/types.ts";

export interface LinkOrigin {
  origin: string;
  /** Where the link works. It is missing unless the line is open. */
  place?: "hall" | "outside";
}

/** Treats a failure like a closed line, because the page's own origin still works for most. */
function ask(): Promise<Reply<"getLinkOrigins">> {
  return call<Reply<"getLinkOrigins">>("GET", "/api/v1/shoal/link-origins").catch(
    fallBackTo({ outside: "", hall: "" }),
  );
}

/** @param own the origin to use for those who are on the same network as this page */
export async function linkOrigins(own: string): Promise<LinkOrigin[]> {
  const { outside, hall } = await ask();
  if (outside === "") return [{ origin: own }];
  const all: LinkOrigin[] = [
    { origin: own === outside ? hall : own, place: "hall" },
    { origin: outside, place: "outside" },
  ];
  return all.filter(({ origin }) => origin !== "");
}

/** Reports whether this page was opened by the line's public name, under which most ports are closed. */
export async function usesOpenedLine(): Promise<boolean> {
  return location.protocol === "https:" && (await ask()).outside === location.origin;
}
