// The demo's QR code, and the steps below its first screen.
import { rtmpServer, watchUrl } from "../address.ts";
import type { NodeInfo } from "../api/lives.ts";
import { knownSession } from "../api/session.ts";
import { copyField } from "../clipboard.ts";
import { el, find } from "../dom.ts";
import { type Key, say } from "../i18n.ts";
import { type IconName, icon } from "../icons.ts";
import { qrCode } from "../qr.ts";
import { text } from "../studio/text.ts";
import "../words/tour.ts";

type StepName = "event" | "webcam" | "studio" | "hall";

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

function showPhoneCode(node: NodeInfo): void {
  const url = watchUrl(new URL(location.href), "demo", node);
  const hint = find("#tour-phone p");
  if (!url) {
    say(hint, "tour.phone.none");
    return;
  }
  find("#tour-phone").prepend(qrCode(url));
  hint.after(el("a", { href: url, target: "_blank" }, url.replace("http://", "")));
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

export function showTour(node: NodeInfo): void {
  showPhoneCode(node);
  const organizerLink = knownSession() ? link : () => text("p", "tour.locked", { class: "hint" });
  const steps = el(
    "ul",
    { class: "tour-steps" },
    step("event", "calendar", link("tour.event.action", "/")),
    step("studio", "sliders", organizerLink("tour.studio.action", "/studio/demo")),
    step("webcam", "camera", organizerLink("tour.webcam.action", "/studio/yours?source=browser")),
    step("hall", "check", organizerLink("tour.hall.action", "/my/hall-check?stream=yours")),
  );
  find("#tour").append(steps, encoderSettings(node) ?? "");
}
