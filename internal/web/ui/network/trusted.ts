// Finds HTTPS without a certificate warning, from a page that was opened by the server's address.
import { ignoreFailure } from "../api/call.ts";
import type { Reply } from "../api/types.ts";

const probeTimeout = 3000; // ms

async function ask(origin: string): Promise<Reply<"getTrustedOrigin">> {
  const response = await fetch(`${origin}/api/v1/shoal/trusted-origin`);
  return response.json();
}

/** Returns an origin that this browser trusts and that leads to the same node. A failed navigation could not go back. */
export async function findTrustedOrigin(): Promise<string | undefined> {
  const here = await ask("").catch(ignoreFailure);
  if (!here?.origin) return undefined;
  const there = await ask(here.origin).catch(ignoreFailure); // the name may not resolve here, or its certificate has expired
  return there && there.boot === here.boot ? here.origin : undefined;
}

/** Stops waiting for findTrustedOrigin. Without the Internet, a name can take very long to fail. */
export function withProbeTimeout(probe: Promise<string | undefined>): Promise<string | undefined> {
  return Promise.race([probe, new Promise<undefined>((resolve) => setTimeout(resolve, probeTimeout))]);
}
