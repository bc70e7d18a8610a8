// The tour on the home page of `shoal demo`.
import { rtmpServer, watchUrl } from "../address.ts";
import type { NodeInfo } from "../api/lives.ts";
import { copyField } from "../clipboard.ts";
import { el } from "../dom.ts";
import type { Key } from "../i18n.ts";
import { type IconName, icon } from "../icons.ts";
import { qrCode } from "../qr.ts";
import { text } from "../studio/text.ts";
import "../words/tour.ts";
import { getNodes } from "./api.ts";

type StepName = "phone" | "webcam" | "studio" | "sharing" | "cluster";

function step(name: StepName, symbol: IconName, ...action: Node[]): HTMLElement {
  return el(
    "li",
    { id: `tour-${name}` },
    el("h3", {}, icon(symbol), text("span", `tour.${name}`)),
    text("p", `tour.${name}.text`),
    el("div", { class: "tour-action" }, ...action),
  );
}

function link(name: Key, href: string): HTMLElement {
  return text("a", name, { class: "button", href });
}

function phoneCode(node: NodeInfo): Node[] {
  const url = watchUrl(new URL(location.href), "demo", node);
  if (!url) return [text("p", "tour.phone.none", { class: "hint" })];
  return [qrCode(url), el("code", {}, url)];
}

function encoderSettings({ encoder, rtmpPort }: NodeInfo): HTMLElement | undefined {
  const key = encoder?.[0]?.key;
  if (!key || !rtmpPort) return undefined;
  const server = rtmpServer(new URL(location.href), rtmpPort);
  const codecs = "-c:v libx264 -pix_fmt yuv420p -preset veryfast -tune zerolatency -g 50 -c:a aac";
  return el(
    "details",
    { id: "tour-encoder" },
    text("summary", "tour.encoder"),
    copyField("tour.encoder.server", server),
    copyField("tour.encoder.key", key),
    copyField("tour.encoder.command", `ffmpeg -re -i video.mp4 ${codecs} -f flv ${server}/${key}`),
  );
}

function loadStylesheet(href: string): Promise<unknown> {
  const sheet = el("link", { rel: "stylesheet", href });
  document.head.append(sheet);
  return new Promise((resolve) => {
    sheet.onload = resolve;
    sheet.onerror = resolve;
  });
}

/** Shows the tour in root, whose data-style attribute is the URL of the tour's stylesheet. */
export async function showTour(root: HTMLElement, node: NodeInfo, loggedIn: boolean): Promise<void> {
  const organizerLink = loggedIn ? link : () => text("p", "tour.locked", { class: "hint" });
  const [nodes] = await Promise.all([getNodes(), loadStylesheet(root.getAttribute("data-style") ?? "")]);
  const clusterAction =
    nodes.length > 1
      ? [organizerLink("tour.cluster.action", "/demo/cluster")]
      : [text("p", "tour.cluster.single", { class: "hint" }), el("code", {}, 'make run ARGS="--nodes 3"')];
  const steps = el(
    "ul",
    { class: "tour-steps" },
    step("phone", "qr", ...phoneCode(node)),
    step("webcam", "camera", organizerLink("tour.webcam.action", "/studio/yours?source=browser")),
    step("studio", "sliders", organizerLink("tour.studio.action", "/studio/demo")),
    step("sharing", "send", link("tour.sharing.action", "/demo/sharing")),
    step("cluster", "pause", ...clusterAction),
  );
  const heading = text("h2", "tour.heading", { id: "tour-heading" });
  root.replaceChildren(el("section", { "aria-labelledby": heading.id }, heading, steps, encoderSettings(node)));
  root.hidden = false;
  // On a laptop, the tour begins below the first screen.
  document.querySelector(".hero")?.append(text("a", "tour.heading", { id: "to-tour", class: "button", href: "#tour" }));
}
