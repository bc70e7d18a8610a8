import type { Internet } from "../api/network.ts";

export type Stage =
  "start" | "unnamed" | "closed" | "carrier" | "failing" | "untested" | "unadopted" | "reached" | "ownUrl";

/** Returns how far a server is from its viewers at home. Only a visit from the Internet counts as success. */
export function reachStage({ public: name, reached, line, provider }: Internet, publicUrl: string): Stage {
  const isAdopted = publicUrl === `https://${name.name}`;
  if (name.on) {
    if (name.addressError !== "" || name.certificateError !== "") return "failing";
    if (!name.valid || !reached) return "untested";
    return isAdopted ? "reached" : "unadopted";
  }
  if (publicUrl !== "" && !isAdopted) return "ownUrl";
  if (line?.kind === "carrier") return "carrier";
  if (provider !== "none") return "closed";
  return line ? "unnamed" : "start";
}
