// The studio's Health tab: findings with their remedies, charts and figures.

import type { Finding, Studio } from "../api/studio.ts";
import { Chart } from "../chart.ts";
import { el, find, refill } from "../dom.ts";
import { findingItem, wordsOf } from "../findings.ts";
import { bitRate, fps, type Key, language, number, say } from "../i18n.ts";
import { latencyMode } from "../player/pacing/margin.ts";
import { announce } from "./announce.ts";
import type { PromiseProblems } from "./promise-problems.ts";
import { isFromBrowser } from "./status.ts";
import { text } from "./text.ts";

const chartSpan = 120_000; // ms

/** Being audio-only and sending MP3 are what a radio station intends. */
function appliesToRadio({ code, severity }: Finding): boolean {
  return severity !== "info" || (code !== "no_video" && code !== "codec_mp3");
}

export class Health {
  private readonly rate = new Chart("live.chart.rate", "live.chart.rate.summary", bitRate, chartSpan);
  private readonly frames = new Chart("live.chart.frames", "live.chart.frames.summary", (n) => fps(n), chartSpan);
  private known: string[] | undefined;

  constructor(private readonly problems: PromiseProblems) {
    find("#charts").append(this.rate.root, this.frames.root);
  }

  show(s: Studio, radio: boolean): void {
    const sending = s.state === "live" || s.rehearsalRunning === true;
    const findings = (s.findings ?? []).filter((finding) => !radio || appliesToRadio(finding));
    find("#health-none").hidden = (sending && !s.fallback) || findings.length > 0;
    const listed = findings.filter((finding) => !this.problems.covers(finding));
    refill(find("#findings"), [listed, s.live.name, language()], () =>
      listed.map((finding) => findingItem(finding, s.live.name, isFromBrowser(s))),
    );
    this.announceNew(findings, s.live.name);

    const samples = s.samples ?? [];
    const last = samples.at(-1)?.t ?? 0;
    this.rate.draw(
      samples.map(({ t, bitRate: value }) => ({ t, value })),
      last,
    );
    this.frames.draw(
      samples.map(({ t, frames: value }) => ({ t, value })),
      last,
    );
    this.frames.root.hidden = radio;
    find("#charts").hidden = samples.length === 0 || !!s.fallback; // only encoders are measured

    const figures = sending ? figuresOf(s).filter(([, value]) => value !== "") : [];
    refill(find("#figures"), figures, () =>
      figures.map(([name, value]) =>
        el("div", { class: value.length > 20 && "wide" }, text("dt", name), el("dd", {}, value)),
      ),
    );
    const prefersWebRTC = s.live.latencyMode === latencyMode.lowest || !s.live.moq;
    const reason = sending && !radio && prefersWebRTC ? s.delivery?.whepUnavailable : undefined;
    find("#whep-unavailable").hidden = !reason;
    if (reason) say(find("#whep-unavailable"), `live.whep.${reason}`);
  }

  private announceNew(findings: Finding[], streamName: string): void {
    const { known } = this;
    const keysOf = ({ code, items = [] }: Finding) => [code, ...items.map((item) => `${code}/${item}`)];
    const fresh = known && findings.find((f) => f.severity !== "info" && keysOf(f).some((key) => !known.includes(key)));
    this.known = findings.flatMap(keysOf);
    const words = fresh && wordsOf(fresh, streamName);
    if (words) announce(words.title, words.args);
  }
}

function figuresOf({ live, delivery, encoder, protocol, fallback, frameRate, keyInterval }: Studio): [Key, string][] {
  const source: [Key, string][] = [
    ["live.figure.encoder", fallback ? "" : [encoder, protocol].filter(Boolean).join(" · ")],
    ["live.figure.picture", live.width > 0 ? `${live.width} × ${live.height}` : ""],
    ["live.figure.frames", frameRate > 0 ? fps(frameRate, frameRate % 1 > 0.05 ? 2 : 0) : ""],
    ["live.figure.keys", keyInterval > 0 ? `${number(keyInterval, 1)} s` : ""],
    ["live.figure.codecs", [live.videoCodec, live.audioCodec].filter(Boolean).join(" · ")],
  ];
  if (!delivery) return source;
  const ifAny = (n: number) => (n > 0 ? number(n) : "");
  return [
    ...source,
    ["live.figure.hls", number(delivery.hls)],
    ["live.figure.whep", delivery.whepUnavailable === "disabled" ? ifAny(delivery.whep) : number(delivery.whep)],
    ["live.figure.webtransport", ifAny(delivery.webTransport)],
    ["live.figure.websocket", ifAny(delivery.webSocket)],
    ["live.figure.icecast", ifAny(delivery.icecast)],
    ["live.figure.rtsp", ifAny(delivery.rtsp)],
    ["live.figure.mesh", ifAny(delivery.mesh)],
    ["live.figure.saved", delivery.savedBitRate > 0 ? bitRate(delivery.savedBitRate) : ""],
  ];
}
