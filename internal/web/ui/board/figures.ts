// Lists of named values on the Board page.
import type { Board, Network } from "../api/board.ts";
import { el, refill } from "../dom.ts";
import { bytes, type Key, number, span, t } from "../i18n.ts";
import { dateTime } from "./clock.ts";

/** A figure with an empty value is left out. */
type Figure = [name: string, value: string, bad?: boolean];

export function showFigures(list: HTMLElement, figures: Figure[]): void {
  const known = figures.filter(([, value]) => value !== "");
  refill(list, known, () =>
    known.map(([name, value, bad]) => el("div", { class: bad && "bad" }, el("dt", {}, name), el("dd", {}, value))),
  );
}

function flag(value: boolean | null, yes: Key, no: Key): string {
  if (value === null) return t("board.unknown");
  return t(value ? yes : no);
}

export function healthFigures(b: Board): Figure[] {
  return [
    [
      t("board.temperature"),
      b.temperature === null ? t("board.unknown") : t("board.celsius", { n: number(b.temperature) }),
    ],
    [t("board.voltage"), flag(b.undervoltage, "board.voltage.low", "board.normal"), b.undervoltage === true],
    [t("board.speed"), flag(b.throttled, "board.speed.throttled", "board.normal"), b.throttled === true],
    ...b.disks.map((disk): Figure => [t("board.written", { name: disk.name }), bytes(disk.written)]),
  ];
}

export function clockFigures(b: Board): Figure[] {
  return [
    [t("board.clock.time"), dateTime(new Date(b.time))],
    [t("board.clock.server"), flag(b.synchronized, "board.clock.synchronized", "board.clock.unsynchronized")],
  ];
}

export function systemFigures(b: Board): Figure[] {
  return [
    [t("board.model"), b.model],
    [t("board.version"), b.version],
    [t("board.image"), b.image],
    [t("board.os"), b.system],
    [t("board.kernel"), b.kernel],
    [t("board.uptime"), b.uptime > 0 ? span(b.uptime) : ""],
  ];
}

export function networkFigures(n: Network): Figure[] {
  return [
    ...n.interfaces.map((i): Figure => {
      const state = i.connected
        ? i.addresses.join(", ") || t("board.network.noAddress")
        : t("board.network.disconnected");
      return [t(i.wireless ? "board.network.wireless" : "board.network.wired", { name: i.name }), state];
    }),
    [t("board.wifi.state"), t(`board.wifi.state.${n.wifiState}`)],
  ];
}
