// Lets the owner's phone test the UDP port of an opened line, which the server cannot do from inside.

const probeTimeout = 10_000; // ms

/** Returns a link to a page that calls probeIfAsked. A port of 0 asks for no probe. */
export function probeUrl(origin: string, port: number): string {
  return port === 0 ? origin : `${origin}/about#udp=${port}`;
}

/** Sends STUN requests to this server, and to nobody else. The server notes their arrival. */
export async function probeIfAsked(): Promise<void> {
  const port = /^#udp=(\d+)$/.exec(location.hash)?.[1];
  if (!port || typeof RTCPeerConnection === "undefined") return;
  const connection = new RTCPeerConnection({ iceServers: [{ urls: `stun:${location.hostname}:${port}` }] });
  setTimeout(() => connection.close(), probeTimeout);
  connection.createDataChannel("probe");
  await connection.setLocalDescription(await connection.createOffer());
}
