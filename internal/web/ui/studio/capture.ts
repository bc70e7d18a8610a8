// The panel in which an administrator picks a node's sound card and camera.

import { call } from "../api/call.ts";
import type { Reply, SettingOf } from "../api/types.ts";
import { el } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { Mistake } from "../form.ts";
import type { Key } from "../i18n.ts";
import { type Context, type Panel, row, text } from "./panel.ts";
import "../words/capture.ts";
import { settingPanel } from "./setting-panel.ts";

type Capture = SettingOf<"getCaptureSetting">;
type CaptureNode = Reply<"listCaptureDevices">["nodes"][number];
type Device = CaptureNode["audio"][number];

const channelModes = ["stereo", "mono", "left", "right"] as const;
const defaults: Capture = { node: "", audio: "", video: "", height: 720, frameRate: 30 };
/** How often to look for a device while there is none, in ms. */
const searchInterval = 10_000;

/** Lists devices and selects one. A chosen device stays in the list while it is unplugged. */
function listDevices(select: HTMLSelectElement, devices: Device[], chosen: string): void {
  select.replaceChildren(
    text("option", "panel.capture.none", { value: "" }),
    ...devices.map(({ id, name }) => el("option", { value: id }, name)),
  );
  if (chosen && !devices.some(({ id }) => id === chosen))
    select.append(text("option", "panel.capture.unplugged", { value: chosen }, { name: chosen }));
  select.value = chosen;
}

function listNumbers(select: HTMLSelectElement, usual: number[], chosen: number, unit = ""): void {
  const numbers = [...new Set([...usual, chosen])].sort((a, b) => a - b);
  select.replaceChildren(...numbers.map((n) => el("option", { value: String(n) }, `${n}${unit}`)));
  select.value = String(chosen);
}

function problem(node: CaptureNode | undefined): Key | undefined {
  if (!node?.reachable) return "panel.capture.unreachable";
  if (node.denied.length > 0) return "panel.capture.denied";
  return node.audio.length + node.video.length === 0 ? "panel.capture.empty" : undefined;
}

export default function capturePanel(context: Context): Panel | undefined {
  if (!context.admin) return undefined;
  const select = (name: keyof Capture) => el("select", { name });
  const [node, audio, video, height, frameRate] = [
    select("node"),
    select("audio"),
    select("video"),
    select("height"),
    select("frameRate"),
  ];
  const nodeRow = row("panel.capture.node", node);
  const gain = el("input", { name: "gain", type: "number", min: "-30", max: "30" });
  const channels = select("channels");
  channels.append(...channelModes.map((value) => text("option", `panel.capture.channels.${value}`, { value })));
  const audioRows = [
    row("panel.capture.channels", channels),
    row("panel.capture.gain", gain, "panel.capture.gain.hint"),
  ];
  const videoRows = [
    row("panel.capture.height", height, "panel.capture.height.hint"),
    row("panel.capture.frameRate", frameRate),
  ];
  const note = el("div", { role: "status" });
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  const refresh = text("button", "panel.capture.refresh", { type: "button", class: "button" });
  let nodes: CaptureNode[] | undefined;
  let nodeId = "";
  let nextSearch = 0;

  /** Counts devices that the server may not open, because the panel explains how to fix that. */
  function hasDevices(): boolean {
    return nodes?.some(({ audio, video, denied }) => audio.length + video.length + denied.length > 0) ?? false;
  }

  function draw(chosen: Pick<Capture, "audio" | "video">): void {
    nodeId ||= nodes?.[0]?.id ?? "";
    const current = nodes?.find(({ id }) => id === nodeId);
    node.replaceChildren(...(nodes ?? []).map(({ id, name }) => el("option", { value: id }, name)));
    node.value = nodeId;
    nodeRow.hidden = !nodes || (nodes.length < 2 && current !== undefined);
    listDevices(audio, current?.audio ?? [], chosen.audio);
    listDevices(video, current?.video ?? [], chosen.video);
    showDeviceRows();
    const key = nodes && problem(current);
    note.replaceChildren(
      ...(key ? [text("p", key, { class: "hint" }, { files: current?.denied.join(", ") ?? "" })] : []),
    );
  }

  function showDeviceRows(): void {
    for (const audioRow of audioRows) audioRow.hidden = audio.value === "";
    for (const videoRow of videoRows) videoRow.hidden = video.value === "";
  }

  async function load(): Promise<void> {
    try {
      ({ nodes } = await call<{ nodes: CaptureNode[] }>("GET", "/api/v1/shoal/capture/devices"));
      showFailure(failure, undefined);
      draw({ audio: audio.value, video: video.value });
    } catch (error) {
      showFailure(failure, error);
    }
  }

  const panel = settingPanel<Capture>(context, {
    name: "capture",
    checks: "capture",
    source: true,
    title: "panel.capture.title",
    hint: "panel.capture.hint",
    fields: [
      nodeRow,
      note,
      failure,
      row("panel.capture.audio", audio),
      ...audioRows,
      row("panel.capture.video", video),
      ...videoRows,
      el("div", {}, refresh),
    ],
    fill: (saved) => {
      const value = saved ?? defaults;
      nodeId = value.node || nodeId;
      listNumbers(height, [180, 360, 480, 720, 1080], value.height, "p");
      listNumbers(frameRate, [10, 15, 25, 30, 60], value.frameRate);
      gain.value = String(value.gain ?? 0);
      channels.value = value.channels ?? "stereo";
      draw(value);
    },
    read: (): Capture => {
      if (!audio.value && !video.value) throw new Mistake(audio, "panel.capture.invalid.audio");
      return {
        node: nodeId,
        audio: audio.value,
        gain: Number(gain.value),
        channels: channelModes[channels.selectedIndex] ?? "stereo",
        video: video.value,
        height: Number(height.value),
        frameRate: Number(frameRate.value),
      };
    },
  });
  node.addEventListener("change", () => {
    nodeId = node.value;
    draw(defaults);
  });
  audio.addEventListener("change", showDeviceRows);
  video.addEventListener("change", showDeviceRows);
  refresh.addEventListener("click", load);
  return {
    ...panel,
    available: hasDevices,
    opened: () => void load(),
    show: (studio) => {
      panel.show?.(studio);
      // The open panel has its own button to look again.
      const isSearching = !hasDevices() && panel.element.hidden && studio.state !== "replay";
      if (!isSearching || performance.now() < nextSearch) return;
      nextSearch = performance.now() + searchInterval;
      void load();
    },
  };
}
