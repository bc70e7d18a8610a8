// Plays an audio channel over WHEP, with as little buffer as the network allows.
import { Activity, type Connect, silenceTimeout } from "./connection.ts";

const connectTimeout = 5000; // ms
/** Browsers reject a longer jitterBufferTarget. In ms. */
const maxBuffer = 4000;

export const connectWebRTC: Connect = (url, { audio, delay, closed }) => {
  const pc = new RTCPeerConnection({ bundlePolicy: "max-bundle" });
  const { receiver } = pc.addTransceiver("audio", { direction: "recvonly" });
  const packets = new Activity();
  let connectedAt = performance.now();
  // Unlike Web Audio, a media element ignores an iPhone's mute switch.
  audio.srcObject = new MediaStream([receiver.track]);

  async function negotiate(): Promise<void> {
    await pc.setLocalDescription();
    const body = pc.localDescription?.sdp ?? "";
    const response = await fetch(url, { method: "POST", headers: { "Content-Type": "application/sdp" }, body });
    if (response.status !== 201) throw new Error(`HTTP ${response.status}`);
    await pc.setRemoteDescription({ type: "answer", sdp: await response.text() });
    connectedAt = performance.now();
  }

  function countPackets(report: RTCStatsReport): void {
    report.forEach((stats: RTCInboundRtpStreamStats) => {
      if (stats.type === "inbound-rtp") packets.update(stats.packetsReceived ?? 0);
    });
  }

  negotiate().catch(closed);
  return {
    check() {
      if (pc.connectionState === "connected") connectedAt = performance.now();
      if (receiver.transport?.state === "closed" || performance.now() - connectedAt > connectTimeout) {
        closed();
        return false;
      }
      receiver.getStats().then(countPackets, closed);
      const buffer = Math.min(maxBuffer, Math.round(delay() * 10) * 100);
      if ("jitterBufferTarget" in receiver && receiver.jitterBufferTarget !== buffer)
        receiver.jitterBufferTarget = buffer;
      return packets.within(silenceTimeout + buffer);
    },
    close() {
      pc.close();
      audio.srcObject = null;
    },
  };
};
