// Changes a node's network settings from any page: warns of an interruption, and waits for a restart.
import { Failure, ignoreFailure } from "../api/call.ts";
import {
  confirmNetworkSettings,
  getNetworkSettings,
  type NetworkChange,
  type NetworkSettings,
  type Protocol,
  putNetworkSettings,
} from "../api/network.ts";
import { pollUntil } from "../api/restart.ts";
import { confirmed } from "../confirm.ts";
import "../words/network.ts";

/**
 * Turns a protocol on, on its usual port. Only an admin can. It resolves to true once the node has it, and
 * to false if the admin would rather not interrupt a live stream. It throws a Failure that `explain` can word.
 */
export async function turnOn(protocol: Protocol["name"] | "whip"): Promise<boolean> {
  const name = protocol === "whip" ? "webrtc" : protocol;
  return (await applyNetwork({ protocols: [{ name, on: true }] })) !== undefined;
}

export const notListening = () => new Failure(409, "", "not_listening", 0);

export interface Applying {
  node?: string;
  /** Called when the node has accepted the change and begins to restart. */
  onRestart?: () => void;
}

/** Resolves to the new settings, or to undefined if the admin declines to interrupt a live stream. */
export async function applyNetwork(
  change: NetworkChange,
  { node = "", onRestart }: Applying = {},
): Promise<NetworkSettings | undefined> {
  // Name the node from here on, because a floating IP moves to another one during the restart.
  const before = await getNetworkSettings(node);
  const reply = await putNetworkSettings(before.node, change).catch(async (error: unknown) => {
    if (!(error instanceof Failure && error.code === "restart_interrupts")) throw error;
    const agreed = await confirmed({
      title: "network.interrupt.title",
      text: "network.interrupt.text",
      yes: "network.interrupt.yes",
    });
    return agreed ? putNetworkSettings(before.node, { ...change, interrupt: true }) : undefined;
  });
  if (!reply) return undefined;
  const get = () => getNetworkSettings(before.node);
  if (reply.restarts) onRestart?.();
  // WebRTC and local HTTPS are turned on without a restart. Earlier releases lack `restarting`.
  const isApplied = ({ boot, restarting }: NetworkSettings) => boot !== before.boot || restarting === false;
  const after = await (reply.restarts === false ? get() : pollUntil(get, isApplied));
  if (after.undone && after.boot !== before.boot)
    throw new Failure(409, after.undone.detail ?? "", `undone_${after.undone.reason}`, 0);
  const settings = await confirmIfReachable(after);
  // A protocol that had failed before this change can fail again without an undo.
  const requested = after.protocols.filter(({ name }) => change.protocols?.some((p) => p.name === name));
  if (requested.some(({ error }) => error)) throw notListening();
  return settings;
}

/** Keeps a change of the node's web address if this page can still be loaded. */
export async function confirmIfReachable(settings: NetworkSettings): Promise<NetworkSettings> {
  const { confirmWithin, https, publicUrl, node } = settings;
  if (confirmWithin === 0) return settings;
  // Pages on the public host redirect to HTTPS only once there is a certificate.
  const onPublicHost = publicUrl.active !== "" && new URL(publicUrl.active).hostname === location.hostname;
  if (onPublicHost && https.mode === "public" && !https.ready) return settings;
  const page = await fetch(location.href, { method: "HEAD", redirect: "manual", cache: "no-store" }).catch(
    ignoreFailure,
  );
  if (!page?.ok) return settings;
  await confirmNetworkSettings(node);
  return { ...settings, confirmWithin: 0 };
}
