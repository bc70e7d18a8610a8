// The short link that a stream gets without asking for it.
import { Failure } from "../api/call.ts";
import { type Privacy, privacy } from "../api/lives.ts";
import { addLink } from "../api/sharing.ts";
import { linkName } from "./link-name.ts";

const maxNumber = 9;

/** Returns false if the name is invalid, or is taken even with a number. */
async function addNamedLink(uuid: string, name: string): Promise<boolean> {
  for (let n = 1; n <= maxNumber; n++) {
    try {
      await addLink(uuid, n === 1 ? name : `${name}-${n}`, false);
      return true;
    } catch (error) {
      const code = error instanceof Failure ? error.code : "";
      if (code === "short_link_invalid") return false;
      if (code !== "short_link_taken") throw error;
    }
  }
  return false;
}

/** A public stream's link is named after its title. Any other stream gets one that cannot be guessed. */
export async function addDefaultLink(uuid: string, title: string, who: Privacy): Promise<void> {
  const named = who === privacy.public && (await addNamedLink(uuid, linkName(title)));
  if (!named) await addLink(uuid, "", false);
}
