// The settings to enter in an encoder, for each protocol.
import { type Endpoint, rotateKey, type Studio } from "../api/studio.ts";
import { button, outcome } from "../buttons.ts";
import { copyButton, copyField } from "../clipboard.ts";
import { confirmed } from "../confirm.ts";
import { el, find, refill } from "../dom.ts";
import { explain } from "../failure.ts";
import { hush, known, say, t } from "../i18n.ts";
import { usesOpenedLine } from "../network/links.ts";
import { fieldsFor, software } from "./icecast.ts";
import { secretField } from "./secret.ts";
import { text } from "./text.ts";

/** The protocols other than RTMP, which is always on. */
const optional = ["srt", "whip", "rtsp", "rtmps", "icecast"] as const;

export class Encoder {
  private readonly protocol = find<HTMLSelectElement>("#protocol");
  private readonly software = find<HTMLSelectElement>("#software");
  private studio: Studio | undefined;
  private chosen: string | undefined;

  /** @param refresh reloads the studio's data */
  constructor(
    private readonly ref: string,
    private readonly admin: boolean,
    private readonly refresh: () => Promise<unknown>,
  ) {
    this.protocol.addEventListener("change", () => {
      this.chosen = this.protocol.value;
      this.draw();
    });
    this.software.append(
      ...Object.keys(software).map((name) => el("option", {}, name)),
      text("option", "room.software.generic", { value: "" }),
    );
    this.software.addEventListener("change", () => this.draw());
    find("#rotate").addEventListener("click", () => void this.rotate());
    void usesOpenedLine().then((uses) => {
      find("#encoder-outside").hidden = !uses;
    });
  }

  show(studio: Studio, radio: boolean): void {
    this.studio = studio;
    const names = [...new Set(["rtmp", ...optional, ...(studio.endpoints ?? []).map((e) => e.protocol)])];
    const options = names.map((value) => {
      const key = `protocol.name.${value}`;
      const name = known(key) ? t(key) : value.toUpperCase();
      return { value, name: value === "rtmp" || this.endpoint(value) ? name : t("room.protocol.off", { name }) };
    });
    refill(this.protocol, options, () => options.map(({ value, name }) => el("option", { value }, name)));
    const wanted = this.chosen ?? (names.includes(studio.protocol) ? studio.protocol : radio ? "icecast" : "rtmp");
    if (this.protocol.value !== wanted) this.protocol.value = wanted;
    find("#rotate").hidden = studio.declared;
    find("#declared").hidden = !studio.declared;
    this.draw();
  }

  /** Returns undefined if the protocol is off. Radio listening works even then. */
  private endpoint(protocol: string): Endpoint | undefined {
    return this.studio?.endpoints?.find(
      (e) => e.protocol === protocol && e.fields.some(({ name }) => name !== "play" && name !== "listen"),
    );
  }

  private draw(): void {
    if (!this.studio) return;
    const protocol = this.protocol.value;
    const endpoint = this.endpoint(protocol);
    for (const node of find("#encoder").querySelectorAll<HTMLElement>(".rtmp")) node.hidden = protocol !== "rtmp";
    find("#software-row").hidden = !(protocol === "icecast" && endpoint);
    this.drawRTMP(this.studio);
    const place = find("#protocol-fields");
    place.hidden = protocol === "rtmp";
    const key = this.studio.streamKey;
    refill(place, [protocol, endpoint, this.software.value], () => {
      if (protocol === "rtmp") return [];
      const hint = `protocol.hint.${protocol}`;
      const hints = known(hint) ? [text("p", hint, { class: "hint" })] : [];
      if (!endpoint) return [...hints, ...this.offerTurnOn(protocol)];
      const program = this.software.value;
      if (protocol === "icecast" && (program === "butt" || program === "Mixxx")) {
        const fields = fieldsFor(program, endpoint.fields).map(({ label: name, value, secret }) =>
          secret ? secretField("room.field", value, key, { name }) : copyField("room.field", value, { name }),
        );
        return [text("p", `room.software.${program}`, { class: "hint" }), ...fields];
      }
      const fields = endpoint.fields.map(({ name, value, secret }) =>
        secret ? secretField(`protocol.field.${name}`, value, key) : copyField(`protocol.field.${name}`, value),
      );
      return [...hints, ...fields];
    });
    place.classList.toggle("paired", protocol === "icecast" && endpoint !== undefined);
  }

  private offerTurnOn(protocol: string): Node[] {
    const name = optional.find((name) => name === protocol);
    if (!this.admin || !name) return [text("p", "room.protocol.ask")];
    const result = outcome();
    const start = button("room.protocol.on", "strong", result, async () => {
      const { turnOn } = await import("../network/apply.ts");
      if (!(await turnOn(name))) return;
      this.chosen = name;
      this.protocol.focus(); // the button is about to be removed
      await this.refresh();
    });
    start.id = "protocol-on";
    const hint = name === "whip" ? "room.protocol.admin.running" : "room.protocol.admin";
    return [text("p", hint), el("div", { class: "form-actions" }, start, result)];
  }

  private drawRTMP({ rtmpUrl, rtmpUrls, backupServers: backups = [], streamKey: key }: Studio): void {
    const servers = [...new Set(rtmpUrls?.length ? rtmpUrls : [rtmpUrl])].filter(Boolean);
    const [server = "", ...others] = servers.filter(
      (url, i) => i === 0 || !backups.some((b) => b.rtmpUrls.includes(url)),
    );
    refill(find("#encoder-fields"), [servers, backups, key], () => {
      const keyField = secretField("live.key", key, key);
      find("code", keyField).id = "stream-key";
      find("button", keyField).id = "show-key";
      const more = [
        ...others.slice(0, 2).map((url) => copyField("live.server.also", url)),
        ...backups.map((b) => copyField("live.server.backup", b.rtmpUrls[0] ?? "", { node: b.name })),
      ];
      const summary = text("summary", "room.servers");
      const details = el(
        "details",
        { class: "more feature" },
        summary,
        el("div", { class: "fields feature-body" }, ...more),
      );
      return [copyField("live.server", server), keyField, ...(more.length > 0 ? [details] : [])];
    });
    const command = `ffmpeg -re -i video.mp4 -c:v libx264 -pix_fmt yuv420p -preset veryfast -tune zerolatency -g 60 -c:a aac -rw_timeout 5000000 -f flv ${server}/`;
    refill(find("#ffmpeg"), [command, key], () => {
      const code = el("code", { class: "field-text", tabindex: "0" }, command, text("var", "live.key"));
      return [
        el(
          "div",
          { class: "field" },
          code,
          copyButton(() => command + key, "copy.button", "live.ffmpeg"),
        ),
      ];
    });
  }

  private async rotate(): Promise<void> {
    const result = find("#rotated");
    hush(result);
    if (!(await confirmed({ title: "live.rotate.title", text: "live.rotate.text", yes: "live.rotate" }))) return;
    try {
      await rotateKey(this.ref);
      await this.refresh();
      say(result, "live.rotated");
      result.className = "outcome good";
    } catch (error) {
      const { key, args } = explain(error);
      say(result, key, args);
      result.className = "outcome bad";
    }
  }
}
